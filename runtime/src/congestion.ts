/** Derives a link's retransmission timeout from its queueing delay (mesh/SPEC.md, MS50). Both hosts use it. */

/** A response may queue as long as its request did, and the peer may first replicate the request. */
const delayFactor = 4

/** The timeout while a large frame has shown no progress yet. It is below the shortest election timeout. */
const firstProgressMs = 350

export class Congestion {
  /** Recent queueing delays, in decreasing order. */
  #peaks: { readonly delayMs: number; readonly expiresMs: number }[] = []

  /** Something has arrived after `delayMs` in the link's queues. */
  record(delayMs: number, nowMs: number): void {
    this.#peaks = this.#peaks.filter(peak => peak.delayMs > delayMs && peak.expiresMs > nowMs)
    const expiresMs = nowMs + (delayFactor - 1) * delayMs
    if (expiresMs > (this.#peaks.at(-1)?.expiresMs ?? nowMs)) this.#peaks.push({ delayMs, expiresMs })
  }

  /** `pendingMs`: for how long the oldest data in transit has been making progress. */
  timeoutMs(pendingMs: number, isInTransit: boolean, nowMs: number): number {
    const peakMs = this.#peaks.find(peak => peak.expiresMs > nowMs)?.delayMs ?? 0
    return Math.max(delayFactor * peakMs, delayFactor * pendingMs + (isInTransit ? firstProgressMs : 0))
  }
}
