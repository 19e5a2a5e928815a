/**
 * A read replica: a learner without a log, which pulls applied values from the voters (SPEC.md, RR1 to RR7). It
 * subscribes to all of them, so that each can continue where another has stopped, and pulls from one.
 */
import { linkTimeoutMs, type NodeId, type Outbox } from '@synod/runtime/protocol'
import { successionOf } from '../replicated/group.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import type { Of } from './messages.ts'
import { fetchSnapshot } from './snapshots/fetching.ts'
import { discardState } from './snapshots/installing.ts'
import { type ReplicaState, toOtherReplica, type Upstream, upstreamRow } from './state.ts'

const renewalMs = ({ place }: ReplicaState): number => 2 * place.tuning.retryMs

/** [RR5] The host's map may be outdated, so a replica that is or was a voter ignores it. */
export function onTrack(
  state: ReplicaState,
  machine: StateMachine,
  { voters }: Of<'replica.track'>,
  out: Outbox,
): void {
  if (state.place.isMember || successionOf(state.place.config) > 0) return
  if (voters.length > 0) {
    state.upstream = {
      pulledMs: 0,
      advancedMs: 0,
      currentMs: state.clock.now.monotonicMs,
      ...state.upstream,
      voters,
    }
    out.save(upstreamRow, voters)
    renewSubscriptions(state, out)
  } else if (state.upstream !== undefined) {
    state.upstream = undefined
    state.leader = undefined
    out.erase(upstreamRow)
    discardState(state, machine, out)
  }
}

export function renewSubscriptions(state: ReplicaState, out: Outbox): void {
  const { upstream, flushed, clock } = state
  if (upstream === undefined) return
  for (const node of upstream.voters)
    toOtherReplica(state, node, { type: 'replica.subscribe', flushed, sentMs: clock.now.monotonicMs }, out)
  out.setTimer('subscribe', renewalMs(state))
}

export function onPosition(
  state: ReplicaState,
  node: NodeId,
  position: Of<'replica.position'>,
  out: Outbox,
): void {
  const { upstream, host } = state
  if (upstream === undefined) return
  const { first, applied, leader, sentMs } = position
  learnLeader(state, upstream, node, position)
  state.chosen = Math.max(state.chosen, applied)
  if (leader === node) upstream.target ??= { applied, sentMs }
  advanceCurrent(upstream, host.applied)
  if (state.incoming !== undefined || state.pending !== undefined || applied < host.applied) return
  // [MS50] The source's response may still be in transit.
  const waitedMs = state.clock.now.monotonicMs - upstream.pulledMs
  const isWaiting = node !== upstream.source && waitedMs < linkTimeoutMs(out, upstream.source)
  if (first > host.applied + 1) {
    if (isWaiting) return
    upstream.gapSinceMs ??= state.clock.now.monotonicMs
    // Another voter may still have the missing slots.
    if (host.applied > 0 && sentMs - upstream.gapSinceMs < 2 * renewalMs(state)) return
    upstream.gapSinceMs = undefined
    fetchSnapshot(state, node, first - 1, out)
    return
  }
  const isAhead = applied > host.applied
  if (isAhead) upstream.gapSinceMs = undefined
  if (isWaiting) {
    if (leader === node) upstream.nextSource = node
    return
  }
  const isStalled = isAhead && sentMs - upstream.advancedMs > renewalMs(state)
  // Links preserve order, so the response to a pull from before `sentMs` is no longer in flight.
  const shouldPull = node === upstream.source ? sentMs > upstream.pulledMs : leader === node || isStalled
  if (shouldPull) pull(state, upstream, node, out)
}

/** A leader's own claim outranks what a follower reports. */
function learnLeader(
  state: ReplicaState,
  { voters }: Upstream,
  node: NodeId,
  { leader, term }: Of<'replica.position'>,
): void {
  const known = state.leader
  const isReachable = known !== undefined && voters.includes(known) && !state.away.has(known)
  if (isReachable && node !== known && node !== leader) return
  state.leader = leader ?? undefined
  state.term = term
}

/** Called when values or a snapshot from `node` have advanced the state. */
export function pullNext(state: ReplicaState, node: NodeId, out: Outbox): void {
  const { upstream, clock } = state
  if (upstream === undefined) return
  upstream.advancedMs = clock.now.monotonicMs
  upstream.gapSinceMs = undefined
  advanceCurrent(upstream, state.host.applied)
  pull(state, upstream, upstream.nextSource ?? upstream.source ?? node, out)
}

function advanceCurrent(upstream: Upstream, applied: number): void {
  if (upstream.target === undefined || upstream.target.applied > applied) return
  upstream.currentMs = Math.max(upstream.currentMs, upstream.target.sentMs)
  upstream.target = undefined
}

/** [RR7] For monitoring only. The interval between two measurements does not count as lag. */
export function lagMs(state: ReplicaState, { currentMs }: Upstream, nowMs: number): number {
  return Math.max(0, Math.round(nowMs - currentMs - renewalMs(state)))
}

function pull(state: ReplicaState, upstream: Upstream, node: NodeId, out: Outbox): void {
  upstream.source = node
  upstream.nextSource = undefined
  upstream.pulledMs = state.clock.now.monotonicMs
  toOtherReplica(state, node, { type: 'replica.pull', from: state.host.applied + 1 }, out)
}
