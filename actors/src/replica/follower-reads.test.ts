import { address, nodeId } from '@synod/runtime/protocol'
import type { Effects } from '@synod/runtime/testing'
import { beforeEach, expect, test } from 'vitest'
import { at, batch } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { shardMachine } from '../transactions/machine.ts'
import { followerReadLimits } from './follower-reads.ts'
import { decided, list, proposer, type Replica, tell } from './replica.fixture.ts'

const session = address(nodeId('n1'), 'session', 'main')
const leader = at('n2', 'learner')
const key = { keyspace: 'kv', key: 'a' }
const get = { type: 'readKeys', keys: [key] }
const scan = { type: 'scanKeys', keyspace: 'kv', prefix: 'a', limit: 9 }
let replica: Replica

const sent = (effects: Effects, type: RegExp) =>
  effects.sent
    .map(({ message }) => message as Record<string, unknown>)
    .filter(one => type.test(`${one.type}`))
const responses = (effects: Effects) => sent(effects, /^keys|notLeader/)
const requests = (effects: Effects) => sent(effects, /readIndexAsked/)
const apply = (...commands: object[]) =>
  decided(replica, replica.state.host.applied + 1, [batch(...commands)])
const arrive = (maxAgeMs: number, query: object = get) =>
  tell(replica, { type: 'replica.read', query: { tag: 1, epoch: 1, ...query }, maxAgeMs }, session)
/** Delivers the message that the replica sends to itself. */
function endTurn(effects: Effects): Effects {
  if (sent(effects, /requestReadIndex/).length === 0) return effects
  const later = tell(replica, { type: 'replica.requestReadIndex' }, replica.self)
  return { ...effects, sent: [...effects.sent, ...later.sent] }
}
const read = (maxAgeMs: number, query: object = get) => endTurn(arrive(maxAgeMs, query))
function grant(asked: Effects, ahead = 0) {
  const { applied, index } = replica.state.host
  const { id } = requests(asked)[0] ?? {}
  return tell(replica, { type: 'replica.readIndex', id, slot: applied + ahead, position: index }, leader)
}
function assign(epoch: number, group = replica.state.place.group) {
  const shards = [{ shard: 'kv.0', group, keyspace: 'kv', from: 0, to: 2 ** 32 }]
  return apply({ type: 'assign', assignment: { epoch, shards, groups: {} } })
}
/** Returns the function that commits it. */
function prepare(tx: string, operation: object) {
  const operations = [{ index: 0, operation: { ...key, ...operation } }]
  const share = { tx, attempt: 1, age: { timeMs: 0, tx }, epoch: 1, participants: [], operations }
  apply({ type: 'prepare', coordinator: 'other', ...share })
  const commit = [{ tx, attempt: 1, prepared: replica.state.host.index }]
  return () => apply({ type: 'finish', coordinator: 'other', commit, abort: [] })
}

beforeEach(() => {
  replica = list({}, shardMachine({ measures: {} }) as unknown as StateMachine)
  tell(replica, { type: 'log.follow', term: '1', leader: 'n2', votes: true }, proposer)
  assign(1)
})

test('[FR1] a read waits until its index is applied, and the age runs from the request', () => {
  const asked = read(0)
  replica.advance(300)
  expect(responses(grant(asked, 1))).toEqual([])
  expect(responses(apply())).toMatchObject([{ ageMs: 0 }])
  tell(replica, { type: 'log.follow', term: '2', votes: true }, proposer)
  expect(responses(read(300))).toMatchObject([{ ageMs: 300 }])
  expect(responses(read(299))).toEqual([])
})

test('[FR1, FR3] the reads of a turn share a request, and neither use nor await an earlier one', () => {
  const first = read(0)
  const turn = arrive(0)
  expect(arrive(0).sent).toEqual([])
  const second = endTurn(turn)
  expect([first, second].map(effects => requests(effects).length)).toEqual([1, 1])
  expect(responses(grant(first))).toHaveLength(1)
  expect(responses(grant(first))).toEqual([])
  expect(responses(grant(second))).toHaveLength(2)
})

test('[FR3] open requests are bounded, and the response to a later one serves the earlier reads', () => {
  const turns = Array.from({ length: followerReadLimits.requests + 2 }, () => read(0))
  expect(turns.flatMap(requests)).toHaveLength(followerReadLimits.requests)
  const granted = grant(turns[followerReadLimits.requests - 1] as Effects)
  expect(responses(granted)).toHaveLength(followerReadLimits.requests)
  expect(responses(grant(granted))).toHaveLength(2)
})

test('[FR3] the first request is made even if the message for it is lost', () => {
  arrive(0)
  expect(responses(grant(replica.timer('readIndex')))).toHaveLength(1)
})

test('[FR10] a request carries the endorsement that the log gave for it, unless the log is silent', () => {
  Object.assign(replica.state.place.beside, { endorsesReads: true })
  const endorsement = { voter: at('n1', 'acceptor'), promise: [1, 'n2'] }
  const endorse = (effects: Effects) =>
    tell(replica, { type: 'endorsed', tag: sent(effects, /^endorse$/)[0]?.tag, endorsement })
  const first = read(0)
  expect(requests(first)).toEqual([])
  const endorsed = endorse(first)
  expect(requests(endorsed)).toMatchObject([{ endorsement }])
  grant(endorsed)

  read(0)
  // The promise may have risen since this response.
  expect(requests(endorse(first))).toEqual([])
  const repeated = replica.timer('readIndex')
  const unendorsed = read(0)
  expect([repeated, unendorsed].flatMap(requests).map(one => one.endorsement)).toEqual(
    Array(4).fill(undefined),
  )
  expect(requests(endorse(unendorsed))).toEqual([])
  expect(requests(read(0))).toEqual([])
})

