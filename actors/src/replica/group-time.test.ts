import { encode, nodeId, nodeOf } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { replicaData } from '../inspection.ts'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import { encodeBatch } from '../replicated/machine-host.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import { aReplica, decidedSettled as decided, proposer, type Replica, tell } from './replica.fixture.ts'

const hourMs = 3_600_000

/** Records the context of each `apply`, and proposes every message that it receives. */
const stamping: StateMachine = {
  name: 'stamping',
  apply(store, _command, context) {
    store.put(`at/${context.index}`, context)
    return null
  },
  leader: {
    start: () => null,
    receive: (_state, _seat, event, out) => {
      if (event.kind === 'message') out.propose(event.message)
    },
    applied: () => {},
    confirmed: () => {},
    stop: () => {},
    refuse: () => {},
    describe: () => null,
  },
}

function member(flushSlots: number): Replica {
  return aReplica(stamping, {}, { config: groupOf(3, { flushSlots }) }) as unknown as Replica
}

/** Stored batches with a single clock: the leader's. */
const before = (timeMs: number) => encode({ timeMs, commands: ['a'] })
const log = [
  before(1_000),
  before(1_000 + 25 * hourMs),
  before(2_000),
  encodeBatch({ timeMs: 2_000 + 25 * hourMs, wallMs: 3_000, commands: ['b', 'c'] }),
  encodeBatch({ timeMs: 0, wallMs: 4_000, commands: [] }),
  encodeBatch({ timeMs: 3_000 + 25 * hourMs, wallMs: 4_000, commands: ['d'] }),
]

/** The response to a request for the time, without any delay. */
function respond(replica: Replica, node: string, timeMs: number): void {
  const askedMs = replica.state.clock.now.monotonicMs
  tell(replica, { type: 'replica.time', timeMs, isRight: true, askedMs }, at(node, 'learner'))
}

test('[RM2, RM11] a log of two versions gives one state, whichever slot a member had flushed', () => {
  const audits = log.map((_, at) => {
    const replica = member(at === 0 ? 100 : 1)
    decided(replica, 1, log.slice(0, at))
    replica.restart()
    const { applied } = replica.state.host
    expect(applied).toBe(at)
    decided(replica, applied + 1, log.slice(applied))
    return replica.request({ type: 'group.audit' } as never).replies[0]?.result as object
  })
  for (const audit of audits) expect({ ...audit, digests: 0 }).toEqual({ ...audits[0], digests: 0 })
  const replica = member(100)
  decided(replica, 1, log)
  const contexts = [...new StoreReader(replica.state.host.store).scan('at/', 'at0')].map(([, row]) => row)
  const day = 25 * hourMs
  expect(contexts).toMatchObject([
    { index: 1, timeMs: 1_000, wallMs: 1_000 },
    { index: 2, timeMs: 1_000 + day, wallMs: 1_000 + day },
    { index: 3, timeMs: 1_000 + day, wallMs: 2_000 },
    { index: 4, timeMs: 2_000 + day, wallMs: 3_000 },
    { index: 5, timeMs: 2_000 + day, wallMs: 3_000 },
    { index: 6, timeMs: 3_000 + day, wallMs: 4_000 },
  ])
})

test('[RM11] a leader stamps commands with the time of the last one, and the time since then', () => {
  const replica = member(1)
  decided(replica, 1, log)
  replica.advance(hourMs)
  replica.restart()
  tell(replica, { type: 'log.lead', term: '1.n1', slot: log.length }, proposer)
  replica.advance(250)
  const [propose] = sent(tell(replica, { type: 'something' }, proposer), 'propose')
  expect(propose?.message).toMatchObject({ timeMs: 3_250 + 25 * hourMs })
})

