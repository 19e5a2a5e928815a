/** Begins the series of a table, and sets their rows (series.ts). */
import { numberedName, partsOfName, replaceAt, ringSize, type Series } from './series.ts'
import { keysBetween } from './sorted-keys.ts'
import { moveBelow, type StoreData, sortWaiting, type TableData } from './store-data.ts'

/** An owner that has not counted this far will probably not go on. */
export const leastNumber = 32
/** Of one table. Further owners have their rows in the table, until a flush has ended the series that are idle. */
export const mostSeries = 32

/** For an owner that has none, and puts the row with this number. Undefined if it gets none. */
export function newSeries(
  data: StoreData,
  table: TableData,
  owner: string,
  number: number,
): Series | undefined {
  if (number < leastNumber || table.series.size >= mostSeries) return undefined
  sortWaiting(data)
  let from = 0
  for (const name of keysBetween(table.names, numberedName(owner, 0), `${owner}::`)) {
    const parts = partsOfName(name)
    if (parts?.owner === owner) from = Math.max(from, parts.number + 1)
  }
  const ring = new Array<unknown>(ringSize).fill(undefined)
  const series: Series = { data, table, owner, ring, from, to: from, isUsed: true }
  table.series.set(owner, series)
  return series
}

/** Of a number that is covered. Undefined deletes the row. Rows that are a whole ring older move into the table. */
export function setAt(series: Series, number: number, value: unknown): void {
  moveBelow(series, number - ringSize + 1)
  series.to = Math.max(series.to, number + 1)
  series.isUsed = true
  replaceAt(series, number, value)
}
