/**
 * Checkpoints (RP1). The dirty rows are frozen at one slot, encoded in slices, and committed to the state file in one
 * transaction. Only then may the log be truncated.
 */
import type { SaveOptions } from '@synod/runtime/protocol'
import { activitiesOf, exceedsEncodedSize, type Outbox } from '@synod/runtime/protocol'
import type { StateMachine } from '../replicated/state-machine.ts'
import {
  attachFile,
  dirtyBytes,
  dirtyRows,
  freeze,
  frozenBytes,
  nextBatch,
  thaw,
  unfreeze,
} from '../replicated/store/file.ts'
import type { PlacedRow } from '../replicated/store/snapshot.ts'
import { StoreReader } from '../replicated/store/store.ts'
import { checkpointDiskBytes, exceedsCheckpointLimit, measureDisk } from './disk-pressure.ts'
import { canWrite, createFile, type FileWriter, writeBatch } from './file-writer.ts'
import { reportFlushed } from './log-retention.ts'
import { finishRebuild } from './rebuild.ts'
import { askForReplay, hasUnwritableRow, type ReplicaState, releaseCaptures } from './state.ts'
import {
  type CheckpointMeta,
  type Position,
  pointerRow,
  positionOf,
  type StatePointer,
} from './state-pointer.ts'

export interface Checkpoint {
  readonly position: Position
  readonly pointer: StatePointer
  phase: 'batches' | 'committing'
  /** [RP61] Its estimated disk use without its last slot. */
  readonly divisibleBytes: number
}

const activity = 'checkpoint'

/** [RP20] Called after each slot, index step and checkpoint. */
export function checkpointWhenDue(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  if (state.checkpoint !== undefined) return
  const { flushKeys, flushSlots, flushLogBytes } = state.place.tuning
  const { host, unflushed, files } = state
  if (
    dirtyRows(host.store) >= flushKeys ||
    unflushed.slots >= flushSlots ||
    unflushed.bytes >= flushLogBytes ||
    dirtyBytes(host.store) >= files.budget.dirtyBytes / 2 ||
    exceedsCheckpointLimit(state) ||
    isAwaited(state, state.lacking) ||
    isAwaited(state, state.rebuild?.slot) ||
    isAwaited(state, state.succession?.after.slot)
  )
    beginCheckpoint(state, machine, out)
}

function isAwaited({ flushed, host }: ReplicaState, slot: number | undefined): boolean {
  return slot !== undefined && flushed < slot && slot <= host.applied
}

/** [RP20] Under load, many rows change again within seconds, so a large checkpoint waits until it is due. */
export function checkpointOnTick(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { unflushed, host, place } = state
  // A snapshot may have replaced the checkpoint. A write that waits for space has its own reservation.
  if (state.checkpoint === undefined || host.store.file?.isWaitingForSpace)
    activitiesOf(state.files).release(activity)
  const isBusy = unflushed.bytes > unflushed.bytesAtTick && dirtyRows(host.store) > place.tuning.flushSlice
  unflushed.bytesAtTick = unflushed.bytes
  if (!isBusy) beginCheckpoint(state, machine, out)
}

/** [RP24, RP60] True only while a checkpoint runs, whose end frees memory. */
export function exceedsDirtyBudget(state: ReplicaState, share = 1): boolean {
  const { checkpoint, host, files } = state
  if (checkpoint === undefined) return false
  if (dirtyBytes(host.store) + frozenBytes(host.store) >= share * files.budget.dirtyBytes) return true
  // Reads must not wait for a checkpoint that waits for space.
  return exceedsCheckpointLimit(state) && !host.store.file?.isWaitingForSpace
}

export function beginCheckpoint(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { host, unflushed } = state
  const hasChanges = host.applied > 0 && (unflushed.slots > 0 || dirtyRows(host.store) > 0)
  if (state.checkpoint !== undefined || !hasChanges || hasUnwritableRow(state)) return
  if (state.file === undefined) {
    const { file, writer } = createFile(state, out)
    attachFile(host.store, file, state.files.budget)
    state.file = writer
  }
  const position = positionOf(host)
  const divisibleBytes = unflushed.slots > 1 ? (state.disk?.bytesBeforeSlot ?? 0) : 0
  reserveSpace(state)
  freeze(host.store, { id: state.file.id, ...position } satisfies CheckpointMeta)
  state.checkpoint = {
    position,
    pointer: pointerTo(state, machine, state.file),
    phase: 'batches',
    divisibleBytes,
  }
  state.unwritable = undefined
  state.unflushed = { slots: 0, bytes: 0, bytesAtTick: 0 }
  writeSlice(state, out)
}

