/** [WT2] The cluster's wall clock, as one member estimates it. */

export interface WallClockPorts {
  monotonicMs(): number
  localMs(): number
  /** The wall clock of each peer minus the local one, as last measured (MS20); undefined while disconnected. */
  offsetsMs(): readonly (number | undefined)[]
}

const refreshMs = 100
/** A larger change of the local clock against the monotonic clock is a jump. */
const jumpMs = 500
/** Within this time, every link has measured its offset again or has timed out. */
const settleMs = 6_000

export class WallClock {
  readonly #ports: WallClockPorts
  /** The local clock and the estimate, each minus the monotonic clock. */
  #localAheadMs: number | undefined
  #aheadMs = 0
  #isFromPeers = false
  #isAlone = false
  #refreshAtMs = Number.NEGATIVE_INFINITY

  constructor(ports: WallClockPorts) {
    this.#ports = ports
  }

  /** In Unix milliseconds. */
  now(): number {
    const nowMs = this.#ports.monotonicMs()
    // A single process may leave right after a jump, which it must record first (WT28).
    const hasJumped = this.#isAlone && Math.abs(this.#ports.localMs() - nowMs - this.#aheadMs) > jumpMs
    if (nowMs >= this.#refreshAtMs || hasJumped) this.#refresh(nowMs)
    return nowMs + this.#aheadMs
  }

  #refresh(nowMs: number): void {
    const { localMs, monotonicMs, offsetsMs } = this.#ports
    const peers = offsetsMs()
    this.#isAlone = peers.length === 0
    const offsets = peers.filter(offset => offset !== undefined)
    const localAheadMs = localMs() - monotonicMs()
    const hasJumped = Math.abs(localAheadMs - (this.#localAheadMs ?? localAheadMs)) > jumpMs
    this.#localAheadMs = localAheadMs
    // The offsets may predate the jump, and would then confirm it.
    const isStale = hasJumped && peers.length > 0
    this.#refreshAtMs = nowMs + (isStale ? settleMs : refreshMs)
    // An isolated member keeps the estimate that it had from its peers.
    if (isStale || (this.#isFromPeers && peers.length > 0 && offsets.length === 0)) return
    this.#isFromPeers = offsets.length > 0
    const sorted = [0, ...offsets].sort((a, b) => a - b)
    this.#aheadMs = localAheadMs + (sorted[Math.floor(offsets.length / 2)] ?? 0)
  }
}
