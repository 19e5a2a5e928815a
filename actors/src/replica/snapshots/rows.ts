/** A capture as encoded rows, for cluster versions below 4 and for readers of earlier releases (RP3, RP33). */
import { assert } from '@synod/runtime/protocol'
import { tryEncode } from '../../replicated/store/format.ts'
import type { PlacedRow, StoreSnapshot } from '../../replicated/store/snapshot.ts'
import type { ChunkBody } from '../messages.ts'
import type { Cursor } from './window.ts'

export interface RowSource {
  readonly kind: 'rows'
  readonly pin: StoreSnapshot
  readonly partBytes: number
  /** The last key before each offset at which a part has ended. All readers get the same parts. */
  readonly cursors: Map<number, string | undefined>
  /** The parts that are being sent in pieces, by offset. */
  readonly parts: Map<number, Part>
  isVerified: boolean
}

type Part = Pick<ChunkBody, 'entries' | 'count'>

/** Bounds the work of one event on both sides. */
const maxPartRows = 2_000
const maxCachedParts = 4

export function rowSource(pin: StoreSnapshot, partBytes: number): RowSource {
  const cursors = new Map([[0, undefined]])
  return { kind: 'rows', pin, partBytes, cursors, parts: new Map(), isVerified: pin.verifyStep() }
}

/** Undefined if no part starts at the offset. A row that cannot be encoded closes the source. */
export function readRows(
  source: RowSource,
  { offset, from }: Cursor,
  maxBytes: number,
): ChunkBody | 'pending' | undefined {
  const { pin, parts, cursors } = source
  if (!cursors.has(offset)) return undefined
  const part = parts.get(offset) ?? encodePart(source, offset)
  if (part === undefined) {
    pin.release()
    return undefined
  }
  parts.set(offset, part)
  for (const oldest of parts.keys()) if (parts.size > maxCachedParts) parts.delete(oldest)
  const { entries, count } = part
  const body = { offset, total: pin.size, entries, count }
  if (from + maxBytes >= entries.length) {
    // [RP33]
    if (offset + count >= pin.size && !source.isVerified) return 'pending'
    parts.delete(offset)
    if (from === 0) return body
  }
  return { ...body, entries: entries.subarray(from, from + maxBytes), from, of: entries.length }
}

/** As many rows as fit into a part, or a single longer one. */
function encodePart({ pin, cursors, partBytes }: RowSource, offset: number): Part | undefined {
  const encoded: Uint8Array[] = []
  let bytes = 0
  let last: PlacedRow | undefined
  let hasMore = false
  for (const row of pin.rows(cursors.get(offset))) {
    const next = tryEncode(row)
    if (next === undefined) return undefined
    const fits =
      encoded.length < maxPartRows &&
      arrayHeader(encoded.length + 1).length + bytes + next.length <= partBytes
    hasMore = last !== undefined && !fits
    if (hasMore) break
    encoded.push(next)
    bytes += next.length
    last = row
  }
  const end = offset + encoded.length
  const isConsistent = hasMore ? end < pin.size : end === pin.size
  // A stale block can also add or hide rows. That is corruption, which a rebuild repairs.
  if (!isConsistent) pin.verifyStep(Number.POSITIVE_INFINITY)
  assert(isConsistent, 'RP3: a capture has as many rows as it announces')
  if (last !== undefined) cursors.set(end, last[0] + last[1])
  return { entries: encodedArray(encoded, bytes), count: encoded.length }
}

/** Joins encoded elements into a MessagePack array, which avoids encoding them twice. */
function encodedArray(elements: readonly Uint8Array[], bytes: number): Uint8Array {
  const header = arrayHeader(elements.length)
  const array = new Uint8Array(header.length + bytes)
  let at = 0
  for (const part of [header, ...elements]) {
    array.set(part, at)
    at += part.length
  }
  return array
}

function arrayHeader(length: number): number[] {
  return length < 16 ? [0x90 | length] : [0xdc, length >> 8, length & 0xff]
}
