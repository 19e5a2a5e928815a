/** Writes checkpoints and snapshots as segments too, until the cluster can no longer be rolled back (SPEC.md). */
import { assert, type Outbox, supports } from '@synod/runtime/protocol'
import { rulesFor } from '../../replicated/machine-host.ts'
import type { StoreData } from '../../replicated/store/data.ts'
import { checkpointedValue, frozenRows } from '../../replicated/store/file.ts'
import { checkFileStep, type FileCheck, releaseFileCheck } from '../../replicated/store/file-check.ts'
import type { PlacedRow } from '../../replicated/store/snapshot.ts'
import { type Position, positionOf } from '../state-pointer.ts'
import { rowHeapBytes } from './heap-estimate.ts'
import {
  appendAll,
  appendSome,
  noSegments,
  type Segments,
  type SegmentTuning,
  type StateRow,
  segmentKey,
  stateRow,
} from './segments.ts'
import { beginSweep, measured, sweepQuota, sweepSlice } from './sweep.ts'

/** The segments of one state. A snapshot is staged under a new number, and the `state` row switches to it. */
export interface Generation {
  readonly number: number
  segments: Segments
  /** [LG5] */
  heapBytes: number
}

/** Holds the committed `Generation`. Earlier releases neither update nor erase this row. */
export const mirrorRow = 'mirror'

export interface Mirror {
  /** Undefined once the state file is authoritative. */
  committed: Generation | undefined
  checkpoint: MirrorCheckpoint | undefined
  /** The snapshot that is being received. */
  staged: Generation | undefined
  lastGeneration: number
  /** Whether the `state` row exists. */
  isStored: boolean
  /** Segments to erase, oldest first. */
  readonly stale: { readonly generation: number; from: number; readonly to: number }[]
  /** [RP8] */
  holdsSweeps: boolean
  /** [RP33] Of the running sweep. */
  sweepCheck: FileCheck
}

interface MirrorCheckpoint {
  readonly target: Generation
  /** The rows that the sweep has yet to append, before the changes. */
  sweepRows: number
  readonly changes: readonly PlacedRow[]
  written: number
  changedBytes: number
}

const erasedPerTurn = 32
/** Longer than the interval at which the host repeats its report. */
const holdMs = 5_000

export function newMirror(committed: Generation | undefined, isStored: boolean): Mirror {
  return {
    committed,
    checkpoint: undefined,
    staged: undefined,
    lastGeneration: committed?.number ?? 0,
    isStored,
    stale: [],
    holdsSweeps: false,
    sweepCheck: {},
  }
}

export function emptyGeneration(number: number): Generation {
  return { number, segments: noSegments, heapBytes: 0 }
}

/** [LG4] Retires the mirror once the upgrade is finalized. */
export function tickMirror(mirror: Mirror, out: Outbox): void {
  if (mirror.committed === undefined || !supports(rulesFor(out), 'stateFiles')) return
  discardMirror(mirror, out)
  dropStagedMirror(mirror, out)
  mirror.committed = undefined
}

/** Call it right after the store has been frozen. */
export function beginMirror(mirror: Mirror, store: StoreData, tuning: SegmentTuning, out: Outbox): void {
  tickMirror(mirror, out)
  const { committed, holdsSweeps } = mirror
  if (committed === undefined) return
  const changes = frozenRows(store)
  const segments = holdsSweeps
    ? committed.segments
    : beginSweep(committed.segments, store.size, changes.length, tuning)
  if (committed.segments.sweep === undefined) mirror.sweepCheck = {}
  const sweepRows = sweepQuota(segments, changes.length, tuning)
  mirror.checkpoint = { target: { ...committed, segments }, sweepRows, changes, written: 0, changedBytes: 0 }
}

/** Writes one turn's share. The state file must stay at the previous checkpoint until this returns `done`. */
export function mirrorSlice(
  { checkpoint, sweepCheck }: Mirror,
  store: StoreData,
  tuning: SegmentTuning,
  out: Outbox,
): 'more' | 'done' | { readonly unwritable: PlacedRow } {
  if (checkpoint === undefined) return 'done'
  const { target, changes } = checkpoint
  if (checkpoint.sweepRows > 0) {
    if (!checkFileStep(sweepCheck, store)) return 'more'
    const { segments, rows } = sweepSlice(
      target.segments,
      target.number,
      store,
      checkpoint.sweepRows,
      tuning,
      out,
    )
    target.segments = segments
    checkpoint.sweepRows = segments.sweep === undefined ? 0 : checkpoint.sweepRows - rows
    return 'more'
  }
  const end = Math.min(changes.length, checkpoint.written + tuning.flushSlice)
  const maxBytes = target.segments.bytes + tuning.flushBytes
  while (checkpoint.written < end && target.segments.bytes < maxBytes) {
    const before = target.segments
    const rows = changes.slice(checkpoint.written, end)
    const after = appendSome(before, target.number, rows, tuning, out)
    if (after === undefined) return { unwritable: rows[0] as PlacedRow }
    for (const [prefix, name, value] of rows.slice(0, after.entries - before.entries)) {
      const key = prefix + name
      target.heapBytes += rowHeapBytes(key, value) - rowHeapBytes(key, checkpointedValue(store, key))
      checkpoint.written++
    }
    checkpoint.changedBytes += after.bytes - before.bytes
    target.segments = after
  }
  return checkpoint.written < changes.length ? 'more' : 'done'
}

