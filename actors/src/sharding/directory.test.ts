import { address, nodeId, type Outbox, type Request } from '@synod/runtime/protocol'
import { TestOutbox } from '@synod/runtime/testing'
import { beforeEach, describe, expect, it } from 'vitest'
import type { GroupConfig } from '../replicated/group.ts'
import type { LeaderOutbox, Seat, Store } from '../replicated/state-machine.ts'
import { storeData } from '../replicated/store/data.ts'
import { StoreWriter } from '../replicated/store/store.ts'
import { type DirectoryCommand, directoryMachine, type ManagerState } from './directory.ts'
import { dynamicGroup } from './dynamic-groups.ts'
import { assignments, initialMap } from './initial-map.ts'
import type { Change, Changed, DirectoryMessage } from './messages.ts'
import type { MapKeyspace, ShardMap } from './shard-map.ts'
import { successorOf } from './successor.ts'

const [n1, n2, n3] = [nodeId('n1'), nodeId('n2'), nodeId('n3')]
const map = initialMap({ nodes: [n1, n2, n3], keyspaces: { kv: { shards: 2, replicas: 3 } } })
const machine = directoryMachine(map)
const side = machine.leader
if (side === undefined) throw new Error('the directory has a leader side')
const now = { monotonicMs: 1_000, wallMs: 1_000 }
const asker = address(n2, 'session', 'main')

/** The leader side of one member. Its proposals are applied at once. */
class Leader {
  readonly outbox = new TestOutbox()
  readonly proposed: DirectoryCommand[] = []
  readonly tokens: number[] = []
  readonly seat: Seat
  readonly out: LeaderOutbox<DirectoryCommand>
  readonly state: ManagerState

  constructor(store: Store) {
    this.seat = { group: 'directory', node: n1, members: [n1, n2, n3], store }
    const outbox: Outbox = this.outbox
    this.out = {
      timeMs: 1,
      send: (to, message) => outbox.send(to, message),
      reply: (request, result) => outbox.reply(request, result),
      setTimer: (name, delayMs) => outbox.setTimer(name, delayMs),
      cancelTimer: name => outbox.cancelTimer(name),
      random: () => outbox.random(),
      note: (name, attributes) => outbox.note(name, attributes),
      propose: command => void this.proposed.push(command),
      confirm: token => void this.tokens.push(token),
    }
    this.state = side?.start(this.seat, this.out) as ManagerState
  }

  apply(store: Store) {
    for (const command of this.proposed.splice(0)) {
      const result = machine.apply(store, command, { index: 1, timeMs: 1, wallMs: 1, clusterVersion: 1 })
      side?.applied(this.state, this.seat, command, { ok: true, result }, this.out)
    }
  }

  message(from: string, message: DirectoryMessage) {
    side?.receive(
      this.state,
      this.seat,
      { kind: 'message', from: from as typeof asker, message, now },
      this.out,
    )
    return this.outbox.take()
  }

  request(request: Request, message: DirectoryMessage) {
    side?.receive(this.state, this.seat, { kind: 'request', request, message, now }, this.out)
  }

  timer(name: string) {
    side?.receive(this.state, this.seat, { kind: 'timer', name, now }, this.out)
    return this.outbox.take()
  }
}

let store: StoreWriter
beforeEach(() => {
  store = new StoreWriter(storeData())
})
const assigned = (leader: Leader) => {
  const { sent } = leader.outbox.take()
  return sent.map(({ to }) => to)
}

