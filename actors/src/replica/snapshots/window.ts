/**
 * The send window of a snapshot transfer (RP30). It follows the round-trip time, so that it fills the link but keeps the
 * queue short for the heartbeats and commits that share it.
 */
import type { ChunkBody } from '../messages.ts'

/** A position in a snapshot: a byte of the block stream, or a row and a byte of the part that starts with it. */
export interface Cursor {
  readonly offset: number
  readonly from: number
}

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
  readonly end: Cursor
  readonly bytes: number
  readonly sentMs: number
  readonly windowBytes: number
}

export const chunksPerWindow = 4
const minWindowBytes = 8 << 10
const queueDelayMs = { usual: 100, max: 300 }

export const firstCursor: Cursor = { offset: 0, from: 0 }

export function cursorOf({ offset, from = 0 }: Pick<ChunkBody, 'offset' | 'from'>): Cursor {
  return { offset, from }
}

export function cursorAfter({ offset, count, entries, from = 0, of = 0 }: ChunkBody): Cursor {
  const end = from + entries.length
  return end < of ? { offset, from: end } : { offset: offset + count, from: 0 }
}

export function compareCursors(left: Cursor, right: Cursor): number {
  return left.offset - right.offset || left.from - right.from
}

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

export function recordSent(window: SendWindow, end: Cursor, bytes: number, sentMs: number): void {
  window.inFlight.push({ end, bytes, sentMs, windowBytes: window.bytes })
}

/** Everything before `cursor` has arrived. Adjusts the window once per round trip. */
export function acknowledge(window: SendWindow, cursor: Cursor, nowMs: number, maxBytes: number): void {
  const count = window.inFlight.findLastIndex(({ end }) => compareCursors(end, cursor) <= 0) + 1
  const acked = window.inFlight.splice(0, count)
  const last = acked.at(-1)
  // Otherwise an earlier transmission has arrived, which says nothing about the round-trip time.
  if (last === undefined || compareCursors(last.end, cursor) !== 0) return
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