/** [LG1] Call it once the state file has committed, in the turn that reports the checkpoint to the log. */
export function commitMirror(mirror: Mirror, position: Position, out: Outbox): void {
  const { committed, checkpoint } = mirror
  if (committed === undefined) return
  assert(
    checkpoint !== undefined && checkpoint.written === checkpoint.changes.length,
    'LG1: the segments contain the whole checkpoint',
  )
  const { target, changes, changedBytes } = checkpoint
  const segments = measured(committed.segments, target.segments, changes.length, changedBytes)
  mirror.checkpoint = undefined
  save(mirror, { ...target, segments }, position, out)
  eraseLater(mirror, committed, out, segments.first)
}

/** The next checkpoint must include the rows of this one. It reuses the segment numbers. */
export function abortMirror(mirror: Mirror, out: Outbox): void {
  const { committed, checkpoint } = mirror
  mirror.checkpoint = undefined
  releaseFileCheck(mirror.sweepCheck)
  if (committed === undefined || checkpoint === undefined) return
  const { number, segments } = checkpoint.target
  if (segments.next === committed.segments.next) return
  out.erase({ from: segmentKey(number, committed.segments.next), to: segmentKey(number, segments.next) })
}

/** Appends a chunk of a snapshot. False if one of its values fits into no row. */
export function stageMirror(
  mirror: Mirror,
  rows: readonly PlacedRow[],
  tuning: SegmentTuning,
  out: Outbox,
): boolean {
  tickMirror(mirror, out)
  if (mirror.committed === undefined) return true
  mirror.staged ??= emptyGeneration(++mirror.lastGeneration)
  const { staged } = mirror
  const end = staged.segments.entries + rows.length
  staged.segments = appendAll(staged.segments, staged.number, rows, tuning, out)
  if (staged.segments.entries < end) return false
  for (const [prefix, name, value] of rows) staged.heapBytes += rowHeapBytes(prefix + name, value)
  return true
}

export function dropStagedMirror(mirror: Mirror, out: Outbox): void {
  if (mirror.staged !== undefined) eraseLater(mirror, mirror.staged, out)
  mirror.staged = undefined
}

/** [LG1] Switches to the staged snapshot, in the turn in which the pointer switches to its file. */
export function installMirror(mirror: Mirror, position: Position, out: Outbox): void {
  tickMirror(mirror, out)
  if (mirror.committed === undefined) return
  abortMirror(mirror, out)
  eraseLater(mirror, mirror.committed, out)
  const staged = mirror.staged ?? emptyGeneration(++mirror.lastGeneration)
  mirror.staged = undefined
  save(
    mirror,
    { ...staged, segments: { ...staged.segments, sweptBytes: staged.segments.bytes } },
    position,
    out,
  )
}

/** Erases the committed state. The mirror continues from an empty one. */
export function discardMirror(mirror: Mirror, out: Outbox): void {
  if (mirror.committed === undefined) return
  abortMirror(mirror, out)
  if (mirror.isStored) for (const key of [stateRow, mirrorRow]) out.erase(key)
  eraseLater(mirror, mirror.committed, out)
  mirror.committed = emptyGeneration(++mirror.lastGeneration)
  mirror.isStored = false
}

/** [RP8] */
export function holdSweeps(mirror: Mirror, out: Outbox): void {
  if (mirror.committed === undefined) return
  mirror.holdsSweeps = true
  out.setTimer('sweep', holdMs)
}

export function onMirrorTimer(mirror: Mirror, name: string, out: Outbox): void {
  if (name === 'sweep') mirror.holdsSweeps = false
  else if (name === 'clean') eraseStale(mirror, out)
}

export function mirrorFigures({ committed, staged }: Mirror): {
  readonly segmentBytes?: number
  readonly rollbackHeapBytes?: number
} {
  if (committed === undefined) return {}
  return {
    segmentBytes: committed.segments.bytes + (staged?.segments.bytes ?? 0),
    rollbackHeapBytes: Math.max(committed.heapBytes, staged?.heapBytes ?? 0),
  }
}

function save(mirror: Mirror, generation: Generation, position: Position, out: Outbox): void {
  const { next, sweptBytes } = generation.segments
  const row: StateRow = { generation: generation.number, ...positionOf(position), segments: next, sweptBytes }
  out.save(stateRow, row)
  out.save(mirrorRow, generation)
  mirror.committed = generation
  mirror.isStored = true
}

function eraseLater(mirror: Mirror, { number, segments }: Generation, out: Outbox, to = segments.next): void {
  if (segments.first >= to) return
  mirror.stale.push({ generation: number, from: segments.first, to })
  out.setTimer('clean', 0)
}

function eraseStale({ stale }: Mirror, out: Outbox): void {
  const [oldest] = stale
  if (oldest === undefined) return
  const { generation, from } = oldest
  oldest.from = Math.min(oldest.to, from + erasedPerTurn)
  out.erase({ from: segmentKey(generation, from), to: segmentKey(generation, oldest.from) })
  if (oldest.from === oldest.to) stale.shift()
  if (stale.length > 0) out.setTimer('clean', 0)
}
