/** When a table of a store begins a series (series.ts). */
import { numberedName, partsOfName, Series } from './series.ts'
import { keysBetween } from './sorted-keys.ts'
import { entryOf, type StoreData, setValue, sortWaiting, type TableData } from './store-data.ts'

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
  const series = new Series(owner, from, {
    counted(change) {
      table.inSeries += change
      table.size += change
      data.size += change
      data.dirty += change
    },
    moved: (name, value) => setValue(data, entryOf(table, name), value),
  })
  table.series.set(owner, series)
  return series
}
