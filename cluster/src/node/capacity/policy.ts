/** Decides from measurements which requests to reject for lack of capacity (../SPEC.md). Pure. */

import type { NodeId } from '@synod/runtime/protocol'
import type { CapacityReport, DiskUse, HeapUse } from '../gossip/messages.ts'
import { storageGrowth } from './growth.ts'

type CapacityDecision = Pick<CapacityReport, 'refuses' | 'lacks'>

/** Above the growth of any request. */
export const rejectsNone = storageGrowth.rows + 1

/** [FU1] The share of the heap that rows may fill. An application's own objects may reach 80% before V8 measures them. */
export const maxHeapShare = 0.6
/** Stored results are accepted for longer, because payments use idempotency keys. */
const maxShareWithResults = 0.75
/** How far a node must recover before it accepts requests again, so that it does not flap. */
const hysteresis = { heap: 0.05, disk: 1.25 } as const

/** The heap without the buffers, which have their own limits. */
function residentHeap({ usedBytes, limitBytes, bufferBytes }: HeapUse): Omit<HeapUse, 'bufferBytes'> {
  // The size of the buffers is an estimate.
  const excluded = Math.min(bufferBytes, usedBytes, limitBytes / 2)
  return { usedBytes: usedBytes - excluded, limitBytes: limitBytes - excluded }
}

/** The bytes of further rows that a node can store. */
export function capacityOf({ disk }: Pick<CapacityReport, 'disk'>): number {
  return disk.freeBytes - disk.lowBytes
}

export function hasHeapForResults(heap: HeapUse): boolean {
  const { usedBytes, limitBytes } = residentHeap(heap)
  return usedBytes < maxShareWithResults * limitBytes
}

export function decideCapacity(heap: HeapUse, disk: DiskUse, before: number): CapacityDecision {
  const { usedBytes, limitBytes } = residentHeap(heap)
  const { freeBytes, lowBytes, untouchedBytes } = disk
  const isFilled = (share: number, growth: number) =>
    usedBytes >= (share - (before <= growth ? hysteresis.heap : 0)) * limitBytes
  const isLow = (bytes: number, minBytes: number, growth: number) =>
    bytes < (before <= growth ? hysteresis.disk : 1) * minBytes
  if (isLow(freeBytes, untouchedBytes, storageGrowth.change))
    return { refuses: storageGrowth.change, lacks: 'disk' }
  if (isFilled(maxShareWithResults, storageGrowth.answer))
    return { refuses: storageGrowth.answer, lacks: 'heap' }
  if (isFilled(maxHeapShare, storageGrowth.rows)) return { refuses: storageGrowth.rows, lacks: 'heap' }
  if (isLow(freeBytes, lowBytes, storageGrowth.rows)) return { refuses: storageGrowth.rows, lacks: 'disk' }
  return { refuses: rejectsNone, lacks: null }
}

/** [FU3] The lowest growth that all nodes reject, because another full node would cost a group its majority. */
export function rejectedByAll(
  groups: readonly (readonly NodeId[])[],
  reports: ReadonlyMap<NodeId, CapacityReport>,
): number {
  const isRejected = (growth: number): boolean => isAtRisk(groups, reports, ({ refuses }) => refuses > growth)
  return [storageGrowth.change, storageGrowth.answer, storageGrowth.rows].find(isRejected) ?? rejectsNone
}

/** [FU35] The same for stored runs. */
export function isBacklogPaused(
  groups: readonly (readonly NodeId[])[],
  reports: ReadonlyMap<NodeId, CapacityReport>,
): boolean {
  return isAtRisk(groups, reports, ({ runsBacklog }) => runsBacklog)
}

function isAtRisk(
  groups: readonly (readonly NodeId[])[],
  reports: ReadonlyMap<NodeId, CapacityReport>,
  accepts: (report: CapacityReport) => boolean,
): boolean {
  return groups.some(members => {
    const reported = members.flatMap(member => reports.get(member) ?? [])
    const accepting = reported.filter(accepts)
    return accepting.length < reported.length && 2 * accepting.length <= members.length
  })
}

/** [FU31] Whether a majority of these members is reachable, and has disk space for new data. */
export function majorityHasDiskSpace(
  members: readonly NodeId[],
  reports: ReadonlyMap<NodeId, CapacityReport>,
): boolean {
  const hasSpace = ({ lacks, disk }: CapacityReport): boolean =>
    lacks !== 'disk' && disk.freeBytes >= disk.lowBytes
  return 2 * members.flatMap(member => reports.get(member) ?? []).filter(hasSpace).length > members.length
}
