/**
 * Removes replaced entries from the segments (RP4). Each flush appends some of all keys again. When all keys have been
 * appended, the older segments are erased, oldest first, so that the segments left by a crash contradict nothing.
 */
import { assert, mostRowBytes, type Outbox } from '@synod/runtime/protocol'
import type { StoreData } from '../../replicated/store/data.ts'
import { checkpointedRows } from '../../replicated/store/file.ts'
import { appendAll, type Segments, type SegmentTuning } from './segments.ts'

/** A sweep advances `times` as fast as the state changes, and with each flush by at least this part of `flushKeys`. */
const sweepPace = { times: 2, least: 1 / 16 } as const
/** A sweep starts only above this many flushes' worth of entries, or turns' worth of bytes. */
const sweepFlushes = 4
const sweepTurns = 32

/** Starts a sweep if one is due. `size`: the number of keys after a checkpoint with this many changes. */
export function beginSweep(
  segments: Segments,
  size: number,
  changes: number,
  tuning: SegmentTuning,
): Segments {
  const { next, entries, bytes, sweep } = segments
  if (sweep !== undefined || entries === 0 || !mustSweep(segments, size, changes, tuning)) return segments
  const bytesEach = Math.max(1, bytes / entries)
  return { ...segments, sweep: { from: next, entries, bytes, cursor: undefined, changedBytes: 0, bytesEach } }
}

/** Appends the next rows of the state file, at most `quota`, and ends the sweep after the last one. */
export function sweepSlice(
  before: Segments,
  generation: number,
  store: StoreData,
  quota: number,
  tuning: SegmentTuning,
  out: Outbox,
): { readonly segments: Segments; readonly rows: number } {
  const { sweep } = before
  assert(sweep !== undefined, 'a sweep is running')
  const limits = { maxRows: Math.min(quota, tuning.flushSlice), maxBytes: tuning.flushBytes }
  const { rows, next } = checkpointedRows(store, sweep.cursor, limits)
  const after = appendAll(before, generation, rows, { ...tuning, rowBytes: mostRowBytes }, out)
  assert(after.entries === before.entries + rows.length, 'a stored row fits into a segment')
  if (next !== undefined)
    return { segments: { ...after, sweep: { ...sweep, cursor: next } }, rows: rows.length }
  const left = { first: sweep.from, entries: after.entries - sweep.entries, bytes: after.bytes - sweep.bytes }
  return { segments: { ...after, ...left, sweep: undefined }, rows: rows.length }
}

function mustSweep(
  { entries, bytes, sweptBytes, largestBytes }: Segments,
  size: number,
  changes: number,
  { flushKeys, flushBytes }: SegmentTuning,
): boolean {
  const replaced = entries + changes - size
  if (replaced > size + sweepFlushes * flushKeys) return true
  // A few entries may hold many bytes. But if all entries belong to existing keys, as when keys are only added, nothing
  // has been replaced.
  const spare = sweepTurns * flushBytes
  const live = Math.min(sweptBytes, size * largestBytes)
  return bytes > 2 * live + spare && replaced * largestBytes > spare
}

/** The rows to sweep in one checkpoint: fewer if they are large, more if the changes are large. */
export function sweepQuota(
  { sweep }: Segments,
  changes: number,
  { flushKeys, flushBytes }: SegmentTuning,
): number {
  if (sweep === undefined) return 0
  const { changedBytes, bytesEach } = sweep
  const { times, least } = sweepPace
  const some = Math.min(Math.max(least * flushKeys, times * changes), (sweepFlushes * flushBytes) / bytesEach)
  return Math.ceil(Math.max(1, some, (times * changedBytes) / bytesEach))
}

/** Updates the averages after a flush with this many changes, of this many bytes. */
export function measured(before: Segments, after: Segments, changes: number, changedBytes: number): Segments {
  // A sweep has ended: the remaining bytes are about the size of the live state.
  if (after.first > before.first) return { ...after, sweptBytes: after.bytes }
  const { sweep } = after
  if (sweep === undefined) return after
  const rows = after.entries - before.entries - changes
  const bytes = after.bytes - before.bytes - changedBytes
  return { ...after, sweep: { ...sweep, changedBytes, bytesEach: rows > 0 ? bytes / rows : sweep.bytesEach } }
}
