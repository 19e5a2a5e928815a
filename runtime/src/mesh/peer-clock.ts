/**
 * Measures how far another node's wall clock is from this one's (MS20), as NTP does (RFC 5905 §8). The peer reads its
 * clock somewhere between the question and the answer. So the faster the round trip, the smaller the error.
 */

export interface ClockOffset {
  /** The peer's wall clock minus this node's. */
  readonly offsetMs: number
  /** The true difference is at most this far from `offsetMs`. */
  readonly errorMs: number
}

/** One question and its answer. */
export interface RoundTrip {
  readonly tookMs: number
  /** This node's wall clock when the answer arrived. */
  readonly wallMs: number
  /** The peer's wall clock, as told in its answer. */
  readonly peerWallMs: number
}

/** How many round trips count. Older ones say little about a clock that drifts. */
const maxSamples = 16
/** Wall clocks are read in whole milliseconds. */
const readingMs = 1

export class PeerClock {
  #last: ClockOffset[] = []

  heard({ tookMs, wallMs, peerWallMs }: RoundTrip): void {
    const halfMs = tookMs / 2
    const found = { offsetMs: peerWallMs - (wallMs - halfMs), errorMs: halfMs + readingMs }
    const best = this.offset
    // The two measurements cannot both be true: one of the clocks was set, so only the newest counts.
    if (best !== undefined && !agree(best, found)) this.#last = []
    this.#last.push(found)
    if (this.#last.length > maxSamples) this.#last.shift()
  }

  /** From the fastest of the last round trips; undefined before the first. */
  get offset(): ClockOffset | undefined {
    let best: ClockOffset | undefined
    for (const one of this.#last) if (best === undefined || one.errorMs <= best.errorMs) best = one
    return best
  }
}

function agree(one: ClockOffset, other: ClockOffset): boolean {
  return Math.abs(one.offsetMs - other.offsetMs) <= one.errorMs + other.errorMs
}
