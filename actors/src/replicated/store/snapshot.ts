/**
 * [RM22] A snapshot of a store at one slot: a snapshot of its file, overlaid with references to the dirty and frozen rows.
 * The overlay makes it irrelevant whether the file includes the running checkpoint.
 */
import type { StateSnapshot } from '@synod/runtime/protocol'
import type { ReadonlyStore } from '../state-machine.ts'
import {
  Entry,
  newStore,
  replicatedTables,
  type StoreData,
  sortNames,
  type TableData,
  tableOf,
  valueIn,
} from './data.ts'
import { copyKeys } from './sorted-keys.ts'
import { StoreReader } from './store.ts'

export type PlacedRow = readonly [prefix: string, name: string, value: unknown]

/** The blocks that one turn checks against the file's digest: a few milliseconds. */
export const verifyStepBytes = 1 << 20

/** Its iterators may be held across events. Check `isClosed` before each use. */
export class StoreSnapshot {
  private readonly data: StoreData
  private readonly snapshot: StateSnapshot | undefined
  private isReleased = false

  constructor(data: StoreData, snapshot: StateSnapshot | undefined) {
    this.data = data
    this.snapshot = snapshot
  }
  get size(): number {
    return this.data.size
  }
  get store(): ReadonlyStore {
    return new StoreReader(this.data)
  }
  /** True after `release`, or once the host has ended the snapshot. */
  get isClosed(): boolean {
    return this.isReleased || this.snapshot?.isClosed === true
  }
  /** [RP33] True once the whole file has matched its digest. Until then, any row may be stale. Throws `StateCorrupt`. */
  verifyStep(maxBytes = verifyStepBytes): boolean {
    return this.snapshot?.verify(maxBytes) ?? true
  }
  release(): void {
    if (!this.isReleased) this.snapshot?.release()
    this.isReleased = true
  }
}

export function snapshotStore(data: StoreData): StoreSnapshot {
  const snapshot = data.file?.snapshot()
  const copy = newStore({ tables: [...data.tables.keys()] })
  copy.reader = snapshot
  copy.size = data.size
  const copies = new Map<TableData, TableData>()
  for (const table of replicatedTables(data)) {
    sortNames(data, table)
    const target = tableOf(copy, table.prefix)
    copies.set(table, target)
    target.size = table.size
    target.names = copyKeys(table.names)
    target.frozenNames = table.frozenNames
    if (snapshot === undefined) for (const [name, row] of table.rows) overlayRow(target, name, valueIn(row))
    else if (table.size > 0) {
      target.evicted = Number.POSITIVE_INFINITY
      target.hasFileRows = true
    }
  }
  for (const { table, name, value } of data.changed.concat(data.frozen?.entries ?? [])) {
    const target = copies.get(table)
    if (target !== undefined) overlayRow(target, name, value)
  }
  return new StoreSnapshot(copy, snapshot)
}

function overlayRow(table: TableData, name: string, value: unknown): void {
  table.rows.set(name, value === undefined ? new Entry(table, name, undefined) : value)
}
