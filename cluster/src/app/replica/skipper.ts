/** [OQ23] Serves the `skip` of a seek from the entry counts of an index, if they can stand in for the rows. */
import type { IndexReader } from '@synod/actors'
import {
  codeDigest,
  hasSameCaptures,
  type IndexInputs,
  stabilityOf,
} from '../model/index-identity/stability.ts'
import { rangeUnder } from '../model/indexes/key-ranges.ts'
import { beyond, type Seek, type SeekPage, type SkipResult } from './seek.ts'

/** Where a page starts. */
export interface PageStart {
  readonly skipped: SkipResult
  /** Undefined if no rows follow. */
  readonly rest: Seek | undefined
}

/** Checking up to this many rows is cheaper than reading the captured values of a function. */
export const skipperLimits = { maxRecheckedRows: 200 } as const

const pending: PageStart = { skipped: 'pending', rest: undefined }

/** For an index of the application. Undefined if the seek has no `skip`, or if the caller must read the rows. */
export function skipValues(index: IndexReader, inputs: IndexInputs, seek: Seek): PageStart | undefined {
  if (seek.skip === undefined) return undefined
  const { code } = seek.skip
  const stability = stabilityOf(inputs)
  if (stability === 'volatile') return undefined
  if (code !== undefined && code !== codeDigest(inputs.actor, inputs.index)) return undefined
  const start = skipEntries(index, undefined, seek)
  if (stability === 'constant' || typeof start?.skipped !== 'number') return start
  return start.skipped > skipperLimits.maxRecheckedRows && hasSameCaptures(inputs) ? start : undefined
}

/** With `prefix`, the seek is over the keys that follow it in the positions. */
export function skipEntries(
  index: IndexReader,
  prefix: string | undefined,
  seek: Seek,
): PageStart | undefined {
  const { entries = 0, limit = 0 } = seek.skip ?? {}
  // The request may come from a client.
  if (![entries, limit].every(value => Number.isSafeInteger(value) && value > 0)) return undefined
  const result = index.skip(prefix === undefined ? seek : rangeUnder(prefix, seek), entries)
  if (result === undefined) return pending
  const last = result.last?.slice(prefix?.length)
  return { skipped: result.count, rest: last === undefined ? undefined : { ...beyond(seek, last), limit } }
}

/** The page of a seek, which begins at `start` if the replica has skipped entries. */
export function pageFrom(
  start: PageStart | undefined,
  seek: Seek,
  read: (seek: Seek) => Pick<SeekPage, 'entries' | 'sizes' | 'more'>,
): SeekPage {
  const rest = start === undefined ? seek : start.rest
  const rows = rest === undefined ? { entries: [], more: false } : read(rest)
  return { ...rows, unknown: [], skipped: start?.skipped }
}
