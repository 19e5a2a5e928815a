/** The decisions of scheduled backups, as a pure state machine. `scheduler.ts` runs its tasks. */
import type { BackupSettings } from '../../config/config.ts'
import type { DeltaBase } from '../format.ts'
import { type BackupFile, maxClockSkewMs } from './retention.ts'

/** `scan` reads the folder, `backup` writes a full backup and applies retention, `poll` archives the groups' logs. */
export type Task = 'scan' | 'backup' | 'poll'

export interface Observation {
  readonly monotonicMs: number
  readonly wallMs: number
  readonly isLeader: boolean
  /** The time of the newest full backup, in Unix milliseconds. */
  readonly backupAtMs: number | undefined
  /** Whether restore points need a new full backup. */
  readonly needsBackup: boolean
  /** Whether a restore of the current point would read too many segments. */
  readonly isChainLong?: boolean
  /** Whether the next backup is a delta. Restore points follow it directly, so they need no spool until then. */
  readonly awaitsDelta?: boolean
  /** Changes with the keyspaces, the groups and the cluster version. */
  readonly layout: string | undefined
}

export interface TaskError {
  readonly message: string
  /** Expected during an election or a layout change. */
  readonly isTransient: boolean
}

interface TaskState {
  startedMs: number | undefined
  notBeforeMs: number
  /** Set while attempts fail. */
  failure: (TaskError & { readonly sinceMs: number; readonly count: number }) | undefined
}

/** All times are monotonic. */
export interface Schedule {
  readonly settings: Pick<BackupSettings, 'everyMs' | 'momentsMs'>
  readonly tasks: Readonly<Record<Task, TaskState>>
  /** Undefined on a follower. */
  leaderSinceMs: number | undefined
  /** The start of the last successful scan. */
  scannedMs: number
  /** The backup in progress. */
  attempt: { readonly layout: string | undefined; readonly isRepair: boolean } | undefined
  /** The layout at the start of the last successful backup. */
  layout: string | undefined
  /** The last repairs: backups taken only because restore points could not continue under an unchanged layout. */
  repairsMs: readonly number[]
}

/** The log of a busy group holds only the last few seconds. */
export const tickMs = 1_000
const maxRepairsPerInterval = 8
const minRotateBytes = 512 << 20
const ioRetryMs = 5_000
/** How long transient errors, or a stalled poll, stay unreported. */
const graceMs = 15_000

export function newSchedule(settings: Schedule['settings']): Schedule {
  const idle = (): TaskState => ({ startedMs: undefined, notBeforeMs: 0, failure: undefined })
  return {
    settings,
    tasks: { scan: idle(), backup: idle(), poll: idle() },
    leaderSinceMs: undefined,
    scannedMs: -1,
    attempt: undefined,
    layout: undefined,
    repairsMs: [],
  }
}

/** Returns the tasks to start. Each must be followed by `onDone`. */
export function onTick(state: Schedule, now: Observation): Task[] {
  const { tasks, settings } = state
  state.leaderSinceMs = now.isLeader ? (state.leaderSinceMs ?? now.monotonicMs) : undefined
  if (!now.isLeader) {
    // The new leader reports its own attempts.
    tasks.backup.failure = undefined
    tasks.poll.failure = undefined
  }
  // A new leader must first see what its predecessor wrote.
  const isCurrent = state.scannedMs >= (state.leaderSinceMs ?? 0)
  if (!isCurrent && tasks.scan.failure === undefined) tasks.scan.notBeforeMs = 0
  const wanted: Task[] = ['scan']
  if (now.isLeader && isCurrent && tasks.scan.failure === undefined) {
    if (settings.momentsMs > 0 && !now.awaitsDelta) wanted.push('poll')
    if (isDue(state, now) || (now.needsBackup && repairDelayMs(state, now) === 0)) wanted.push('backup')
    else if (tasks.backup.failure?.isTransient) tasks.backup.failure = undefined
  }
  const started = wanted.filter(
    task => tasks[task].startedMs === undefined && now.monotonicMs >= tasks[task].notBeforeMs,
  )
  for (const task of started) tasks[task].startedMs = now.monotonicMs
  if (started.includes('backup'))
    state.attempt = { layout: now.layout, isRepair: !isDue(state, now) && now.layout === state.layout }
  return started
}

export function onDone(state: Schedule, name: Task, monotonicMs: number, error?: TaskError): void {
  const task = state.tasks[name]
  const { startedMs = monotonicMs } = task
  const { sinceMs = startedMs, count = 0 } = task.failure ?? {}
  task.startedMs = undefined
  task.failure = error && { ...error, sinceMs, count: count + 1 }
  task.notBeforeMs = monotonicMs + delayMs(state, name)
  if (error !== undefined) return
  if (name === 'scan') state.scannedMs = startedMs
  if (name !== 'backup') return
  state.layout = state.attempt?.layout
  if (state.attempt?.isRepair)
    state.repairsMs = [...state.repairsMs, monotonicMs].slice(-maxRepairsPerInterval)
}

