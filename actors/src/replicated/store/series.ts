/** Begins the series of a table, and sets their rows (sequence-ring.ts). */

import { moveBelow, type StoreData, sortWaiting, type TableData } from './data.ts'
import { TableCursor } from './scan.ts'
import { numberedName, partsOfName, replaceAt, ringSize, type SequenceRing } from './sequence-ring.ts'

/** An owner that has not counted this far will probably not go on. */
export const minNumber = 32
/** Of one table. Further owners have their rows in the table, until a checkpoint has ended the series that are idle. */
export const maxSeries = 32

/** For an owner that has none, and puts the row with this number. Undefined if it gets none. */
export function newSeries(
  data: StoreData,
  table: TableData,
  owner: string,
  number: number,
): SequenceRing | undefined {
  if (number < minNumber || table.series.size >= maxSeries) return undefined
  const from = firstFreeNumber(data, table, owner)
  const ring = new Array<unknown>(ringSize).fill(undefined)
  const series: SequenceRing = { data, table, owner, ring, from, to: from, isUsed: true }
  table.series.set(owner, series)
  return series
}

/** Infinity if the owner has too many rows to scan. Its series then covers nothing, until it ends as idle. */
function firstFreeNumber(data: StoreData, table: TableData, owner: string): number {
  sortWaiting(data)
  const cursor = new TableCursor(data, table, { from: numberedName(owner, 0), to: `${owner}::` })
  let free = 0
  for (let rows = 0; cursor.advance(); rows++) {
    if (rows === ringSize) return Number.POSITIVE_INFINITY
    const parts = partsOfName(cursor.name)
    if (parts?.owner === owner) free = Math.max(free, parts.number + 1)
  }
  return free
}

/** Called at each checkpoint, when the rings are empty. */
export function endIdleSeries({ series }: TableData): void {
  for (const [owner, one] of series) {
    if (!one.isUsed) series.delete(owner)
    one.isUsed = false
  }
}

/** Of a number that is covered. Undefined deletes the row. Rows that are a whole ring older move into the table. */
export function setAt(series: SequenceRing, number: number, value: unknown): void {
  moveBelow(series, number - ringSize + 1)
  series.to = Math.max(series.to, number + 1)
  series.isUsed = true
  replaceAt(series, number, value)
}
