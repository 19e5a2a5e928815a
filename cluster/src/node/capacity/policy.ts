/** Decides when there is no room for more data (SPEC.md). Pure: the measurements are inputs. */

import type { StoreSpace } from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import { leaves } from './growth.ts'

/** The live data in the heap, and the heap's limit. */
export interface HeapUse {
  readonly usedBytes: number
  readonly limitBytes: number
  /** The part of `usedBytes` that is cached and dirty rows. Missing before 0.3.0. */
  readonly bufferBytes?: number
  /** The heap that the earlier release would need for the data. Present until an upgrade is finalized. */
  readonly rollbackBytes?: number
}

export interface DiskUse {
  /** Free space on the data folder's file system. */
  readonly freeBytes: number
  /** With less free space than this, no rows are accepted. */
  readonly lowBytes: number
  /** With less free space than this, only deletions are accepted. */
  readonly untouchedBytes: number
  /** With less free space than this, no sweep rewrites the data, because it needs space before it frees any. */
  readonly sweepBytes: number
  /** The size of the state files. Missing before 0.3.0, where the state is in the heap. */
  readonly state?: StoreSpace
}

export interface FullnessJudgement {
  /** Refuses requests that leave at least this much behind (`leaves`). */
  readonly refuses: number
  readonly lacks: 'heap' | 'disk' | null
}

/** How full one node is, as it tells the others. */
export interface Fullness extends FullnessJudgement {
  readonly heap: HeapUse
  readonly disk: DiskUse
}

/** More than any request leaves behind. */
export const refusesNone = leaves.rows + 1

/**
 * The share of a node's heap that rows may fill. V8 measures live data once the heap has grown half of the way to its
 * limit, so usage may reach four fifths before it is noticed. A start takes little more than the data.
 */
export const mostShare = 0.6
/** Kept answers are accepted for longer, because people who pay send a key. */
const mostWithAnswers = 0.75
/** How far a node must recover before it accepts again what it refused, so that requests do not fail by turns. */
const back = { heap: 0.05, disk: 1.25 } as const

/** [FU8] The heap without the buffers, which have their own limits. */
export function residentHeap({ usedBytes, limitBytes, bufferBytes = 0 }: HeapUse): HeapUse {
  // The size of the buffers is an estimate.
  const excluded = Math.min(bufferBytes, usedBytes, limitBytes / 2)
  return { usedBytes: usedBytes - excluded, limitBytes: limitBytes - excluded }
}

/** [FU9] Whether the limit of the earlier release is closer than that of this one. */
export function isLimitedByRollback(heap: HeapUse): boolean {
  const { usedBytes, limitBytes } = residentHeap(heap)
  return (heap.rollbackBytes ?? 0) / heap.limitBytes > usedBytes / limitBytes
}

/** The heap that the node's rows take, now or after a rollback. Undefined if only the disk limits them. */
export function heapOfRows({ heap, disk }: Pick<Fullness, 'heap' | 'disk'>): number | undefined {
  return disk.state === undefined ? heap.usedBytes : heap.rollbackBytes
}

/** The bytes of further rows that a node can store, if they may fill this share of a heap that limits them. */
export function capacityOf({ heap, disk }: Pick<Fullness, 'heap' | 'disk'>, share = mostShare): number {
  const onDisk = disk.freeBytes - disk.lowBytes
  const inHeap = heapOfRows({ heap, disk })
  return inHeap === undefined ? onDisk : Math.min(onDisk, share * heap.limitBytes - inHeap)
}

export function verdictOn(heap: HeapUse, disk: DiskUse, before: number): FullnessJudgement {
  const { usedBytes, limitBytes } = isLimitedByRollback(heap)
    ? { ...heap, usedBytes: heap.rollbackBytes ?? 0 }
    : residentHeap(heap)
  const { freeBytes, lowBytes, untouchedBytes } = disk
  const isFilled = (share: number, left: number) =>
    usedBytes >= (share - (before <= left ? back.heap : 0)) * limitBytes
  const isLow = (bytes: number, least: number, left: number) =>
    bytes < (before <= left ? back.disk : 1) * least
  if (isLow(freeBytes, untouchedBytes, leaves.change)) return { refuses: leaves.change, lacks: 'disk' }
  if (isFilled(mostWithAnswers, leaves.answer)) return { refuses: leaves.answer, lacks: 'heap' }
  if (isFilled(mostShare, leaves.rows)) return { refuses: leaves.rows, lacks: 'heap' }
  if (isLow(freeBytes, lowBytes, leaves.rows)) return { refuses: leaves.rows, lacks: 'disk' }
  return { refuses: refusesNone, lacks: null }
}

/**
 * The least that a request must leave behind to be refused on all nodes. Beyond it, the next node to run out of room
 * would cost a group its majority (FU3). `heard` holds the answers of all reachable nodes.
 */
export function refusedByAll(
  groups: readonly (readonly NodeId[])[],
  heard: ReadonlyMap<NodeId, Fullness>,
): number {
  const inDanger = (left: number) =>
    groups.some(members => {
      const told = members.flatMap(member => heard.get(member) ?? [])
      const takers = told.filter(({ refuses }) => refuses > left)
      return takers.length < told.length && 2 * takers.length <= members.length
    })
  return [leaves.change, leaves.answer, leaves.rows].find(inDanger) ?? refusesNone
}

/** [FU31] Whether a majority of these members is reachable, and has disk space for new data. */
export function majorityHasDiskSpace(
  members: readonly NodeId[],
  heard: ReadonlyMap<NodeId, Fullness>,
): boolean {
  const hasSpace = ({ lacks, disk }: Fullness): boolean => lacks !== 'disk' && disk.freeBytes >= disk.lowBytes
  return 2 * members.flatMap(member => heard.get(member) ?? []).filter(hasSpace).length > members.length
}
