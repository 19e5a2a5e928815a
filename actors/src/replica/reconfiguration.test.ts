/** A group goes on under other members: one replica, and the messages that it gets. */
import { nodeId, nodeOf } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { at, batch, groupOf, sent } from '../replicated/group.fixture.ts'
import type { GroupConfig } from '../replicated/group.ts'
import type { FormerLog } from '../replicated/log.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { listMachine } from './list-machine.fixture.ts'
import {
  decidedSettled as decided,
  items,
  list,
  type Replica,
  slot,
  aReplica as startReplica,
  tellSettled as tell,
} from './replica.fixture.ts'

type Effects = ReturnType<Replica['restart']>

const all = ['n1', 'n2', 'n3', 'n4']
const n1 = nodeId('n1')
/** Like `n1 n2 n4`. */
function next(names: string, succession = 1): GroupConfig {
  const members = names.split(' ').map(nodeId)
  const former = all.map(nodeId).filter(node => !members.includes(node))
  return { group: 'g', protocol: 'paxos', members, preferred: members[0] ?? n1, succession, former }
}

/** A list whose state may name the members. */
const plain = listMachine as unknown as StateMachine
const machine: StateMachine = {
  ...plain,
  apply(store, command, context) {
    const { members } = command as { readonly members?: GroupConfig }
    return members === undefined ? plain.apply(store, command, context) : store.put('members', members)
  },
  groupIn: store => store.get('members') as GroupConfig | undefined,
}
const changes = (config: GroupConfig) => batch({ members: config })
const aReplica = (): Replica => list({}, machine)

test('[RP11] slots after the change do not count, and the new log begins with the next one', () => {
  const replica = aReplica()
  const effects = decided(replica, 1, [slot('a'), changes(next('n1 n2 n4')), slot('b')])
  expect(items(replica)).toEqual(['a'])
  expect(
    sent(effects, 'begin').map(({ to, message }) => [to, (message as { after?: object }).after]),
  ).toEqual([
    ['n1/acceptor/g~1', { slot: 2, term: '0', heir: n1 }],
    ['n1/proposer/g~1', { slot: 2, term: '0', heir: n1 }],
  ])
  tell(replica, { type: 'log.decided', from: 3, values: [slot('b')], more: false, chosen: 3 })
  expect(items(replica)).toEqual(['a'])
  tell(
    replica,
    { type: 'log.decided', from: 3, values: [slot('c')], more: false, chosen: 3 },
    'n1/acceptor/g~1' as never,
  )
  expect(items(replica)).toEqual(['a', 'c'])
})

test('[PX30] a vote in the former log says nothing of the new one', () => {
  const replica = aReplica()
  tell(replica, { type: 'log.follow', term: '0', votes: true }, at('n1', 'proposer'))
  expect(replica.state.votes).toBe(true)
  decided(replica, 1, [slot('a'), changes(next('n1 n2 n4'))])
  expect(replica.state.votes).toBe(false)
  tell(replica, { type: 'log.follow', term: '0', votes: true }, 'n1/proposer/g~1' as never)
  expect(replica.state.votes).toBe(true)
})

test('[RP11] a restart goes on with the log that the state names', () => {
  const replica = aReplica()
  decided(replica, 1, [slot('a'), changes(next('n1 n2 n4'))])
  const effects = replica.restart()
  expect(sent(effects, 'begin').map(({ to }) => to)).toEqual(['n1/acceptor/g~1', 'n1/proposer/g~1'])
  expect(replica.state.place.members.map(({ node }) => node)).toEqual(['n1', 'n2', 'n4'])
})

test('[RP14, RP15] a replica that leaves keeps the former log and its state until a majority has it', () => {
  const replica = aReplica()
  decided(replica, 1, [slot('a'), changes(next('n2 n3 n4'))])
  const done = { type: 'replica.succeeded', succession: 1, isDone: true, isOver: false }
  expect(sent(tell(replica, done, at('n2', 'learner')), 'end')).toEqual([])
  expect(items(replica)).toEqual(['a'])
  const last = tell(replica, done, at('n4', 'learner'))
  expect(sent(last, 'end').map(({ to }) => to)).toEqual(['n1/acceptor/g', 'n1/proposer/g'])
  expect(items(replica)).toEqual([])
  expect(replica.rows.files.names()).toEqual([])
  expect(replica.rows.keys()).toEqual(['left'])
})

test('[RP12] who has left begins no log that came before', () => {
  const replica = aReplica()
  const told = (config: GroupConfig) => ({
    ...{ type: 'replica.succeeds', group: config, isOver: true },
    after: { slot: 2, term: '1', heir: undefined },
  })
  tell(replica, told(next('n2 n3 n4', 3)), at('n2', 'learner'))
  replica.restart()
  const effects = tell(replica, told(next('n1 n2 n3', 2)), at('n3', 'learner'))
  expect(sent(effects, 'begin')).toEqual([])
  expect(sent(effects, 'replica.succeeds')).toMatchObject([{ message: { group: { succession: 3 } } }])
})

