import { decode, encode, nodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { anAcceptor, ballot } from '../paxos/actors.fixture.ts'
import { at, sent } from '../replicated/group.fixture.ts'
import { liveEntries, StoreReader } from '../replicated/store/store.ts'
import {
  decidedSettled as decided,
  items,
  list,
  own,
  proposer,
  type Replica,
  settle,
  slot,
  tellSettled as tell,
} from './replica.fixture.ts'
import type { ReplicaState } from './state.ts'

/** The part of the state that a crash must not change: it is the same after a flush and after the restart. */
function durableReplica({ flushed, host: { store, ...rest } }: ReplicaState) {
  return { flushed, ...rest, entries: new Map(liveEntries(store)) }
}

describe('applying', () => {
  test('[RP2] in slot order, each once', () => {
    const replica = list()
    decided(replica, 1, [slot('a'), slot('b', 'c')])
    decided(replica, 2, [slot('b', 'c'), slot('d')])
    expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
    expect(replica.state.host).toMatchObject({ applied: 3, index: 4 })
  })

  test('[RP2] a gap is requested again, nothing is skipped', () => {
    const replica = list()
    const effects = decided(replica, 2, [slot('b')])
    expect(items(replica)).toEqual([])
    expect(effects.sent).toEqual([{ to: own, message: { type: 'replay', from: 1, flushed: 0 } }])
  })

  test('[RP2] a command that throws changes nothing, and the next one runs', () => {
    const replica = list()
    decided(replica, 1, [slot('a', '!bad', 'b')])
    expect(items(replica)).toEqual(['a', 'b'])
    expect(replica.state.host.index).toBe(3)
    expect(new StoreReader(replica.state.host.store).has('id/!bad')).toBe(false)
  })
})

describe('rows', () => {
  test('[RP1] nothing is written before a checkpoint is due', () => {
    const replica = list({ flushSlots: 3 })
    expect(decided(replica, 1, [slot('a'), slot('b')]).writes).toEqual([])
    const effects = decided(replica, 3, [slot('c')])
    expect(effects.writes).toContainEqual({
      save: 'file',
      value: expect.objectContaining({ applied: 3 }),
    })
    expect(sent(effects, 'flushed')).toEqual([{ to: own, message: { type: 'flushed', slot: 3 } }])
  })

  test('[RP1] a restart has the state of the flushed slot, and asks for the slots after it', () => {
    const replica = list({ flushSlots: 3 })
    decided(replica, 1, [slot('a'), slot('b'), slot('c')])
    const before = structuredClone(durableReplica(replica.state))
    decided(replica, 4, [slot('d')])
    const started = replica.restart()
    expect(items(replica)).toEqual(['a', 'b', 'c'])
    expect(durableReplica(replica.state)).toEqual(before)
    expect(started.sent).toContainEqual({ to: own, message: { type: 'replay', from: 4, flushed: 3 } })
    decided(replica, 4, [slot('d')])
    expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  })

  test('[RP1] the remaining changes are written after a while', () => {
    const replica = list()
    decided(replica, 1, [slot('a')])
    expect(settle(replica, replica.timer('tick')).writes.length).toBeGreaterThan(0)
    expect(settle(replica, replica.timer('tick')).writes).toEqual([])
  })

  test('[PX10, RP1] an acceptor that restarts behind the replica is told the flushed slot, and may hand over again', () => {
    const replica = list({ flushSlots: 2 })
    decided(replica, 1, [slot('a'), slot('b'), slot('c')])
    const effects = tell(replica, { type: 'log.started' })
    expect(effects.sent).toEqual([{ to: own, message: { type: 'replay', from: 4, flushed: 2 } }])
    decided(replica, 2, [slot('b')])
    decided(replica, 3, [slot('c'), slot('d')])
    expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  })
})

describe('leader side', () => {
  const client = at('n3', 'learner')

  test('[PX13] it starts when our first own slot is applied, and refuses before', () => {
    const replica = list()
    tell(replica, { type: 'log.lead', term: '1.n1', slot: 2 }, proposer)
    decided(replica, 1, [slot('a')])
    const refused = tell(replica, { type: 'read', id: 'r', client }, client)
    expect(sent(refused, 'notLeader')).toHaveLength(1)
    decided(replica, 2, [slot()])
    expect(replica.state.side).toBeDefined()
    const asked = tell(replica, { type: 'read', id: 'r', client }, client)
    expect(sent(asked, 'propose')).toMatchObject([{ to: proposer, message: { tokens: [1], commands: [] } }])
  })

  function leading() {
    const replica = list()
    tell(replica, { type: 'log.lead', term: '1.n1', slot: 1 }, proposer)
    decided(replica, 1, [slot()])
    const side = replica.state.side?.id ?? 0
    return { replica, side }
  }

  test('[TX16] it knows the nodes that went away before it started', () => {
    const replica = list()
    for (const [node, reachable] of [
      ['n2', false],
      ['n3', false],
      ['n2', true],
    ] as const)
      replica.peer(nodeId(node), reachable)
    tell(replica, { type: 'log.lead', term: '1.n1', slot: 0 }, proposer)
    expect(replica.state.side?.seat.away).toEqual(['n3'])
  })

  test('[PX14] a confirmed read waits until every chosen slot is applied', () => {
    const { replica, side } = leading()
    tell(replica, { type: 'read', id: 'r', client }, client)
    const early = tell(replica, { type: 'log.confirmed', side, tokens: [1], chosen: 2 }, proposer)
    expect(early.sent).toEqual([])
    const effects = decided(replica, 2, [slot('a')])
    expect(sent(effects, 'items')).toEqual([
      { to: client, message: { type: 'items', id: 'r', items: ['a'] } },
    ])
  })

  test('[PX23] a confirmation for an earlier side is ignored', () => {
    const { replica, side } = leading()
    tell(replica, { type: 'read', id: 'r', client }, client)
    const effects = tell(replica, { type: 'log.confirmed', side: side + 1, tokens: [1], chosen: 1 }, proposer)
    expect(effects.sent).toEqual([])
  })

  test('[PX27] a command that the log cannot hold is reported as failed', () => {
    const { replica, side } = leading()
    tell(replica, { type: 'append', id: 'long', client }, client)
    const refused = { type: 'log.refused', command: { id: 'long' }, why: 'too long' }
    expect(tell(replica, { ...refused, side: side + 1 }, proposer).sent).toEqual([])
    expect(sent(tell(replica, { ...refused, side }, proposer), 'appended')).toEqual([
      { to: client, message: { type: 'appended', id: 'long', at: 'too long' } },
    ])
  })

  test('[PX13] it stops with the lead: waiting callers are told, its timers are gone', () => {
    const { replica } = leading()
    tell(replica, { type: 'read', id: 'r', client }, client)
    const effects = tell(
      replica,
      { type: 'log.follow', leader: nodeId('n2'), term: '2.n2', votes: true },
      proposer,
    )
    expect(sent(effects, 'notLeader')).toHaveLength(1)
    const refused = tell(replica, { type: 'read', id: 'r2', client }, client)
    expect(sent(refused, 'notLeader')).toMatchObject([{ message: { leader: 'n2' } }])
  })
})

test('[RM9] a corrupt store is detected with the next slot, and when rows are written', () => {
  const breaking: readonly ((replica: Replica) => unknown)[] = [
    replica => decided(replica, 2, [slot('b')]),
    replica => settle(replica, replica.timer('tick')),
  ]
  for (const next of breaking) {
    const replica = list()
    decided(replica, 1, [slot('a')])
    replica.state.host.store.size++
    expect(() => next(replica)).toThrow(/sizes/)
  }
})

describe('queries', () => {
  test('[RP2] the audit compares logs by digest and states by content', () => {
    const [left, right] = [list(), list()]
    decided(left, 1, [slot('a'), slot('b')])
    decided(right, 1, [slot('a')])
    decided(right, 2, [slot('b')])
    const audits = [left, right].map(one => one.request({ type: 'group.audit' } as never).replies[0]?.result)
    expect({ ...(audits[0] as object), node: 0 }).toEqual({ ...(audits[1] as object), node: 0 })
    expect(audits[0]).toMatchObject({
      applied: 2,
      index: 2,
      digests: [
        [0, 0],
        [1, expect.any(Number)],
        [2, expect.any(Number)],
      ],
    })
    decided(right, 3, [slot('c')])
    const [later] = right.request({ type: 'group.audit' } as never).replies
    expect(later?.result).not.toMatchObject({ stateHash: (audits[0] as { stateHash: string }).stateHash })
  })

  test('[PX9] the acceptor shows the log: chosen values, and values that are only accepted', () => {
    const replica = list()
    const acceptor = anAcceptor()
    const value = encode({ timeMs: 5, commands: [{ id: 'a' }] })
    for (const one of [1, 2]) {
      acceptor.message(proposer, { type: 'accept', ballot: ballot(1), slot: one, value, chosen: one - 1 })
    }
    const asked = sent(replica.request({ type: 'group.log', from: 1, to: 9 } as never), 'readLog')[0]?.message
    const read = sent(acceptor.message(replica.self, asked as never), 'log.read')[0]?.message
    const [reply] = tell(replica, read ?? {}).replies
    expect(reply?.result).toMatchObject({
      chosen: 1,
      slots: [
        { slot: 1, chosen: true, commands: (decode(value) as { commands: unknown }).commands },
        { slot: 2, chosen: false },
      ],
    })
  })

  test('the status shows role, leader and lag', () => {
    const replica = list()
    decided(replica, 1, [slot('a')], { chosen: 4 })
    const [reply] = replica.request({ type: 'group.status' } as never).replies
    expect(reply?.result).toMatchObject({ role: 'follower', leader: null, applied: 1, chosen: 4, lag: 3 })
  })
})
