/**
 * Suspicion as a number (Hayashibara, Défago, Yared, Katayama: The φ accrual failure detector, SRDS 2004). Judging by
 * a peer's past heartbeats, how unlikely is it that the next one is merely late? (SPEC.md, PH1–PH4.)
 *
 * Differs from the paper in three points. The tail of the normal distribution is approximated by a logistic curve.
 * The deviation has a lower limit. Any sign of life ends the wait, not only a heartbeat, because heartbeats queue
 * behind data under load.
 */
export interface PhiOptions {
  /** The expected interval until enough heartbeats have arrived. */
  readonly intervalMs: number
  /** The lower limit of the deviation: one late heartbeat of a very regular peer is no crime. */
  readonly minDeviationMs: number
  /** How many arrivals the estimate is based on. */
  readonly window: number
}

/** The upper end of the approximation: a chance of 1 in 10^40. */
const ceiling = 40

export class PhiAccrual {
  readonly #options: PhiOptions
  readonly #intervals: number[] = []
  #next = 0
  #sum = 0
  #squares = 0
  #lastHeartbeatAt: number | undefined
  #lastSignAt: number | undefined

  constructor(options: PhiOptions) {
    this.#options = options
  }

  heartbeat(nowMs: number): void {
    if (this.#lastHeartbeatAt !== undefined) this.#record(nowMs - this.#lastHeartbeatAt)
    this.#lastHeartbeatAt = nowMs
    this.#lastSignAt = nowMs
  }

  /** A heartbeat that queued behind data. Its interval says nothing about the next silence. */
  delayedHeartbeat(nowMs: number): void {
    this.#lastHeartbeatAt = nowMs
    this.#lastSignAt = nowMs
  }

  signOfLife(nowMs: number): void {
    if (this.#lastSignAt !== undefined) this.#lastSignAt = nowMs
  }

  /** 0: nothing unusual. 8: a living peer takes this long once in a hundred million waits. At most 40. */
  phi(nowMs: number): number {
    if (this.#lastSignAt === undefined) return 0
    return phiOf(nowMs - this.#lastSignAt, this.#mean(), this.#deviation())
  }

  #record(interval: number): void {
    const oldest = this.#intervals.length < this.#options.window ? 0 : (this.#intervals[this.#next] ?? 0)
    this.#intervals[this.#next] = interval
    this.#next = (this.#next + 1) % this.#options.window
    this.#sum += interval - oldest
    this.#squares += interval * interval - oldest * oldest
  }

  #mean(): number {
    return this.#intervals.length === 0 ? this.#options.intervalMs : this.#sum / this.#intervals.length
  }

  #deviation(): number {
    const count = this.#intervals.length
    const variance = count === 0 ? 0 : Math.max(0, this.#squares / count - this.#mean() ** 2)
    return Math.max(this.#options.minDeviationMs, Math.sqrt(variance))
  }
}

function phiOf(elapsedMs: number, meanMs: number, deviationMs: number): number {
  const y = (elapsedMs - meanMs) / deviationMs
  const odds = Math.exp(-y * (1.5976 + 0.070566 * y * y))
  if (odds === 0) return ceiling
  const later = odds === Number.POSITIVE_INFINITY ? 1 : odds / (1 + odds)
  return Math.min(ceiling, Math.max(0, -Math.log10(later)))
}
