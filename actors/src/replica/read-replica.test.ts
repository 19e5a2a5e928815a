import { type NodeId, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { at, groupOf } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import type { ReplicaTuning } from './config.ts'
import { itemsOf, listMachine } from './list-machine.fixture.ts'
import {
  aReplica,
  decidedSettled as decided,
  items,
  type Replica,
  settle,
  slot,
  tellSettled as tell,
} from './replica.fixture.ts'

const { group } = groupOf(3)
const reconfigured = (succession: number, ...members: string[]) => ({
  ...group,
  members: members as NodeId[],
  succession,
})
const promoted = reconfigured(2, 'n1', 'n2', 'n4')
const machine: StateMachine = {
  ...listMachine,
  groupIn(store) {
    if (itemsOf(store).includes('promote')) return promoted
    return itemsOf(store).includes('move') ? reconfigured(1, 'n1', 'n2', 'n5') : undefined
  },
}

/** Voters n1, which leads, and n2, and the read replica n4. Only messages to and from n4 are delivered. */
function setUp(tuning: Partial<ReplicaTuning> = {}) {
  const start = (node: string, config = groupOf(3, tuning)) =>
    aReplica(machine, {}, { self: at(node, 'learner'), config }) as unknown as Replica
  const [n1, n2, n4] = [
    start('n1'),
    start('n2'),
    start('n4', { group: { ...group, members: [] }, tuning: {} }),
  ]
  const up = new Set([n1, n2, n4])
  const types: string[] = []
  const deliver = (from: Replica, { sent }: Replica['started']) => {
    for (const { to, message } of sent as readonly { to: string; message: { type: string } }[]) {
      if (from !== n4 && to !== n4.self) continue
      types.push(message.type)
      const receiver = [...up].find(({ self }) => self === to)
      if (receiver !== undefined) deliver(receiver, tell(receiver, message, from.self))
    }
  }
  const commit = (...ids: string[]) => {
    for (const id of ids)
      for (const voter of [n1, n2].filter(one => up.has(one)))
        deliver(voter, decided(voter, voter.state.host.applied + 1, [slot(id)]))
  }
  const renew = (times = 1) => {
    for (let round = 0; round < times; round++) deliver(n4, n4.timer('subscribe'))
  }
  tell(n1, { type: 'log.lead', term: '1.n1', slot: 1 })
  commit('a')
  deliver(n4, tell(n4, { type: 'replica.track', voters: group.members }))
  types.length = 0
  return { n1, n2, n4, up, types, commit, renew }
}

const entries = (replica: Replica, from: number, ...ids: string[]) =>
  tell(
    replica,
    { type: 'replica.entries', from, values: ids.map(id => slot(id)), applied: from + ids.length - 1 },
    at('n1', 'learner'),
  )

test('[RR1] a read replica starts from a snapshot, and applies each later slot once and in order', () => {
  const { n4, commit, types } = setUp()
  commit('b')
  expect(entries(n4, 2, 'b').sent).toEqual([])
  expect(entries(n4, 4, 'd').sent).toEqual([])
  expect(items(n4)).toEqual(['a', 'b'])
  expect(types).toEqual(['replica.entries', 'replica.pull'])
  expect(n4.state).toMatchObject({ votes: false, leader: 'n1' })
})

test('[RR2] a frozen read replica is sent one message, and later catches up in bounded ones', () => {
  const { n4, up, commit, renew, types } = setUp({ chunkBytes: 2 * slot('b').length })
  up.delete(n4)
  commit('b', 'c', 'd', 'e')
  expect(types.splice(0)).toEqual(['replica.entries'])
  up.add(n4)
  renew()
  expect(types.filter(type => type === 'replica.entries')).toHaveLength(2)
  expect(items(n4)).toHaveLength(5)
})

test.each([{ maxBacklogSlots: 2 }, { maxBacklogBytes: 2 * slot('b').length }])(
  '[RR3] beyond %o and the log, a read replica takes a snapshot',
  tuning => {
    const { n1, n2, n4, up, commit, renew, types } = setUp(tuning)
    up.delete(n4)
    commit('b', 'c', 'd')
    expect(n1.state.feed?.backlog.size).toBe(2)
    for (const voter of [n1, n2]) tell(voter, { type: 'log.compacted', base: 2 })
    up.add(n4)
    renew(3)
    expect(types).toContain('replica.snapshotAsked')
    expect(items(n4)).toHaveLength(4)
  },
)

test('[RR3] the backlog is freed when the read replica has flushed, or its subscription has expired', () => {
  const { n1, n4, commit, renew } = setUp()
  commit('b')
  settle(n4, n4.timer('tick'))
  renew()
  expect(n1.state.feed).toMatchObject({ first: 3, bytes: 0 })
  n1.advance(30_000)
  n1.timer('tick')
  expect(n1.state.feed).toBeUndefined()
})

test('[RR4] after its own restart and the loss of the leader, it continues from a follower without a snapshot', () => {
  const { n1, n4, up, commit, renew, types } = setUp()
  commit('b')
  renew()
  n4.restart()
  up.delete(n1)
  commit('c')
  renew()
  expect(items(n4)).toEqual(['a', 'b', 'c'])
  expect(types).not.toContain('replica.snapshotAsked')
})

test('[RR5] it ignores a reconfiguration, and becomes a member with its state at the slot that names it', () => {
  const { n4 } = setUp()
  entries(n4, 2, 'move')
  settle(n4, n4.timer('tick'))
  n4.restart()
  expect(n4.state.succession).toBeUndefined()
  const after = { slot: 3, term: '1.n1', heir: nodeId('n1') }
  tell(
    n4,
    { type: 'replica.succeeds', group: promoted, after, isOnDisk: true, isOver: true },
    at('n1', 'learner'),
  )
  entries(n4, 3, 'promote', 'from the next log')
  n4.restart()
  for (const voters of [group.members, []]) tell(n4, { type: 'replica.track', voters })
  expect(n4.state).toMatchObject({ upstream: undefined, place: { isMember: true } })
  expect(items(n4)).toEqual(['a', 'move', 'promote'])
})

test('[RR6] a read replica that is told to stop erases its copy', () => {
  const { n4 } = setUp()
  tell(n4, { type: 'replica.track', voters: [] })
  entries(n4, 1, 'a')
  expect(items(n4)).toEqual([])
  n4.restart()
  expect(n4.state).toMatchObject({ upstream: undefined, flushed: 0 })
})

test('[RR7] the lag grows while no leader responds', () => {
  const { n1, n4, up, renew } = setUp()
  const lagMs = () => n4.type.figures?.(n4.state, n4.now).lagMs
  up.delete(n1)
  renew(6)
  expect(lagMs()).toBe(2_000)
  up.add(n1)
  renew()
  expect(lagMs()).toBe(0)
})
