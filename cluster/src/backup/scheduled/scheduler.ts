/** [BU7] Scheduled backups: runs the tasks that `schedule.ts` selects, and reports their status. */

import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import type { BackupSettings } from '../../config/config.ts'
import { DiskShortage } from '../disk-space.ts'
import { RestorePointWriter } from '../restore-points.ts'
import type { BackupSource, BackupStream } from '../source.ts'
import { isContentError } from '../storage/storage.ts'
import { BackupFolder, type FolderPorts } from './folder.ts'
import { ConcurrentWrite, IsolatedFs } from './isolated-fs.ts'
import {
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
  /** The time of the newest full backup. Absent before 0.3.0. */
  readonly backupAtMs?: number
  readonly bytes?: number
  /** Why backups or restore points are failing or stale. */
  readonly problem?: string
  readonly everyMs: number
}

export interface SchedulerPorts extends FolderPorts {
  readonly source: Pick<BackupSource, 'begin' | 'cluster'>
  /** Whether this node leads the directory group. */
  isLeader(): boolean
}

const flushPollMs = 50

export class BackupScheduler {
  readonly #ports: SchedulerPorts
  readonly #schedule: Schedule
  readonly #folder: BackupFolder
  readonly #restorePoints: RestorePointWriter | undefined
  #retentionProblem: string | undefined
  #failures = 0
  #isStopped = false

  constructor(settings: BackupSettings, ports: SchedulerPorts, fs = new IsolatedFs()) {
    this.#ports = ports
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
    })
  }

  /** Failed attempts since the node started. */
  get failures(): number {
    return this.#failures
  }

  /** Call it every `tickMs`. Resolves when the tasks that it started have ended; never rejects. */
  async tick(): Promise<void> {
    if (this.#isStopped || this.#ports.owner() === undefined) return
    const now = this.#observe()
    if (!now.isLeader) {
      this.#restorePoints?.detach()
      this.#retentionProblem = undefined
    }
    await Promise.all(onTick(this.#schedule, now).map(task => this.#run(task)))
  }

  /** [BU88] Waits for a restore point with all writes so far. Returns false if there is none in time. */
  async flush(timeoutMs: number): Promise<boolean> {
    const isStored = this.#restorePoints?.requestPoint() ?? (() => true)
    const deadlineMs = this.#ports.monotonicMs() + timeoutMs
    while (!isStored() && this.#ports.monotonicMs() < deadlineMs) {
      void this.tick()
      await sleep(flushPollMs)
    }
    return isStored()
  }

  /** Does not wait for I/O. The next scan removes an unfinished backup. */
  stop(): void {
    this.#isStopped = true
    this.#folder.close()
  }

  /** Does no I/O. */
  status(): BackupStatus {
    const { newest } = this.#folder
    const point = this.#restorePoints?.last
    const problem = problemOf(this.#schedule, this.#observe()) ?? this.#retentionProblem
    return {
      ...(newest && { file: newest.file, atMs: newest.atMs, backupAtMs: newest.atMs, bytes: newest.bytes }),
      ...(point?.file === newest?.file && point),
      ...(problem !== undefined && { problem }),
      everyMs: this.#schedule.settings.everyMs,
    }
  }

  #observe(): Observation {
    return {
      monotonicMs: this.#ports.monotonicMs(),
      wallMs: this.#ports.wallMs(),
      isLeader: this.#ports.isLeader(),
      backupAtMs: this.#folder.newest?.atMs,
      needsBackup: this.#restorePoints?.needsBackup === true,
      layout: this.#restorePoints?.layout,
    }
  }

  async #run(task: Task): Promise<void> {
    let failure: TaskError | undefined
    try {
      if (task === 'scan') await this.#scan()
      else if (task === 'poll') await this.#restorePoints?.poll()
      else await this.#backUp()
    } catch (error) {
      if (this.#isStopped) return
      failure = taskError(error)
      if (task !== 'poll' || !failure.isTransient) this.#failures++
      if (failure.message !== this.#schedule.tasks[task].failure?.message)
        this.#ports.log('error', failureMessages[task], { why: failure.message })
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

  async #backUp(): Promise<void> {
    const { source, wallMs, log } = this.#ports
    const atMs = wallMs()
    const begin = (): Promise<BackupStream> => source.begin(this.#folder.nextSequence)
    const { mark, result } = (await this.#restorePoints?.markBefore(begin)) ?? { result: await begin() }
    const file = await this.#folder.write(result, atMs)
    await this.#folder.scan()
    // The backup is complete, so the errors below must not cause it to be repeated.
    await this.#restorePoints?.continueIn(file, mark).catch((error: unknown) => {
      log('warn', failureMessages.poll, { why: taskError(error).message })
    })
    try {
      await this.#folder.prune()
      this.#retentionProblem = undefined
    } catch (error) {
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
