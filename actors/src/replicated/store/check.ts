/** The invariants of a store. A check changes nothing, and never reads the file. */
import { assert } from '@synod/runtime/protocol'
import { Entry, replicatedTables, type StoreData, type TableData, valueIn } from './data.ts'

/** Visits every row in memory. */
export function checkStore(data: StoreData): void {
  checkCounts(data)
  const { changed, cache, frozen } = data
  for (const entry of [...changed, ...cache.entries, ...(frozen?.entries ?? [])]) checkEntry(data, entry)
  let dirty = changed.filter(entry => entry.isNeeded).length
  for (const table of replicatedTables(data)) {
    dirty += table.inSeries
    assert(checkRows(data, table) + table.inSeries + table.evicted === table.size, 'sizes are exact')
  }
  checkRows(data, data.local)
  assert(dirty === data.dirty, 'dirty rows are counted')
  assert(
    bytesOf(changed) === data.changedBytes && bytesOf(cache.entries) === cache.bytes,
    'bytes are counted',
  )
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entry.bytes, 0)
}

/** Returns the number of rows that have a value. */
function checkRows(data: StoreData, { rows }: TableData): number {
  let count = 0
  for (const row of rows.values()) {
    if (row instanceof Entry) checkEntry(data, row)
    if (valueIn(row) !== undefined) count++
  }
  return count
}

function checkCounts(data: StoreData): void {
  let { size, dirty } = data
  for (const table of replicatedTables(data)) {
    size -= table.size
    dirty -= table.inSeries
    const inMap = table.size - table.inSeries - table.evicted
    assert(table.evicted >= 0 && inMap >= 0 && inMap <= table.rows.size, 'a row is in memory, or evicted')
  }
  assert(size === 0, 'the sizes of the tables add up')
  assert(dirty >= 0 && dirty <= data.changed.length, 'rows to write are listed as changed')
}

function checkEntry({ changed, cache }: StoreData, entry: Entry): void {
  const { table, name, changedAt, cachedAt, isChanged, isFrozen } = entry
  assert(table.rows.get(name) === entry, 'a row has one entry')
  assert(!isChanged || changed[changedAt] === entry, 'a changed row is listed')
  assert(
    isChanged || isFrozen ? cachedAt < 0 : cache.entries[cachedAt] === entry,
    'exactly clean rows are cached',
  )
  assert(entry.value === undefined || entry.order !== 'none', 'a scan finds every row')
}

interface LastCheck {
  readonly slot: number
  readonly changed: number
  readonly cachedBytes: number
  readonly nextFullSlot: number
}
const lastChecks = new WeakMap<StoreData, LastCheck>()
const newestChanges = 32
const minSlotsPerFullCheck = 16
const maxRowsPerSlot = 16

/**
 * A check after every event of an actor, at constant amortized cost: the counts and the newest changes if the store
 * has changed, and all rows every 16 slots or more.
 */
export function checkStoreAfter(data: StoreData, slot: number): void {
  const { changed, cache } = data
  const last = lastChecks.get(data)
  if (last?.slot === slot && last.changed === changed.length && last.cachedBytes === cache.bytes) return
  let nextFullSlot = last?.nextFullSlot ?? slot
  if (slot >= nextFullSlot) {
    checkStore(data)
    const rows = replicatedTables(data).reduce((sum, table) => sum + table.rows.size, data.local.rows.size)
    nextFullSlot = slot + Math.max(minSlotsPerFullCheck, rows / maxRowsPerSlot)
  } else {
    checkCounts(data)
    for (const entry of changed.slice(-newestChanges)) checkEntry(data, entry)
  }
  lastChecks.set(data, { slot, changed: changed.length, cachedBytes: cache.bytes, nextFullSlot })
}