test('[RP13] a member without the state votes, and leads only once it has a snapshot', () => {
  const replica = aReplica()
  const told = {
    ...{ type: 'replica.succeeds', group: next('n1 n2 n4'), isOver: true },
    after: { slot: 2, term: '1', heir: nodeId('n2') },
  }
  const effects = tell(replica, told, at('n2', 'learner'))
  expect(new Set(sent(effects, 'begin').map(({ to }) => to))).toEqual(new Set(['n1/acceptor/g~1']))
  expect(sent(effects, 'replica.snapshotAsked')).toMatchObject([{ to: 'n2/learner/g', message: { slot: 2 } }])
})

test('[RP16] whoever has not answered is told again, and once a minute everybody', () => {
  const replica = aReplica()
  decided(replica, 1, [slot('a'), changes(next('n1 n2 n4'))])
  const done = { type: 'replica.succeeded', succession: 1, isDone: true, isOver: true }
  for (const node of ['n2', 'n3']) tell(replica, done, at(node, 'learner'))
  const told = (timer: string) => sent(replica.timer(timer), 'replica.succeeds').map(({ to }) => nodeOf(to))
  expect(told('tick')).toEqual(['n2', 'n4'])
  for (const node of ['n2', 'n3', 'n4']) tell(replica, done, at(node, 'learner'))
  expect(told('tick')).toEqual([])
  replica.nowMs += 60_000
  expect(told('tick')).toEqual(['n2', 'n4', 'n3'])
})

test.each([1, 2])(
  '[RP22] told of succession %i, a member keeps to its log until the state is on a disk',
  succession => {
    const replica = aReplica()
    const asked = (isOnDisk: boolean) => {
      const after = { slot: 9, term: '1', heir: n1 }
      const told = {
        type: 'replica.succeeds',
        group: next('n1 n2 n4', succession),
        after,
        isOnDisk,
        isOver: false,
      }
      return sent(tell(replica, told, at('n2', 'learner')), 'replica.snapshotAsked')
    }
    for (let call = 0; call < 30; call++) expect(asked(false)).toEqual([])
    decided(replica, 1, [slot('a')])
    expect(items(replica)).toEqual(['a'])
    expect(asked(true)).toMatchObject([{ to: 'n2/learner/g', message: { slot: 9 } }])
  },
)

test('[RP22] only a replica with the state on disk says so', () => {
  const replica = aReplica()
  const told = (effects: Effects) => sent(effects, 'replica.succeeds').map(({ message }) => message.isOnDisk)
  decided(replica, 1, [slot('a'), changes(next('n2 n3 n4'))])
  expect(told(replica.timer('succession'))).toEqual([true, true, true])
  const after = { slot: 9, term: '1', heir: undefined }
  const later = { type: 'replica.succeeds', group: next('n2 n3 n4', 2), after, isOnDisk: true, isOver: false }
  tell(replica, later, at('n2', 'learner'))
  expect(told(tell(replica, { ...later, group: next('n2 n3 n4') }, at('n3', 'learner')))).toEqual([false])
})

const born: GroupConfig = { ...next('n1 n2 n3'), former: [], since: 7 }
/** As a host starts it for the first message of a group that its configuration does not have. */
const stranger = () =>
  startReplica(machine, {}, { config: { group: { ...groupOf(3).group, members: [] } } }) as unknown as Replica

test('[RP17] a new group begins with an empty log, once, and knows its members after a crash without any state', () => {
  const replica = stranger()
  const begins = { type: 'replica.begins', group: born }
  const logs = ['n1/acceptor/g~1', 'n1/proposer/g~1']
  expect(sent(tell(replica, begins), 'begin').map(({ to }) => to)).toEqual(logs)
  expect(sent(tell(replica, begins), 'begin')).toEqual([])
  expect(sent(replica.restart(), 'begin').map(({ to }) => to)).toEqual(logs)
  expect(replica.state.succession).toMatchObject({ isOver: true })
})

const toldSlots = (effects: Effects) =>
  new Set(sent(effects, 'replica.succeeds').map(({ message }) => (message.after as FormerLog).slot))

test('[RP21] a member of a later group crashes before it has left, and tells where the former log ended', () => {
  const replica = stranger()
  tell(replica, { type: 'replica.begins', group: born })
  const values = [slot('a'), changes({ ...next('n2 n3 n4', 2), since: 7 })]
  tell(replica, { type: 'log.decided', from: 1, values, more: false, chosen: 2 }, 'n1/acceptor/g~1' as never)
  expect(toldSlots(replica.restart())).toEqual(new Set([2]))
})