/** [RP60] A checkpoint frees memory and log, so it never waits for its reservation. Other work yields to it. */
function reserveSpace(state: ReplicaState): void {
  if (state.disk === undefined) return
  const work = activitiesOf(state.files)
  const diskBytes = Math.min(checkpointDiskBytes(state), state.disk.maxCheckpointBytes)
  if (!work.reserve(activity, { diskBytes, priority: 'reclaim' })) work.reserve(activity, {})
}

/** The pointer for the currently applied slot. */
export function pointerTo(
  { host, place }: ReplicaState,
  machine: StateMachine,
  { name, id }: FileWriter,
): StatePointer {
  const group = machine.groupIn?.(new StoreReader(host.store), place.group)
  return { name, id, ...positionOf(host), ...(group && { group }) }
}

export function writeSlice(state: ReplicaState, out: Outbox): void {
  const { checkpoint, file, host } = state
  const { tuning } = state.place
  if (checkpoint?.phase !== 'batches' || file === undefined || !canWrite(file)) return
  const { flushSlice: maxRows, flushBytes: maxBytes, rowBytes: maxValueBytes } = tuning
  const batch = nextBatch(host.store, { maxRows, maxBytes, maxValueBytes })
  if ('unwritable' in batch) {
    postpone(state, batch.unwritable, out)
    return
  }
  writeBatch(file, batch, out)
  if (batch.commit) checkpoint.phase = 'committing'
  else out.setTimer('flush', 0)
}

/** [RP5] A row that cannot be written postpones checkpoints until a command deletes or replaces it. */
function postpone(state: ReplicaState, row: PlacedRow, out: Outbox): void {
  const [prefix, name, value] = row
  const { group, tuning } = state.place
  unfreeze(state.host.store)
  endCheckpoint(state, out)
  state.unwritable = row
  releaseCaptures(state)
  // A character takes up to three bytes.
  const isLong = exceedsEncodedSize(tuning.rowBytes / 4, value)
  const problem = isLong ? `longer than ${tuning.rowBytes} bytes` : 'cannot be encoded'
  out.note('cannot write a value', { group, key: prefix + name, problem })
}

/** A batch of the current file was written. Returns true if that completes a checkpoint. */
export function onBatchWritten(state: ReplicaState, file: FileWriter, out: Outbox): boolean {
  const { checkpoint, rebuild } = state
  if (checkpoint?.phase === 'batches') out.setTimer('flush', 0)
  if (checkpoint?.phase !== 'committing' || file.inFlight.size > 0) return false
  const { position, pointer } = checkpoint
  thaw(state.host.store)
  endCheckpoint(state, out)
  state.checkpoints++
  // [RP26] The pointer never moves back.
  if (rebuild !== undefined && position.applied < rebuild.slot) return true
  // [RP73] Commits keep their order, so the log's truncation cannot become durable before this row.
  const closesGate = rebuild !== undefined || state.succession !== undefined || state.lacking !== undefined
  savePointer(state, pointer, out, { closesGate })
  reportFlushed(state, out)
  reportGapCovered(state, out)
  return true
}

/** The file that `pointer` names must be durable. */
export function savePointer(
  state: ReplicaState,
  pointer: StatePointer,
  out: Outbox,
  options?: SaveOptions,
): void {
  out.save(pointerRow, pointer, options)
  state.flushed = pointer.applied
  finishRebuild(state, out)
}

/** Tells a log that lacks slots once the state file contains their effects. */
export function reportGapCovered(state: ReplicaState, out: Outbox): void {
  if (state.lacking === undefined || state.lacking > state.flushed) return
  state.lacking = undefined
  askForReplay(state, out)
}

function endCheckpoint(state: ReplicaState, out: Outbox): void {
  state.checkpoint = undefined
  activitiesOf(state.files).release(activity)
  measureDisk(state, out)
  if (state.pending !== undefined) out.setTimer('apply', 0)
}
