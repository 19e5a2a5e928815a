/**
 * Follower reads (../sessions/SPEC.md, FR): a replica serves reads from its own state, and a read index bounds their
 * staleness. After Ongaro, "Consensus: Bridging Theory and Practice" (2014), §6.4; here an index is also reused for as
 * long as the reader accepts its age. Only the log contract is used, so it works with every log and on read replicas.
 */
import type { Address, NodeId, Now, Outbox } from '@synod/runtime/protocol'
import type { FollowerRead } from '../replicated/follower-read.ts'
import { replicaAddress } from '../replicated/group.ts'
import { groupTime } from '../replicated/group-clock.ts'
import type { ToLead } from '../replicated/log.ts'
import type { NotLeader } from '../replicated/not-leader.ts'
import { sendRouted } from '../replicated/relay-routes.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import type { Of } from './messages.ts'
import { type ReplicaState, type Side, sourcesOf, toLead } from './state.ts'

interface IndexRequest {
  /** Random, so that a response to an earlier run of this replica matches nothing. */
  readonly id: number
  /** Orders requests and reads, which may share a clock reading. */
  readonly sequence: number
  readonly sentAt: Now
}

/** Every command that was applied anywhere before `sentAt` is at or below this slot and command position. */
interface ReadIndex extends IndexRequest {
  readonly slot: number
  readonly position: number
}

interface WaitingRead {
  readonly from: Address
  readonly message: FollowerRead
  readonly arrivedAt: Now
  /** The last index request before the read arrived. */
  readonly sequence: number
  /** Never replaced, so that later writes cannot starve the read. */
  index: ReadIndex | undefined
  blocker: string | undefined
}

/** Volatile. */
export interface FollowerReads {
  sequence: number
  request: IndexRequest | undefined
  /** The newest applied index, if any, and then those that are not applied yet. */
  readonly indexes: (ReadIndex & { readonly receivedMs: number })[]
  waiting: WaitingRead[]
  /** On the leader: the index requests that wait for a quorum, by token. */
  readonly confirming: Map<number, { readonly from: Address; readonly message: Of<'replica.readIndexAsked'> }>
  /** Counts down from below `cutToken`. */
  nextToken: number
}

export const followerReadLimits = {
  waiting: 10_000,
  indexes: 16,
  confirming: 256,
  /** The session has asked the leader long before. */
  waitMs: 2_000,
  /** A replica that needs longer to apply an index lets no further reads wait for it. */
  lagMs: 500,
  /** The age at which a read renews the index in the background. */
  refreshMs: 100,
  /** The interval of renewals between reads. */
  idleRefreshMs: 1_000,
} as const

export function newFollowerReads(): FollowerReads {
  return { sequence: 0, request: undefined, indexes: [], waiting: [], confirming: new Map(), nextToken: -2 }
}

/** [FR2] The monotonic clock stops while a machine is suspended. A wall clock jump can only overstate the age. */
function elapsedMs(from: Now, to: Now): number {
  return Math.max(to.monotonicMs - from.monotonicMs, to.wallMs - from.wallMs)
}

/** [FR1] Zero only if the index was requested after the read arrived. */
function ageOf(index: IndexRequest, read: WaitingRead): number {
  return index.sequence > read.sequence ? 0 : Math.max(1, Math.ceil(elapsedMs(index.sentAt, read.arrivedAt)))
}

function satisfies(index: IndexRequest, read: WaitingRead): boolean {
  return ageOf(index, read) <= read.message.maxAgeMs
}

export function onFollowerRead(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  message: FollowerRead,
  out: Outbox,
): void {
  const { followerReads: reads, clock, host } = state
  const { sequence, indexes, waiting } = reads
  const read: WaitingRead = {
    from,
    message,
    arrivedAt: clock.now,
    sequence,
    index: undefined,
    blocker: undefined,
  }
  if (host.applied === 0) {
    decline(state, read, out)
    return
  }
  dropSuperseded(state)
  read.index = indexes.find(index => satisfies(index, read))
  if (!tryServe(state, machine, read, out)) {
    if (waiting.length >= followerReadLimits.waiting || isLagging(state)) decline(state, read, out)
    else waiting.push(read)
  }
  const newest = indexes.at(-1)
  const refreshMs = Math.min(message.maxAgeMs / 2, followerReadLimits.refreshMs)
  if (newest === undefined || ageOf(newest, read) > refreshMs) requestIndex(state, out)
}

function dropSuperseded({ followerReads: { indexes }, host }: ReplicaState): void {
  while (indexes[1] !== undefined && indexes[1].slot <= host.applied) indexes.shift()
}

function isLagging({ followerReads, host, clock }: ReplicaState): boolean {
  const pending = followerReads.indexes.find(({ slot }) => slot > host.applied)
  return pending !== undefined && clock.now.monotonicMs - pending.receivedMs > followerReadLimits.lagMs
}

/** [FR6] The session then asks the leader. */
function decline({ place, leader }: ReplicaState, { from, message }: WaitingRead, out: Outbox): void {
  const { tag } = message.query
  out.send(from, { type: 'notLeader', group: place.group, leader: leader ?? null, tag } satisfies NotLeader)
}