test('[RP21] who has left tells the slot of that succession after a restart, to one who knows an earlier one', () => {
  const replica = aReplica()
  const told = (config: GroupConfig, slot: number) => ({
    ...{ type: 'replica.succeeds', group: config, isOver: true },
    after: { slot, term: '1', heir: undefined },
  })
  tell(replica, told(next('n2 n3 n4', 3), 9), at('n2', 'learner'))
  replica.restart()
  expect(toldSlots(tell(replica, told(next('n1 n2 n3', 2), 4), at('n3', 'learner')))).toEqual(new Set([9]))
})

test('[RP18] a group that has ended erases its state and its log, and never begins again', () => {
  const replica = stranger()
  tell(replica, { type: 'replica.begins', group: born })
  tell(
    replica,
    { type: 'log.decided', from: 1, values: [slot('a')], more: false, chosen: 1 },
    'n1/acceptor/g~1' as never,
  )
  expect(sent(replica.timer('tick'), 'hasGroupEnded')).toMatchObject([
    { to: 'n1/session/main', message: { since: 7 } },
  ])
  const effects = tell(replica, { type: 'replica.ends' })
  expect(sent(effects, 'end').map(({ to }) => to)).toEqual(['n1/acceptor/g~1', 'n1/proposer/g~1'])
  expect(replica.rows.files.names()).toEqual([])
  expect([items(replica), replica.rows.keys()]).toEqual([[], ['left']])
  replica.restart()
  expect(sent(tell(replica, { type: 'replica.begins', group: born }), 'begin')).toEqual([])
  expect(sent(replica.timer('tick'), 'hasGroupEnded')).toEqual([])
})

test('[RP18] a first group does not end', () => {
  const replica = aReplica()
  decided(replica, 1, [slot('a')])
  tell(replica, { type: 'replica.ends' })
  expect(items(replica)).toEqual(['a'])
})

test('[RP19] the leader of the former log hears of the next one', () => {
  const replica = aReplica()
  tell(replica, { type: 'log.lead', term: '1.n1', slot: 1 }, at('n1', 'proposer'))
  const effects = decided(replica, 1, [changes(next('n2 n3 n4'))])
  expect(sent(effects, 'begin').map(({ to }) => to)).toEqual(['n1/proposer/g'])
})

test('[RP26, RP21] a replica with a corrupt file still knows its members, and where their log began', () => {
  const replica = aReplica()
  decided(replica, 1, [slot('a'), changes(next('n1 n2 n4'))])
  replica.rows.files.corrupt('1')
  for (const effects of [replica.restart(), replica.restart()])
    expect(sent(effects, 'begin')).toMatchObject([{ to: 'n1/acceptor/g~1', message: { after: { slot: 2 } } }])
  const after = { slot: 9, term: '1', heir: undefined }
  tell(
    replica,
    { type: 'replica.succeeds', group: next('n2 n3 n4', 2), after, isOver: true },
    at('n2', 'learner'),
  )
  expect([replica.rows.files.names(), replica.state.rebuild]).toEqual([[], undefined])
})

test('[RP11, RP24] a paused replica reaches the change without a snapshot, and drops the later values', () => {
  const replica = aReplica()
  replica.rows.files.budget = { cacheBytes: 0, dirtyBytes: 1 }
  const group = next('n1 n2 n4')
  const values = [slot('a'), changes(group), slot('b')]
  replica.message(at('n1', 'acceptor'), {
    type: 'log.decided',
    from: 1,
    values,
    more: false,
    chosen: 3,
  } as never)
  expect(replica.state.host.applied).toBe(1)
  const after = { slot: 2, term: '1', heir: n1 }
  const effects = tell(replica, { type: 'replica.succeeds', group, after, isOver: true }, at('n2', 'learner'))
  expect(sent(effects, 'replica.snapshotAsked')).toEqual([])
  expect([replica.state.flushed, replica.state.host.applied]).toEqual([2, 2])
})

test('[RP14] a replica that restarts alone during a change still ends the former log', () => {
  const replica = stranger()
  tell(replica, { type: 'replica.begins', group: born })
  const values = [changes(next('n1 n2 n4', 2))]
  tell(replica, { type: 'log.decided', from: 1, values, more: false, chosen: 1 }, 'n1/acceptor/g~1' as never)
  replica.restart()
  const done = { type: 'replica.succeeded', succession: 2, isDone: true, isOver: false }
  const ended = sent(tell(replica, done, at('n2', 'learner')), 'end')
  expect(ended.map(({ to }) => to)).toEqual(['n1/acceptor/g~1', 'n1/proposer/g~1'])
  expect(replica.rows.keys()).toEqual(['file', 'left'])
})
