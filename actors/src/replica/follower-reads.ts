/**
 * Follower reads (../sessions/SPEC.md, FR): a replica serves reads from its own state, and a read index bounds their
 * staleness. After Ongaro, "Consensus: Bridging Theory and Practice" (2014), §6.4; here an index is also reused for as
 * long as the reader accepts its age. Only the log contract is used, so it works with every log and on read replicas.
 */
import {
  type Address,
  alignedDelayMs,
  type NodeId,
  type Now,
  type Outbox,
  type Request,
} from '@synod/runtime/protocol'
import type { Endorse, Endorsed, Endorsement } from '../replicated/endorsement.ts'
import type { FollowerRead, ReadPointRequest, ReadPointResponse } from '../replicated/follower-read.ts'
import { majority, replicaAddress } from '../replicated/group.ts'
import type { NotLeader } from '../replicated/not-leader.ts'
import { sendRouted } from '../replicated/relay-routes.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import type { Of } from './messages.ts'
import { type IndexIssuer, newIndexIssuer } from './read-index-leader.ts'
import { type ReplicaState, sourcesOf } from './state.ts'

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

interface OpenRequest extends IndexRequest {
  readonly subscribes: boolean
  /** The request is sent when the log has responded. */
  awaitsEndorsement: boolean
  endorsement: Endorsement | undefined
}

interface WaitingRead {
  readonly from: Address
  readonly message: FollowerRead
  /** [FR12] Set if the host has asked. It gets only the age, as a reply. */
  readonly request: Request | undefined
  readonly arrivedAt: Now
  /** The last index request before the read arrived. */
  readonly sequence: number
  /** Never replaced, so that later writes cannot starve the read. */
  index: ReadIndex | undefined
  blocker: string | undefined
}

/** Volatile. */
export interface FollowerReads extends IndexIssuer {
  sequence: number
  /** The newest open request. */
  request: OpenRequest | undefined
  /** The other open ones, oldest first. */
  earlierRequests: OpenRequest[]
  /** Whether `replica.requestReadIndex` is on its way. */
  isRequestDue: boolean
  /** Whether a subscription has asked for a read point since the last request. */
  hasSubscriber: boolean
  /** The log has not responded to `endorse`, for example because it waits for a stalled disk. */
  isLogSilent: boolean
  /** The newest applied index, if any, and then those that are not applied yet. */
  readonly indexes: (ReadIndex & { readonly receivedMs: number })[]
  waiting: WaitingRead[]
}

export const followerReadLimits = {
  waiting: 10_000,
  indexes: 16,
  requests: 16,
  waitMs: 2_000,
  /** A replica that needs longer to apply an index lets no further reads wait for it. */
  lagMs: 500,
  /** The age at which a read renews the index in the background. */
  refreshMs: 100,
  /** The interval of renewals between reads. */
  idleRefreshMs: 1_000,
} as const