/** Returns false if the read must wait. */
function tryServe(state: ReplicaState, { follower }: StateMachine, read: WaitingRead, out: Outbox): boolean {
  const { index, message } = read
  if (index === undefined || index.slot > state.host.applied) return false
  const store = new StoreReader(state.host.store)
  read.blocker = follower?.blocker(store, message.query, index.position, read.blocker)
  if (read.blocker !== undefined) return false
  const response = follower?.read(store, state.place.group, message.query)
  if (response === undefined) decline(state, read, out)
  else out.send(read.from, { ...response, ageMs: ageOf(index, read) })
  return true
}

/** Called after slots were applied. */
export function serveFollowerReads(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const reads = state.followerReads
  if (reads.waiting.length > 0)
    reads.waiting = reads.waiting.filter(read => !tryServe(state, machine, read, out))
}

/** [FR3] */
function requestIndex(state: ReplicaState, out: Outbox): void {
  const { followerReads: reads, clock, leader } = state
  if (reads.request !== undefined) return
  reads.request = { id: Math.floor(out.random() * 2 ** 48), sequence: ++reads.sequence, sentAt: clock.now }
  sendRequest(state, reads.request, leader, out)
}

/** Without `leader`, all voters are asked, and only the leader responds. */
function sendRequest(
  state: ReplicaState,
  { id }: IndexRequest,
  leader: NodeId | undefined,
  out: Outbox,
): void {
  const { place, detours, host, followerReads } = state
  const message: Of<'replica.readIndexAsked'> = {
    type: 'replica.readIndexAsked',
    id,
    ...(place.isMember && followerReads.waiting.length > 0 && { applied: host.applied }),
  }
  for (const node of leader === undefined ? new Set([place.node, ...sourcesOf(state)]) : [leader])
    sendRouted(detours, out, replicaAddress(node, place.group), message)
  out.setTimer('readIndex', place.tuning.retryMs)
}

export function onReadIndex(
  state: ReplicaState,
  machine: StateMachine,
  { id, slot, position }: Of<'replica.readIndex'>,
  out: Outbox,
): void {
  const reads = state.followerReads
  if (reads.request?.id !== id) return
  const index = { ...reads.request, slot, position, receivedMs: state.clock.now.monotonicMs }
  reads.request = undefined
  dropSuperseded(state)
  if (reads.indexes.length === followerReadLimits.indexes) reads.indexes.pop()
  reads.indexes.push(index)
  dropExpired(state)
  for (const read of reads.waiting) if (satisfies(index, read)) read.index ??= index
  serveFollowerReads(state, machine, out)
  if (reads.waiting.some(read => read.index === undefined)) requestIndex(state, out)
  else out.setTimer('readIndex', followerReadLimits.idleRefreshMs)
}

function dropExpired({ followerReads: reads, clock }: ReplicaState): void {
  const oldestMs = clock.now.monotonicMs - followerReadLimits.waitMs
  reads.waiting = reads.waiting.filter(({ arrivedAt }) => arrivedAt.monotonicMs > oldestMs)
}

/** [FR3] A repeated request keeps its time, because the response may be to the first copy. */
export function onReadIndexTimer(state: ReplicaState, out: Outbox): void {
  const reads = state.followerReads
  dropExpired(state)
  if (state.host.applied === 0) {
    // The replica has left its group, or is receiving a snapshot.
    for (const read of reads.waiting.splice(0)) decline(state, read, out)
    reads.request = undefined
  } else if (reads.request === undefined) requestIndex(state, out)
  else sendRequest(state, reads.request, undefined, out)
}

/** [FR4] */
export function onReadIndexAsked(
  state: ReplicaState,
  from: Address,
  message: Of<'replica.readIndexAsked'>,
  out: Outbox,
): void {
  const { side, followerReads: reads } = state
  if (side === undefined) return
  const token = reads.nextToken--
  reads.confirming.set(token, { from, message })
  reads.confirming.delete(token + followerReadLimits.confirming)
  toLead(state, { ...emptyProposal(state, side), tokens: [token] }, out)
}

/** A quorum has confirmed this leader since the request arrived, and everything chosen before is applied. */
export function onReadIndexConfirmed(state: ReplicaState, side: Side, token: number, out: Outbox): void {
  const { followerReads, host, detours } = state
  const asked = followerReads.confirming.get(token)
  if (asked === undefined) return
  followerReads.confirming.delete(token)
  const { id, applied = host.applied } = asked.message
  const index: Of<'replica.readIndex'> = {
    type: 'replica.readIndex',
    id,
    slot: host.applied,
    position: host.index,
  }
  sendRouted(detours, out, asked.from, index)
  // Otherwise the reader would wait for the next write or heartbeat.
  if (applied < host.applied && asked.from !== detours.self)
    toLead(state, { ...emptyProposal(state, side), announce: true }, out)
}

function emptyProposal({ clock }: ReplicaState, { term, id }: Side): Extract<ToLead, { type: 'propose' }> {
  return { type: 'propose', term, side: id, commands: [], tokens: [], timeMs: groupTime(clock) }
}
