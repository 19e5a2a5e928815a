/**
 * The applied state before format 9: a log of segments (Rosenblum and Ousterhout, The Design and Implementation of a
 * Log-Structured File System, SOSP 1991). A flush appends the changed entries, hundreds to a row, so that an entry
 * costs a tenth of a row of its own. Read in order, the last entry of a key holds its value. A sweep (`sweep.ts`)
 * removes replaced entries.
 */
import { decode, encode, exceedsEncodedSize, type KeyRange, type Outbox } from '@synod/runtime/protocol'
import type { PlacedRow } from '../../replicated/store/snapshot.ts'
import type { Position } from '../state-pointer.ts'

/** The row that commits segments. */
export interface StateRow extends Position {
  readonly generation: number
  /** The number after the last committed segment. Missing up to format 4, which has no segments. */
  readonly segments?: number
  /** See `Segments`. Missing in older formats. */
  readonly sweptBytes?: number
}
export const stateRow = 'state'

/** Plain data, which survives `structuredClone`. */
export interface Segments {
  /** The numbers of the oldest segment that counts, and of the next one to be written. */
  readonly first: number
  readonly next: number
  /** The number of entries in the segments, including those of keys that were later replaced or deleted. */
  readonly entries: number
  readonly bytes: number
  /** The bytes that were left after the last sweep: about the size of the live state at that time. */
  readonly sweptBytes: number
  /** The average bytes of recent entries, so that few large entries are encoded together. */
  readonly bytesEach: number
  /** The largest value that `bytesEach` has ever had. */
  readonly largestBytes: number
  readonly sweep: Sweep | undefined
}
export interface Sweep {
  /** Segments from this number on will contain every key when the sweep ends. */
  readonly from: number
  /** The entries and bytes of the older segments. */
  readonly entries: number
  readonly bytes: number
  /** The last row that the sweep has appended again. */
  readonly cursor: string | undefined
  /** From the last flush: the bytes of changed entries, and the average bytes of a row that was appended again. */
  readonly changedBytes: number
  readonly bytesEach: number
}
export const noSegments: Segments = {
  first: 0,
  next: 0,
  entries: 0,
  bytes: 0,
  sweptBytes: 0,
  bytesEach: 1,
  largestBytes: 1,
  sweep: undefined,
}

/** The entries of one table: names and values in turn, and the names of deleted keys. */
type Part = readonly [prefix: string, puts: unknown[], gone: string[]]

/** Few enough that a damaged or replaced row is small; enough that the cost of a row is spread over many entries. */
const entriesPerSegment = 256
export interface SegmentTuning {
  readonly flushKeys: number
  readonly flushSlice: number
  /** A segment with more bytes is split, unless it is a single entry. */
  readonly chunkBytes: number
  /** A single entry with more bytes fits into no row. */
  readonly rowBytes: number
  /** The most bytes that a flush writes in one turn, plus one segment. */
  readonly flushBytes: number
}

export function segmentRange(generation: number): KeyRange {
  return { from: `seg${generation}/`, to: `seg${generation}0` }
}

/** The rows of every generation. */
export const allSegments: KeyRange = { from: 'seg', to: 'seh' }

export function segmentKey(generation: number, number: number): string {
  return `seg${generation}/${String(number).padStart(12, '0')}`
}

/** The entries of a segment. An undefined value is a deletion. */
export function decodeSegment(bytes: Uint8Array): PlacedRow[] {
  const rows: PlacedRow[] = []
  for (const [prefix, puts, gone] of decode(bytes) as Part[]) {
    for (let at = 0; at < puts.length; at += 2) rows.push([prefix, puts[at] as string, puts[at + 1]])
    for (const name of gone) rows.push([prefix, name, undefined])
  }
  return rows
}

/**
 * Appends one segment with as many of the first entries as fit; their keys must differ. Undefined if even the first
 * entry does not fit.
 */
export function appendSome(
  segments: Segments,
  generation: number,
  changes: readonly PlacedRow[],
  { chunkBytes, rowBytes }: SegmentTuning,
  out: Pick<Outbox, 'save'>,
): Segments | undefined {
  const { next } = segments
  const likely = Math.min(entriesPerSegment, Math.floor(chunkBytes / segments.bytesEach))
  for (let count = Math.max(1, Math.min(changes.length, likely)); ; ) {
    // Check the length first: encoding such a value in vain takes seconds.
    if (count === 1 && exceedsEncodedSize(rowBytes, changes[0])) return undefined
    const row = encodedOrNot(partsOf(changes.slice(0, count)))
    const bytes = row?.byteLength ?? Number.POSITIVE_INFINITY
    if (bytes <= (count === 1 ? rowBytes : chunkBytes)) {
      out.save(segmentKey(generation, next), row)
      return grown(segments, count, bytes)
    }
    if (count === 1) return undefined
    count = Math.max(1, Math.floor((count * chunkBytes) / bytes))
  }
}

export function grown(segments: Segments, count: number, bytes: number): Segments {
  const { next, entries, bytesEach, largestBytes } = segments
  return {
    ...segments,
    next: next + 1,
    entries: entries + count,
    bytes: segments.bytes + bytes,
    bytesEach: Math.max(1, bytes / Math.max(1, count), bytesEach / 2),
    largestBytes: Math.max(largestBytes, bytes / Math.max(1, count)),
  }
}

/** Appends the entries, up to the first one that does not fit. */
export function appendAll(
  segments: Segments,
  generation: number,
  changes: readonly PlacedRow[],
  tuning: SegmentTuning,
  out: Pick<Outbox, 'save'>,
): Segments {
  let appended = segments
  for (let at = 0; at < changes.length; at = appended.entries - segments.entries) {
    const more = appendSome(appended, generation, changes.slice(at, at + entriesPerSegment), tuning, out)
    if (more === undefined) break
    appended = more
  }
  return appended
}

/** Undefined if the value cannot be encoded or is too long. A state machine may put anything. */
export function encodedOrNot(value: unknown): Uint8Array | undefined {
  try {
    return encode(value)
  } catch {
    return undefined
  }
}

function partsOf(changes: readonly PlacedRow[]): Part[] {
  const parts = new Map<string, Part>()
  for (const [prefix, name, value] of changes) {
    let part = parts.get(prefix)
    if (part === undefined) {
      part = [prefix, [], []]
      parts.set(prefix, part)
    }
    if (value === undefined) part[2].push(name)
    else part[1].push(name, value)
  }
  return [...parts.values()]
}
