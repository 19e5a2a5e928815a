/** [PX40] Bounds the memory of a long log: its oldest chosen entries stay only in their rows. */
import { assert, type Outbox } from '@synod/runtime/protocol'
import { slotKey } from './log-storage.ts'
import type { LogTuning } from './log-tuning.ts'

/** The last slot that was evicted, and the size of the evicted values that the log still has. */
export interface Eviction {
  slot: number
  bytes: number
}

interface LogEntry {
  readonly value: Uint8Array
}

interface Log<Entry> {
  /** The entries that are in memory. */
  readonly entries: Map<number, Entry>
  readonly eviction: Eviction
  readonly bytes: number
  readonly base: number
  readonly chosen: number
}

const maxResidentSlots = 40_000

export function evict<Entry extends LogEntry>(
  { entries, eviction, bytes, base, chosen }: Log<Entry>,
  maxResidentBytes: number,
): void {
  for (let slot = Math.max(eviction.slot, base) + 1; slot <= chosen; slot++) {
    if (bytes - eviction.bytes <= maxResidentBytes && entries.size <= maxResidentSlots) return
    const entry = entries.get(slot)
    if (entry === undefined) return
    entries.delete(slot)
    eviction.slot = slot
    eviction.bytes += entry.value.length
  }
}

/** Once a log has outgrown its memory, catching up reads rows anyway, so only the tail stays resident. */
export function residentLimit(
  { eviction, base }: Pick<Log<unknown>, 'eviction' | 'base'>,
  tuning: LogTuning,
): number {
  return eviction.slot > base ? Math.min(tuning.tailBytes, tuning.maxResidentBytes) : tuning.maxResidentBytes
}

/** Forgets the entries `from` to `to`, and returns the size of their values. Evicted ones go only as a prefix. */
export function removeEntries(
  { entries, eviction }: Pick<Log<LogEntry>, 'entries' | 'eviction'>,
  from: number,
  to: number,
  bytesAt: (slot: number) => number,
): number {
  let bytes = 0
  if (to < eviction.slot) for (let slot = from; slot <= to; slot++) bytes += bytesAt(slot)
  else if (from <= eviction.slot) bytes = eviction.bytes
  eviction.bytes -= bytes
  for (let slot = Math.max(from, eviction.slot + 1); slot <= to; slot++) {
    bytes += bytesAt(slot)
    entries.delete(slot)
  }
  return bytes
}

/** Whether reading the log from this slot on needs its rows. */
export function isEvicted({ eviction, base }: Pick<Log<unknown>, 'eviction' | 'base'>, slot = 0): boolean {
  return Math.max(slot, base + 1) <= eviction.slot
}

/** Undefined unless the slot is in the log, and evicted. */
export function evictedRow<Row>(
  { eviction, base }: Pick<Log<unknown>, 'eviction' | 'base'>,
  slot: number,
  out: Outbox,
): Row | undefined {
  if (slot <= base || slot > eviction.slot) return undefined
  const row = out.read?.(slotKey(slot))
  assert(row !== undefined, 'PX40: an evicted entry is in its row')
  return row as Row
}