test('[FR12] a host gets a read point without data, and null after a long wait or if the replica lags', () => {
  const replies = ({ replies }: Effects) => replies.map(({ result }) => result)
  const ask = () => endTurn(replica.request({ type: 'replica.readPoint', query: scan, maxAgeMs: 0 } as never))
  const commit = prepare('s:1', { op: 'put', value: 10 })
  expect(replies(grant(ask()))).toEqual([])
  expect(replies(commit())).toEqual([{ ageMs: 0 }])
  ask()
  replica.advance(followerReadLimits.waitMs)
  expect(replies(replica.timer('readIndex'))).toEqual([null])
  grant(ask(), 5)
  replica.advance(600)
  expect(replies(ask())).toEqual([null])
})

test('[FR11] a leader announces each slot only to subscribers, for three seconds', () => {
  const announced = () => sent(apply(), /propose/).flatMap(({ announceTo }) => announceTo ?? [])
  tell(replica, { type: 'log.lead', term: '2', slot: 1 }, proposer)
  tell(replica, { type: 'replica.readIndexAsked', id: 7 }, at('n3', 'learner'))
  expect(announced()).toEqual([])
  tell(replica, { type: 'replica.readIndexAsked', id: 8, subscribes: true }, leader)
  expect(announced()).toEqual(['n2'])
  replica.advance(3_001)
  expect(announced()).toEqual([])
})

test('[FR2] the suspension of a machine counts toward the age', () => {
  grant(read(0))
  const { now } = replica
  Object.defineProperty(replica, 'now', { value: { ...now, wallMs: now.wallMs + 5_000 } })
  expect(responses(read(9_000))).toMatchObject([{ ageMs: 5_000 }])
})

test('[FR3] a repeated request goes to all voters and keeps its time, and an idle index is renewed', () => {
  read(0)
  const again = replica.timer('readIndex')
  expect(requests(again)).toHaveLength(3)
  grant(again)
  const later = read(900)
  expect(responses(later)).toMatchObject([{ ageMs: 200 }])
  grant(later)
  expect(requests(replica.timer('readIndex'))).toHaveLength(1)
})

test('[FR4] only a confirmed leader issues an index, and it announces the commit to a waiting voter', () => {
  const ask = () => tell(replica, { type: 'replica.readIndexAsked', id: 7, applied: 0 }, leader)
  expect(ask().sent).toEqual([])
  tell(replica, { type: 'log.lead', term: '2', slot: 1 }, proposer)
  const [proposal, ...others] = sent(ask(), /./)
  expect(others).toEqual([])
  expect(tell(replica, { ...proposal, type: 'log.confirmed', chosen: 2 }, proposer).sent).toEqual([])
  expect(sent(apply(), /./)).toMatchObject([
    { type: 'replica.readIndex', id: 7, slot: 2 },
    { announce: true, announceTo: ['n2'] },
  ])
})

test.each([get, scan])('[FR5] $type waits for earlier prepared writes and adds only', query => {
  const commitPut = prepare('s:1', { op: 'put', value: 10 })
  expect(responses(grant(read(0, query)))).toEqual([])
  expect(JSON.stringify(responses(commitPut()))).toContain('"value":10')
  const commitAdd = prepare('s:2', { op: 'add', amount: 1 })
  expect(responses(grant(read(0, query)))).toEqual([])
  const commitLater = prepare('s:3', { op: 'add', amount: 5 })
  expect(JSON.stringify(responses(commitAdd()))).toContain('"value":11')
  commitLater()
  prepare('s:4', { op: 'get' })
  prepare('s:5', { op: 'put', key: 'b', value: 1 })
  expect(responses(grant(read(0, query)))).toMatchObject([{ ageMs: 0 }])
})

test('[FR6] a lagging replica serves what its old index allows, and declines the rest', () => {
  grant(read(0))
  grant(read(0), 5)
  replica.advance(600)
  expect(responses(read(900))).toMatchObject([{ ageMs: 600 }])
  expect(responses(read(100))).toMatchObject([{ type: 'notLeader' }])
})

test('[FR6] waiting reads are bounded, and expire', () => {
  for (let count = 0; count < followerReadLimits.waiting; count++) read(0)
  expect(responses(read(0))).toMatchObject([{ type: 'notLeader' }])
  for (let count = 0; count < 11; count++) replica.timer('readIndex')
  expect(replica.state.followerReads.waiting).toHaveLength(0)
})

test('[FR7] a replica declines scans of another epoch, and keys that have moved', () => {
  grant(read(0))
  assign(2)
  expect([read(900), read(900, scan)].flatMap(responses)).toMatchObject([
    { type: 'keysRead' },
    { type: 'notLeader' },
  ])
  assign(3, 'other')
  expect(responses(read(900))).toMatchObject([{ type: 'notLeader' }])
})
