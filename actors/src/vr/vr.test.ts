/** Scripted cases for each rule. Whole groups under faults are in the simulation suites `vr` and `vr-members`. */
import { address, nodeId } from '@synod/runtime/protocol'
import { type Effects, startActor } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { batch, groupOf, sent } from '../replicated/group.fixture.ts'
import type { LogTuning } from '../replicated/log-tuning.ts'
import { vrLog } from './log.ts'
import { storedValues } from './log-state.ts'
import type { LogSummary } from './messages.ts'
import { vrPrimary } from './primary.ts'

const logOn = (node: string) => address(nodeId(node), 'vr-log', 'g')
const primaryOn = (node: string) => address(nodeId(node), 'vr-primary', 'g')
const replica = address(nodeId('n1'), 'learner', 'g')
const messages = (effects: Effects, type: string) => sent(effects, type).map(({ message }) => message)
const vote = { life: 1, lives: {} }
const summary = (fields: Partial<LogSummary>) => ({
  view: 2,
  lastNormal: 1,
  base: 0,
  commit: 0,
  op: 0,
  ...vote,
  ...fields,
})
const entry = (view: number, op: number) => ({ view, value: batch(`${view}.${op}`) })
const prepare = (view: number, op: number, commit = 0) =>
  ({ type: 'prepareOp', op, commit, ...entry(view, op) }) as const
const doViewChange = (fields: Partial<LogSummary>) => ({ type: 'doViewChange', ...summary(fields) }) as const
const newState = (from: number, views: number[], fields: Partial<LogSummary>) =>
  ({
    type: 'newState',
    from,
    entries: views.map((view, at) => entry(view, from + at)),
    ...summary(fields),
  }) as const

/** n2, with `ops` uncommitted entries of view 1. It is the primary of view 2. */
function backup(ops: number, tuning: Partial<LogTuning> = {}, members = 3) {
  const log = startActor(vrLog, groupOf(members, tuning), {}, { self: logOn('n2'), incarnation: '1-a' })
  for (let op = 1; op <= ops; op++) log.message(primaryOn('n1'), prepare(1, op))
  return log
}

/** n1 in view 1, with its no-op uncommitted. */
function primary(tuning: Partial<LogTuning> = {}) {
  const actor = startActor(vrPrimary, groupOf(3, tuning), {}, { self: primaryOn('n1'), incarnation: '1-a' })
  actor.message(logOn('n1'), { type: 'lead', view: 1, op: 0, commit: 0, cause: { why: 'first leader' } })
  return {
    actor,
    ack: (node: string, fields = {}) =>
      actor.message(logOn(node), { type: 'commitOk', view: 1, op: 1, round: 1, ...vote, ...fields }),
    propose(commands: string[], tokens: number[] = []) {
      actor.message(replica, { type: 'propose', term: '1.n1.vr', side: 1, commands, tokens, timeMs: 1 })
      return actor.message(actor.self, { type: 'flush', seen: 1 })
    },
  }
}

test('[VR1] a primary does not start its view again after a duplicate vote or a restart', () => {
  const log = backup(1)
  const leads = () => messages(log.message(logOn('n3'), doViewChange({})), 'lead')
  expect(leads()).toMatchObject([{ view: 2, op: 1 }])
  expect(leads()).toEqual([])
  log.restart()
  expect(leads()).toEqual([])
})

test('[VR2] an entry after a gap is acknowledged when the gap is filled', () => {
  const log = backup(1)
  expect(log.message(primaryOn('n1'), prepare(1, 3)).sent).toEqual([])
  expect(messages(log.message(primaryOn('n1'), prepare(1, 2)), 'prepareOk')).toMatchObject([{ op: 3 }])
})

test('[VR2] entries of an earlier view are not acknowledged before the logs are aligned', () => {
  const effects = backup(2).message(primaryOn('n3'), {
    type: 'startView',
    view: 3,
    op: 2,
    commit: 0,
    round: 1,
  })
  expect(messages(effects, 'commitOk')).toMatchObject([{ op: 0 }])
})

