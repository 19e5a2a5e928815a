/** The invariants of a store, whichever way its rows came about. */
import { assert } from '@synod/runtime/protocol'
import type { Entry, StoreData } from './store-data.ts'

export function checkStore(data: StoreData): void {
  checkCounts(data)
  for (const entry of data.changed) checkEntry(entry)
  for (const entry of data.waiting) if (entry.value !== undefined) checkEntry(entry)
}

function checkCounts(data: StoreData): void {
  const { waiting, changed, erased } = data
  let { size, dirty } = data
  let [sorted, kept, live] = [0, 0, 0]
  // Not by `tablesOf`, because a check changes nothing.
  for (const { rows, names, size: all, inSeries } of [...data.tables.values(), data.rest]) {
    const withValue = all - inSeries
    size -= inSeries
    dirty -= inSeries
    let ordered = 0
    for (const block of names.blocks) ordered += block.length
    assert(ordered <= rows.size && withValue <= rows.size, 'each name is sorted once')
    sorted += ordered
    kept += rows.size
    live += withValue
  }
  assert(live === size && size <= sorted + waiting.length, 'every row is sorted')
  assert(kept - size <= changed.length, 'deleted rows are listed as changed')
  assert(erased >= 0 && erased <= dirty && dirty <= changed.length, 'rows to write are listed as changed')
}

interface Looked {
  readonly slot: number
  readonly size: number
  readonly waiting: number
  readonly changed: number
  readonly dirty: number
  /** The last slot at which every value was checked. */
  readonly wholeSlot: number
}
/** The counts of each store at its last check. */
const looks = new WeakMap<StoreData, Looked>()
/**
 * Up to `alwaysChecked` changes are all checked every time. With more, only the newest are, and all of them once every
 * `wholeEvery` slots or more, so that each slot pays for at most `changesPerSlot`.
 */
const alwaysChecked = 32
const wholeEvery = 16
const changesPerSlot = 16

/**
 * A check after every event of an actor, whose cost depends only on what has happened since the last one. A store
 * changes when a slot is applied, when its rows are written, and when a scan sorts names. Each of these shows in `slot`
 * or in the counts.
 */
export function checkStoreAfter(data: StoreData, slot: number): void {
  const { waiting, changed } = data
  const last = looks.get(data)
  if (last !== undefined && isUnchanged(data, slot, last)) return
  const many = waiting.length + changed.length
  const wholeAfter = Math.max(wholeEvery, Math.ceil(many / changesPerSlot))
  const isWhole = last === undefined || many <= alwaysChecked || slot >= last.wholeSlot + wholeAfter
  if (isWhole) checkStore(data)
  else {
    checkCounts(data)
    for (let at = Math.max(0, changed.length - alwaysChecked); at < changed.length; at++)
      checkEntry(changed[at])
  }
  const wholeSlot = isWhole ? slot : last.wholeSlot
  const { size, dirty } = data
  looks.set(data, { slot, size, waiting: waiting.length, changed: changed.length, dirty, wholeSlot })
}

function isUnchanged({ size, waiting, changed, dirty }: StoreData, slot: number, last: Looked): boolean {
  return (
    last.slot === slot &&
    last.size === size &&
    last.waiting === waiting.length &&
    last.changed === changed.length &&
    last.dirty === dirty
  )
}

function checkEntry(entry: Entry | undefined): void {
  assert(entry === undefined || entry.table.rows.get(entry.name) === entry, 'a row has one entry')
}
