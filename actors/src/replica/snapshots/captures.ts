/** Captures: the pinned states that lagging replicas and backups read (RP6). */
import { type Address, barrierBatch, type Outbox, writeState } from '@synod/runtime/protocol'
import type { ChunkAsked } from '../../replicated/queries.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { hasUnsavedIndexes } from '../../replicated/store/export.ts'
import { readMeta } from '../../replicated/store/file.ts'
import { snapshotStore } from '../../replicated/store/snapshot.ts'
import { beginCheckpoint } from '../checkpoint.ts'
import { resumeMs } from '../config.ts'
import { type SnapshotChunk, usesBlocks } from '../messages.ts'
import { hasUnwritableRow, type ReplicaState, releaseCaptures } from '../state.ts'
import { type Position, positionOf } from '../state-pointer.ts'
import { type BlockSource, blockSource, readBlocks } from './blocks.ts'
import { type RowSource, readRows, rowSource } from './rows.ts'
import type { Receiver } from './serving.ts'
import type { Cursor } from './window.ts'

export interface Capture extends Position {
  readonly id: string
  readonly source: RowSource | BlockSource
  /** The readers that have not finished. Backups are anonymous, so their number is an estimate. */
  readonly receivers: Map<Address, Receiver>
  backups: number
  /** When a reader last used it, by the monotonic clock. */
  readMs: number
  /** A barrier is in flight. Its completion is the timer `barrierPrefix + id`. */
  isLoading: boolean
}

export const barrierPrefix = 'captured/'

const maxCaptures = 4
/** A finished capture stays for this many retry intervals, in case its last chunk was lost. */
const lingerRetries = 10

export function findCapture({ captures }: ReplicaState, id: string | undefined): Capture | undefined {
  return captures.find(capture => capture.id === id && !capture.source.pin.isClosed)
}

/** A capture at `slot` or later. `pending`: call it again when the running checkpoint has ended. */
export function openCapture(
  state: ReplicaState,
  machine: StateMachine,
  { slot, blocks }: ChunkAsked,
  out: Outbox,
): Capture | 'pending' | undefined {
  const { host, place } = state
  const { chunkBytes } = place.tuning
  const kind = blocks && usesBlocks(out) ? 'blocks' : 'rows'
  expireCaptures(state)
  // Only a state from `base` on can be continued with this member's log.
  const usable = state.captures.filter(({ applied }) => applied >= Math.max(slot, state.base))
  const shared = usable.findLast(({ source }) => source.kind === kind)
  if (shared !== undefined) return shared
  if (host.applied < slot || state.rebuild !== undefined || hasUnwritableRow(state)) return undefined
  if (!freeCapacity(state)) return usable.findLast(({ source }) => source.kind === 'rows')
  if (kind === 'blocks') {
    const { file } = host.store
    const isRecent =
      file !== undefined && state.flushed >= Math.max(slot, 1) && !hasUnsavedIndexes(host.store)
    if (isRecent && state.checkpoint?.phase !== 'committing')
      return addCapture(state, readMeta(file) as Position, blockSource(file, chunkBytes), out)
    beginCheckpoint(state, machine, out)
    if (state.checkpoint !== undefined) return 'pending'
  }
  return addCapture(state, host, rowSource(snapshotStore(host.store), chunkBytes), out)
}

function freeCapacity(state: ReplicaState): boolean {
  if (state.captures.length < maxCaptures) return true
  const idleBeforeMs = state.clock.now.monotonicMs - state.place.tuning.snapshotIdleMs
  const unused = state.captures.find(isFinished) ?? state.captures.find(({ readMs }) => readMs < idleBeforeMs)
  releaseCaptures(state, capture => capture === unused)
  return unused !== undefined
}

function addCapture(
  state: ReplicaState,
  position: Position,
  source: Capture['source'],
  out: Outbox,
): Capture {
  const { node, incarnation } = state.place
  const capture: Capture = {
    id: `${node}.${incarnation}/${position.applied}/${Math.floor(out.random() * 2 ** 32).toString(36)}`,
    ...positionOf(position),
    source,
    receivers: new Map(),
    backups: 0,
    readMs: state.clock.now.monotonicMs,
    isLoading: false,
  }
  state.captures.push(capture)
  if (source.kind === 'rows' && !source.isVerified) out.setTimer('serve', 0)
  return capture
}

/** After `pending`, a timer event follows. Undefined if the chunk does not exist. */
export function readChunk(
  state: ReplicaState,
  capture: Capture,
  cursor: Cursor,
  maxBytes: number,
  out: Outbox,
): SnapshotChunk | 'pending' | undefined {
  const { id, applied: slot, index, timeMs, digest, source } = capture
  if (source.pin.isClosed) return undefined
  const body =
    source.kind === 'rows' ? readRows(source, cursor, maxBytes) : readBlocks(source, cursor.offset, maxBytes)
  if (typeof body === 'object') return { capture: id, slot, index, timeMs, digest, ...body }
  if (source.kind === 'blocks' && !capture.isLoading && state.file !== undefined) {
    capture.isLoading = true
    writeState(out, { write: state.file.name, batch: barrierBatch, done: barrierPrefix + id })
  }
  return body
}

/** [RP33] One step. A block stream verifies itself. */
export function verifyCaptures({ captures }: ReplicaState, out: Outbox): void {
  for (const { source } of captures) {
    if (source.kind === 'blocks' || source.isVerified || source.pin.isClosed) continue
    source.isVerified = source.pin.verifyStep()
    if (!source.isVerified) out.setTimer('serve', 0)
  }
}

function isFinished({ receivers, backups }: Capture): boolean {
  return receivers.size + backups === 0
}

/** [RP6] Called at each tick. */
export function expireCaptures(state: ReplicaState): void {
  const nowMs = state.clock.now.monotonicMs
  releaseCaptures(
    state,
    capture => capture.source.pin.isClosed || nowMs - capture.readMs >= maxIdleMs(state, capture),
  )
}

function maxIdleMs({ place, base }: ReplicaState, capture: Capture): number {
  const { retryMs, snapshotIdleMs } = place.tuning
  if (isFinished(capture)) return lingerRetries * retryMs
  const canResume = capture.applied >= base && [...capture.receivers.values()].some(one => one.isStreaming)
  return canResume ? resumeMs(place.tuning) : snapshotIdleMs
}
