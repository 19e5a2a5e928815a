/** Decides which requests get a complete trace. It depends only on the requests, and not on when they are read. */
import type { Requested } from '@synod/cli/edge'
import { isServerError } from '@synod/cluster/recording'

export interface RateLimit {
  readonly perSecond: number
  readonly burst: number
  /** While the rate is exceeded. A cluster that is this busy needs its CPU time, so the full rate is not used. */
  readonly perSecondAbove: number
}

export const traceLimits = {
  /** Exported requests that failed, or whose callers sampled them. A flood of the others leaves these complete. */
  wanted: { perSecond: 300, burst: 1_000, perSecondAbove: 200 },
  exported: { perSecond: 300, burst: 1_000, perSecondAbove: 20 },
  /** Storing a trace costs as much as building it. Above this rate, the store gets the requests that the nodes have archived. */
  stored: { perSecond: 100, burst: 300, perSecondAbove: 0 },
} as const satisfies Record<string, RateLimit>

export function endOf({ atMs, tookMs }: Pick<Requested, 'atMs' | 'tookMs'>): number {
  return atMs + tookMs
}

export class TraceBudget {
  readonly #wanted = new LeakyBucket(traceLimits.wanted)
  readonly #exported = new LeakyBucket(traceLimits.exported)
  readonly #stored = new LeakyBucket(traceLimits.stored)

  /** Takes every request once, roughly in the order of their ends. */
  canStore(request: Requested): boolean {
    return this.#stored.admits(endOf(request))
  }

  /** Takes every exported request once. */
  canExportWhole(request: Requested): boolean {
    return (request.sampled || isServerError(request) ? this.#wanted : this.#exported).admits(endOf(request))
  }
}

/** Rejected requests fill the bucket too, so that it stays full for as long as the rate is exceeded. */
class LeakyBucket {
  readonly #limit: RateLimit
  #level = 0
  #nowMs = 0
  #second = 0
  #admittedAbove = 0

  constructor(limit: RateLimit) {
    this.#limit = limit
  }

  admits(atMs: number): boolean {
    const { perSecond, burst, perSecondAbove } = this.#limit
    // The clocks of the nodes differ. A long step back means that a clock was set.
    if (atMs < this.#nowMs - maxSkewMs) this.#nowMs = atMs
    const leaked = (Math.max(0, atMs - this.#nowMs) * perSecond) / 1_000
    this.#nowMs = Math.max(this.#nowMs, atMs)
    this.#level = Math.min(Math.max(0, this.#level - leaked) + 1, burst + perSecond)
    if (this.#level <= burst) return true
    const second = Math.floor(this.#nowMs / 1_000)
    if (second !== this.#second) this.#admittedAbove = 0
    this.#second = second
    return this.#admittedAbove++ < perSecondAbove
  }
}

const maxSkewMs = 10_000
