/** [PX54] Keeps a log that catches up from running ahead of its replica's checkpoints, which would fill the disk. */
import type { Retention } from './log.ts'

export interface Backpressure {
  /** The last report of the replica. */
  retention?: Retention | undefined
  /** The fetched chunks of chosen values that are not flushed yet, by their last slot. */
  unflushed?: { readonly slot: number; bytes: number }[]
  /** For how long fetching has been paused. */
  pausedMs?: number
}

const limitBytes = { min: 2 << 20, max: 64 << 20 }
/** Smaller chunks are merged, which bounds their number. */
const minChunkBytes = 64 << 10
/** A checkpoint may need a later slot to succeed (RP5), so one chunk passes after this time. */
const maxPauseMs = 10_000

export function recordFetched(
  state: Backpressure,
  slot: number,
  entries: readonly { readonly value: Uint8Array }[],
): void {
  state.unflushed ??= []
  const { unflushed } = state
  const merged = (unflushed.at(-1)?.bytes ?? 0) < minChunkBytes ? unflushed.pop() : undefined
  unflushed.push({ slot, bytes: entries.reduce((sum, { value }) => sum + value.length, merged?.bytes ?? 0) })
  state.pausedMs = 0
}

export function recordFlushed(state: Backpressure, slot: number, retention: Retention | undefined): void {
  state.retention = retention
  state.unflushed &&= state.unflushed.filter(chunk => chunk.slot > slot)
}

/** `elapsedMs`: the time since the previous call, if a timer makes this one. */
export function pausesFetching(state: Backpressure, elapsedMs = 0): boolean {
  const { freeBytes = Infinity } = state.retention ?? {}
  const bytes = state.unflushed?.reduce((sum, chunk) => sum + chunk.bytes, 0) ?? 0
  if (bytes <= Math.min(Math.max(freeBytes / 8, limitBytes.min), limitBytes.max)) return false
  state.pausedMs = (state.pausedMs ?? 0) + elapsedMs
  return state.pausedMs < maxPauseMs
}
