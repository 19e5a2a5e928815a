/**
 * [IX11] The changes to the entries of indexes that the file lacks. An entry has no value, and only scans read it, so its name is all
 * that is stored.
 */
import { hasKey, insertKey, removeKey, type SortedKeys, sortedKeys } from './sorted-keys.ts'

export interface DirtyEntries {
  readonly added: SortedKeys
  /** The file or the running checkpoint may have them. `added` takes precedence. */
  readonly removed: Set<string>
  /** Of the names in both sets. */
  count: number
  bytes: number
}

/** The header of a string, and its slot. */
const overheadBytes = 64

export function noDirtyEntries(): DirtyEntries {
  return { added: sortedKeys(), removed: new Set(), count: 0, bytes: 0 }
}

function account(entries: DirtyEntries, name: string, change: number): void {
  entries.count += change
  entries.bytes += change * (overheadBytes + 2 * name.length)
}

/** The index must lack the entry. */
export function addEntry(entries: DirtyEntries, name: string): void {
  if (insertKey(entries.added, name)) account(entries, name, 1)
}

/** An entry that came and went since the last checkpoint needs no write. */
export function removeEntry(entries: DirtyEntries, name: string): void {
  if (removeKey(entries.added, name)) account(entries, name, -1)
  else hide(entries, name)
}

function hide(entries: DirtyEntries, name: string): void {
  const { size } = entries.removed
  account(entries, name, entries.removed.add(name).size - size)
}

/** The names that a checkpoint writes. The first `deletes` of them are deleted. */
export function writesOf({ added, removed }: DirtyEntries): { names: string[]; deletes: number } {
  const deleted = [...removed].filter(name => !hasKey(added, name))
  return { names: deleted.concat(added.blocks.flat()), deletes: deleted.length }
}

/** Takes back the changes of an abandoned checkpoint. The file may get some of them anyway, so the next one writes them all. */
export function restoreEntries(entries: DirtyEntries, frozen: DirtyEntries): void {
  for (const name of frozen.added.blocks.flat()) {
    if (!entries.removed.has(name)) addEntry(entries, name)
    hide(entries, name)
  }
  for (const name of frozen.removed) hide(entries, name)
}
