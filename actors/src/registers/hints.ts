/** Hinted handoff: writes that a member missed while it was away are sent when it returns (RG5). */
import type { NodeId } from '@synod/runtime/protocol'
import type { CoordinatorContext, ReplicaSetQueue } from './coordinator-state.ts'
import { type Entry, isNewer, stampOf } from './stamp.ts'

/** The most hints for one member of a set. The exchange between the replicas brings the rest. */
const maxHints = 10_000

export function hint(place: ReplicaSetQueue, node: NodeId, entries: readonly Entry[]): void {
  const hints = place.hints.get(node) ?? new Map<string, Entry>()
  place.hints.set(node, hints)
  for (const entry of entries) {
    const before = hints.get(entry[0])
    if (before === undefined && hints.size >= maxHints) return
    if (before === undefined || isNewer(stampOf(entry), stampOf(before))) hints.set(entry[0], entry)
  }
}

/** Nobody waits for the answer. The replica keeps an entry only if it has none that is newer. */
export function sendHints({ state, out }: CoordinatorContext, node: NodeId): void {
  for (const { members, hints } of Object.values(state.keyspaces).flat()) {
    const entries = [...(hints.get(node)?.values() ?? [])]
    const to = members.find(member => member.node === node)
    hints.delete(node)
    if (to !== undefined && entries.length > 0) {
      out.send(to.replica, { type: 'store', tag: state.nextNumber++, entries })
    }
  }
}
