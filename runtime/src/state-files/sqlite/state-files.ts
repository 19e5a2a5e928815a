/** The state files in a node's data folder: which actor owns them, their memory budgets, and the scrub's pace. */

import { resolve } from 'node:path'
import type { ActorId } from '../../address.ts'
import { type AlignedInterval, alignedInterval } from '../../aligned-interval.ts'
import type { Activities } from '../../budget/activities.ts'
import { activitiesOf } from '../../budget/budget.ts'
import { withBallast } from '../../storage/ballast.ts'
import { DiskFull } from '../../storage/disk-space.ts'
import { DescriptorsExhausted, StorageError, type StoreSpace } from '../../storage/storage.ts'
import { sum } from '../../sum.ts'
import type { DamageScan } from '../damage-scan.ts'
import type { HostedStateFiles, StateBatch } from '../state-files.ts'
import { scanStateFile } from './damage-scan.ts'
import { createFile, deleteFile, minPageCacheBytes, stateFileNames, stateFilePath } from './lifecycle.ts'
import { defaultStateLimits, nodeStateBudget, type StateLimits } from './limits.ts'
import { openingFiles, stateError, withStateErrors } from './schema.ts'
import { type FileSettings, SqliteStateFile } from './state-file.ts'

/** [DF35] The part of an actor's cache budget that its block directories may use. */
const directoryShare = 0.25

/** The caller holds the lock on the data folder (ST22). */
export class StateDirectory implements FileSettings {
  readonly dataFolder: string
  readonly limits: StateLimits
  readonly readOnly: boolean
  isClosed = false
  /** Called before a background commit is submitted. An error fails that commit. */
  beforeCommit: (() => void) | undefined
  readonly #actors = new Map<ActorId, ActorFiles>()
  #timer: AlignedInterval | undefined

  constructor(dataFolder: string, limits: Partial<StateLimits> = {}, readOnly = false) {
    // Files are opened later, when the working directory may have changed.
    this.dataFolder = resolve(dataFolder)
    this.limits = { ...defaultStateLimits(), ...limits }
    this.readOnly = readOnly
  }

  files(actor: ActorId): HostedStateFiles {
    const files = this.#actors.get(actor) ?? new ActorFiles(this, actor)
    this.#actors.set(actor, files)
    if (!this.readOnly && !this.isClosed)
      this.#timer ??= alignedInterval(() => this.#tick(), this.limits.scrubStepMs)
    return files
  }

  /** [PG6] The returned function reports whether the purge is complete. It also covers files that are opened meanwhile. */
  purge(actor: ActorId): () => boolean {
    const started = new WeakSet<SqliteStateFile>()
    const isComplete = (): boolean => {
      const files = this.#actors.get(actor)?.openFiles() ?? []
      for (const file of files) {
        if (!started.has(file)) file.purge()
        started.add(file)
      }
      return !this.isClosed && files.every(file => !file.isPurging)
    }
    isComplete()
    return isComplete
  }

  /** Of the open files. */
  space(): StoreSpace {
    const files = [...this.#actors.values()].flatMap(actor => actor.openFiles())
    return {
      usedBytes: sum(files.map(({ space }) => space.usedBytes)),
      spareBytes: sum(files.map(({ space }) => space.spareBytes)),
    }
  }

  /** [DF30] A quarter is divided equally, and the rest by file size, so that empty groups waste little. */
  divideBudget(): void {
    const { cacheBytes, dirtyBytes } = nodeStateBudget(this.limits.heapBytes)
    const running = this.#running()
    const weights = running.map(actor =>
      Math.min(1 + sum(actor.openFiles().map(({ space }) => space.usedBytes)), cacheBytes),
    )
    const total = sum(weights)
    for (const [at, actor] of running.entries()) {
      const share = 0.25 / running.length + (0.75 * (weights[at] as number)) / total
      const files = actor.openFiles()
      const directoryBytes = (directoryShare * share * cacheBytes) / files.length
      const usedBytes = sum(files.map(file => file.limitDirectory(directoryBytes)))
      actor.budget.cacheBytes = Math.floor(share * cacheBytes - usedBytes)
      // File size says less about writes.
      actor.budget.dirtyBytes = Math.floor(((share + 1 / running.length) / 2) * dirtyBytes)
      const pageCacheBytes = Math.max((share * this.limits.pageCacheBytes) / files.length, minPageCacheBytes)
      for (const file of files) file.limitPageCache(pageCacheBytes)
    }
  }

  close(): void {
    this.isClosed = true
    this.#timer?.stop()
    for (const actor of this.#actors.values()) actor.close()
  }

  #tick(): void {
    this.divideBudget()
    const nowMs = performance.now()
    const files = this.#running()
      .flatMap(actor => actor.openFiles())
      .filter(file => !file.failure)
    for (const file of files) file.tick()
    files
      .filter(file => file.scrubDueMs <= nowMs)
      .sort((a, b) => a.scrubDueMs - b.scrubDueMs)[0]
      ?.scrubStep()
  }

  #running(): ActorFiles[] {
    return [...this.#actors.values()].filter(actor => actor.onError !== undefined)
  }
}

class ActorFiles implements HostedStateFiles {
  readonly budget: { cacheBytes: number; dirtyBytes: number }
  readonly activities: Activities | undefined
  /** Defined while the actor runs. */
  onError: ((error: StorageError) => void) | undefined
  readonly #directory: StateDirectory
  readonly #actor: ActorId
  readonly #open = new Map<string, SqliteStateFile>()
  /** Files that are deleted as soon as the worker has closed them. */
  readonly #removed = new Map<string, SqliteStateFile>()
  #scan: DamageScan | undefined

