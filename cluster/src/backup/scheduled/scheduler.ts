/** [BU7] Scheduled backups: runs the tasks that `schedule.ts` selects, and reports their status. */

import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import type { BackupSettings } from '../../config/config.ts'
import type { Delta } from '../delta.ts'
import { DiskShortage } from '../disk-space.ts'
import type { Point } from '../head/record.ts'
import { RestorePointWriter } from '../restore-points.ts'
import { layoutOf } from '../segments.ts'
import type { BackupSource, BackupStream } from '../source.ts'
import { isContentError } from '../storage/storage.ts'
import { BackupFolder, type FolderPorts } from './folder.ts'
import { ConcurrentWrite, IsolatedFs } from './isolated-fs.ts'
import {
  isChainLong,
  newSchedule,
  type Observation,
  onDone,
  onTick,
  problemOf,
  type Schedule,
  type Task,
  type TaskError,
} from './schedule.ts'

/** The `backup` field of `GET /admin/now`. Times are Unix milliseconds. */
export interface BackupStatus {
  /** The newest backup in this node's folder. Absent if there is none. */
  readonly file?: string
  /** The latest restorable time that this node knows: a restore point, or else the backup. */
  readonly atMs?: number
  /** The time of the newest full backup. */
  readonly backupAtMs?: number
  readonly bytes?: number
  /** Why backups or restore points are failing or stale. */
  readonly problem?: string
  readonly everyMs: number
}

/** The claim on a bucket prefix (../head/active-writer.ts). */
export interface HeadPorts extends NonNullable<FolderPorts['head']> {
  mayWrite(): boolean
  mayDelete(): boolean
  /** Returns whether the point counts as stored. */
  publish(point: Point): Promise<boolean>
  /** Returns whether the head will record that no write has followed the point up to this time. */
  confirmIdle(point: Point, untilMs: number): boolean
  problem(): string | undefined
}

export interface FlushOptions {
  /** It is extended while an upload runs without errors. */
  readonly timeoutMs: number
  /** Whether a full backup replaces the restore point if `momentsMs` is 0. */
  readonly mayTakeBackup: boolean
  /** Requests a full backup instead of a restore point. */
  readonly needsBackup?: boolean
  /** The caller has just called `checkChain`. */
  readonly isChainChecked?: boolean
  /** Ends the wait early. */
  readonly isDone?: () => boolean
  /** A follower calls it before each attempt, to learn what its peers have stored. */
  readonly refresh?: () => Promise<void>
}

type PendingDelta = Delta & { stream(sequence: number): BackupStream }

export interface SchedulerPorts extends FolderPorts {
  readonly source: Pick<BackupSource, 'begin' | 'cluster'>
  readonly head?: HeadPorts | undefined
  /** What can replace the first full backup after a restore, until the timeline has a point. */
  delta?(): PendingDelta | undefined
  /** Whether this node leads the directory group. */
  isLeader(): boolean
  /** Whether this member has left its peers for a shutdown. It is then no leader, and only `flush` writes. */
  isDisconnected?(): boolean
}

const flushPollMs = 50
const segmentCheckMs = 300_000
/** The listing of a long chain must not use up the time that a platform allows for a shutdown. */
const lastSegmentCheckTimeoutMs = 3_000
const maxFollowerBackoffMs = 1_000

export class BackupScheduler {
  readonly #ports: SchedulerPorts
  readonly #schedule: Schedule
  readonly #folder: BackupFolder
  readonly #restorePoints: RestorePointWriter | undefined
  #retentionProblem: string | undefined
  /** The last restore point that was passed to the head, and the last that counts as stored. */
  #published: Point | undefined
  #stored: Point | undefined
  /** The full backups that `flush` has requested, and how many of these requests are fulfilled. */
  #backupRequests = 0
  #storedBackupRequests = 0
  #segmentsCheckedMs: number
  #failures = 0
  /** The calls of `flush` in progress. */
  #flushes = 0
  #isStopped = false

