/** Imports segments into a state file, before the actors of a node start (LG2, LG3). Nothing here writes to `node.db`. */
import type { Rows, StateFiles } from '@synod/runtime/protocol'
import {
  type CheckpointMeta,
  pointerRow,
  positionOf,
  type StatePointer,
  unlessCorrupt,
} from '../replica/state-pointer.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { readMeta } from '../replicated/store/file.ts'
import { finishLoadSync, loadBatch, newLoader } from '../replicated/store/load.ts'
import type { PlacedRow } from '../replicated/store/snapshot.ts'
import { committedSegments, decodeSegment, type StateRow, stateRow } from './segments.ts'

/** Of one transaction. Segments are unsorted, so each row can cost a page of the write-ahead log. */
const maxBatch = { rows: 32_768, bytes: 16 << 20 } as const

/** Every import replaces the same file, so repeated attempts need no further space. */
function fileName(rows: Rows): string {
  return (rows.get(pointerRow) as StatePointer | undefined)?.name ?? '1'
}

/** The state file with the same contents as the segments. Undefined if there are none, or if they must be imported. */
export function matchingFile(rows: Rows, files: StateFiles): StatePointer | undefined {
  const row = rows.get(stateRow) as StateRow | undefined
  const name = fileName(rows)
  if (row === undefined || !files.names().includes(name)) return undefined
  const meta = unlessCorrupt(() => readMeta<CheckpointMeta>(files.open(name)))
  if (meta === undefined) return undefined
  const { id, applied, index, timeMs, digest } = meta
  const matches =
    applied === row.applied && index === row.index && timeMs === row.timeMs && digest === row.digest
  return matches ? { name, id, applied } : undefined
}

/** The size of the segments. It is 0 only if the replica needs no import: a state without rows has a position too. */
export function bytesToImport(rows: Rows, files: StateFiles): number {
  if (rows.get(stateRow) === undefined || matchingFile(rows, files) !== undefined) return 0
  let total = 0
  for (const [, bytes] of committedSegments(rows)) total += bytes.byteLength
  return Math.max(1, total)
}

/** Requires a `state` row. Yields after each step, with the bytes of segments that it has read so far. */
export function* importSegments(
  rows: Rows,
  files: StateFiles,
  machine: Pick<StateMachine, 'tables'>,
  id: string,
): Generator<number, void> {
  const name = fileName(rows)
  const file = files.create(name)
  const loader = newLoader(machine)
  const maxBytes = Math.min(maxBatch.bytes, files.budget.dirtyBytes)
  const batch: PlacedRow[] = []
  let [readBytes, writtenBytes] = [0, 0]
  try {
    for (const [, bytes] of committedSegments(rows)) {
      batch.push(...decodeSegment(bytes))
      readBytes += bytes.byteLength
      if (batch.length < maxBatch.rows && readBytes - writtenBytes < maxBytes) continue
      file.writeSync({ ...loadBatch(loader, batch.splice(0)), commit: true })
      writtenBytes = readBytes
      yield readBytes
    }
    file.writeSync({ ...loadBatch(loader, batch), commit: true })
    yield readBytes
    // The position comes last: until then, the file matches no `state` row.
    const meta: CheckpointMeta = { id, ...positionOf(rows.get(stateRow) as StateRow) }
    finishLoadSync(file, machine, meta)
  } catch (error) {
    // On a full disk, the earlier release needs this space to start.
    files.create(name)
    throw error
  }
}
