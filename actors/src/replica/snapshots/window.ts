/**
 * The send window of a snapshot transfer (RP30). It follows the round-trip time, so that it fills the link but keeps the
 * queue short for the heartbeats and commits that share it.
 */

export interface SendWindow {
  bytes: number
  /** Oldest first. */
  readonly inFlight: SentChunk[]
  /** Since `bytes` was last adjusted. */
  ackedBytes: number
  minRttMs: number
  targetDelayMs: number
}

interface SentChunk {
  /** The offset after its last byte. */
  readonly end: number
  readonly bytes: number
  readonly sentMs: number
  readonly windowBytes: number
}

export const chunksPerWindow = 4
const minWindowBytes = 8 << 10
const queueDelayMs = { usual: 100, max: 300 }

export function newWindow(maxBytes: number): SendWindow {
  return {
    bytes: Math.min(2 * minWindowBytes, maxBytes),
    inFlight: [],
    ackedBytes: 0,
    minRttMs: Number.POSITIVE_INFINITY,
    targetDelayMs: queueDelayMs.usual,
  }
}

export function isFull({ bytes, inFlight }: SendWindow): boolean {
  return inFlight.reduce((sum, chunk) => sum + chunk.bytes, 0) >= bytes
}

export function recordSent(window: SendWindow, end: number, bytes: number, sentMs: number): void {
  window.inFlight.push({ end, bytes, sentMs, windowBytes: window.bytes })
}

/** Everything before `offset` has arrived. Adjusts the window once per round trip. */
export function acknowledge(window: SendWindow, offset: number, nowMs: number, maxBytes: number): void {
  const count = window.inFlight.findLastIndex(({ end }) => end <= offset) + 1
  const acked = window.inFlight.splice(0, count)
  const last = acked.at(-1)
  // Otherwise an earlier transmission has arrived, which says nothing about the round-trip time.
  if (last?.end !== offset) return
  const rttMs = Math.max(1, nowMs - last.sentMs)
  window.minRttMs = Math.min(window.minRttMs, rttMs)
  for (const { bytes } of acked) window.ackedBytes += bytes
  if (window.ackedBytes < window.bytes) return
  window.ackedBytes = 0
  const factor = Math.min(2, Math.max(0.5, (window.minRttMs + window.targetDelayMs) / rttMs))
  // Other traffic or a busy node causes this delay, and must not starve the transfer.
  if (factor < 1 && last.windowBytes <= minWindowBytes) window.targetDelayMs = queueDelayMs.max
  window.bytes = Math.min(maxBytes, Math.max(minWindowBytes, Math.round(last.windowBytes * factor)))
}
