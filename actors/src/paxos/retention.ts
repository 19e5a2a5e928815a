/**
 * Log compaction (PX10), and the leases that delay it while another member catches up (PX34). Leases affect only
 * progress, never safety, so they are volatile.
 */
import { linkTimeoutMs, type NodeId, type Outbox } from '@synod/runtime/protocol'
import { compactionPoint } from '../replicated/log-compaction.ts'
import { type AcceptorState, bytesAt, dropTo, toReplica } from './acceptor-state.ts'

const leaseTimer = (node: NodeId): string => `lease/${node}`

/** Retains the log from slot `from` on, or as much of that as is left. */
export function renewLease(state: AcceptorState, node: NodeId, from: number, out: Outbox): void {
  state.leases.set(node, from)
  out.setTimer(leaseTimer(node), state.place.tuning.leaseMs + linkTimeoutMs(out, node))
}

export function releaseLease(state: AcceptorState, node: NodeId, out: Outbox): void {
  if (!state.leases.delete(node)) return
  out.cancelTimer(leaseTimer(node))
  resumeTrim(state, out)
}

export function onLeaseTimer(state: AcceptorState, name: string, out: Outbox): void {
  for (const node of state.leases.keys()) if (name === leaseTimer(node)) releaseLease(state, node, out)
}

/** An idle group has no further flush that would free the log. */
export function resumeTrim(state: AcceptorState, out: Outbox): void {
  if (state.pendingTrim !== undefined) onFlushed(state, state.pendingTrim, out)
}

/** The replica's rows hold the effects of all slots up to `slot`. Of these, only a tail and leased slots are kept. */
export function onFlushed(state: AcceptorState, slot: number, out: Outbox): void {
  const { tuning } = state.place
  // [PX31] Slots that are held back have yet to be handed over.
  const limit = Math.min(slot, state.handed ?? state.vouched)
  const firstLeased = Math.min(...state.leases.values())
  const log = {
    bytesAt: (at: number) => bytesAt(state, at, out),
    evicted: state.eviction.slot,
    retention: state.retention,
    bytes: state.logBytes,
    base: state.base,
    chosen: state.vouched,
  }
  const { base, stoppedBy } = compactionPoint({ ...log, limit, firstLeased }, tuning)
  if (stoppedBy === 'trimBytes') out.setTimer('trim', tuning.retryMs / 10)
  state.pendingTrim = stoppedBy === undefined ? undefined : slot
  dropTo(state, base, out)
  toReplica(state, { type: 'log.compacted', base }, out)
}