test('[VR3] a restarted member responds to a deposed primary only with its view', () => {
  const log = backup(1)
  log.message(logOn('n3'), doViewChange({ view: 3 }))
  log.restart()
  expect(log.message(primaryOn('n1'), prepare(1, 2))).toMatchObject({
    writes: [],
    sent: [{ message: { type: 'doViewChange', view: 3 } }],
  })
})

test('[VR4] the view changes only when a quorum suspects the primary, and skips absent members', () => {
  const log = backup(0)
  log.message(primaryOn('n3'), prepare(3, 1))
  log.message(logOn('n3'), { type: 'startViewChange', view: 3 })
  for (let tick = 0; tick < 20; tick++) log.timer('tick')
  expect(log.describe()).toMatchObject({ view: 3 })
  log.message(logOn('n3'), { type: 'startViewChange', view: 3 })
  expect(log.describe()).toMatchObject({ view: 5 })
})

test('[VR5] a shorter log of a later view replaces a longer one', () => {
  const log = backup(3)
  const theirs = { view: 5, lastNormal: 3, op: 2 }
  expect(messages(log.message(logOn('n3'), doViewChange(theirs)), 'lead')).toEqual([])
  expect(messages(log.message(logOn('n3'), newState(1, [1, 3], theirs)), 'lead')).toMatchObject([{ op: 2 }])
  expect(storedValues(log.rows, 0).map(value => [...value])).toEqual([[...batch('1.1')], [...batch('3.2')]])
})

test('[VR6] an interrupted transfer keeps the acknowledged entries and the last normal view', () => {
  const log = backup(3)
  log.message(primaryOn('n3'), prepare(3, 4))
  log.message(logOn('n3'), newState(1, [1], { view: 3, lastNormal: 3, op: 4 }))
  log.restart()
  expect(log.describe()).toMatchObject({ view: 3, lastNormal: 1, op: 3 })
})

test('[VR2] copied entries are committed only as far as their source has committed them', () => {
  const log = backup(0)
  log.message(primaryOn('n3'), prepare(3, 3))
  log.message(logOn('n3'), newState(1, [1, 3], { view: 3, lastNormal: 3, op: 2, commit: 1 }))
  expect(log.describe()).toMatchObject({ op: 3, commit: 1 })
})

test('[VR6] entries from a source that has changed its view are ignored', () => {
  const log = backup(0)
  log.message(primaryOn('n3'), prepare(3, 2))
  expect(log.message(logOn('n3'), newState(1, [4], { view: 4, lastNormal: 3, op: 1 })).writes).toEqual([])
})

test.each([
  [{ chunkSlots: 2 }, 2],
  [{ chunkBytes: 1 }, 1],
])('[VR7] %o limits a chunk to %i entries', (tuning, count) => {
  const [response] = messages(
    backup(5, tuning).message(logOn('n3'), { type: 'getState', from: 1 }),
    'newState',
  )
  expect(response?.entries).toHaveLength(count)
})

test.each([{ window: 1 }, { windowBytes: 1 }])(
  '[VR7] with %o, a proposal waits for the previous commit',
  tuning => {
    const { ack, propose } = primary(tuning)
    expect(propose(['a']).sent).toEqual([])
    ack('n1')
    expect(messages(ack('n2'), 'prepareOp')).toHaveLength(3)
  },
)

test('[VR8] recovery needs both other members, and adopts the highest view and the most recent log', () => {
  const log = backup(0)
  const [request] = messages(log.restart({ amnesiac: true, incarnation: '2-b' }), 'recovery')
  const respond = (node: string, fields: Partial<LogSummary>, nonce = Number(request?.nonce)) =>
    messages(log.message(logOn(node), { type: 'recoveryResponse', nonce, ...summary(fields) }), 'getState')
  expect(log.message(logOn('n3'), doViewChange({})).sent).toEqual([])
  expect(respond('n1', { view: 1, op: 2 })).toEqual([])
  expect(respond('n3', { view: 3 }, -1)).toEqual([])
  expect(respond('n3', { view: 3 })).toHaveLength(1)
  log.message(logOn('n1'), newState(1, [1, 1], { view: 1, op: 2 }))
  log.restart({ amnesiac: true, incarnation: '2-b' })
  expect(log.describe()).toMatchObject({ status: 'view-change', view: 3, lastNormal: 1, op: 2 })
})

