/** [OQ23] Serves the `skip` of a seek from the entry counts of an index, if they can stand in for the rows. */
import type { IndexReader } from '@synod/actors'
import type { Environment } from '../model/environment.ts'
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
/** The steps of concurrent counts add up within one iteration of the event loop, so those that follow another are short. */
const shortStepShare = 0.05
/** Less than the pause of a waiting query, so that a single count takes full steps. */
const stepPauseMs = 0.5

const pending: PageStart = { skipped: 'pending', rest: undefined }

export class Skipper {
  readonly #environment: Environment
  #nextStepMs = Number.NEGATIVE_INFINITY

  constructor(environment: Environment) {
    this.#environment = environment
  }

  /** For an index of the application. Undefined if the seek has no `skip`, or if the caller must read the rows. */
  skipValues(index: IndexReader, inputs: IndexInputs, seek: Seek): PageStart | undefined {
    if (seek.skip === undefined) return undefined
    const { code } = seek.skip
    const stability = stabilityOf(inputs)
    if (stability === 'volatile') return undefined
    if (code !== undefined && code !== codeDigest(inputs.actor, inputs.index)) return undefined
    const start = this.skip(index, undefined, seek)
    if (stability === 'constant' || typeof start?.skipped !== 'number') return start
    return start.skipped > skipperLimits.maxRecheckedRows && hasSameCaptures(inputs) ? start : undefined
  }

  /** With `prefix`, the seek is over the keys that follow it in the positions. */
  skip(index: IndexReader, prefix: string | undefined, seek: Seek): PageStart | undefined {
    const { entries = 0, limit = 0 } = seek.skip ?? {}
    // The request may come from a client.
    if (![entries, limit].every(value => Number.isSafeInteger(value) && value > 0)) return undefined
    const stepShare = this.#environment.nowMs() < this.#nextStepMs ? shortStepShare : 1
    const result = index.skip(prefix === undefined ? seek : rangeUnder(prefix, seek), entries, stepShare)
    if (result === undefined) {
      this.#nextStepMs = this.#environment.nowMs() + stepPauseMs
      return pending
    }
    const last = result.last?.slice(prefix?.length)
    return { skipped: result.count, rest: last === undefined ? undefined : { ...beyond(seek, last), limit } }
  }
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
