/** Keeps a replica's checkpoints within the free disk space, and pauses a follower whose disk is full (RP60 to RP63). */
import { activitiesOf, type Outbox, Restart } from '@synod/runtime/protocol'
import { dirtyBytes, dirtyRows } from '../replicated/store/file.ts'
import { type ReplicaState, sourcesOf } from './state.ts'

export interface DiskPressure {
  maxCheckpointBytes: number
  /** The estimated size of the next checkpoint before the last slot was applied. */
  bytesBeforeSlot: number
  isFull: boolean
  /** The host reports that the group has no majority with free space. */
  isNeeded: boolean
  /** The group has continued without this replica, so its backlog may not fit. */
  isLeftBehind: boolean
  /** It has asked for a snapshot for that reason. */
  isFetching?: boolean
}

/** A changed row rewrites the page of its block, and that of the block's checksum. */
const pageBytesPerRow = 8_192
/** Two checkpoints can be pending, and several groups share the disk. */
const checkpointShare = 1 / 8
/** Relative to `minFreeBytes`. */
const minCheckpointShare = 1 / 64
const resumeFactor = 1.5
const oversizeFactor = 4
const activity = 'log replay'

function minFreeBytesOf({ place }: ReplicaState): number {
  return place.tuning.minFreeBytes ?? 32 << 20
}

/** The space for a recovery. Unlike the budget's figure, it is negative while the reserve is in use. */
export function recoveryBytes(state: ReplicaState): number {
  const work = activitiesOf(state.files)
  return (
    work.availableDiskBytes('recovery') ||
    Math.min(0, work.availableDiskBytes('reclaim') - 2 * minFreeBytesOf(state))
  )
}

/** Called at each tick and after each checkpoint. Under a host without a disk limit, the state gets no `disk`. */
export function measureDisk(state: ReplicaState, out: Outbox): void {
  const work = activitiesOf(state.files)
  const freeBytes = work.availableDiskBytes('reclaim')
  if (state.disk === undefined && freeBytes === Number.POSITIVE_INFINITY) return
  state.disk ??= {
    maxCheckpointBytes: 0,
    bytesBeforeSlot: 0,
    isFull: false,
    isNeeded: false,
    isLeftBehind: false,
  }
  const { disk } = state
  const minFreeBytes = minFreeBytesOf(state)
  const resumeBytes = resumeFactor * minFreeBytes
  disk.maxCheckpointBytes = Math.max(minCheckpointShare * minFreeBytes, checkpointShare * freeBytes)
  disk.isFull = freeBytes < (disk.isFull ? resumeBytes : minFreeBytes)
  if (!disk.isFull) disk.isLeftBehind = disk.isNeeded = false
  if (isPausedForDisk(state)) work.reserve(activity, { diskBytes: resumeBytes, priority: 'reclaim' })
  else {
    work.release(activity)
    if (state.pending !== undefined) out.setTimer('apply', 0)
  }
}

/** [RP60] What a checkpoint of the dirty rows writes to the write-ahead log and adds to the file. */
export function checkpointDiskBytes({ host: { store } }: ReplicaState): number {
  return 2 * dirtyBytes(store) + Math.min(dirtyRows(store) * pageBytesPerRow, store.file?.usedBytes ?? 0)
}

export function exceedsCheckpointLimit(state: ReplicaState): boolean {
  return state.disk !== undefined && checkpointDiskBytes(state) >= state.disk.maxCheckpointBytes
}

/** [RP62] A follower stops applying on a nearly full disk, unless the group needs it. */
export function isPausedForDisk(state: ReplicaState): boolean {
  const { disk, lead } = state
  if (disk === undefined || !disk.isFull || lead !== undefined) return false
  return (disk.isLeftBehind || !disk.isNeeded) && sourcesOf(state).length > 0
}

/** [RP61] After the restart, the replica replays its log with checkpoints that fit. */
export function restartIfCheckpointTooLarge({ disk, checkpoint, host }: ReplicaState): void {
  if (disk === undefined || checkpoint === undefined || !host.store.file?.isWaitingForSpace) return
  if (checkpoint.divisibleBytes > oversizeFactor * disk.maxCheckpointBytes)
    throw new Restart('its checkpoint does not fit on the disk, and is repeated in smaller parts')
}
