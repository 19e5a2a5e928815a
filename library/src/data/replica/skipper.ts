/** [OQ23] Serves the `skip` of a seek from the entry counts of an index. */
import type { IndexReader } from '@synod/actors'
import { rangeUnder } from '../model/indexes/key-ranges.ts'
import { beyond, type Seek, type SeekPage, type SkipResult } from './seek.ts'

/** Where a page starts. */
export interface PageStart {
  readonly skipped: SkipResult
  /** Undefined if no rows follow. */
  readonly rest: Seek | undefined
}

const pending: PageStart = { skipped: 'pending', rest: undefined }

/** Undefined if the seek has no `skip`. With `prefix`, the seek is over the keys that follow it in the positions. */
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
