/**
 * [PH1–PH4] The φ accrual failure detector (Hayashibara, Défago, Yared, Katayama, SRDS 2004): φ measures how unlikely it is
 * that a peer's next heartbeat is merely late.
 *
 * Unlike in the paper, a logistic curve approximates the tail of the normal distribution, the deviation has a minimum, and
 * any traffic ends the wait, because heartbeats queue behind data under load.
 */
export interface FailureDetectorOptions {
  /** The expected interval until enough heartbeats have arrived. */
  readonly intervalMs: number
  /** Keeps one late heartbeat of a very regular peer from causing suspicion. */
  readonly minDeviationMs: number
  /** How many arrivals the estimate is based on. */
  readonly window: number
}

/** The upper end of the approximation: a chance of 1 in 10^40. */
const maxPhi = 40

export class FailureDetector {
  readonly #options: FailureDetectorOptions
  readonly #intervals: number[] = []
  #next = 0
  #sum = 0
  #squares = 0
  #lastHeartbeatAt: number | undefined
  #lastActivityAt: number | undefined

  constructor(options: FailureDetectorOptions) {
    this.#options = options
  }

  /** The peer has skipped up to `maxSkipped` heartbeats before this one. They count as punctual, so that old samples expire. */
  heartbeat(nowMs: number, maxSkipped = 0): void {
    if (this.#lastHeartbeatAt !== undefined) {
      const { intervalMs } = this.#options
      let elapsedMs = nowMs - this.#lastHeartbeatAt
      for (let skipped = 0; skipped < maxSkipped && elapsedMs > 1.5 * intervalMs; skipped++) {
        this.#record(intervalMs)
        elapsedMs -= intervalMs
      }
      this.#record(elapsedMs)
    }
    this.#lastHeartbeatAt = nowMs
    this.#lastActivityAt = nowMs
  }

  /** A heartbeat that queued behind data. Its interval is not a valid sample. */
  delayedHeartbeat(nowMs: number): void {
    this.#lastHeartbeatAt = nowMs
    this.#lastActivityAt = nowMs
  }

  signOfLife(nowMs: number): void {
    if (this.#lastActivityAt !== undefined) this.#lastActivityAt = nowMs
  }

  /** 0: normal. 8: a live peer takes this long once in 10^8 waits. */
  phi(nowMs: number): number {
    if (this.#lastActivityAt === undefined) return 0
    return phiOf(nowMs - this.#lastActivityAt, this.#mean(), this.#deviation())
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
  if (odds === 0) return maxPhi
  const later = odds === Number.POSITIVE_INFINITY ? 1 : odds / (1 + odds)
  return Math.min(maxPhi, Math.max(0, -Math.log10(later)))
}
