/** Temporary state files, which hold the groups of a backup while it is read (SPEC.md, BU38 and BU39). */
import { randomUUID } from 'node:crypto'
import { accessSync, constants, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextRound } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import type { CopyDisk, Walk } from '@synod/actors'
import { isOutOfSpace } from '@synod/runtime/disk-space'
import { openDeferredFile, openStateFile, type StandaloneStateFile, StorageError } from '@synod/runtime/host'
import { codeOf, Failure, systemProblem } from '../process/failure.ts'
import { BackgroundSync, syncFile } from './background-sync.ts'
import { BlockLocations } from './block-locations.ts'
import { type DataDisk, DiskReservation, DiskShortage } from './disk-space.ts'

/** For the dirty rows of all groups, and again for their caches. */
const maxMemoryBytes = 32 << 20
const stepMs = 20

export interface ScratchOptions {
  /** Is created for the files, and removed by `close`. Without it, they have no names, and end with the process. */
  readonly folder?: string
  readonly signal?: AbortSignal | undefined
  readonly memoryBytes?: number
  /** A running node keeps the files on its data disk, within its budget. */
  readonly dataDisk?: DataDisk | undefined
  /** On a data disk, this much is reserved in advance. */
  readonly estimatedBytes?: number
  /** [BU49] For a reader that may need few rows. Only without `folder`. */
  readonly defersBlocks?: boolean
}

export class Scratch {
  /** The share of each file. */
  readonly budget = { cacheBytes: 0, dirtyBytes: 0 }
  readonly #options: ScratchOptions
  readonly #folder: string
  readonly #files: StandaloneStateFile[] = []
  readonly #id = randomUUID()
  readonly #space: DiskReservation
  #pausedMs = performance.now()
  #locations: BlockLocations | undefined
  /** By group. Only files in a `folder` are synced. */
  readonly #syncs = new Map<string, BackgroundSync>()

  constructor(options: ScratchOptions = {}) {
    this.#options = options
    const { folder, dataDisk, estimatedBytes } = options
    this.#folder = folder ?? dataDisk?.folder ?? temporaryFolder()
    this.#space = new DiskReservation({
      name: 'temporary files',
      folder: this.#folder,
      dataDisk,
      estimatedBytes,
    })
  }

  pathOf(group: string): string {
    return join(this.#folder, `synod-${this.#id}-${encodeURIComponent(group)}.db`)
  }

  /** Call it before the groups of a backup file are created. The caller adds the blocks of each frame to the result. */
  deferBlocksOf(file: string): BlockLocations | undefined {
    if (this.#options.defersBlocks) this.#locations = new BlockLocations(file)
    return this.#locations
  }

  create(group: string): CopyDisk {
    const { folder, memoryBytes = Math.min(maxMemoryBytes, getHeapStatistics().heap_size_limit / 32) } =
      this.#options
    if (folder === undefined) accessSync(this.#folder, constants.W_OK)
    else process.off('exit', this.close).on('exit', this.close)
    try {
      const file = this.#locations
        ? openDeferredFile(this.pathOf(group), this.#locations.sourceOf(group))
        : openStateFile(this.pathOf(group), folder === undefined ? 'scratch' : 'create', folder !== undefined)
      const path = this.pathOf(group)
      if (folder !== undefined) this.#syncs.set(group, new BackgroundSync(() => syncFile(path)))
      const share = memoryBytes / this.#files.push(file)
      Object.assign(this.budget, { cacheBytes: share, dirtyBytes: share })
      return { file, budget: this.budget }
    } catch (error) {
      rmSync(this.pathOf(group), { force: true })
      throw error
    }
  }

  /** [BU47] Throws `DiskShortage` unless the disk can take this many more bytes. */
  async reserve(bytes: number): Promise<void> {
    await this.#space.take(bytes + (this.#locations?.unreadBytes ?? 0)).catch((error: unknown) => {
      throw error instanceof DiskShortage ? new DiskShortage(this.#problem('the disk is full')) : error
    })
    this.#pausedMs = performance.now()
  }

  /** [BU50] Counts the bytes that are added to the file of a group. */
  willWrite(group: string, bytes: number): void {
    this.#syncs.get(group)?.add(bytes)
  }

  /** Makes the closed file of a group durable. */
  async sync(group: string): Promise<void> {
    await this.#syncs.get(group)?.finish()
  }

  /** Lets the process handle signals and health checks. Throws the reason of an abort. */
  async pause(): Promise<void> {
    if (performance.now() - this.#pausedMs >= stepMs) {
      await (this.#files.length === 0 ? nextRound() : this.reserve(0))
      // A node's budget responds without I/O, so the reservation has not yielded to the event loop.
      if (this.#options.dataDisk !== undefined) await nextRound()
      this.#pausedMs = performance.now()
    }
    this.#options.signal?.throwIfAborted()
  }

  async run<Result>(walk: Walk<Result>): Promise<Result> {
    for (;;) {
      const step = walk.next()
      if (step.done === true) return step.value
      await this.pause()
    }
  }

  /** Files in a `folder` stay until `close`. */
  closeFiles(): void {
    for (const file of this.#files.splice(0)) file.close()
    this.#locations?.close()
    this.#locations = undefined
  }

  /** Removes all files. New ones can be created afterwards. */
  readonly close = (): void => {
    process.off('exit', this.close)
    try {
      this.closeFiles()
    } finally {
      this.#space.release()
      if (this.#options.folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
    }
  }

  /** Turns an error of these files into a `Failure` with its remedy. Returns any other error unchanged. */
  explain(error: unknown): unknown {
    if (!(error instanceof Error)) return error
    const path = 'path' in error ? String(error.path) : ''
    const isOwn = path.includes(this.#id) || path === this.#folder
    if (!isOwn) return error instanceof StorageError ? new Failure(error.message) : error
    const isFull = isOutOfSpace(error)
    const cause = isFull ? 'the disk is full' : (systemProblem(error) ?? error.message)
    return new Failure(this.#problem(cause))
  }

  #problem(cause: string): string {
    const space = 'free space of up to three times the size of the backup'
    return this.#options.folder === undefined
      ? `cannot use ${this.#folder} for temporary files (${cause}): set TMPDIR to a folder with ${space}`
      : `cannot write to ${this.#folder} (${cause}): each node needs ${space}; nothing was restored`
  }
}

export async function withScratch<Result>(
  use: (scratch: Scratch) => Promise<Result>,
  options?: ScratchOptions,
): Promise<Result> {
  const scratch = new Scratch(options)
  try {
    return await use(scratch)
  } catch (error) {
    throw scratch.explain(error)
  } finally {
    scratch.close()
  }
}

/** Prefers a folder on disk. An unusable `TMPDIR` is returned, so that its first use reports it. */
export function temporaryFolder(): string {
  if (process.env.TMPDIR && kindOf(tmpdir()) === 'unusable') return tmpdir()
  return [tmpdir(), '/var/tmp', '.'].find(folder => kindOf(folder) === 'disk') ?? tmpdir()
}

/** Linux's tmpfs and ramfs. */
const memoryFileSystems = [0x01021994, 0x858458f6]

function kindOf(folder: string): 'disk' | 'memory' | 'unusable' {
  try {
    accessSync(folder, constants.W_OK)
    return memoryFileSystems.includes(statfsSync(folder).type) ? 'memory' : 'disk'
  } catch (error) {
    if (codeOf(error) === '') throw error
    return 'unusable'
  }
}
