/** Writes the chunks of a snapshot to a staging file. Nothing uses that file until it is complete and verified (RP3). */
import { assert, importedBytes, type NodeId, type Outbox, type Rows } from '@synod/runtime/protocol'
import { readHeader } from '../../replicated/store/format.ts'
import { finishLoad } from '../../replicated/store/load.ts'
import { createFile, type FileWriter, writeBatch } from '../file-writer.ts'
import type { SnapshotChunk } from '../messages.ts'
import type { ReplicaState } from '../state.ts'
import { type CheckpointMeta, type Position, unlessCorrupt } from '../state-pointer.ts'

export interface Staging {
  readonly capture: string
  readonly position: Position
  readonly file: FileWriter
  /** `throttled`: the acknowledgement waits for the disk. `verifying`: all blocks are submitted, but not the header. */
  phase: 'receiving' | 'throttled' | 'verifying' | 'committing'
  /** This many bytes of the stream have arrived. */
  bytes: number
  /** Chunks that have overtaken an earlier one, in order. */
  readonly early: SnapshotChunk[]
  estimatedBytes: number
  committed: { readonly bytes: number; readonly atMs: number }
}

/** [RP34] Names the staging file. */
export const stagingRow = 'staging'

interface StagingRow extends Pick<Staging, 'capture' | 'position' | 'estimatedBytes'> {
  readonly node: NodeId
  readonly name: string
  readonly id: string
}

const maxEarlyChunks = 16

export function beginStaging(
  state: ReplicaState,
  node: NodeId,
  chunk: SnapshotChunk,
  estimatedBytes: number,
  out: Outbox,
): Staging {
  const { capture, slot: applied, index, timeMs, digest } = chunk
  const { name, id } = createFile(state, out).writer
  const position = { applied, index, timeMs, digest }
  const row: StagingRow = { node, name, id, capture, position, estimatedBytes }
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
    phase: 'receiving',
    early: [],
    bytes,
    estimatedBytes,
    committed: { bytes, atMs: clock.now.monotonicMs },
  }
}

export function discardStaging({ file }: Staging, out: Outbox): void {
  out.erase(stagingRow)
  out.state({ remove: file.name })
}

export function hasAllChunks({ phase }: Staging): boolean {
  return phase === 'verifying' || phase === 'committing'
}

/** Chunks may be repeated, reordered, or overlap. */
export function stageChunk(state: ReplicaState, staging: Staging, chunk: SnapshotChunk, out: Outbox): void {
  const chunks = [...staging.early.splice(0), chunk].sort((a, b) => a.offset - b.offset)
  for (const next of chunks.slice(0, maxEarlyChunks)) {
    if (next.offset > staging.bytes) staging.early.push(next)
    else if (next.offset + next.count > staging.bytes) stageBlocks(state, staging, next, out)
  }
}

function stageBlocks(state: ReplicaState, staging: Staging, chunk: SnapshotChunk, out: Outbox): void {
  const blocks = chunk.entries.subarray(staging.bytes - chunk.offset)
  staging.bytes += blocks.length
  if (staging.bytes >= chunk.total) staging.phase = 'verifying'
  const commit = takeCommit(state, staging) || staging.phase === 'verifying'
  writeBatch(staging.file, { keys: [], values: [], blocks, movesBlocks: true, commit }, out)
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
  const meta: CheckpointMeta = { id: staging.file.id, ...staging.position }
  writeBatch(staging.file, finishLoad({ counts: new Map(header.counts), rows: 0 }, meta), out)
  staging.phase = 'committing'
}
