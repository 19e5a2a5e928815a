import { address, nodeId } from '@synod/runtime/protocol'
import { type Effects, startActor } from '@synod/runtime/testing'
import { beforeEach, expect, test } from 'vitest'
import type { FollowerRead } from '../replicated/follower-read.ts'
import {
  actor,
  afresh,
  answers,
  anyReply,
  anySent,
  k1,
  k2,
  map,
  member,
  runs,
  tickUntil,
} from './session.fixture.ts'
import { session } from './session.ts'

beforeEach(afresh)

const read = (...keys: string[]) =>
  ({
    type: 'read',
    keys: keys.map(key => ({ keyspace: 'kv', key })),
    maxAgeMs: 900,
    deadlineMs: 5_000,
  }) as const
const scan = { type: 'scan', keyspace: 'kv', prefix: '', limit: 9, maxAgeMs: 900, deadlineMs: 5_000 } as const
const fromLeader = [{ status: 'ok', ageMs: 0, local: false }]
const respond = ({ sent }: Effects, response: (at: number) => object) =>
  sent.map(({ to, message }, at) =>
    actor.message(to, { tag: (message as FollowerRead).query.tag, ...response(at) } as never),
  )

test.each([
  [read(k1, k2), { type: 'keysRead', values: [{ value: 1, version: 1 }] }],
  [scan, { type: 'keysScanned', entries: [], more: false }],
])('[FR6, FR8] local parts give the oldest age, and name no leader (%#)', (request, part) => {
  const asked = actor.request(request)
  expect(asked.sent.map(({ to }) => to)).toContain(member('n1', 'kv.1'))
  const responses = respond(asked, at => ({ ...part, ageMs: 70 - at }))
  expect(responses.flatMap(answers)).toMatchObject([{ ageMs: 70, local: true }])
  expect(actor.state.leaders.size).toBe(0)
})

test('[FR6] the leader serves a read that the local replica declines or ignores', () => {
  const declined = respond(actor.request(read(k1)), () => ({
    type: 'notLeader',
    group: 'kv.1',
    leader: null,
  }))
  expect(declined.flatMap(runs)).toMatchObject(fromLeader)
  actor.request(read(k1))
  expect(runs(tickUntil(anySent))).toMatchObject(fromLeader)
})

test('[FR6] the leader is asked at once by a node without a replica', () => {
  const other = startActor(session, { map }, {}, { self: address(nodeId('n4'), 'session', 'main') })
  expect(other.request(read(k1)).sent).toMatchObject([{ message: { type: 'readKeys' } }])
})

test('[FR6] the error at the deadline names the bound', () => {
  actor.request(read(k1))
  expect(answers(tickUntil(anyReply))).toMatchObject([
    { status: 'unavailable', detail: expect.stringContaining('at most 900 ms old') },
  ])
})
