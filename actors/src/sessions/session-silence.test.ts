/** A silent leader is abandoned, however short the deadlines of its callers are. */
import { beforeEach, expect, it } from 'vitest'
import {
  actor,
  afresh,
  anyReply,
  groups,
  k0,
  only,
  put,
  runs,
  submits,
  tickUntil,
  transact,
} from './session.fixture.ts'

beforeEach(afresh)

it('[EX4] a silent leader is abandoned even if no caller waits long enough to ask twice', () => {
  runs(actor.request(transact([put(k0)])))
  actor.advance(1)
  // The node is busy: it notices the first silence late, and takes it for the usual answer time.
  const first = only(submits(actor.request(transact([put(k0)], { deadlineMs: 1_000 }))))
  actor.advance(700)
  tickUntil(anyReply)
  const targets = new Set([first.to])
  for (let asked = 0; asked < 2; asked++) {
    targets.add(only(submits(actor.request(transact([put(k0)], { deadlineMs: 1_000 })))).to)
    tickUntil(anyReply)
  }
  expect(targets.size).toBe(3)
})

it('[EX4] a leader that answers others is slow, not silent', () => {
  const first = only(submits(actor.request(transact([put(k0)], { deadlineMs: 1_000 }))))
  const other = only(submits(actor.request(transact([put(k0)], { deadlineMs: 9_000 }))))
  actor.advance(700)
  actor.message(other.to, groups.answer(other.to, other.message))
  tickUntil(anyReply)
  expect(only(submits(actor.request(transact([put(k0)])))).to).toBe(first.to)
})
