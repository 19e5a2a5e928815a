/**
 * Measures the queueing delay of one link (SPEC.md, MS50). Pings and pongs queue behind data, so the age of the oldest
 * unanswered ping covers both directions, including the buffers of the kernel and of proxies.
 */
import { Congestion } from '../congestion.ts'

/** A ping follows at once when this much has been written since the last one. */
const probeBytes = 32 << 10
const maxPendingPings = 4_096
/** A frame that arrives faster than this is not recorded. */
const minFrameMs = 10

export class LinkDelay {
  readonly #roundTrips = new Congestion()
  readonly #frames = new Congestion()
  /** The timestamps of unanswered pings, oldest first. */
  readonly #pings: number[] = []
  #minRttMs: number | undefined
  #bytesSincePing = 0
  /** The timestamp of the last unanswered ping that followed a large write. */
  #probeMs: number | undefined
  /** When the first bytes of an incomplete frame arrived. */
  #frameSinceMs: number | undefined
  #stalledMs = Number.NEGATIVE_INFINITY
  /** Whether the peer reports that it hears this node. Otherwise an unanswered ping may simply be lost. */
  #isHeard = false

  get needsProbe(): boolean {
    return this.#bytesSincePing >= probeBytes && this.#probeMs === undefined && this.#isHeard
  }

  onWrite(bytes: number): void {
    this.#bytesSincePing += bytes
  }

  onPingSent(nowMs: number): void {
    if (this.#pings.length < maxPendingPings) this.#pings.push(nowMs)
    if (this.#bytesSincePing >= probeBytes) this.#probeMs = nowMs
    this.#bytesSincePing = 0
  }

  onPong(stampMs: number, nowMs: number): void {
    while (this.#pings[0] !== undefined && this.#pings[0] <= stampMs) this.#pings.shift()
    if (this.#probeMs !== undefined && this.#probeMs <= stampMs) this.#probeMs = undefined
    const rttMs = Math.max(0, nowMs - Math.max(stampMs, this.#stalledMs))
    if (stampMs > this.#stalledMs) this.#minRttMs = Math.min(this.#minRttMs ?? rttMs, rttMs)
    this.#roundTrips.record(rttMs - (this.#minRttMs ?? 0), nowMs)
  }

  onHeartbeat(isHeard: boolean): void {
    this.#isHeard = isHeard
  }

  onBytes(nowMs: number): void {
    this.#frameSinceMs ??= nowMs
  }

  onFrame(nowMs: number): void {
    const tookMs = nowMs - Math.max(this.#frameSinceMs ?? nowMs, this.#stalledMs)
    if (tookMs >= minFrameMs) this.#frames.record(tookMs, nowMs)
    this.#frameSinceMs = undefined
  }

  /** One of the two processes did not run. That delay must not lengthen later timeouts. */
  onStall(nowMs: number): void {
    this.#stalledMs = nowMs
  }

  /** Whether a recent frame took so long that heartbeats have piled up behind it. */
  delaysHeartbeats(nowMs: number, heartbeatMs: number): boolean {
    return this.#frames.timeoutMs(0, false, nowMs) > 4 * heartbeatMs
  }

  /** Delays count only up to `heardMs`, when the last bytes arrived, so the timeout stops growing without progress. */
  timeoutMs(heardMs: number, nowMs: number): number {
    const rttMs = this.#minRttMs ?? 0
    const pingMs = this.#isHeard ? Math.max(0, heardMs - (this.#pings[0] ?? heardMs) - rttMs) : 0
    const isWriting = this.#probeMs !== undefined || this.#bytesSincePing >= probeBytes
    const frameMs = heardMs - (this.#frameSinceMs ?? heardMs)
    const queueingMs = Math.max(
      this.#roundTrips.timeoutMs(pingMs, isWriting, nowMs),
      this.#frames.timeoutMs(frameMs, this.#frameSinceMs !== undefined, nowMs),
    )
    return 2 * rttMs + queueingMs
  }
}
