/**
 * The voter's side of read replicas (SPEC.md, RR2 and RR3): it keeps the values that it has applied in a bounded backlog,
 * and sends them on request. The backlog is independent of the log, so it works with every log and spans reconfigurations.
 * Older values come from the log, as far as it retains them.
 */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import { replicaAddress } from '../replicated/group.ts'
import type { Of } from './messages.ts'
import { type ReplicaState, toLog, toOtherReplica } from './state.ts'

/** Volatile: without it, a read replica uses another voter or a snapshot. */
export interface ReadReplicaFeed {
  readonly subscribers: Map<NodeId, Subscriber>
  /** By slot, contiguous from `first`. */
  readonly backlog: Map<number, Uint8Array>
  first: number
  bytes: number
}

interface Subscriber {
  /** It needs the later slots again after a restart. */
  readonly flushed: number
  readonly renewedMs: number
  /** The first slot of its pending pull. */
  wanted: number | undefined
}

/** Bounds the work of one turn on the read replica. */
const maxSlotsPerMessage = 1_000
/** Marks a `readLog` on behalf of the read replica `request.node`. The host's request IDs are not negative. */
export const feedRequestId = -1

export function onSubscribe(
  state: ReplicaState,
  node: NodeId,
  { flushed, sentMs }: Of<'replica.subscribe'>,
  out: Outbox,
): void {
  const { host, clock, leader, term } = state
  if (host.applied === 0) return
  state.feed ??= { subscribers: new Map(), backlog: new Map(), first: host.applied + 1, bytes: 0 }
  const { feed } = state
  const wanted = feed.subscribers.get(node)?.wanted
  feed.subscribers.set(node, { flushed, renewedMs: clock.now.monotonicMs, wanted })
  alignTo(feed, host.applied + 1)
  const needed = Math.min(...Array.from(feed.subscribers.values(), subscriber => subscriber.flushed + 1))
  while (feed.first < needed && feed.backlog.size > 0) dropFirst(feed)
  // An empty read replica is faster with a snapshot.
  const first = flushed > 0 && state.place.isMember ? Math.min(feed.first, state.base + 1) : feed.first
  const position = { first, applied: host.applied, leader: leader ?? null, term }
  toOtherReplica(state, node, { type: 'replica.position', sentMs, ...position }, out)
}

export function onPull(state: ReplicaState, node: NodeId, { from }: Of<'replica.pull'>, out: Outbox): void {
  const { feed, host } = state
  const subscriber = feed?.subscribers.get(node)
  if (feed === undefined || subscriber === undefined) return
  subscriber.wanted = from
  if (from >= feed.first) servePulls(state, out)
  else toLog(state, { type: 'readLog', from, to: host.applied, request: { node, id: feedRequestId } }, out)
}

/** [PX52] Responds to a pull from before the backlog. */
export function onFeedRead(
  state: ReplicaState,
  { request, base, chosen, slots }: Of<'log.read'>,
  out: Outbox,
): void {
  state.base = base
  const subscriber = state.feed?.subscribers.get(request.node)
  const from = subscriber?.wanted
  if (subscriber === undefined || from === undefined || slots[0]?.slot !== from || from > chosen) return
  subscriber.wanted = undefined
  sendEntries(
    state,
    request.node,
    from,
    slots.filter(({ slot }) => slot <= chosen).map(({ value }) => value),
    out,
  )
}

function sendEntries(
  { place, host }: ReplicaState,
  node: NodeId,
  from: number,
  values: Uint8Array[],
  out: Outbox,
): void {
  const message: Of<'replica.entries'> = { type: 'replica.entries', from, values, applied: host.applied }
  out.send(replicaAddress(node, place.group), message, `entries ${from}`)
}

/** Called with the value of each slot, once it is applied. */
export function appendToFeed({ feed, host, place }: ReplicaState, value: Uint8Array): void {
  if (feed === undefined) return
  alignTo(feed, host.applied)
  feed.backlog.set(host.applied, value)
  feed.bytes += value.length
  const { maxBacklogSlots, maxBacklogBytes } = place.tuning
  while (feed.backlog.size > maxBacklogSlots || feed.bytes > maxBacklogBytes) dropFirst(feed)
}

/** [RR2] Each pull gets one response, so nothing queues up for a stalled read replica. */
export function servePulls(state: ReplicaState, out: Outbox): void {
  const { feed, place } = state
  if (feed === undefined) return
  for (const [node, subscriber] of feed.subscribers) {
    const from = subscriber.wanted
    if (from === undefined || !feed.backlog.has(from)) continue
    const values: Uint8Array[] = []
    for (let bytes = 0; values.length < maxSlotsPerMessage; ) {
      const value = feed.backlog.get(from + values.length)
      if (value === undefined || (values.length > 0 && bytes + value.length > place.tuning.chunkBytes)) break
      values.push(value)
      bytes += value.length
    }
    subscriber.wanted = undefined
    sendEntries(state, node, from, values, out)
  }
}

/** [RR3] Called at each tick. */
export function expireSubscribers(state: ReplicaState): void {
  const { feed, clock, place } = state
  if (feed === undefined) return
  for (const [node, { renewedMs }] of feed.subscribers)
    if (clock.now.monotonicMs - renewedMs > place.tuning.subscriptionMs) feed.subscribers.delete(node)
  if (feed.subscribers.size === 0) state.feed = undefined
}

/** Empties a backlog that does not end just before `next`, as after a snapshot. */
function alignTo(feed: ReadReplicaFeed, next: number): void {
  if (feed.first + feed.backlog.size === next) return
  feed.backlog.clear()
  feed.first = next
  feed.bytes = 0
}

function dropFirst(feed: ReadReplicaFeed): void {
  feed.bytes -= feed.backlog.get(feed.first)?.length ?? 0
  feed.backlog.delete(feed.first++)
}
