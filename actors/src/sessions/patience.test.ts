import { nodeId } from '@synod/runtime/protocol'
import { beforeEach, expect, it } from 'vitest'
import {
  actor,
  afresh,
  answers,
  anyReply,
  anySent,
  groups,
  k0,
  only,
  put,
  refuse,
  submits,
  tickUntil,
  transact,
} from './session.fixture.ts'

beforeEach(afresh)

/** Runs ten transactions, each of which takes its group `ms`. */
function answerIn(ms: number): void {
  for (let call = 0; call < 10; call++) {
    const { to, message } = only(submits(actor.request(transact([put(k0)]))))
    actor.advance(ms)
    actor.message(to, groups.answer(to, message))
  }
}
const closed = (id: object, send: number | undefined) =>
  ({
    type: 'submitted',
    id,
    outcome: { status: 'unavailable', detail: 'not decided in time' },
    ...(send === undefined ? {} : { send }),
    closed: 1,
  }) as never

it('[EX5] a settled outcome stays definite if the answer to one more send could not arrive in time', () => {
  answerIn(400)
  const { to, message } = only(submits(actor.request(transact([put(k0)], { deadlineMs: 1_000 }))))
  actor.advance(700)
  actor.message(to, closed(message.id, message.send))
  const end = tickUntil(effects => {
    expect(effects.sent).toEqual([])
    return anyReply(effects)
  })
  expect(answers(end)).toMatchObject([{ outcome: { status: 'unavailable' } }])
})

it('[EX5] if there is time, the call is sent again', () => {
  answerIn(20)
  const { to, message } = only(submits(actor.request(transact([put(k0)], { deadlineMs: 1_000 }))))
  actor.advance(700)
  actor.message(to, closed(message.id, message.send))
  expect(submits(tickUntil(anySent))).toHaveLength(1)
})

it('[EX5] a group gives up before its answer would be too late', () => {
  const patience = () => {
    const { to, message } = only(submits(actor.request(transact([put(k0)], { deadlineMs: 4_000 }))))
    actor.message(to, groups.answer(to, message))
    return message.patienceMs
  }
  expect(patience()).toBe(3_500)
  answerIn(800)
  expect(patience()).toBeLessThanOrEqual(3_200)
  expect(patience()).toBeGreaterThanOrEqual(2_000)
})

it('[EX4] a refusal of an earlier send does not end the silence about the current one', () => {
  const first = only(submits(actor.request(transact([put(k0)]))))
  const second = only(submits(actor.peer(nodeId('n1'), false)))
  expect(second.message.send).not.toBe(first.message.send)
  refuse(first.to, first.message, 'notLeader', null)
  // The call was sent twice without an answer. After a third send, nobody could tell which send is answered.
  expect([...actor.state.calls.values()]).toMatchObject([{ silent: 2 }])
  refuse(second.to, second.message, 'notLeader', null)
  expect([...actor.state.calls.values()]).toMatchObject([{ silent: 0 }])
})

it('[EX4] a member that answers late, after the call has moved on, is not taken for the leader again', () => {
  const late = only(submits(actor.request(transact([put(k0)]))))
  actor.peer(nodeId('n1'), false)
  const elsewhere = only(submits(actor.request(transact([put(k0)]))))
  expect(elsewhere.to).not.toBe(late.to)
  // The answer that the group's next leader would give.
  actor.message(elsewhere.to, groups.answer(late.to, elsewhere.message))
  actor.peer(nodeId('n1'), true)
  actor.message(late.to, groups.answer(late.to, late.message))
  expect(only(submits(actor.request(transact([put(k0)])))).to).toBe(elsewhere.to)
})

/** Lets time pass in ticks. Returns what was sent, with the time since the beginning. */
function sendsWithin(ms: number) {
  return Array.from({ length: ms / 50 }, (_, tick) =>
    submits(actor.timer('tick')).map(sent => ({ ...sent, atMs: 50 * (tick + 1) })),
  ).flat()
}

it('[EX17] callers that try a silent member do not lengthen the waits of each other', () => {
  answerIn(800)
  const first = Array.from({ length: 8 }, () => only(submits(actor.request(transact([put(k0)])))))
  for (const { to, message } of first) refuse(to, message, 'notLeader', null)
  const sent = sendsWithin(350)
  for (const { message } of first)
    expect(sent.filter(one => one.message.id.sequence === message.id.sequence).length).toBeGreaterThan(1)
})

it('[EX17] a leader that lacks the map is asked again, and no other member', () => {
  answerIn(1)
  const { to, message } = only(submits(actor.request(transact([put(k0)]))))
  const tx = `${message.id.session}:${message.id.sequence}`
  actor.message(to, { type: 'wrongEpoch', group: 'kv.0', epoch: 0, tx, send: message.send } as never)
  expect(only(submits(tickUntil(anySent))).to).toBe(to)
})

it('[EX17] a call waits for a slow leader only until that answers fast again', () => {
  answerIn(1)
  actor.request(transact([put(k0)], { deadlineMs: 1_400 }))
  actor.advance(1_200)
  // Its silence is noted: answers seem to take more than a second.
  actor.timer('tick')
  const { message } = only(submits(actor.request(transact([put(k0)]))))
  const isRepeated = (one: { message: typeof message }) => one.message.id.sequence === message.id.sequence
  expect(sendsWithin(100).filter(isRepeated)).toEqual([])
  answerIn(1)
  expect(sendsWithin(100).filter(isRepeated)).toHaveLength(1)
})
