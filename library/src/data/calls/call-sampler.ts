/** [FN6] Selects the calls that get a record, where recording all of them would cost too much. */

const periodMs = 1_000
/** In one period. */
export const samplerLimits = { labels: 200, failuresPerLabel: 3 }
/** A call must take this many times as long as the longest before it. The number of such calls is thus logarithmic. */
const slowFactor = 2
const minSlowMs = 1

export class CallSampler {
  readonly #seen = new Map<string, { longestMs: number; failures: number }>()
  #period = 0

  /** Admits the first call of a label in each period, its first failures, and calls that are much slower than all before. */
  admits(label: string, endedMs: number, tookMs: number, hasFailed: boolean): boolean {
    const period = Math.floor(endedMs / periodMs)
    if (period !== this.#period) this.#seen.clear()
    this.#period = period
    const seen = this.#seen.get(label)
    if (seen === undefined) {
      if (this.#seen.size >= samplerLimits.labels) return false
      this.#seen.set(label, { longestMs: tookMs, failures: Number(hasFailed) })
      return true
    }
    const isEarlyFailure = hasFailed && seen.failures++ < samplerLimits.failuresPerLabel
    if (!isEarlyFailure && tookMs <= Math.max(minSlowMs, slowFactor * seen.longestMs)) return false
    seen.longestMs = Math.max(seen.longestMs, tookMs)
    return true
  }
}
