/**
 * State files in memory, for the simulator, the model checker and tests. Handles are plain data apart from their
 * reference to the files, so the model checker can copy and hash an actor's state that holds them.
 */
import { assert } from '../actor.ts'
import type { Activities } from '../budget/activities.ts'
import { getOrCreate } from '../lookup.ts'
import { StorageError } from '../storage/storage.ts'
import { InvalidData } from './block.ts'
import { type ImportTarget, streamOf, withoutBlocks } from './memory-blocks.ts'
import { type Contents, emptyContents, readPage, readValue, withBatches } from './memory-contents.ts'
import {
  type BlockChunk,
  type BlockStream,
  barrierBatch,
  type HostedStateFiles,
  isBarrier,
  type PageRequest,
  type StateBatch,
  type StateBudget,
  StateCorrupt,
  type StateFile,
  type StatePage,
  type StateSnapshot,
} from './state-files.ts'

/** The timing and the faults of the disk. Without one, writes complete at once. */
export interface MemoryDisk {
  /** Runs the next step of the background writer later. */
  schedule?(step: () => void): void
  /** The error with which this read fails, if any. */
  readError?(name: string): StorageError | undefined
  /** The error with which this write fails, if any. */
  writeError?(name: string, batch: StateBatch): StorageError | undefined
  /** [DF60] False makes a background write wait. It requires `schedule`. */
  hasSpace?(name: string, batch: StateBatch): boolean
  committed?(): void
}

export interface MemoryFileData extends ImportTarget {
  contents: Contents
  uncommitted: readonly StateBatch[]
  corruption: 'latent' | 'detected' | undefined
  /** The entries whose later writes the disk has dropped. */
  stale?: StateBatch
}

interface QueuedWrite {
  readonly name: string
  readonly batch: StateBatch
  readonly done: () => void
  isWritten: boolean
}

export const defaultMemoryBudget: StateBudget = Object.freeze({ cacheBytes: 32 << 20, dirtyBytes: 16 << 20 })

export class MemoryStateFiles implements HostedStateFiles {
  disk: MemoryDisk = {}
  activities: Activities | undefined
  /** The file whose next write does not fit on the disk. */
  waitingFile: string | undefined
  readonly #budget = { ...defaultMemoryBudget }
  readonly #files = new Map<string, MemoryFileData>()
  readonly #snapshots = new Set<MemoryPin>()
  #queue: QueuedWrite[] = []
  #isScheduled = false
  #readsUntilError = Number.POSITIVE_INFINITY
  #onError: ((error: StorageError) => void) | undefined

  get budget(): StateBudget {
    return this.#budget
  }