function delayMs({ settings, tasks }: Schedule, name: Task): number {
  const { failure } = tasks[name]
  const scanMs = Math.min(60_000, settings.everyMs / 4)
  switch (name) {
    case 'scan':
      return failure === undefined ? scanMs : Math.min(scanMs, ioRetryMs)
    case 'backup':
      return failure === undefined ? 0 : Math.min(scanMs, tickMs * 2 ** failure.count)
    case 'poll':
      return failure?.isTransient === false ? ioRetryMs : 0
  }
}

function isDue({ settings, tasks }: Schedule, { backupAtMs, wallMs, isChainLong }: Observation): boolean {
  if (backupAtMs === undefined || isChainLong || tasks.backup.failure?.isTransient === false) return true
  return (
    wallMs - backupAtMs >= settings.everyMs ||
    backupAtMs - wallMs > Math.min(maxClockSkewMs, settings.everyMs)
  )
}

/** [BU48] The bytes of restore points after which a file needs a new full backup, and after which it takes no more. */
export function logLimits(
  backupBytes: number,
  freeBytes: number,
): { readonly rotateBytes: number; readonly maxBytes: number } {
  const bytes = Math.max(minRotateBytes, backupBytes)
  return { rotateBytes: freeBytes < 3 * backupBytes ? 3 * bytes : bytes, maxBytes: 4 * bytes }
}

/** Bounds the listing of a backup's segments, and the requests of a restore. */
export const maxSegments = 50_000
export const maxDeltaDepth = 16

export function inheritedSegments(base: DeltaBase | undefined): number {
  return base?.chainSegments ?? base?.segments ?? 0
}

/**
 * [BU139] Whether a full backup is due, because a start would read too many segments. The limits grow with the data, so that these
 * backups cost about as much as the requests that they save. That after a takeover is lower, because the release may yet fail.
 */
export function isChainLong({ base, bytes }: Pick<BackupFile, 'base' | 'bytes'>, segments: number): boolean {
  const limit = (min: number, bytesPerSegment: number): number =>
    Math.min(maxSegments, Math.max(min, (base?.dataBytes ?? bytes) / bytesPerSegment))
  // A later takeover could otherwise store no delta, and would stay reversible until its full backup is stored (CN34).
  if ((base?.depth ?? 0) >= maxDeltaDepth / 2) return true
  const inherited = inheritedSegments(base)
  return inherited > limit(16, 1 << 20) || inherited + segments > limit(2_500, 64 << 10)
}

/** [BU22] A layout change is never delayed. */
function repairDelayMs({ settings, repairsMs, layout }: Schedule, now: Observation): number {
  if (now.layout !== layout || repairsMs.length < maxRepairsPerInterval) return 0
  const windowEndMs = Math.min(...repairsMs) + settings.everyMs
  const spacedMs = Math.max(...repairsMs) + settings.everyMs / maxRepairsPerInterval
  return Math.max(0, Math.min(windowEndMs, spacedMs) - now.monotonicMs)
}

/** [BU26] Why backups or restore points are failing or stale on this node. */
export function problemOf(state: Schedule, now: Observation): string | undefined {
  const { tasks, settings } = state
  const lasting = ({ failure }: TaskState): string | undefined =>
    failure?.isTransient && now.monotonicMs - failure.sinceMs < graceMs ? undefined : failure?.message
  const runningMs = ({ startedMs = now.monotonicMs }: TaskState): number => now.monotonicMs - startedMs
  if (lasting(tasks.scan)) return `cannot use the backup folder: ${lasting(tasks.scan)}`
  if (!now.isLeader) return undefined
  if (lasting(tasks.backup)) return `the last backup failed: ${lasting(tasks.backup)}`
  if (lasting(tasks.poll)) return `restore points have stopped: ${lasting(tasks.poll)}`
  if (runningMs(tasks.poll) > 4 * graceMs)
    return 'restore points are delayed: archiving does not keep up with the log'
  const waitMs = now.needsBackup && tasks.backup.startedMs === undefined ? repairDelayMs(state, now) : 0
  if (waitMs > 0)
    return `restore points were interrupted ${maxRepairsPerInterval} times in one backup interval, and resume with a full backup within ${Math.ceil(waitMs / 60_000)} min`
  const ageMs = now.backupAtMs === undefined ? runningMs(tasks.backup) : now.wallMs - now.backupAtMs
  if (ageMs > 2 * settings.everyMs + maxClockSkewMs) return 'no backup has completed for two backup intervals'
  return undefined
}
