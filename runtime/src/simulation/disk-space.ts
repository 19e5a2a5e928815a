/** The capacity of a simulated node's disk, which its rows, its state files and their open transactions share. */
import type { ActorId } from '../address.ts'
import type { WorkPriority } from '../budget/activities.ts'
import { bytesOf, type MemoryStateFiles } from '../state-files/memory-files.ts'
import type { StateBatch } from '../state-files/state-files.ts'
import type { MemoryStorage } from '../storage/memory.ts'

export interface DiskLimit {
  readonly capacityBytes: number
  /** Only work that frees space may use it. */
  readonly reserveBytes: number
}

export function batchBytes({ keys, values, blocks }: StateBatch): number {
  return keys.reduce((sum, key, at) => sum + key.length + (values[at]?.length ?? 0), blocks?.length ?? 0)
}

function fileBytes({ data }: MemoryStateFiles): number {
  let bytes = 0
  for (const { contents, uncommitted } of data.values())
    bytes += uncommitted.reduce((sum, batch) => sum + batchBytes(batch), bytesOf(contents))
  return bytes
}

/** `owners`: the actors that have state files. */
export function availableBytes(
  { capacityBytes, reserveBytes }: DiskLimit,
  storage: MemoryStorage,
  owners: ReadonlySet<ActorId>,
  priority: WorkPriority,
): number {
  const usedBytes = [...owners].reduce(
    (sum, actor) => sum + fileBytes(storage.files(actor)),
    storage.rowBytes(),
  )
  return capacityBytes - usedBytes - (priority === 'reclaim' ? 0 : reserveBytes)
}
