/**
 * Loads rows into an empty state file without a store, for snapshots, restores and imports. The file opens only once
 * the load has finished, so the caller may commit any batch before that (RM23).
 */
import { encode, type StateBatch, type StateFile } from '@synod/runtime/protocol'
import type { TableLayout } from './data.ts'
import { accessTo, encodeHeader, endOfPrefix, headerKey, pagesBetween, rowPrefix } from './format.ts'
import type { PlacedRow } from './snapshot.ts'

export interface Loader {
  /** The number of rows, by kind. */
  readonly counts: Map<string, number>
  rows: number
}

export function newLoader({ tables = [] }: TableLayout): Loader {
  return { counts: new Map(tables.map(kind => [kind, 0])), rows: 0 }
}

/** The rows may come in any order. The value undefined deletes a row. */
export function loadBatch(loader: Loader, rows: Iterable<PlacedRow>): StateBatch {
  const keys: string[] = []
  const values: (Uint8Array | undefined)[] = []
  for (const [prefix, name, value] of rows) {
    const key = rowPrefix + prefix + name
    keys.push(key)
    values.push(value === undefined ? undefined : encode(value))
    if (value !== undefined) countRow(loader, key)
  }
  return { keys, values, commit: false }
}

function countRow(loader: Loader, fileKey: string): void {
  loader.rows++
  const slash = fileKey.indexOf('/')
  if (slash < 0) return
  const kind = fileKey.slice(rowPrefix.length, slash)
  const count = loader.counts.get(kind)
  if (count !== undefined) loader.counts.set(kind, count + 1)
}

/** The last batch of a load in which no key came twice. */
export function finishLoad({ counts }: Loader, meta: unknown): StateBatch {
  return { keys: [headerKey], values: [encodeHeader({ counts, meta })], commit: true }
}

/** Finishes any load, by counting the rows in the file. Returns their number. */
export function finishLoadSync(file: StateFile, machine: TableLayout, meta: unknown): number {
  file.writeSync({ keys: [], values: [], commit: true })
  const loader = newLoader(machine)
  for (const { keys } of pagesBetween(accessTo(file), rowPrefix, endOfPrefix(rowPrefix))) {
    for (const key of keys) countRow(loader, key)
  }
  file.writeSync(finishLoad(loader, meta))
  return loader.rows
}
