/** Counts durations in buckets. One takes some 5 ns to record, as puts run at 22,000 a second. */
import type { Sample } from './metric.ts'

/** In seconds. The last one takes all the others. */
const requestBounds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
/** For commits and round trips. */
export const shortBounds = [0.0001, 0.00025, ...requestBounds.slice(0, 11)]

/** How many durations each bucket has. */
export interface Lately {
  readonly counts: Float64Array
  readonly boundsMs: Float64Array
  readonly longestMs: number
}

export interface Durations {
  readonly count: number
  readonly medianMs: number
  readonly p99Ms: number
  readonly longestMs: number
}

/** Taken together. All must have the same buckets. */
export function durationsOf(all: readonly Lately[]): Durations {
  const [first] = all
  const counts = Array.from(first?.counts ?? [], (_, at) =>
    all.reduce((sum, one) => sum + (one.counts[at] ?? 0), 0),
  )
  const count = counts.reduce((sum, one) => sum + one, 0)
  const longestMs = Math.max(0, ...all.map(one => one.longestMs))
  const below = (share: number) => {
    let left = share * count
    for (const [at, inBucket] of counts.entries()) {
      const from = first?.boundsMs[at - 1] ?? 0
      const to = Math.min(first?.boundsMs[at] ?? longestMs, longestMs)
      if (left <= inBucket) return inBucket === 0 ? from : from + (to - from) * (left / inBucket)
      left -= inBucket
    }
    return longestMs
  }
  return { count, medianMs: below(0.5), p99Ms: below(0.99), longestMs }
}

export class Histogram {
  readonly #bounds: readonly number[]
  readonly #boundsMs: Float64Array
  /** How many durations each bucket has, and at the end their sum in milliseconds. */
  readonly #counts: Float64Array
  /** Of these counts, how many `lately` has told. */
  readonly #reported: Float64Array
  #longestMs = 0

  constructor(bounds: readonly number[] = requestBounds) {
    this.#bounds = bounds
    this.#boundsMs = Float64Array.from([...bounds.map(seconds => seconds * 1000), Number.POSITIVE_INFINITY])
    this.#counts = new Float64Array(bounds.length + 2)
    this.#reported = new Float64Array(bounds.length + 2)
  }

  record(ms: number): void {
    const bounds = this.#boundsMs
    const counts = this.#counts
    let at = 0
    while (ms > (bounds[at] as number)) at++
    counts[at] = (counts[at] as number) + 1
    counts[bounds.length] = (counts[bounds.length] as number) + ms
    if (ms > this.#longestMs) this.#longestMs = ms
  }

  /** The durations since the last call. There must be one caller only. */
  lately(): Lately {
    const counts = this.#counts.map((count, at) => count - (this.#reported[at] ?? 0)).subarray(0, -1)
    this.#reported.set(this.#counts)
    const longestMs = this.#longestMs
    this.#longestMs = 0
    return { counts, boundsMs: this.#boundsMs, longestMs }
  }

  samples(labels: Readonly<Record<string, string>> = {}): Sample[] {
    let count = 0
    const buckets = Array.from(this.#boundsMs, (_, at): Sample => {
      count += this.#counts[at] ?? 0
      return { part: 'bucket', labels: { ...labels, le: String(this.#bounds[at] ?? '+Inf') }, value: count }
    })
    const sum = (this.#counts.at(-1) ?? 0) / 1000
    return [...buckets, { part: 'sum', labels, value: sum }, { part: 'count', labels, value: count }]
  }
}
