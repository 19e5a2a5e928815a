/** Compares the round trip of a link with its own past, because a distant peer is not a problem. */

const slowByMs = 100
/** After one to two such periods, a longer round trip is the usual one. */
const periodMs = 600_000

export class UsualRoundTrip {
  /** The minimum of the previous period, and of the current one. */
  #minimaMs: [number, number] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]
  #period = 0

  /** Records a round trip, and returns whether it is unusually long. */
  isSlow(rttMs: number, nowMs: number): boolean {
    const period = Math.floor(nowMs / periodMs)
    const [previous, current] = this.#minimaMs
    this.#minimaMs = period === this.#period ? [previous, Math.min(current, rttMs)] : [current, rttMs]
    this.#period = period
    return rttMs > Math.min(...this.#minimaMs) + slowByMs
  }
}
