/**
 * The local table of a store: data that this replica derives, such as indexes. It is checkpointed with the replicated
 * rows, but is never counted, hashed, captured or visible to `apply` (RM21).
 */
import { assert } from '@synod/runtime/protocol'
import { asEntry, dropIfGone, putValue, type StoreData, tidy, valueNamed } from './data.ts'
import { type ScanRange, scanTable } from './scan.ts'

/** Writes never read the file, and cannot be undone. */
export class LocalTable {
  private readonly data: StoreData
  constructor(data: StoreData) {
    this.data = data
  }
  get(name: string): unknown {
    return valueNamed(this.data, this.data.local, name)
  }
  /** `isNew`: the caller knows that the row is absent, so deleting it before the next checkpoint costs no write. */
  put(name: string, value: unknown, isNew = false): void {
    const { data } = this
    assert(!data.isInCommand, 'local rows change between commands')
    const row = data.local.rows.get(name)
    const entry = asEntry(data.local, name, row)
    if (row === undefined) entry.hasRow = !isNew && data.local.evicted > 0
    putValue(data, entry, value)
    dropIfGone(data, entry)
    tidy(data)
  }
  delete(name: string): void {
    this.put(name, undefined)
  }
  scan(range: ScanRange = {}): Iterable<readonly [name: string, value: unknown]> {
    return scanTable(this.data, this.data.local, range)
  }
}

export function localTable(data: StoreData): LocalTable {
  return new LocalTable(data)
}
