/** Captures: the pinned states that lagging replicas and backups read (RP6). */
import { type Address, barrierBatch, type Outbox, type StateFile } from '@synod/runtime/protocol'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { hasUnsavedIndexes } from '../../replicated/store/export.ts'
import { readMeta } from '../../replicated/store/file.ts'
import { beginCheckpoint } from '../checkpoint.ts'
import { resumeMs } from '../config.ts'
import type { SnapshotChunk } from '../messages.ts'
import { hasUnwritableRow, type ReplicaState, releaseCaptures } from '../state.ts'
import { type Position, positionOf } from '../state-pointer.ts'
import { type BlockSource, blockSource, readBlocks } from './blocks.ts'
import type { Receiver } from './serving.ts'

export interface Capture extends Position {
  readonly id: string
  readonly source: BlockSource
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
  slot: number,
  out: Outbox,
): Capture | 'pending' | undefined {
  const { host, flushed } = state
  expireCaptures(state)
  // Only a state from `base` on can be continued with this member's log.
  const shared = state.captures.findLast(({ applied }) => applied >= Math.max(slot, state.base))
  if (shared !== undefined) return shared
  if (host.applied < slot || state.rebuild !== undefined || hasUnwritableRow(state)) return undefined
  if (!freeCapacity(state)) return undefined
  const file = flushed >= Math.max(slot, 1) ? host.store.file : undefined
  if (file === undefined || hasUnsavedIndexes(host.store) || state.checkpoint?.phase === 'committing') {
    beginCheckpoint(state, machine, out)
    if (state.checkpoint !== undefined) return 'pending'
  }
  return file && addCapture(state, file, out)
}

function freeCapacity(state: ReplicaState): boolean {
  if (state.captures.length < maxCaptures) return true
  const idleBeforeMs = state.clock.now.monotonicMs - state.place.tuning.snapshotIdleMs
  const unused = state.captures.find(isFinished) ?? state.captures.find(({ readMs }) => readMs < idleBeforeMs)
  releaseCaptures(state, capture => capture === unused)
  return unused !== undefined
}

function addCapture(state: ReplicaState, file: StateFile, out: Outbox): Capture {
  const { node, incarnation, tuning } = state.place
  const position = readMeta(file) as Position
  const capture: Capture = {
    id: `${node}.${incarnation}/${position.applied}/${Math.floor(out.random() * 2 ** 32).toString(36)}`,
    ...positionOf(position),
    source: blockSource(file, tuning.chunkBytes),
    receivers: new Map(),
    backups: 0,
    readMs: state.clock.now.monotonicMs,
    isLoading: false,
  }
  state.captures.push(capture)
  return capture
}

/** After `pending`, a timer event follows. Undefined if the host has closed the capture. */
export function readChunk(
  state: ReplicaState,
  capture: Capture,
  offset: number,
  maxBytes: number,
  out: Outbox,
): SnapshotChunk | 'pending' | undefined {
  const { id, applied: slot, index, timeMs, digest, source } = capture
  if (source.pin.isClosed) return undefined
  const body = readBlocks(source, offset, maxBytes)
  if (typeof body === 'object') return { capture: id, slot, index, timeMs, digest, ...body }
  if (!capture.isLoading && state.file !== undefined) {
    capture.isLoading = true
    out.state({ write: state.file.name, batch: barrierBatch, done: barrierPrefix + id })
  }
  return body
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