  set budget(budget: StateBudget) {
    Object.assign(this.#budget, budget)
  }

  /** For hashing and for assertions. */
  get data(): ReadonlyMap<string, Readonly<MemoryFileData>> {
    return this.#files
  }

  get openSnapshots(): number {
    return this.#snapshots.size
  }

  names(): readonly string[] {
    return [...this.#files.keys()].sort()
  }

  open(name: string): StateFile {
    const file = this.#files.get(name)
    if (file === undefined) throw new StateCorrupt(`state file ${name} is missing`)
    if (file.corruption === 'detected') throw checksumError(name)
    return new MemoryFile(this, name)
  }

  create(name: string): StateFile {
    assert(/^[0-9a-z]+$/.test(name), `invalid name of a state file: ${name}`)
    this.remove(name)
    this.#files.set(name, { contents: emptyContents, uncommitted: [], corruption: undefined })
    this.disk.committed?.()
    return new MemoryFile(this, name)
  }

  remove(name: string): void {
    this.#queue = this.#queue.filter(write => write.name !== name)
    for (const snapshot of this.#snapshots) if (snapshot.name === name) snapshot.release()
    this.#files.delete(name)
  }

  reset(onError?: (error: StorageError) => void): void {
    this.#onError = onError
    this.activities?.releaseAll()
    this.#queue = []
    this.closeSnapshots()
    for (const file of this.#files.values()) {
      file.uncommitted = []
      file.importing &&= undefined
    }
  }

  write(name: string, batch: StateBatch, done: () => void): void {
    this.#queue.push({ name, batch, done, isWritten: false })
    this.#schedule()
  }

  /** Includes uncommitted batches, which `reset` discards. */
  copy(): MemoryStateFiles {
    const copied = new MemoryStateFiles()
    copied.budget = this.budget
    for (const [name, file] of this.#files) copied.#files.set(name, { ...file })
    return copied
  }

  /** The next read, write or scrub of this file detects a checksum mismatch. */
  corrupt(name: string): void {
    this.#file(name).corruption ??= 'latent'
  }

  /**
   * The disk drops all further writes of an entry. The cache hides this from ordinary reads, but snapshots and streams
   * return the old value, and only the digest shows that.
   */
  dropWrites(name: string, key: string): void {
    const file = this.#file(name)
    file.stale ??= { keys: [key], values: [readValue(file.contents, key)], commit: true }
  }

  /** Reports corrupt files that nobody has read yet. */
  scrub(): void {
    for (const [name, { corruption, stale }] of this.#files) {
      if (corruption === 'latent' || (stale && !corruption)) this.#report(name, checksumError(name))
    }
  }

  /** Makes one read fail with an I/O error, after `afterReads` successful ones. */
  failRead(afterReads = 0): void {
    this.#readsUntilError = afterReads
  }

  /** As a host does to reclaim disk space. */
  closeSnapshots(): void {
    for (const snapshot of this.#snapshots) snapshot.release()
  }

  /** For handles: the committed contents, unless this read fails. */
  read(name: string): Contents {
    const file = this.#file(name)
    if (file.corruption !== undefined) throw this.#report(name, checksumError(name))
    const error =
      this.#readsUntilError-- === 0
        ? new StorageError(`state file ${name}: I/O error`)
        : this.disk.readError?.(name)
    if (error !== undefined) throw this.#report(name, error)
    return file.contents
  }

  /** For handles: writes after the batches that are queued. */
  writeSync(name: string, batch: StateBatch): void {
    const queued = this.#queue.filter(write => write.name === name && !write.isWritten)
    for (const write of [...queued, { batch, isWritten: false }]) {
      const error = this.#perform(name, write.batch)
      if (error !== undefined) throw error
      write.isWritten = true
    }
  }

  /** For handles. */
  stream(name: string): BlockStream {
    if (this.#queue.some(write => write.name === name && write.batch.commit))
      this.writeSync(name, barrierBatch)
    const stream = new MemoryStream(this, name, this.#onDisk(name))
    stream.matchesDigest = this.#file(name).stale === undefined
    this.#snapshots.add(stream)
    return stream
  }

  /** For handles. */
  pin(name: string): StateSnapshot {
    const snapshot = new MemorySnapshot(this, name, this.#onDisk(name))
    snapshot.matchesDigest = this.#file(name).stale === undefined
    this.#snapshots.add(snapshot)
    return snapshot
  }

  /** For handles. */
  unpin(snapshot: StateSnapshot | Pick<BlockStream, 'release'>): void {
    this.#snapshots.delete(snapshot as MemoryPin)
  }

  #onDisk(name: string): Contents {
    const { contents, stale } = this.#file(name)
    return stale ? withBatches(contents, [stale]) : contents
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queue.length === 0) return
    this.#isScheduled = true
    if (this.disk.schedule === undefined) this.#step()
    else this.disk.schedule(() => this.#step())
  }

  /** A write and its completion are separate steps, so that events and crashes can come between them. */
  #step(): void {
    this.#isScheduled = false
    this.waitingFile = undefined
    const [write] = this.#queue
    if (write === undefined) return
    if (write.isWritten) {
      this.#queue.shift()
      write.done()
    } else if (this.disk.hasSpace?.(write.name, write.batch) === false) this.waitingFile = write.name
    else write.isWritten = this.#perform(write.name, write.batch) === undefined
    this.#schedule()
  }

  #perform(name: string, batch: StateBatch): StorageError | undefined {
    assert(batch.keys.length === batch.values.length, 'a batch has a value for each key')
    if (isBarrier(batch)) {
      for (const pin of this.#snapshots)
        if (pin instanceof MemoryStream && pin.name === name) pin.finishReads()
      return undefined
    }
    const file = this.#file(name)
    let error = file.corruption === undefined ? this.disk.writeError?.(name, batch) : checksumError(name)
    try {
      if (error === undefined) this.#append(name, withoutBlocks(file, batch))
    } catch (cause) {
      if (!(cause instanceof InvalidData)) throw cause
      error = checksumError(name)
    }
    if (error === undefined) return undefined
    this.#queue = this.#queue.filter(write => write.name !== name)
    return this.#report(name, error)
  }

  #append(name: string, batch: StateBatch): void {
    const file = this.#file(name)
    // A value may be a view of a much larger buffer.
    const values = batch.values.map(value => value && new Uint8Array(value))
    const batches = [...file.uncommitted, { keys: [...batch.keys], values, commit: batch.commit }]
    file.uncommitted = batch.commit ? [] : batches
    if (batch.commit) {
      file.contents = withBatches(file.contents, batches)
      this.disk.committed?.()
    }
  }

  #report(name: string, error: StorageError): StorageError {
    if (error instanceof StateCorrupt) this.#file(name).corruption = 'detected'
    this.#onError?.(error)
    return error
  }

  #file(name: string): MemoryFileData {
    const file = this.#files.get(name)
    if (file === undefined) throw new Error(`state file ${name} was removed`)
    return file
  }
}

const sizes = new WeakMap<Contents, number>()

export function bytesOf(contents: Contents): number {
  return getOrCreate(sizes, contents, () =>
    contents.keys.reduce((sum, key, at) => sum + key.length + (contents.values[at]?.length ?? 0), 0),
  )
}

export function checksumError(name: string): StateCorrupt {
  return new StateCorrupt(`state file ${name}: checksum mismatch`)
}

class MemoryFile implements StateFile {
  readonly files: MemoryStateFiles
  readonly name: string

  constructor(files: MemoryStateFiles, name: string) {
    this.files = files
    this.name = name
  }

  get(key: string): Uint8Array | undefined {
    return readValue(this.files.read(this.name), key)
  }

  page(request: PageRequest): StatePage {
    return readPage(this.files.read(this.name), request)
  }

  get usedBytes(): number {
    return bytesOf(this.files.data.get(this.name)?.contents ?? emptyContents)
  }

  get sizeBytes(): number {
    return this.usedBytes
  }

  get isWaitingForSpace(): boolean {
    return this.files.waitingFile === this.name
  }

  snapshot(): StateSnapshot {
    return this.files.pin(this.name)
  }

  stream(): BlockStream {
    return this.files.stream(this.name)
  }

  writeSync(batch: StateBatch): void {
    this.files.writeSync(this.name, batch)
  }
}

class MemoryPin {
  readonly files: MemoryStateFiles
  readonly name: string
  contents: Contents | undefined
  matchesDigest = true

  constructor(files: MemoryStateFiles, name: string, contents: Contents) {
    this.files = files
    this.name = name
    this.contents = contents
  }

  get isClosed(): boolean {
    return this.contents === undefined
  }

  release(): void {
    this.contents = undefined
    this.files.unpin(this)
  }

  checkDigest(): void {
    if (!this.matchesDigest) this.files.corrupt(this.name)
    this.pinned()
  }

  pinned(): Contents {
    if (this.contents === undefined) throw new Error(`a snapshot of state file ${this.name} is closed`)
    this.files.read(this.name)
    return this.contents
  }
}

class MemorySnapshot extends MemoryPin implements StateSnapshot {
  verify(): boolean {
    this.checkDigest()
    return true
  }

  get(key: string): Uint8Array | undefined {
    return readValue(this.pinned(), key)
  }

  page(request: PageRequest): StatePage {
    return readPage(this.pinned(), request)
  }
}

class MemoryStream extends MemoryPin implements BlockStream {
  /** Whether each requested read has finished. */
  readonly reads = new Map<string, boolean>()

  get estimatedBytes(): number {
    return streamOf(this.contents ?? emptyContents).length
  }

  read(offset: number, maxBytes: number): BlockChunk | undefined {
    const stream = streamOf(this.pinned())
    const request = `${offset}+${maxBytes}`
    if (!this.hasFinished(request)) return undefined
    this.reads.delete(request)
    const isLast = offset + maxBytes >= stream.length
    if (isLast) this.checkDigest()
    return { data: new Uint8Array(stream.subarray(offset, offset + maxBytes)), isLast }
  }

  finishReads(): void {
    for (const request of this.reads.keys()) this.reads.set(request, true)
  }

  hasFinished(request: string): boolean {
    if (this.files.disk.schedule === undefined || this.reads.get(request)) return true
    this.reads.set(request, false)
    return false
  }
}