describe('the directory', () => {
  it('[SH4] the first map wins, whoever proposes another', () => {
    const other = { ...map, epoch: 7 }
    expect(
      machine.apply(store, { type: 'init', map }, { index: 1, timeMs: 1, wallMs: 1, clusterVersion: 1 }),
    ).toEqual({
      epoch: 1,
    })
    expect(
      machine.apply(
        store,
        { type: 'init', map: other },
        { index: 2, timeMs: 2, wallMs: 2, clusterVersion: 1 },
      ),
    ).toEqual({
      epoch: 1,
    })
    expect(store.get('map')).toEqual(map)
  })

  it('[SH4] the first leader proposes the map, a later one does not', () => {
    const first = new Leader(store)
    expect(first.proposed).toEqual([{ type: 'init', map }])
    first.apply(store)
    expect(new Leader(store).proposed).toEqual([])
  })

  it('[SH9, SH10] a group gets other members if nothing else has changed, and all nodes hear of it', () => {
    const leader = new Leader(store)
    leader.apply(store)
    leader.outbox.take()
    const config = map.groups['kv.0']
    if (config === undefined) throw new Error('there is kv.0')
    const n4 = nodeId('n4')
    const next = successorOf(config, [n4, n2, n3], {})
    expect(next).toMatchObject({ succession: 1, former: [n1], preferred: n2 })
    expect(() => successorOf(config, [n4], {})).toThrow('at least one of its members must stay')
    const change = { type: 'change', epoch: 1, groups: { 'kv.0': next } } as const
    const answers = [1, 2].map(id => {
      leader.request({ node: n1, id }, change)
      leader.apply(store)
      const { sent, replies } = leader.outbox.take()
      return {
        isDone: replies.map(({ result }) => result),
        told: sent.filter(({ to }) => to.includes('session')),
      }
    })
    expect(answers[0]?.isDone).toEqual([{ type: 'changed', isDone: true }])
    expect(answers[0]?.told.map(({ to }) => to.slice(0, 2)).sort()).toEqual(['n1', 'n2', 'n3', 'n4'])
    expect(answers[1]?.isDone).toEqual([{ type: 'changed', isDone: false }])
    expect(store.get('map')).toMatchObject({ epoch: 2, groups: { 'kv.0': next } })
  })

  it('[SH9] the map forgets a node, and a group all but its last former members', () => {
    const leader = new Leader(store)
    leader.apply(store)
    const change = (epoch: number, nodes: Record<string, object | null>) => {
      leader.request({ node: n1, id: epoch }, { type: 'change', epoch, nodes } as DirectoryMessage)
      leader.apply(store)
      return (store.get('map') as typeof map).nodes
    }
    expect(change(1, { n4: {}, n5: {} })).toEqual({ n4: {}, n5: {} })
    expect(change(2, { n4: null })).toEqual({ n5: {} })
    let config = map.groups['kv.0'] as GroupConfig
    for (let guest = 4; guest < 104; guest++) config = successorOf(config, [n1, n2, nodeId(`n${guest}`)], {})
    expect(config.former).toHaveLength(32)
    expect(config.former?.at(-1)).toBe('n102')
  })

  it('[KS1, KS3] a keyspace begins and ends with a change', () => {
    const leader = new Leader(store)
    leader.apply(store)
    const kv = map.keyspaces.kv as MapKeyspace
    const names = [{ carts: kv }, { carts: { ...kv, ends: true } }, { carts: null }].map((keyspaces, at) => {
      leader.request({ node: n1, id: at }, { type: 'change', epoch: at + 1, keyspaces } as Change)
      leader.apply(store)
      return (store.get('map') as ShardMap).keyspaces
    })
    expect(names).toEqual([{ kv, carts: kv }, { kv, carts: { ...kv, ends: true } }, { kv }])
  })

  it('[SH11] a shard moves, one at a time, and is open when its new group has all rows', () => {
    const leader = new Leader(store)
    leader.apply(store)
    const change = (shard: string, group: string) => {
      const epoch = (store.get('map') as ShardMap).epoch
      leader.request({ node: n1, id: epoch }, { type: 'change', epoch, piece: { shard, group } })
      leader.apply(store)
      return leader.outbox.take().replies.map(({ result }) => (result as Changed).isDone)
    }
    const shards = () => (store.get('map') as ShardMap).keyspaces.kv?.shards
    expect(change('kv.0', 'kv.1')).toEqual([true])
    expect(shards()).toMatchObject([
      { group: 'kv.1', source: { group: 'kv.0', since: 2 } },
      { group: 'kv.1' },
    ])
    const parts = assignments(store.get('map') as ShardMap)
    expect([...parts.values()].map(part => [part.shards.length, part.moving?.shard])).toEqual([
      [0, 'kv.0'],
      [1, 'kv.0'],
    ])
    expect(change('kv.1', 'kv.0')).toEqual([false])
    expect(change('kv.0', 'nowhere')).toEqual([false])
    const told = (group: string, epoch: number) => {
      leader.message(address(n1, 'learner', group), { type: 'assigned', group, epoch })
      leader.apply(store)
    }
    told('kv.0', 2)
    told('kv.1', 1)
    expect(shards()?.[0]?.source).toBeDefined()
    told('kv.1', 2)
    expect(store.get('map')).toMatchObject({ epoch: 3 })
    expect(shards()?.[0]).toEqual({ ...map.keyspaces.kv?.shards[0], group: 'kv.1' })
    // On its way, it may go back.
    expect([change('kv.0', 'kv.0'), change('kv.0', 'kv.1')]).toEqual([[true], [true]])
  })

  it('[SH15, SH16] the members of a new group are told until it answers, and an empty one ends with its answer', () => {
    const leader = new Leader(store)
    leader.apply(store)
    const present = () => store.get('map') as ShardMap
    const order = (change: Omit<Change, 'type' | 'epoch'>) => {
      leader.request({ node: n1, id: 1 }, { type: 'change', epoch: present().epoch, ...change })
      leader.apply(store)
    }
    const answer = (more = {}) => {
      leader.message(address(n1, 'learner', 'kv.2'), {
        type: 'assigned',
        group: 'kv.2',
        epoch: present().epoch,
        ...more,
      })
      leader.apply(store)
    }
    const told = () =>
      leader
        .timer('assign')
        .sent.filter(({ message }) => (message as { type: string }).type === 'replica.begins')
    order({ groups: { 'kv.2': dynamicGroup(map, map.groups['kv.0'] as GroupConfig, [n2, n3, n1], {}) } })
    leader.outbox.take()
    expect(told().map(({ to }) => to)).toEqual(['n2/learner/kv.2', 'n3/learner/kv.2', 'n1/learner/kv.2'])
    answer()
    leader.outbox.take()
    expect([present().phases, told()]).toEqual([undefined, []])
    order({ ends: 'kv.2' })
    expect(assignments(present()).get('kv.2')).toMatchObject({ ends: true })
    const tallies = { 'stock/goods': { in: 5, out: 2 } }
    answer({ tallies })
    expect(present()).toMatchObject({ groups: map.groups, ended: { number: 2, tallies } })
    expect(Object.keys(present().groups)).toEqual(Object.keys(map.groups))
  })

  it('[SH5] a map is answered only at a read point that was requested after the question', () => {
    const leader = new Leader(store)
    leader.apply(store)
    leader.outbox.take()
    expect(leader.message(asker, { type: 'getMap', tag: 4 }).sent).toEqual([])
    leader.request({ node: n1, id: 9 }, { type: 'getMap' })
    expect(leader.tokens).toEqual([])
    leader.timer('confirm')
    expect(leader.tokens).toEqual([1])
    // This request is too late for the current round.
    leader.message(asker, { type: 'getMap', tag: 5 })
    side.confirmed(leader.state, leader.seat, 1, leader.out)
    const effects = leader.outbox.take()
    expect(effects.sent).toEqual([{ to: asker, message: { type: 'map', map, tag: 4 } }])
    expect(effects.replies).toEqual([{ request: { node: n1, id: 9 }, result: { type: 'map', map } }])
    leader.timer('confirm')
    expect(leader.tokens).toEqual([1, 2])
  })

  it('[SH5] a member that does not lead, or no longer leads, names the leader that it knows', () => {
    const leader = new Leader(store)
    const event = { kind: 'message', from: asker, message: { type: 'getMap', tag: 3 }, now } as const
    side.refuse(leader.seat, event, n2, leader.out)
    leader.message(asker, { type: 'getMap', tag: 4 })
    side.refuse(
      leader.seat,
      { ...event, message: { type: 'assigned', group: 'kv.0', epoch: 1 } },
      n2,
      leader.out,
    )
    side.stop(leader.state, leader.seat, leader.out)
    const answers = [n2, null].map((known, at) => ({
      to: asker,
      message: { type: 'notLeader', group: 'directory', leader: known, tag: 3 + at },
    }))
    expect(leader.outbox.take().sent.filter(({ to }) => to === asker)).toEqual(answers.slice(1))
  })

  it('[SH6] every group is sent its assignment until it has confirmed the replication', () => {
    const leader = new Leader(store)
    leader.apply(store)
    expect(assigned(leader)).toEqual(['n1/learner/kv.0', 'n2/learner/kv.1'])
    leader.message(address(n1, 'learner', 'kv.0'), { type: 'assigned', group: 'kv.0', epoch: 1 })
    expect(leader.timer('assign').sent).toEqual([
      {
        to: 'n3/learner/kv.1',
        message: {
          type: 'assign',
          assignment: assignments(map).get('kv.1'),
        },
      },
    ])
    leader.message(address(n1, 'learner', 'kv.1'), { type: 'assigned', group: 'kv.1', epoch: 1 })
    expect(leader.timer('assign')).toMatchObject({ sent: [], timers: [] })
  })

  it('[SH6] an answer with an older epoch does not count', () => {
    const leader = new Leader(store)
    leader.apply(store)
    leader.outbox.take()
    leader.message(address(n1, 'learner', 'kv.0'), { type: 'assigned', group: 'kv.0', epoch: 0 })
    expect(leader.timer('assign').sent).toHaveLength(2)
  })

  it('[SH6] a hint is followed at once, a second one of the same refusal is not', () => {
    const leader = new Leader(store)
    leader.apply(store)
    leader.outbox.take()
    const refusal = { type: 'notLeader', group: 'kv.0', leader: 'n3' } as const
    expect(leader.message(address(n1, 'learner', 'kv.0'), refusal).sent).toMatchObject([
      { to: 'n3/learner/kv.0' },
    ])
    expect(leader.message(address(n1, 'learner', 'kv.0'), refusal).sent).toEqual([])
  })

  it('[SH6] a new leader assigns again', () => {
    const first = new Leader(store)
    first.apply(store)
    expect(assigned(new Leader(store))).toEqual(['n1/learner/kv.0', 'n2/learner/kv.1'])
  })
})
