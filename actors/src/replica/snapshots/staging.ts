/** Writes the chunks of a snapshot to a staging file. Nothing uses that file until it is complete and verified (RP3). */
import {
  assert,
  decode,
  importedBytes,
  type NodeId,
  type Outbox,
  type Rows,
  writeState,
} from '@synod/runtime/protocol'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { readHeader } from '../../replicated/store/format.ts'
import { finishLoad, type Loader, loadBatch, newLoader } from '../../replicated/store/load.ts'
import type { PlacedRow } from '../../replicated/store/snapshot.ts'
import { dropStagedMirror, stageMirror, unlessCorrupt } from '../compat/index.ts'
import { createFile, type FileWriter, writeBatch } from '../file-writer.ts'
import type { SnapshotChunk } from '../messages.ts'
import type { ReplicaState } from '../state.ts'
import type { CheckpointMeta, Position } from '../state-pointer.ts'
import { type Cursor, compareCursors, cursorAfter, cursorOf, firstCursor } from './window.ts'

export interface Staging {
  readonly capture: string
  readonly position: Position
  readonly file: FileWriter
  /** Undefined for a block stream. */
  readonly loader: Loader | undefined
  /** `throttled`: the acknowledgement waits for the disk. `verifying`: all blocks are submitted, but not the header. */
  phase: 'receiving' | 'throttled' | 'verifying' | 'committing'
  /** Everything before it has arrived. */
  cursor: Cursor
  /** Chunks that have overtaken an earlier one, in order. */
  readonly early: SnapshotChunk[]
  /** Encoded rows that arrive in pieces. */
  part: Uint8Array | undefined
  bytes: number
  estimatedBytes: number
  committed: { readonly bytes: number; readonly atMs: number }
}

/** [RP34] Names the staging file of a block stream. */
export const stagingRow = 'staging'

interface StagingRow extends Pick<Staging, 'capture' | 'position' | 'estimatedBytes'> {
  readonly node: NodeId
  readonly name: string
  readonly id: string
}

const maxEarlyChunks = 16

export function beginStaging(
  state: ReplicaState,
  machine: StateMachine,
  node: NodeId,
  chunk: SnapshotChunk,
  out: Outbox,
): Staging {
  const { capture, slot: applied, index, timeMs, digest } = chunk
  const { name, id } = createFile(state, out).writer
  const position = { applied, index, timeMs, digest }
  const row: StagingRow = { node, name, id, capture, position, estimatedBytes: chunk.blockBytes ?? 0 }
  if (chunk.blockBytes === undefined) return { ...stagingAt(state, row, 0), loader: newLoader(machine) }
  out.save(stagingRow, row)
  return stagingAt(state, row, 0)
}

/** [RP34] The staging file that a restart has interrupted, if it is intact and still useful. */
export function reopenStaging(
  state: ReplicaState,
  rows: Rows,
  out: Outbox,
): { readonly node: NodeId; readonly staging: Staging } | undefined {
  const row = rows.get(stagingRow) as StagingRow | undefined
  if (row === undefined) return undefined
  const isUseful = row.position.applied >= (state.rebuild?.slot ?? state.host.applied + 1)
  const bytes = isUseful ? unlessCorrupt(() => importedBytes(state.files.open(row.name))) : undefined
  if (bytes !== undefined && bytes > 0) return { node: row.node, staging: stagingAt(state, row, bytes) }
  out.erase(stagingRow)
  return undefined
}

function stagingAt({ clock }: ReplicaState, row: StagingRow, bytes: number): Staging {
  const { name, id, capture, position, estimatedBytes } = row
  return {
    capture,
    position,
    file: { name, id, inFlight: new Set() },
    loader: undefined,
    phase: 'receiving',
    cursor: { ...firstCursor, offset: bytes },
    early: [],
    part: undefined,
    bytes,
    estimatedBytes,
    committed: { bytes, atMs: clock.now.monotonicMs },
  }
}