test('[VR9] an acknowledgement from before a loss of durable state does not commit', () => {
  const log = backup(0)
  log.message(logOn('n3'), { type: 'recovery', nonce: 1, life: 2 })
  log.restart()
  const [ok] = messages(log.message(primaryOn('n1'), prepare(1, 1)), 'prepareOk')
  const { ack } = primary()
  ack('n3')
  expect(messages(ack('n2', ok), 'chosen')).toEqual([])
  expect(messages(ack('n3', { life: 2 }), 'chosen')).toHaveLength(1)
})

test('[VR9] a vote from before a loss of durable state does not start a view', () => {
  const log = backup(1, {}, 5)
  log.message(logOn('n3'), doViewChange({}))
  expect(messages(log.message(logOn('n4'), doViewChange({ lives: { n3: 2 } })), 'lead')).toEqual([])
  expect(messages(log.message(logOn('n5'), doViewChange({})), 'lead')).toHaveLength(1)
})

test('[VR10] responses to an earlier round do not confirm a read', () => {
  const { ack, propose } = primary()
  propose([], [7])
  ack('n1', { round: 2 })
  expect(messages(ack('n2'), 'log.confirmed')).toEqual([])
  expect(messages(ack('n2', { round: 2 }), 'log.confirmed')).toMatchObject([{ tokens: [7] }])
})

test('[VR11] a transfer delays compaction until its lease expires', () => {
  const log = backup(5, { tailSlots: 0, chunkSlots: 1, leaseMs: 50 })
  log.message(primaryOn('n1'), prepare(1, 6, 5))
  log.message(logOn('n3'), { type: 'getState', from: 3 })
  log.message(replica, { type: 'flushed', slot: 4 })
  expect(log.describe()).toMatchObject({ base: 2 })
  log.timer('tick')
  expect(log.describe()).toMatchObject({ base: 4 })
})

test('[VR12] a candidate that would need a snapshot nominates the member with the log', () => {
  const log = backup(1)
  log.message(logOn('n3'), doViewChange({ base: 5, commit: 9, op: 9 }))
  expect(log.describe()).toMatchObject({ view: 3 })
})

test('[VR12] a primary without a quorum resigns', () => {
  const { actor, ack } = primary()
  for (let tick = 0; tick < 10; tick++) {
    ack('n1')
    actor.timer('tick')
  }
  expect(actor.describe()).toMatchObject({ role: 'backup' })
})

/** n2 leads view 2, and its heartbeat announces an entry that its own log has not received. */
function primaryAheadOfItsLog() {
  const log = backup(1)
  log.message(logOn('n3'), doViewChange({}))
  const heartbeat = () =>
    log.message(primaryOn('n2'), { type: 'commit', view: 2, op: 2, commit: 2, round: 2 })
  heartbeat()
  log.timer('tick')
  const request = { type: 'getState', from: 2 } as const
  expect(sent(log.timer('tick'), 'getState')).toMatchObject([{ to: log.self, message: request }])
  return { log, heartbeat, deliverRequest: () => log.message(log.self, request) }
}

test('[VR13] a primary resigns if its own log has missed the last entry', () => {
  const { log, deliverRequest } = primaryAheadOfItsLog()
  expect(messages(deliverRequest(), 'follow')).toEqual([
    { type: 'follow', view: 2, votes: true, hasLed: true },
  ])
  expect(log.describe()).toMatchObject({ primary: null, copyingFrom: null })
})

test('[VR13] a primary stays if its heartbeat has only overtaken the entry', () => {
  const { log, deliverRequest } = primaryAheadOfItsLog()
  log.message(primaryOn('n2'), prepare(2, 2))
  deliverRequest()
  expect(log.describe()).toMatchObject({ primary: 'n2', commit: 2 })
})

test('[VR13] a resignation is repeated while the primary actor sends heartbeats', () => {
  const { log, heartbeat } = primaryAheadOfItsLog()
  expect(messages(log.message(primaryOn('n2'), prepare(2, 3)), 'follow')).toHaveLength(1)
  expect(messages(heartbeat(), 'follow')).toEqual([{ type: 'follow', view: 2, votes: true, hasLed: true }])
})
