/** The clock of the cluster, from the moments that its views name. */

/** News may take so long without meaning that the clocks differ. */
const usualDelayMs = 500

export class ClusterClock {
  #aheadMs = 0

  get nowMs(): number {
    return Date.now() + this.#aheadMs
  }

  /** `nowMs`: what the cluster's clock showed a moment ago. */
  hear(nowMs: number): void {
    const aheadMs = nowMs - Date.now()
    if (Math.abs(aheadMs - this.#aheadMs) > usualDelayMs) this.#aheadMs = aheadMs
  }
}
