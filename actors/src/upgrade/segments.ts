/**
 * The applied state in the releases before 0.3.0: a log of segments in `node.db` (Rosenblum and Ousterhout, The Design
 * and Implementation of a Log-Structured File System, SOSP 1991). Read in order, the last entry of a key holds its value.
 */
import { assert, decode, type KeyRange, type Rows } from '@synod/runtime/protocol'
import { type Position, positionOf } from '../replica/state-pointer.ts'
import type { PlacedRow } from '../replicated/store/snapshot.ts'

/** The row that commits segments. */
export interface StateRow extends Position {
  readonly generation: number
  /** The number after the last committed segment. */
  readonly segments: number
}
export const stateRow = 'state'

/**
 * Releases 0.3.0 to 0.7.0 stored this row with the `state` row until an upgrade was finalized. After a rollback, 0.2.0
 * neither updated nor erased it.
 */
export const mirrorRow = 'mirror'

/** The entries of one table: names and values in turn, and the names of deleted keys. */
type Part = readonly [prefix: string, puts: unknown[], gone: string[]]

/** The rows of every generation. */
export const allSegments: KeyRange = { from: 'seg', to: 'seh' }

export function segmentKey(generation: number, number: number): string {
  return `seg${generation}/${String(number).padStart(12, '0')}`
}

/** [LG2] The position of the segments, or undefined if they are not authoritative. */
export function segmentPosition(rows: Rows): Position | undefined {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row !== undefined) return positionOf(row)
  return rows.get(mirrorRow) === undefined ? undefined : { applied: 0, index: 0, timeMs: 0, digest: 0 }
}

/** In the order in which they were written. */
export function* committedSegments(rows: Rows): Iterable<readonly [number: number, bytes: Uint8Array]> {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row === undefined) return
  const { generation, segments } = row
  assert(Number.isInteger(segments), 'the `state` row has format 5 or a later one')
  const range = { from: segmentKey(generation, 0), to: segmentKey(generation, segments) }
  for (const [key, bytes] of rows.entries(range))
    yield [Number(key.slice(key.indexOf('/') + 1)), bytes as Uint8Array]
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