export function discardStaging(state: ReplicaState, { file, loader }: Staging, out: Outbox): void {
  if (loader === undefined) out.erase(stagingRow)
  writeState(out, { remove: file.name })
  dropStagedMirror(state.mirror, out)
}

export function hasAllChunks({ phase }: Staging): boolean {
  return phase === 'verifying' || phase === 'committing'
}

/** Chunks may be repeated, reordered, or overlap. False if a row is too long to store. */
export function stageChunk(
  state: ReplicaState,
  staging: Staging,
  chunk: SnapshotChunk,
  out: Outbox,
): boolean {
  const chunks = [...staging.early.splice(0), chunk].sort((a, b) => compareCursors(cursorOf(a), cursorOf(b)))
  for (const next of chunks.slice(0, maxEarlyChunks)) {
    if (compareCursors(cursorOf(next), staging.cursor) > 0) staging.early.push(next)
    else if (next.total === 0 || compareCursors(cursorAfter(next), staging.cursor) > 0) {
      if (staging.loader === undefined) stageBlocks(state, staging, next, out)
      else if (!stageRows(state, staging, staging.loader, next, out)) return false
      staging.cursor = cursorAfter(next)
    }
  }
  return true
}

function stageBlocks(state: ReplicaState, staging: Staging, chunk: SnapshotChunk, out: Outbox): void {
  const blocks = chunk.entries.subarray(staging.cursor.offset - chunk.offset)
  staging.bytes += blocks.length
  if (staging.bytes >= chunk.total) staging.phase = 'verifying'
  const commit = takeCommit(state, staging) || staging.phase === 'verifying'
  writeBatch(staging.file, { keys: [], values: [], blocks, movesBlocks: true, commit }, out)
}

function stageRows(
  state: ReplicaState,
  staging: Staging,
  loader: Loader,
  chunk: SnapshotChunk,
  out: Outbox,
): boolean {
  const bytes = reassemble(staging, chunk)
  if (bytes === undefined) return true
  staging.part = undefined
  const rows = decode(bytes) as PlacedRow[]
  if (!stageMirror(state.mirror, rows, state.place.tuning, out)) return false
  staging.bytes += bytes.length
  writeBatch(staging.file, { ...loadBatch(loader, rows), commit: takeCommit(state, staging) }, out)
  if (chunk.offset + chunk.count >= chunk.total) commitHeader(staging, loader, out)
  return true
}

/** The bytes of whole rows; undefined while a piece is missing. */
function reassemble(staging: Staging, { from, of, entries }: SnapshotChunk): Uint8Array | undefined {
  if (from === undefined || of === undefined) return entries
  staging.part ??= new Uint8Array(of)
  staging.part.set(entries, from)
  return from + entries.length < of ? undefined : staging.part
}

/** Commits bound the write-ahead log, and what a restart loses. */
function takeCommit({ place, clock }: ReplicaState, staging: Staging): boolean {
  const { stagingCommitBytes, flushMs } = place.tuning
  const { bytes, committed } = staging
  const atMs = clock.now.monotonicMs
  if (bytes - committed.bytes < stagingCommitBytes && atMs - committed.atMs < flushMs) return false
  staging.committed = { bytes, atMs }
  return true
}

/** [RP32] Replaces the sender's file ID. The host rejects this write unless all blocks have matched the digest. */
export function adoptBlocks(state: ReplicaState, staging: Staging, out: Outbox): void {
  const header = readHeader(state.files.open(staging.file.name))
  assert(
    header !== undefined && (header.meta as Position).applied === staging.position.applied,
    'RP32: the blocks are those of the announced checkpoint',
  )
  commitHeader(staging, { counts: new Map(header.counts), rows: 0 }, out)
}

function commitHeader(staging: Staging, loader: Loader, out: Outbox): void {
  const meta: CheckpointMeta = { id: staging.file.id, ...staging.position }
  writeBatch(staging.file, finishLoad(loader, meta), out)
  staging.phase = 'committing'
}
