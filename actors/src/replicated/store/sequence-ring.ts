/**
 * [RM15] A ring buffer for the newest rows with sequential names, `<owner>:<number>`, such as a session's transaction
 * records. Most are deleted within a second, and in the ring they need no name, entry or lookup. They move into their table
 * before the difference is observable.
 */
import type { StoreData, TableData } from './data.ts'

/** A power of two. */
export const ringSize = 4_096

export interface SequenceRing {
  readonly data: StoreData
  readonly table: TableData
  readonly owner: string
  readonly ring: unknown[]
  /** The table has only numbers below `from`, and the ring only numbers below `to`. */
  from: number
  to: number
  /** Whether a row was set since the last checkpoint. */
  isUsed: boolean
}

/** Whether the row belongs in the ring, and not in the table. */
export function covers({ from }: SequenceRing, number: number): boolean {
  return number >= from && Number.isSafeInteger(number)
}

/** The ring must cover the number. */
export function valueAt({ ring, to }: SequenceRing, number: number): unknown {
  return number < to ? ring[number & (ringSize - 1)] : undefined
}

/** Also updates the store's counts. Returns the previous value. */
export function replaceAt({ data, table, ring }: SequenceRing, number: number, value: unknown): unknown {
  const index = number & (ringSize - 1)
  const before = ring[index]
  ring[index] = value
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

/** The exact inverse of `numberedName`. Undefined for any other name. */
export function partsOfName(name: string): { readonly owner: string; readonly number: number } | undefined {
  const colon = name.lastIndexOf(':')
  const digits = name.slice(colon + 1)
  const number = Number(digits)
  const isNumbered = colon >= 0 && Number.isSafeInteger(number) && String(number) === digits
  return isNumbered ? { owner: name.slice(0, colon), number } : undefined
}