export function newFollowerReads(): FollowerReads {
  return {
    sequence: 0,
    ...newIndexIssuer(),
    request: undefined,
    earlierRequests: [],
    isRequestDue: false,
    hasSubscriber: false,
    isLogSilent: false,
    indexes: [],
    waiting: [],
  }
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
  request?: Request,
): void {
  const { followerReads: reads, clock, host } = state
  const { sequence, indexes, waiting } = reads
  const read: WaitingRead = {
    from,
    message,
    request,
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
  if (newest !== undefined && ageOf(newest, read) <= refreshMs) return
  const open = reads.request
  if (open !== undefined && (read.index !== undefined || satisfies(open, read))) return
  if (reads.isRequestDue) return
  out.send(state.detours.self, { type: 'replica.requestReadIndex' } satisfies Of<'replica.requestReadIndex'>)
  // A full mailbox drops that message, and the timer then makes the request.
  if (open === undefined) out.setTimer('readIndex', state.place.tuning.retryMs)
  reads.isRequestDue = true
}

export function onReadPoint(
  state: ReplicaState,
  machine: StateMachine,
  request: Request,
  { query, maxAgeMs, subscribes = false }: ReadPointRequest,
  out: Outbox,
): void {
  const read: FollowerRead = { type: 'replica.read', query: { ...query, tag: 0 }, maxAgeMs }
  state.followerReads.hasSubscriber ||= subscribes
  onFollowerRead(state, machine, state.detours.self, read, out, request)
}

function dropSuperseded({ followerReads: { indexes }, host }: ReplicaState): void {
  while (indexes[1] !== undefined && indexes[1].slot <= host.applied) indexes.shift()
}

function isLagging({ followerReads, host, clock }: ReplicaState): boolean {
  const pending = followerReads.indexes.find(({ slot }) => slot > host.applied)
  return pending !== undefined && clock.now.monotonicMs - pending.receivedMs > followerReadLimits.lagMs
}

/** [FR6] The session then asks the leader, and a host asks another member. */
function decline(
  { place, leader }: ReplicaState,
  { from, message, request }: WaitingRead,
  out: Outbox,
): void {
  const { tag } = message.query
  if (request !== undefined) out.reply(request, null satisfies ReadPointResponse)
  else
    out.send(from, { type: 'notLeader', group: place.group, leader: leader ?? null, tag } satisfies NotLeader)
}

/** Returns false if the read must wait. */
function tryServe(state: ReplicaState, { follower }: StateMachine, read: WaitingRead, out: Outbox): boolean {
  const { from, index, message, request } = read
  if (index === undefined || index.slot > state.host.applied) return false
  const store = new StoreReader(state.host.store)
  read.blocker = follower?.blocker(store, message.query, index.position, read.blocker)
  if (read.blocker !== undefined) return false
  const ageMs = ageOf(index, read)
  if (request !== undefined) {
    out.reply(request, { ageMs } satisfies ReadPointResponse)
    return true
  }
  const response = follower?.read(store, state.place.group, message.query)
  if (response === undefined) decline(state, read, out)
  else out.send(from, { ...response, ageMs })
  return true
}

/** Called after slots were applied. */
export function serveFollowerReads(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const reads = state.followerReads
  if (reads.waiting.length > 0)
    reads.waiting = reads.waiting.filter(read => !tryServe(state, machine, read, out))
}

/** [FR3] At the limit of open requests, the next response calls it again. */
export function requestIndex(state: ReplicaState, out: Outbox): void {
  const { followerReads: reads, clock, place } = state
  reads.isRequestDue = false
  if (reads.earlierRequests.length + 1 >= followerReadLimits.requests) return
  const mayEndorse = canEndorse(state)
  const request: OpenRequest = {
    id: Math.floor(out.random() * 2 ** 48),
    sequence: ++reads.sequence,
    sentAt: clock.now,
    subscribes: reads.hasSubscriber,
    awaitsEndorsement: mayEndorse && !reads.isLogSilent,
    endorsement: undefined,
  }
  reads.hasSubscriber = false
  // Further requests must not postpone the repetition of an earlier one.
  if (reads.request === undefined) out.setTimer('readIndex', place.tuning.retryMs)
  else reads.earlierRequests.push(reads.request)
  reads.request = request
  if (mayEndorse) out.send(place.log, { type: 'endorse', tag: request.id } satisfies Endorse)
  if (!request.awaitsEndorsement) sendRequest(state, request, state.leader, out)
}

function openRequest({ request, earlierRequests }: FollowerReads, id: number): OpenRequest | undefined {
  return request?.id === id ? request : earlierRequests.find(earlier => earlier.id === id)
}

/** [FR10] Whether this member and the leader are a majority. */
function canEndorse({ place, leader }: ReplicaState): boolean {
  return (
    place.beside.endorsesReads === true &&
    place.isMember &&
    leader !== undefined &&
    leader !== place.node &&
    majority(place.others.length + 1) === 2
  )
}

/** The tag shows that the log has read its promise after the request was created, and so after its reads began. */
export function onEndorsed(state: ReplicaState, { tag, endorsement }: Endorsed, out: Outbox): void {
  const reads = state.followerReads
  reads.isLogSilent = false
  const request = openRequest(reads, tag)
  if (request?.awaitsEndorsement !== true) return
  request.awaitsEndorsement = false
  request.endorsement = endorsement
  sendRequest(state, request, state.leader, out)
}

/** Without `leader`, all voters are asked, and only the leader responds. */
function sendRequest(
  state: ReplicaState,
  { id, endorsement, subscribes }: OpenRequest,
  leader: NodeId | undefined,
  out: Outbox,
): void {
  const { place, detours, host, followerReads } = state
  const message: Of<'replica.readIndexAsked'> = {
    type: 'replica.readIndexAsked',
    id,
    ...(place.isMember && followerReads.waiting.length > 0 && { applied: host.applied }),
    ...(endorsement && { endorsement }),
    ...(subscribes && place.isMember && { subscribes }),
  }
  for (const node of leader === undefined ? new Set([place.node, ...sourcesOf(state)]) : [leader])
    sendRouted(detours, out, replicaAddress(node, place.group), message)
}

export function onReadIndex(
  state: ReplicaState,
  machine: StateMachine,
  { id, slot, position }: Of<'replica.readIndex'>,
  out: Outbox,
): void {
  const reads = state.followerReads
  const request = openRequest(reads, id)
  if (request === undefined) return
  // This index also satisfies the reads of the earlier requests.
  reads.earlierRequests = reads.earlierRequests.filter(({ sequence }) => sequence > request.sequence)
  if (request === reads.request) reads.request = undefined
  const { sequence, sentAt } = request
  const index = { id, sequence, sentAt, slot, position, receivedMs: state.clock.now.monotonicMs }
  dropSuperseded(state)
  if (reads.indexes.length === followerReadLimits.indexes) reads.indexes.pop()
  reads.indexes.push(index)
  dropExpired(state, out)
  for (const read of reads.waiting) if (satisfies(index, read)) read.index ??= index
  serveFollowerReads(state, machine, out)
  const open = reads.request
  const idleMs = alignedDelayMs(followerReadLimits.idleRefreshMs, state.clock.now.wallMs)
  out.setTimer('readIndex', open ? state.place.tuning.retryMs : idleMs)
  if (reads.isRequestDue) return
  if (reads.waiting.some(read => read.index === undefined && !(open && satisfies(open, read))))
    requestIndex(state, out)
}

/** A session has asked the leader long before, but a host still waits for the response. */
function dropExpired(state: ReplicaState, out: Outbox): void {
  const { followerReads: reads, clock } = state
  const oldestMs = clock.now.monotonicMs - followerReadLimits.waitMs
  const count = reads.waiting.findIndex(({ arrivedAt }) => arrivedAt.monotonicMs > oldestMs)
  for (const read of reads.waiting.splice(0, count < 0 ? reads.waiting.length : count))
    if (read.request !== undefined) decline(state, read, out)
}

/** [FR3] A repeated request keeps its time, because the response may be to the first copy. */
export function onReadIndexTimer(state: ReplicaState, out: Outbox): void {
  const reads = state.followerReads
  const newest = reads.request
  dropExpired(state, out)
  if (state.host.applied === 0) {
    // The replica has left its group, or is receiving a snapshot.
    for (const read of reads.waiting.splice(0)) decline(state, read, out)
    reads.request = undefined
    reads.earlierRequests = []
  } else if (newest === undefined) requestIndex(state, out)
  else {
    reads.isLogSilent ||= newest.awaitsEndorsement
    newest.awaitsEndorsement = false
    sendRequest(state, newest, undefined, out)
    out.setTimer('readIndex', state.place.tuning.retryMs)
  }
}
