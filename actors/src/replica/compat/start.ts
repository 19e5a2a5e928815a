/** Decides at a replica's start whether its segments or its state file are authoritative (LG2). */
import { assert, type KeyRange, type Outbox, type Rows, type StateFiles } from '@synod/runtime/protocol'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { newFileId, type OpenState, openState, type StatePointer } from '../state-pointer.ts'
import { importSegments, matchingFile, singleKeyRows, unlessCorrupt } from './import.ts'
import { emptyGeneration, type Generation, type Mirror, mirrorRow, newMirror } from './mirror.ts'
import {
  allSegments,
  appendAll,
  noSegments,
  type SegmentTuning,
  type StateRow,
  segmentKey,
  stateRow,
} from './segments.ts'

interface Stored {
  readonly rows: Rows
  readonly files: StateFiles
  readonly machine: StateMachine
  readonly tuning: SegmentTuning
  readonly pointer: StatePointer | undefined
}

interface StartedMirror {
  readonly mirror: Mirror
  /**
   * The state of the segments, whose pointer the caller must save in this turn; `empty` if any pointer and file are stale;
   * or `file` if the pointer is authoritative.
   */
  readonly state: OpenState | 'empty' | 'file'
}

const allSingleKeyRows: KeyRange = { from: 'g', to: 'h' }

export function startMirror(stored: Stored, out: Outbox): StartedMirror {
  const { rows, pointer } = stored
  const row = rows.get(stateRow) as StateRow | undefined
  if (row === undefined) {
    for (const range of [allSegments, allSingleKeyRows]) eraseIfPresent(rows, range, out)
    if (rows.get(mirrorRow) !== undefined) out.erase(mirrorRow)
    else if (pointer !== undefined) return { mirror: newMirror(undefined, false), state: 'file' }
    return { mirror: newMirror(emptyGeneration(0), false), state: 'empty' }
  }
  const { state, generation } = openOrImport(stored, row, out)
  const { first, next } = generation.segments
  eraseIfPresent(rows, { from: allSegments.from, to: segmentKey(row.generation, first) }, out)
  eraseIfPresent(rows, { from: segmentKey(row.generation, next), to: allSegments.to }, out)
  const committed =
    row.segments === undefined ? convertSingleKeyRows(stored, row, generation, out) : generation
  eraseIfPresent(rows, allSingleKeyRows, out)
  out.save(mirrorRow, committed)
  return { mirror: newMirror(committed, true), state }
}

function openOrImport(
  { rows, files, machine }: Stored,
  row: StateRow,
  out: Outbox,
): { readonly state: OpenState; readonly generation: Generation } {
  const found = matchingFile(rows, files, row)
  const state = found && unlessCorrupt(() => openState(files, found.pointer, machine))
  if (found !== undefined && state !== undefined) return { state, generation: found.generation }
  const steps = importSegments(
    rows,
    files,
    machine,
    newFileId(() => out.random()),
  )
  let step = steps.next()
  while (!step.done) step = steps.next()
  const { pointer, generation } = step.value
  out.note('imported segments', { slot: row.applied, bytes: generation.segments.bytes })
  return { state: openState(files, pointer, machine), generation }
}

function convertSingleKeyRows(
  { rows, tuning }: Stored,
  row: StateRow,
  generation: Generation,
  out: Outbox,
): Generation {
  const entries = [...singleKeyRows(rows)]
  const segments = appendAll(noSegments, row.generation, entries, tuning, out)
  assert(segments.entries === entries.length, 'a stored row fits into a segment')
  out.save(stateRow, { ...row, segments: segments.next } satisfies StateRow)
  return { ...generation, segments }
}

function eraseIfPresent(rows: Rows, range: KeyRange, out: Outbox): void {
  const [first] = rows.entries(range)
  if (first !== undefined) out.erase(range)
}
