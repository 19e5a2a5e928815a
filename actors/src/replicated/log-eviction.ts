/** [PX40] Bounds the memory of a long log: its oldest chosen values stay only in their rows. */
import { assert, type Outbox } from '@synod/runtime/protocol'
import { slotKey } from './log-storage.ts'

/** Stands for a value that is not in memory. */
export interface Evicted {
  readonly length: number
}

export type Evictable<Entry> = Omit<Entry, 'value'> & { readonly value: Uint8Array | Evicted }

/** The last slot that was evicted, and the size of the evicted values that the log still has. */
export interface Eviction {
  slot: number
  bytes: number
}

interface Log<Entry> {
  readonly entries: Map<number, Entry>
  readonly eviction: Eviction
  readonly bytes: number
  readonly base: number
  readonly chosen: number
}

/** `isDurable`: whether the committed row of a slot holds this entry. Rows of the current turn cannot be read yet. */
export function evict<Entry extends Evictable<object>>(
  { entries, eviction, bytes, base, chosen }: Log<Entry>,
  maxResidentBytes: number,
  isDurable: (slot: number, entry: Entry) => boolean,
): void {
  for (let slot = Math.max(eviction.slot, base) + 1; slot <= chosen; slot++) {
    if (bytes - eviction.bytes <= maxResidentBytes) return
    const entry = entries.get(slot)
    if (entry === undefined || !isDurable(slot, entry)) return
    const { length } = entry.value
    entries.set(slot, { ...entry, value: { length } })
    eviction.slot = slot
    eviction.bytes += length
  }
}

/** Removes an entry, and returns the size of its value. */
export function removeEntry(
  entries: Map<number, Evictable<object>>,
  eviction: Eviction,
  slot: number,
): number {
  const bytes = entries.get(slot)?.value.length ?? 0
  entries.delete(slot)
  if (slot <= eviction.slot) eviction.bytes -= bytes
  return bytes
}

/** `field`: the position of the value in the slot's row. */
export function loadValue(
  { value }: Evictable<object>,
  slot: number,
  field: number,
  out: Outbox,
): Uint8Array {
  if (value instanceof Uint8Array) return value
  const stored = (out.read?.(slotKey(slot)) as readonly unknown[] | undefined)?.[field]
  assert(
    stored instanceof Uint8Array && stored.length === value.length,
    'PX40: an evicted value is in its row',
  )
  return stored
}
