/** [OB14] When a process retries the requests that have failed. Pure. */

const backoffMs = { first: 1_000, max: 60_000 } as const
const spacingMs = 20

export function backoffAfter(failures: number): number {
  return Math.min(backoffMs.first * 2 ** failures, backoffMs.max)
}

export class RetryTimes {
  /** First retries have their own series, so that a brief failure does not wait behind those that persist. */
  readonly #nextMs = { first: 0, later: 0 }

  /** `failures`: before this one. `nowMs` is monotonic, so that a wrong wall clock does not postpone all later retries. */
  delayAfter(failures: number, nowMs: number): number {
    const series = failures === 0 ? 'first' : 'later'
    this.#nextMs[series] = Math.max(this.#nextMs[series], nowMs) + spacingMs
    return Math.max(backoffAfter(failures), this.#nextMs[series] - nowMs)
  }
}