  constructor(settings: BackupSettings, ports: SchedulerPorts, fs = new IsolatedFs()) {
    this.#ports = ports
    this.#segmentsCheckedMs = ports.monotonicMs()
    this.#schedule = newSchedule(settings)
    this.#folder = new BackupFolder(settings, fs, ports)
    if (settings.momentsMs === 0) return
    this.#restorePoints = new RestorePointWriter({
      log: this.#folder.log,
      everyMs: settings.momentsMs,
      newest: () => this.#folder.newest?.file,
      freeBytes: () => this.#folder.freeBytes,
      wallMs: ports.wallMs,
      cluster: () => ports.source.cluster(),
      confirmIdle: (point, untilMs) => {
        if (ports.head?.confirmIdle(point, untilMs) !== true) return false
        this.#stored = { ...point, atMs: untilMs }
        return true
      },
    })
  }

  /** Failed attempts since the node started. */
  get failures(): number {
    return this.#failures
  }

  /** Call it every `tickMs`. Resolves when the tasks that it started have ended; never rejects. */
  async tick(): Promise<void> {
    if (this.#isStopped || this.#ports.isDisconnected?.() || this.#ports.owner() === undefined) return
    const now = this.#observe()
    if (!now.isLeader) {
      this.#restorePoints?.detach()
      this.#retentionProblem = undefined
    }
    const tasks = onTick(this.#schedule, now).map(task => this.#run(task))
    const isCheckDue = now.isLeader && now.monotonicMs - this.#segmentsCheckedMs >= segmentCheckMs
    await Promise.all([...tasks, isCheckDue && this.checkChain()])
  }

  /** Requests a full backup if the current point has lost a segment, and returns whether it has. Never rejects. */
  async checkChain(): Promise<boolean> {
    const { log, monotonicMs } = this.#ports
    this.#segmentsCheckedMs = monotonicMs()
    try {
      const file = await this.#folder.findMissingSegment()
      if (file === undefined) return false
      log(
        'error',
        'a segment that the current data needs was deleted, so a full backup follows. Check the lifecycle rules of the bucket',
        { file },
      )
      this.#failures++
      // A backup that is already running replaces the chain, and needs the log that it has marked.
      if (this.#schedule.tasks.backup.startedMs === undefined) {
        this.#restorePoints?.detach()
        this.#backupRequests++
      }
      return true
    } catch (error) {
      if (!this.#isStopped)
        log('warn', 'cannot check the segments of the current backup', { why: errorMessage(error) })
      return false
    }
  }

  /** [BU88] Waits for a restore point with all writes so far. Returns false if this node has not written one in time. */
  async flush(options: FlushOptions): Promise<boolean> {
    this.#flushes++
    const isStored = await this.#flush(options).finally(() => this.#flushes--)
    if (!(isStored || options.isDone?.()) || !this.#ports.isLeader() || options.isChainChecked)
      return isStored
    const needsBackup = await Promise.race([
      this.checkChain(),
      sleep(lastSegmentCheckTimeoutMs, false, { ref: false }),
    ])
    return needsBackup
      ? this.#flush({ timeoutMs: options.timeoutMs, mayTakeBackup: true, needsBackup })
      : isStored
  }

  async #flush({
    timeoutMs,
    mayTakeBackup,
    needsBackup = false,
    isDone,
    refresh,
  }: FlushOptions): Promise<boolean> {
    if (this.#restorePoints === undefined && !mayTakeBackup) return false
    const { monotonicMs, isLeader } = this.#ports
    // `checkChain` may have requested a backup, because a point in the current one would restore nothing.
    const isWritten = this.#requestPoint(needsBackup || this.#backupRequests > this.#storedBackupRequests)
    const { backup, poll, scan } = this.#schedule.tasks
    let deadlineMs = monotonicMs() + timeoutMs
    let isPolling = false
    let backoffMs = flushPollMs
    for (const task of [backup, poll, scan]) if (task.failure !== undefined) task.notBeforeMs = 0
    // Forces a scan first, because the last point must not go to a backup that has been deleted.
    this.#schedule.scannedMs = -1
    const maxFailures = this.#failures + 1
    while (!isWritten() && !isDone?.() && !this.#isStopped && monotonicMs() < deadlineMs) {
      if (isLeader()) void this.tick()
      else if (!isPolling) {
        isPolling = true
        void this.#pollAsFollower(isDone, refresh).then(async () => {
          // Members that stop together must not collide again.
          await sleep(backoffMs * (0.5 + Math.random()))
          backoffMs = Math.min(maxFollowerBackoffMs, 2 * backoffMs)
          isPolling = false
        })
      }
      await sleep(flushPollMs)
      // Each request has its own timeout, so a running upload is making progress. It gets one more attempt after a failure.
      const isUploading = backup.startedMs !== undefined || this.#folder.isUploading
      if (isUploading && this.#failures <= maxFailures) deadlineMs = monotonicMs() + timeoutMs
    }
    const isStored = isWritten()
    // A process that resumes after a failed handover returns to its schedule.
    this.#storedBackupRequests = this.#backupRequests
    return isStored
  }

  #requestPoint(needsBackup: boolean): () => boolean {
    const points = this.#restorePoints
    if (points === undefined || needsBackup) {
      const request = ++this.#backupRequests
      return () => this.#storedBackupRequests >= request
    }
    const isWritten = points.requestPoint()
    return () => isWritten() && points.last === this.#published
  }

  /** The leader may have stopped already. Numbered segments make it safe for any member to continue the newest backup. */
  async #pollAsFollower(isDone: FlushOptions['isDone'], refresh: FlushOptions['refresh']): Promise<void> {
    try {
      await refresh?.()
      if (isDone?.() || this.#ports.head?.mayWrite() === false) return
      await this.#folder.scan()
      if (this.#folder.newest === undefined) return
      // Finding the end again takes several requests, and a full backup that is still running needs its archive.
      const isCurrent =
        this.#restorePoints?.file === this.#folder.newest.file ||
        this.#schedule.tasks.backup.startedMs !== undefined
      if (!isCurrent || !this.#ports.isDisconnected?.()) this.#restorePoints?.detach()
      await this.#restorePoints?.pollNewest()
      await this.#publishLastPoint()
    } catch (error) {
      // The caller reports an error if no member succeeds.
      if (!this.#isStopped) this.#ports.log('info', failureMessages.poll, { why: errorMessage(error) })
    }
  }

  /** The last restore point of any member. Never rejects. */
  async readLastPoint(): ReturnType<BackupFolder['readLastPoint']> {
    try {
      return await this.#folder.readLastPoint()
    } catch (error) {
      if (!this.#isStopped)
        this.#ports.log('warn', 'cannot read the last restore point', { why: errorMessage(error) })
      return undefined
    }
  }

  /** Does not wait for I/O. The next scan removes an unfinished backup. */
  stop(): void {
    this.#isStopped = true
    this.#folder.close()
  }

  /** Does no I/O. */
  status(): BackupStatus {
    const { newest } = this.#folder
    const point = this.#stored
    const backupAtMs = this.#fullBackupMs ?? 0
    const problem =
      this.#ports.head?.problem() ?? problemOf(this.#schedule, this.#observe()) ?? this.#retentionProblem
    return {
      ...(newest && { file: newest.file, atMs: newest.atMs, backupAtMs, bytes: newest.bytes }),
      ...(point && point.file === newest?.file && { atMs: point.atMs }),
      ...(problem !== undefined && { problem }),
      everyMs: this.#schedule.settings.everyMs,
    }
  }

  get #fullBackupMs(): number | undefined {
    const { newest } = this.#folder
    return newest?.base?.fullBackupMs ?? newest?.atMs
  }

  #observe(): Observation {
    const awaitsDelta = this.#ports.delta?.() !== undefined
    const { newest } = this.#folder
    const current = this.#ports.head?.currentBackup()
    // A shutdown or a handover must not wait for a full backup.
    const mayShorten = current?.isOwn === true && current.file === newest?.file && this.#flushes === 0
    return {
      monotonicMs: this.#ports.monotonicMs(),
      wallMs: this.#ports.wallMs(),
      isLeader: this.#ports.isLeader() && this.#ports.head?.mayWrite() !== false,
      backupAtMs:
        this.#backupRequests > this.#storedBackupRequests || awaitsDelta ? undefined : this.#fullBackupMs,
      awaitsDelta,
      isChainLong: mayShorten && isChainLong(newest, current.segments),
      needsBackup: this.#restorePoints?.needsBackup === true,
      layout: this.#restorePoints?.layout,
    }
  }

  async #run(task: Task): Promise<void> {
    let failure: TaskError | undefined
    try {
      if (task === 'scan') await this.#scan()
      else if (task === 'poll') await this.#poll()
      else await this.#backUp()
    } catch (error) {
      if (this.#isStopped) return
      failure = taskError(error)
      if (task !== 'poll' || !failure.isTransient) this.#failures++
      if (failure.message !== this.#schedule.tasks[task].failure?.message)
        this.#ports.log(error instanceof ConcurrentWrite ? 'info' : 'error', failureMessages[task], {
          why: failure.message,
        })
    }
    onDone(this.#schedule, task, this.#ports.monotonicMs(), failure)
  }

  async #scan(): Promise<void> {
    const file = this.#restorePoints?.file
    await this.#folder.scan()
    // Segments can still be added when their base backup has been deleted, but they restore nothing.
    if (file !== undefined && file === this.#restorePoints?.file && !this.#folder.has(file))
      this.#restorePoints.detach()
  }

  async #poll(): Promise<void> {
    await this.#restorePoints?.poll()
    await this.#publishLastPoint()
  }

  async #publishLastPoint(): Promise<void> {
    const point = this.#restorePoints?.last
    if (point === undefined || point === this.#published) return
    if ((await this.#ports.head?.publish(point)) !== false) this.#stored = point
    this.#published = point
  }

  async #publishBackup(file: string, { cut }: BackupStream): Promise<void> {
    if (cut !== undefined) await this.#ports.head?.publish({ ...cut, file, segments: 0, checksums: {} })
  }

  async #writeDelta(delta: PendingDelta): Promise<void> {
    const stream = delta.stream(this.#folder.nextSequence)
    const file = await this.#folder.write(stream, this.#ports.wallMs(), 'delta')
    await this.#folder.scan()
    await this.#restorePoints?.continueAfter(file, delta.slots, layoutOf(delta.begin.map, delta.begin.level))
    await this.#publishBackup(file, stream)
  }

  async #backUp(): Promise<void> {
    const delta = this.#ports.delta?.()
    if (delta !== undefined) return this.#writeDelta(delta)
    const requests = this.#backupRequests
    const { source, wallMs, log } = this.#ports
    const atMs = wallMs()
    const begin = (): Promise<BackupStream> => source.begin(this.#folder.nextSequence)
    const { mark, result } = (await this.#restorePoints?.markBefore(begin)) ?? { result: await begin() }
    const file = await this.#folder.write(result, atMs)
    await this.#folder.scan()
    await this.#publishBackup(file, result)
    // The backup is complete, so the errors below must not cause it to be repeated.
    await this.#restorePoints
      ?.continueIn(file, mark)
      .then(() => this.#publishLastPoint())
      .catch((error: unknown) => {
        if (!this.#isStopped) log('warn', failureMessages.poll, { why: taskError(error).message })
      })
    if (this.#restorePoints === undefined || this.#published?.file === file)
      this.#storedBackupRequests = Math.max(requests, this.#storedBackupRequests)
    if (this.#isStopped || this.#ports.head?.mayDelete() === false) return
    try {
      await this.#folder.prune()
      this.#retentionProblem = undefined
    } catch (error) {
      if (this.#isStopped) return
      this.#retentionProblem = `cannot delete expired backups: ${taskError(error).message}`
      log('error', 'backup retention failed', { why: this.#retentionProblem })
    }
  }
}

const failureMessages: Readonly<Record<Task, string>> = {
  scan: 'cannot use the backup folder',
  backup: 'a backup has failed',
  poll: 'cannot write a restore point',
}

function taskError(error: unknown): TaskError {
  return {
    message: errorMessage(error),
    isTransient:
      (isContentError(error) && !(error instanceof DiskShortage)) || error instanceof ConcurrentWrite,
  }
}