  constructor(directory: StateDirectory, actor: ActorId) {
    this.#directory = directory
    this.#actor = actor
    this.activities = directory.limits.budget?.of(actor)
    this.budget = { ...nodeStateBudget(directory.limits.heapBytes) }
  }

  get dataFolder(): string {
    return this.#directory.dataFolder
  }

  scan(name: string): DamageScan {
    this.#scan?.close()
    this.#open.get(name)?.drain()
    this.#scan = scanStateFile(this.#path(name))
    return this.#scan
  }

  openFiles(): SqliteStateFile[] {
    return [...this.#open.values()]
  }

  names(): string[] {
    const { dataFolder } = this.#directory
    const names = withStateErrors(dataFolder, () => stateFileNames(dataFolder, this.#actor))
    return [...new Set([...names, ...this.#open.keys()])].filter(name => !this.#removed.has(name))
  }

  open(name: string): SqliteStateFile {
    const path = this.#path(name)
    this.#finishRemoval(name)
    const previous = this.#open.get(name)
    const isTransient =
      previous?.failure instanceof DescriptorsExhausted || previous?.failure instanceof DiskFull
    if (isTransient && previous.wasReset) {
      previous.close({ mergesWal: false })
      this.#open.delete(name)
    }
    const report = (error: StorageError): void => this.onError?.(error)
    const file =
      this.#open.get(name) ??
      this.#needingSpace(
        path,
        () => new SqliteStateFile(name, path, this.#directory, report, activitiesOf(this)),
      )
    this.#open.set(name, file)
    if (file.failure) throw file.failure
    return file
  }

  create(name: string): SqliteStateFile {
    const path = this.#writablePath(name)
    this.#finishRemoval(name)
    this.#open.get(name)?.close({ mergesWal: false })
    this.#open.delete(name)
    this.#needingSpace(path, () => createFile(path))
    return this.open(name)
  }

  write(name: string, batch: StateBatch, done: () => void): void {
    this.#reportingErrors(name, () => {
      const file = this.#open.get(name) ?? this.open(name)
      if (batch.commit) this.#needingSpace(file.path, () => this.#directory.beforeCommit?.())
      file.write(batch, done)
    })
  }

  remove(name: string): void {
    this.#writablePath(name)
    if (this.#removed.has(name)) return
    const file = this.#open.get(name)
    this.#open.delete(name)
    if (file === undefined) this.#delete(name)
    else {
      this.#removed.set(name, file)
      file.abandon(() => {
        if (this.#removed.get(name) === file) this.#delete(name)
      })
    }
  }

  reset(onError?: (error: StorageError) => void): void {
    this.#scan?.close()
    for (const file of this.#open.values()) file.reset()
    this.onError = onError
    this.activities?.releaseAll()
    this.#directory.divideBudget()
  }

  close(): void {
    this.#scan?.close()
    for (const name of this.#removed.keys()) this.#finishRemoval(name)
    for (const file of this.#open.values()) file.close({ mergesWal: true })
    this.#open.clear()
    this.onError = undefined
    this.activities?.releaseAll()
  }

  #needingSpace<T>(path: string, work: () => T): T {
    return withStateErrors(path, () =>
      withBallast(this.#directory.dataFolder, () => openingFiles(path, work)),
    )
  }

  #finishRemoval(name: string): void {
    const file = this.#removed.get(name)
    if (file === undefined) return
    file.close({ mergesWal: false })
    this.#delete(name)
  }

  #delete(name: string): void {
    this.#removed.delete(name)
    this.#reportingErrors(name, path => deleteFile(path, { waitsForSpace: false }))
  }

  #reportingErrors(name: string, work: (path: string) => void): void {
    const path = stateFilePath(this.#directory.dataFolder, this.#actor, name)
    try {
      work(path)
    } catch (cause) {
      const error = stateError(cause, path)
      if (this.onError) this.onError(error)
      else process.emitWarning(error)
    }
  }

  #path(name: string): string {
    const path = stateFilePath(this.#directory.dataFolder, this.#actor, name)
    if (this.#directory.isClosed) throw new StorageError(`${path}: the store is closed`)
    return path
  }

  #writablePath(name: string): string {
    const path = this.#path(name)
    if (this.#directory.readOnly) throw new StorageError(`${path}: the store was opened read-only`)
    return path
  }
}
