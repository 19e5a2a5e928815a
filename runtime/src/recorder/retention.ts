/**
 * Decides which requests are kept for longer than the detail lasts: all that matter, and some others for
 * comparison. A flood must not push out everything else, so each kind of request has its own limit for each period.
 */
import type { EdgeRequest } from './edge-request.ts'

/** Others are kept at the begin of each period, so that the archiver reads little of the detail for them. */
const periodMs = 2_000
/** For each period. The others are counted over all nodes. */
const maxPerPeriod = { asked: 400, failed: 400, others: 20, othersInTrouble: 160 }
/**
 * After a scan of the detail ring, a busy node pauses its samples in proportion to the scanned records, for at most a minute.
 * Meanwhile only the slowest requests count as slow. A cluster with fewer requests per period is not busy: its scans are short,
 * and an operator may look for any of its requests.
 */
const pause = { recordsPerMs: 5, maxMs: 60_000, slowFactor: 20, minRequests: 200 }
/** How long a fault or a change of the lead is felt. */
const troubleMs = 3_000
/** Slow: this many times as long as usual, and at least `slowMs`. */
const slowFactor = 5
const slowMs = 20
/** The weight of one request in the usual time. */
const weight = 1 / 256

/** `asked`: by its caller. `failed`: or slow. `other`: for comparison. */
export type RetentionReason = 'asked' | 'failed' | 'other'
export type Retained = Pick<
  EdgeRequest,
  'beganMs' | 'endedMs' | 'status' | 'outcome' | 'isSampled' | 'isNotable'
>

export class Retention {
  /** Requests that mattered, and were not kept because too many did. */
  dropped = 0
  /** How many nodes share the number of others. */
  nodes = 1
  #usualMs = slowMs
  /** All nodes count the same periods, so that they keep others at the same moments. */
  readonly #wallMs: number
  #period = 0
  #retained = { asked: 0, failed: 0, other: 0 }
  /** Requests in this period. */
  #seen = 0
  #restsUntil = Number.NEGATIVE_INFINITY
  #isResting = false
  #troubledUntil = Number.NEGATIVE_INFINITY

  /** `wallMs`: the distance from the monotonic to the wall clock. */
  constructor(wallMs = 0) {
    this.#wallMs = wallMs
  }

  /** A fault has begun, or a lead has changed: more requests than usual are worth keeping. */
  troubled(atMs: number): void {
    this.#troubledUntil = atMs + troubleMs
  }

  /** The archiver has visited this many further records. */
  scanned(records: number, atMs: number): void {
    const untilMs = Math.max(this.#restsUntil, atMs) + records / pause.recordsPerMs
    this.#restsUntil = Math.min(untilMs, atMs + pause.maxMs)
  }

  /** The kind of a request whose story is kept, or undefined. */
  keeps(request: Retained): RetentionReason | undefined {
    const { endedMs } = request
    const period = Math.floor((endedMs + this.#wallMs) / periodMs)
    if (period !== this.#period) {
      this.#period = period
      this.#retained = { asked: 0, failed: 0, other: 0 }
      this.#isResting = this.#seen * this.nodes >= pause.minRequests && endedMs < this.#restsUntil
      this.#seen = 0
    }
    this.#seen++
    const kind = this.#kindOf(request)
    if (this.#retained[kind] >= this.#limit(kind, endedMs)) {
      this.dropped += kind === 'other' ? 0 : 1
      return undefined
    }
    this.#retained[kind]++
    return kind
  }

  #kindOf({ beganMs, endedMs, status, outcome, isSampled, isNotable }: Retained): RetentionReason {
    const tookMs = endedMs - beganMs
    const isSlow =
      tookMs > slowMs && tookMs > this.#usualMs * (this.#isResting ? pause.slowFactor : slowFactor)
    this.#usualMs += (tookMs - this.#usualMs) * weight
    const isRefused = status === 0 ? outcome !== 'ok' : status >= 400
    if (isSampled) return 'asked'
    return isSlow || isNotable === true || status >= 500 || (isRefused && tookMs > slowMs)
      ? 'failed'
      : 'other'
  }

  #limit(kind: RetentionReason, atMs: number): number {
    if (kind !== 'other') return maxPerPeriod[kind]
    if (atMs < this.#troubledUntil) return Math.ceil(maxPerPeriod.othersInTrouble / this.nodes)
    return this.#isResting ? 0 : Math.ceil(maxPerPeriod.others / this.nodes)
  }
}
