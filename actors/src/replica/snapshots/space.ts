/** The disk space of a staging file, from the node's budget (RP35). */
import { activitiesOf, type NodeId } from '@synod/runtime/protocol'
import { majority } from '../../replicated/group.ts'
import { recoveryBytes } from '../disk-pressure.ts'
import { type ReplicaState, sourcesOf } from '../state.ts'
import type { Staging } from './staging.ts'

export const transferActivity = 'snapshot transfer'

/** False if the transfer must pause. */
export function reserveSpace(
  state: ReplicaState,
  { bytes, estimatedBytes }: Pick<Staging, 'bytes' | 'estimatedBytes'>,
): boolean {
  const activities = activitiesOf(state.files)
  const total = Math.max(bytes, estimatedBytes)
  activities.progress(transferActivity, { done: bytes, total, unit: 'bytes' })
  const diskBytes = neededBytes(state, total - bytes)
  return activities.reserve(transferActivity, { diskBytes, priority: 'recovery' })
}

/** Includes the write-ahead log. */
function neededBytes({ place }: ReplicaState, remainingBytes: number): number {
  return remainingBytes + Math.min(remainingBytes, place.tuning.stagingCommitBytes)
}

/** [RP36] Whether the old state file is both redundant and in the way. `offers`: the checkpoint slots of other members. */
export function shouldDropOldState(
  state: ReplicaState,
  offers: ReadonlyMap<NodeId, number>,
  estimatedBytes: number,
): boolean {
  const { host, place, upstream, rebuild, away } = state
  const voters = upstream?.voters.length ?? place.members.length
  const minSlot = rebuild?.slot ?? host.applied + 1
  const copies = sourcesOf(state).filter(node => !away.has(node) && (offers.get(node) ?? 0) >= minSlot).length
  if (copies < majority(voters)) return false
  if (rebuild !== undefined) return rebuild.retained.length > 0
  const ownBytes = host.store.file?.sizeBytes
  return ownBytes !== undefined && neededBytes(state, estimatedBytes) <= recoveryBytes(state) + ownBytes
}
