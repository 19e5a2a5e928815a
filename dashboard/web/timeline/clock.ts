/** Estimates the cluster's clock from the timestamps in views. */

/** A smaller difference may be delivery delay rather than clock skew. */
const toleranceMs = 500

export class ClusterClock {
  #aheadMs = 0

  get nowMs(): number {
    return Date.now() + this.#aheadMs
  }

  /** `nowMs`: a recent reading of the cluster's clock. */
  synchronize(nowMs: number): void {
    const aheadMs = nowMs - Date.now()
    if (Math.abs(aheadMs - this.#aheadMs) > toleranceMs) this.#aheadMs = aheadMs
  }
}