test('[RM11] a member that was stopped learns the time from the others, whose clocks went on', () => {
  const [stopped, running] = [member(1), member(1)]
  for (const replica of [stopped, running]) {
    decided(replica, 1, log)
    respond(replica, 'n2', 5)
  }
  stopped.restart()
  running.advance(hourMs)
  expect(replicaData(stopped.state).aheadMs).toBeUndefined()
  const [asked] = sent(stopped.peer(nodeId('n2'), true), 'replica.timeAsked')
  expect(asked?.to).toBe(at('n2', 'learner'))
  const [told] = sent(tell(running, asked?.message as never, at('n2', 'learner')), 'replica.time')
  tell(stopped, told?.message as never, at('n2', 'learner'))
  const timeMs = stopped.nowMs + (replicaData(stopped.state).aheadMs ?? 0)
  expect(timeMs).toBe(3_000 + 26 * hourMs)
  expect(sent(stopped.timer('tick'), 'replica.timeAsked')).toMatchObject([{ to: at('n3', 'learner') }])
})

test('[RM11] it asks all others again until each has answered, and one that is behind changes nothing', () => {
  const replica = member(1)
  decided(replica, 1, log)
  replica.restart()
  const asked = () => sent(replica.timer('tick'), 'replica.timeAsked').map(({ to }) => nodeOf(to))
  expect(asked()).toEqual(['n2', 'n3'])
  // The group of n2 has no time yet.
  respond(replica, 'n2', 0)
  expect(replicaData(replica.state).aheadMs).toBeUndefined()
  respond(replica, 'n3', 2_000_000_000)
  const { aheadMs } = replicaData(replica.state)
  expect(aheadMs).toBe(2_000_000_000 - replica.nowMs)
  expect(asked()).toEqual(['n2'])
  respond(replica, 'n2', 5)
  expect(replicaData(replica.state).aheadMs).toBe(aheadMs)
  expect(asked()).toEqual([])
})

test('[RM11] it waits for each member within reach, but not for long', () => {
  const replica = member(1)
  decided(replica, 1, log)
  replica.restart()
  for (const node of ['n2', 'n3'] as const) replica.peer(nodeId(node), true)
  respond(replica, 'n3', 2_000_000_000)
  expect(replicaData(replica.state).aheadMs).toBeUndefined()
  const aheadMs = 2_000_000_000 - replica.nowMs
  replica.timer('tick')
  expect(replicaData(replica.state).aheadMs).toBe(aheadMs)
})

test('[RM11] a late answer is no more than a bound, and the member asks again', () => {
  const replica = member(1)
  decided(replica, 1, log)
  replica.restart()
  const [asked] = sent(replica.peer(nodeId('n2'), true), 'replica.timeAsked')
  const askedMs = Number(asked?.message.askedMs)
  replica.advance(2_500)
  const timeMs = 100 * hourMs
  const again = tell(replica, { type: 'replica.time', timeMs, isRight: true, askedMs }, at('n2', 'learner'))
  const { aheadMs = 0, maxAheadMs } = replicaData(replica.state)
  expect([replica.nowMs + aheadMs, replica.nowMs + maxAheadMs]).toEqual([timeMs, timeMs + 2_500])
  expect(sent(again, 'replica.timeAsked')).toMatchObject([{ message: { askedMs: askedMs + 2_500 } }])
})

test('[RM11] if all were stopped, the leader goes on from the last command, and tells the others', () => {
  const replica = member(1)
  decided(replica, 1, log)
  replica.restart()
  for (const node of ['n2', 'n3'] as const) {
    replica.peer(nodeId(node), true)
    replica.advance(5_000)
    tell(replica, { type: 'replica.time', timeMs: 7, isRight: false }, at(node, 'learner'))
  }
  expect(replicaData(replica.state).aheadMs).toBeUndefined()
  const slot = log.length + 1
  tell(replica, { type: 'log.lead', term: '1.n1', slot }, proposer)
  const first = encodeBatch({ timeMs: 0, wallMs: 4_000, commands: [] })
  const told = sent(decided(replica, slot, [first]), 'replica.time')
  const timeMs = 3_000 + 25 * hourMs + 10_000
  expect(told.map(({ message }) => message)).toEqual([
    { type: 'replica.time', timeMs, isRight: true },
    { type: 'replica.time', timeMs, isRight: true },
  ])
  expect(replica.nowMs + (replicaData(replica.state).aheadMs ?? 0)).toBe(timeMs)
})
