/**
 * The newest rows of a table whose names count up, `<owner>:<number>`, like the records of a session's transactions. Most of
 * them are deleted within a second. So they wait in a ring, where they need no name and no entry, and nothing is searched
 * (../SPEC.md, RM15). They move into their table before anything else could notice the difference.
 */
import type { StoreData, TableData } from './data.ts'

/** Numbers in a ring; a power of two. */
export const ringSize = 4_096

export interface Series {
  readonly data: StoreData
  readonly table: TableData
  readonly owner: string
  readonly ring: unknown[]
  /** The table has no row from the first number on, and the ring has none from the second on. */
  from: number
  to: number
  /** Whether a row was set since the last checkpoint. */
  isUsed: boolean
}

/** Whether this row is in the series, if it exists. Otherwise it is in the table. */
export function covers({ from }: Series, number: number): boolean {
  return number >= from && Number.isSafeInteger(number)
}

/** Of a number that is covered. */
export function valueAt({ ring, to }: Series, number: number): unknown {
  return number < to ? ring[number & (ringSize - 1)] : undefined
}

/** Changes the place of a number in the ring, and the counts of the store. Returns the value before. */
export function replaceAt({ data, table, ring }: Series, number: number, value: unknown): unknown {
  const place = number & (ringSize - 1)
  const before = ring[place]
  ring[place] = value
  const change = Number(value !== undefined) - Number(before !== undefined)
  table.inSeries += change
  table.size += change
  data.size += change
  data.dirty += change
  return before
}

export function numberedName(owner: string, number: number): string {
  return `${owner}:${number}`
}

/** The parts of a name. Undefined unless `numberedName` would make this very name of them. */
export function partsOfName(name: string): { readonly owner: string; readonly number: number } | undefined {
  const colon = name.lastIndexOf(':')
  const digits = name.slice(colon + 1)
  const number = Number(digits)
  const isNumbered = colon >= 0 && Number.isSafeInteger(number) && String(number) === digits
  return isNumbered ? { owner: name.slice(0, colon), number } : undefined
}
