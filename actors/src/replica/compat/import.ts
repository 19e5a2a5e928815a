/** Reads segments, and imports them into a state file (LG2, LG3). Nothing here writes to `node.db`. */
import {
  type KeyRange,
  type Rows,
  StateCorrupt,
  type StateFile,
  type StateFiles,
} from '@synod/runtime/protocol'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { checkpointSync, openStore, readMeta } from '../../replicated/store/file.ts'
import { finishLoadSync, loadBatch, newLoader } from '../../replicated/store/load.ts'
import type { PlacedRow } from '../../replicated/store/snapshot.ts'
import { placedRows } from '../../replicated/store/store.ts'
import {
  type CheckpointMeta,
  type Position,
  pointerRow,
  positionOf,
  type StatePointer,
} from '../state-pointer.ts'
import { rowHeapBytes } from './heap-estimate.ts'
import { type Generation, mirrorRow } from './mirror.ts'
import {
  decodeSegment,
  grown,
  noSegments,
  type Segments,
  type StateRow,
  segmentKey,
  segmentRange,
  stateRow,
} from './segments.ts'

/** A state file with the same contents as the segments. */
export interface MatchingFile {
  readonly pointer: StatePointer
  readonly generation: Generation
}

/** A node imports before it may write rows, so the file carries what the `mirror` row will hold. */
interface ImportMeta extends CheckpointMeta {
  readonly imported?: Generation
}

/** Of one transaction. Segments are unsorted, so each row can cost a page of the write-ahead log. */
const maxBatch = { rows: 32_768, bytes: 16 << 20 } as const

/** The position of the segments, or undefined if they are not authoritative. */
export function segmentPosition(rows: Rows): Position | undefined {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row !== undefined) return positionOf(row)
  return rows.get(mirrorRow) === undefined ? undefined : { applied: 0, index: 0, timeMs: 0, digest: 0 }
}

/** The entries of each committed segment, in the order in which they were written. */
export function* segmentRows(rows: Rows): Iterable<readonly PlacedRow[]> {
  for (const { bytes } of committedSegments(rows)) yield decodeSegment(bytes)
  for (const row of singleKeyRows(rows)) yield [row]
}

/** Up to format 4, each key had its own row. */
export function* singleKeyRows(rows: Rows): Iterable<PlacedRow> {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row === undefined || row.segments !== undefined) return
  const range: KeyRange = { from: `g${row.generation}/`, to: `g${row.generation}0` }
  for (const [key, value] of rows.entries(range)) yield ['', key.slice(range.from.length), value]
}

function* committedSegments(rows: Rows): Iterable<{ readonly number: number; readonly bytes: Uint8Array }> {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row?.segments === undefined) return
  const { from } = segmentRange(row.generation)
  for (const [key, value] of rows.entries({ from, to: segmentKey(row.generation, row.segments) }))
    yield { number: Number(key.slice(from.length)), bytes: value as Uint8Array }
}

/** Every import replaces the same file, so repeated attempts need no further space. */
function fileName(rows: Rows): string {
  return (rows.get(pointerRow) as StatePointer | undefined)?.name ?? '1'
}

/** Undefined if the segments must be imported. */
export function matchingFile(rows: Rows, files: StateFiles, row: StateRow): MatchingFile | undefined {
  const name = fileName(rows)
  const meta = files.names().includes(name)
    ? unlessCorrupt(() => readMeta<ImportMeta>(files.open(name)))
    : undefined
  if (meta === undefined) return undefined
  const { id, applied, index, timeMs, digest } = meta
  if (applied !== row.applied || index !== row.index || timeMs !== row.timeMs || digest !== row.digest)
    return undefined
  const generation = [meta.imported, rows.get(mirrorRow) as Generation | undefined].find(
    known => known?.number === row.generation && known.segments.next === row.segments,
  )
  return generation && { pointer: { name, id, applied }, generation }
}

export function unlessCorrupt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StateCorrupt) return undefined
    throw error
  }
}

/** The size of the segments that the next start would import; 0 if the state file is current. */
export function bytesToImport(rows: Rows, files: StateFiles): number {
  const row = rows.get(stateRow) as StateRow | undefined
  if (row === undefined || matchingFile(rows, files, row) !== undefined) return 0
  let total = 0
  for (const { bytes } of committedSegments(rows)) total += bytes.byteLength
  return total
}

/** Requires a `state` row. Yields after each step, with the bytes of segments that it has read so far. */
export function* importSegments(
  rows: Rows,
  files: StateFiles,
  { tables = [] }: Pick<StateMachine, 'tables'>,
  id: string,
): Generator<number, MatchingFile> {
  const row = rows.get(stateRow) as StateRow
  const name = fileName(rows)
  const schema = { tables, diskTables: tables }
  const file = files.create(name)
  try {
    const segments = yield* load(rows, row, file, schema, Math.min(maxBatch.bytes, files.budget.dirtyBytes))
    yield segments.bytes
    // The position comes last, with the statistics: until then, the file matches no `state` row.
    finishLoadSync(file, schema, { id, applied: -1 })
    const { store } = openStore(file, schema, files.budget)
    let heapBytes = 0
    let count = 0
    for (const [prefix, key, value] of placedRows(store)) {
      heapBytes += rowHeapBytes(prefix + key, value)
      if (++count % maxBatch.rows === 0) yield segments.bytes
    }
    const generation = { number: row.generation, segments, heapBytes }
    checkpointSync(store, { id, ...positionOf(row), imported: generation } satisfies ImportMeta)
    return { pointer: { name, id, applied: row.applied }, generation }
  } catch (error) {
    // On a full disk, the earlier release needs this space to start.
    files.create(name)
    throw error
  }
}

function* load(
  rows: Rows,
  { segments: next = 0, sweptBytes = 0 }: StateRow,
  file: StateFile,
  schema: Pick<StateMachine, 'tables'>,
  maxBytes: number,
): Generator<number, Segments> {
  const loader = newLoader(schema)
  let segments: Segments = { ...noSegments, first: next, sweptBytes }
  let written = segments
  let keys: string[] = []
  let values: (Uint8Array | undefined)[] = []
  for (const { number, bytes } of committedSegments(rows)) {
    const entries = decodeSegment(bytes)
    const batch = loadBatch(loader, entries)
    keys.push(...batch.keys)
    values.push(...batch.values)
    segments = {
      ...grown(segments, entries.length, bytes.byteLength),
      first: Math.min(segments.first, number),
    }
    if (keys.length < maxBatch.rows && segments.bytes - written.bytes < maxBytes) continue
    file.writeSync({ keys, values, commit: true })
    keys = []
    values = []
    written = segments
    yield segments.bytes
  }
  file.writeSync({ keys, values, commit: false })
  file.writeSync(loadBatch(loader, singleKeyRows(rows)))
  return { ...segments, next }
}
