/**
 * The write connection of a node's state file. It executes plain requests, so that it can run in the worker thread or
 * on the event loop.
 */

import { existsSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import type Sqlite from 'better-sqlite3'
import { releaseBallast, withBallast } from '../../storage/ballast.ts'
import { lacksDescriptors } from '../../storage/descriptors.ts'
import { freeBytesAt, isOutOfSpace, lowDiskBytes } from '../../storage/disk-space.ts'
import { StorageError, type StoreSpace } from '../../storage/storage.ts'
import { maxKey, noBytes, StaleBlocks } from '../block.ts'
import { BlockReader } from '../block-reader.ts'
import type { BlockSource } from '../block-stream.ts'
import { BlockWriter } from '../block-writer.ts'
import { StateCorrupt } from '../state-files.ts'
import {
  type PackedBatch,
  unpackBatches,
  type WriterOptions,
  type WriterRequest,
  type WriterResponse,
} from '../writer-protocol.ts'
import { FileRewrite } from './rewrite.ts'
import {
  checksumTable,
  limitPageCache,
  openingFiles,
  pageBytes,
  pageSizeOf,
  prepareConnection,
  stateError,
} from './schema.ts'
import { markerPath, writeMarker } from './sync-marker.ts'

/** Batches are sorted together up to this size, so that a transaction rewrites a block only once. */
const maxBufferedBytes = 8 << 20
const bufferedKeyBytes = 128
const pageCacheBytes = 1 << 20
/** Scattered changes return to the pages of the checksum table. A smaller cache writes these to the log many times. */
const transactionCacheBytes = 8 << 20
/** A log of this many times the checkpoint size is truncated at once, instead of by the next commit. */
const oversizeFactor = 32
const minZeroedBytes = 256 << 10
const settings = {
  journal_mode: 'wal',
  // better-sqlite3 defaults to NORMAL, which loses commits in a power failure.
  synchronous: 2,
  fullfsync: 1,
  checkpoint_fullfsync: 1,
  wal_autocheckpoint: 0,
  journal_size_limit: 16 << 20,
}

interface Connection {
  readonly database: Sqlite.Database
  readonly writer: BlockWriter
  readonly reader: BlockReader
}

export class FileWriter {
  readonly #sqlite: typeof Sqlite
  readonly #options: WriterOptions
  #connection: Connection | undefined
  readonly #streams = new Map<number, { readonly database: Sqlite.Database; readonly source: BlockSource }>()
  #buffered: PackedBatch[] = []
  #bufferedBytes = 0
  /** [DF60] The groups of batches that are not committed. The open transaction contains the first `#writtenGroups`. */
  #groups: PackedBatch[][] = []
  #writtenGroups = 0
  #isWaiting = false
  /** [DF33] True during an import, which commits through a rollback journal. */
  #usesJournal = false
  #rewrite: FileRewrite | undefined
  /** Where the renewal of fences continues. */
  #nextFence: Buffer = noBytes
  /** Answers all later requests. Otherwise a queued batch could commit half of a transaction. */
  #failure: WriterResponse | undefined

  constructor(sqlite: typeof Sqlite, options: WriterOptions) {
    this.#sqlite = sqlite
    this.#options = options
  }

  execute(request: WriterRequest): WriterResponse {
    try {
      let response = this.#failure ?? this.#markingStaleBlocks(request)
      const changedBlocks = this.#connection?.writer.takeChanges()
      if (changedBlocks) response = { ...response, changedBlocks }
      return this.#isWaiting ? { ...response, isWaiting: true } : response
    } catch (cause) {
      const error = stateError(cause, this.#options.path)
      this.#failure = {
        error: {
          message: error.message,
          isCorrupt: error instanceof StateCorrupt,
          lacksDescriptors: lacksDescriptors(error),
          ...(this.#mayRetry(error) && { lacksSpace: true }),
        },
      }
      this.#connection?.database.close()
      this.#closeStreams()
      this.#rewrite?.close()
      return this.#failure
    }
  }

  #markingStaleBlocks(request: WriterRequest): WriterResponse {
    try {
      return this.#execute(request)
    } catch (error) {
      if (error instanceof StaleBlocks)
        writeMarker(this.#options.path, { commits: 0, isComplete: false, hasStaleBlocks: true })
      throw error
    }
  }

  #execute(request: WriterRequest): WriterResponse {
    switch (request.type) {
      case 'write':
        return this.#write(
          request.batch,
          request.mayBuffer && request.batch.blocks === undefined,
          request.mayWait,
        )
      case 'retry':
        return this.#writeOrWait()
      case 'truncate':
        return this.#compacting(() => this.#truncate(request.maxBytes))
      case 'copy':
        return this.#compacting(() => this.#copy(request.maxBytes))
      case 'renewFences':
        return this.#compacting(() => this.#renewFences(request.maxBytes, request.isFirst))
      case 'installCopy':
        return this.#compacting(() => this.#installCopy())
      case 'discardCopy':
        return this.#discardCopy()
      case 'barrier':
        return {}
      case 'useJournal':
        return this.#useJournal()
      case 'useWal':
        return withBallast(this.#dataFolder, () => this.#useWal())
      case 'pin':
        return openingFiles(this.#options.path, () => this.#pin(request.stream))
      case 'read':
        return { chunk: this.#source(request.stream).read(request.offset, request.maxBytes) }
      case 'unpin':
        this.#streams.get(request.stream)?.database.close()
        this.#streams.delete(request.stream)
        return {}
      case 'rollBack':
        this.#takeBuffered()
        this.#groups = []
        this.#writtenGroups = 0
        this.#isWaiting = false
        this.#connection?.writer.rollBack()
        return {}
      case 'checkpoint':
        return this.#checkpoint(request.minBytes, request.hasSnapshots)
      case 'scrub':
        return this.#scrub(request.maxBytes)
      case 'close':
        return this.#close(request.isLast)
    }
  }

  /** [DF32] Between two transactions. */
  #addChecksumTable(): void {
    const { database, reader, writer } = this.#connect()
    if (reader.hasChecksums || database.inTransaction || writer.isImporting) return
    database.exec(checksumTable)
    this.#connection = { database, writer: new BlockWriter(database), reader: new BlockReader(database) }
  }

  /** [DF33] Between two transactions. The import can also use the write-ahead log, so a shortage is no error. */
  #useJournal(): WriterResponse {
    const { database } = this.#connect()
    this.#checkpoint(0, false)
    try {
      // Unlike deleting the journal, truncating it is durable without a sync of the folder.
      database.pragma('journal_mode = TRUNCATE')
    } catch (error) {
      const isBusy = (error as NodeJS.ErrnoException).code?.startsWith('SQLITE_BUSY')
      if (!isBusy && !isOutOfSpace(error) && !lacksDescriptors(stateError(error, this.#options.path)))
        throw error
    }
    this.#usesJournal = this.#journalMode() !== 'wal'
    return {}
  }

  /** [DF33] The next write repeats the batches of an open transaction. */
  #useWal(): WriterResponse {
    if (!this.#usesJournal) return {}
    const { database } = this.#connect()
    const { path } = this.#options
    this.#undo()
    this.#markJournal({ isComplete: true })
    openingFiles(path, () => database.exec('PRAGMA journal_mode = DELETE; PRAGMA journal_mode = WAL'))
    if (this.#journalMode() !== 'wal') throw rejectedSetting(path, 'journal_mode', 'wal')
    this.#usesJournal = false
    return { hasReturnedToWal: true, space: openingFiles(path, () => fileSpace(database)) }
  }

  #journalMode(): unknown {
    const { database } = this.#connect()
    return openingFiles(this.#options.path, () => database.pragma('journal_mode', { simple: true }))
  }

  #markJournal({ isComplete }: { readonly isComplete: boolean }): void {
    if (this.#usesJournal)
      writeMarker(this.#options.path, { commits: this.#connect().writer.head.commits, isComplete })
  }

  #pin(stream: number): WriterResponse {
    const database = new this.#sqlite(this.#options.path, { readonly: true })
    try {
      prepareConnection(database, pageCacheBytes)
      this.#streams.set(stream, { database, source: new BlockReader(database.exec('BEGIN')).source() })
      return {}
    } catch (error) {
      database.close()
      throw error
    }
  }

  #source(stream: number): BlockSource {
    const source = this.#streams.get(stream)?.source
    if (source === undefined) throw new Error('the block stream is closed')
    return source
  }

  #closeStreams(): void {
    for (const { database } of this.#streams.values()) database.close()
    this.#streams.clear()
  }

  #write(batch: PackedBatch, mayBuffer: boolean, mayWait: boolean): WriterResponse {
    this.#buffered.push(batch)
    this.#bufferedBytes += batch.data.byteLength + bufferedKeyBytes * batch.keys.length
    if (mayBuffer && !batch.commit && this.#bufferedBytes < maxBufferedBytes) return {}
    this.#groups.push(this.#takeBuffered())
    if (!mayWait) return this.#writeGroups()
    return this.#isWaiting ? {} : this.#writeOrWait()
  }

  /** [DF60] A transaction that does not fit is repeated with released ballast, and then waits for space. */
  #writeOrWait(): WriterResponse {
    do {
      try {
        return this.#writeGroups()
      } catch (error) {
        if (!this.#mayRetry(error)) throw error
        this.#rewind()
      }
    } while (releaseBallast(this.#dataFolder))
    this.#isWaiting = true
    return {}
  }

  /** Frees the space that a failed transaction has used. */
  #rewind(): void {
    this.#undo()
    this.#discardCopy()
    this.#checkpoint(0, false)
  }

  /** Ends the open transaction, but keeps its batches. */
  #undo(): void {
    this.#connection?.writer.rewind()
    this.#writtenGroups = 0
  }

  #writeGroups(): WriterResponse {
    if (!this.#usesJournal) return this.#writePending()
    // [ST54] Each transaction opens the journal.
    const response = openingFiles(this.#options.path, () => {
      try {
        return this.#writePending()
      } catch (error) {
        this.#undo()
        throw error
      }
    })
    const { database, writer } = this.#connect()
    return writer.isImporting || database.inTransaction ? response : { ...response, ...this.#useWal() }
  }

  #writePending(): WriterResponse {
    this.#isWaiting = false
    let response: WriterResponse = {}
    for (let group = this.#groups[this.#writtenGroups]; group; group = this.#groups[this.#writtenGroups]) {
      if (this.#writtenGroups === 0) this.#markJournal({ isComplete: false })
      this.#addChecksumTable()
      const { database, writer } = this.#connect()
      if (!database.inTransaction) {
        writer.maxZeroedBytes = Math.max(minZeroedBytes, freeBytesAt(this.#dataFolder) / 4)
        limitPageCache(database, transactionCacheBytes)
      }
      const commit = group.at(-1)?.commit === true
      writer.write(unpackBatches(group, commit))
      this.#writtenGroups++
      if (!commit) continue
      // Frees the memory now, instead of at the next full garbage collection.
      for (const { data } of this.#groups.splice(0, this.#writtenGroups).flat()) data.transfer(0)
      this.#writtenGroups = 0
      this.#requireFiles()
      this.#markJournal({ isComplete: true })
      limitPageCache(database, pageCacheBytes)
      database.pragma('shrink_memory')
      response = {
        space: fileSpace(database),
        hasUnzeroedPages: response.hasUnzeroedPages || writer.hasUnzeroedPages,
      }
      writer.hasUnzeroedPages = false
    }
    return response
  }

  #compacting(step: () => WriterResponse): WriterResponse {
    try {
      return this.#isWaiting ? {} : step()
    } catch (error) {
      if (lacksDescriptors(stateError(error, this.#options.path))) return this.#discardCopy()
      if (!isOutOfSpace(error)) throw error
      this.#rewind()
      releaseBallast(this.#dataFolder)
      return {}
    }
  }

  /** [DF61] It counts as a commit, so that DF23 detects the loss of the moved pages. */
  #truncate(maxBytes: number): WriterResponse {
    const { database, writer } = this.#connect()
    writer.write({ keys: [], values: [], commit: false })
    database.exec(`PRAGMA incremental_vacuum(${Math.ceil(maxBytes / pageBytes)})`)
    writer.write({ keys: [], values: [], commit: true })
    this.#requireFiles()
    this.#checkpoint(0, false)
    const space = fileSpace(database)
    return { space, compacted: { doneBytes: maxBytes, isComplete: space.spareBytes === 0 } }
  }

  #renewFences(maxBytes: number, isFirst: boolean): WriterResponse {
    // An earlier copy may contain the deleted entries.
    this.#discardCopy()
    const { database, writer } = this.#connect()
    writer.write({ keys: [], values: [], commit: false })
    const next = writer.renewFences(isFirst ? noBytes : this.#nextFence, maxBytes)
    writer.write({ keys: [], values: [], commit: true })
    this.#nextFence = next
    this.#requireFiles()
    return { space: fileSpace(database), compacted: { doneBytes: maxBytes, isComplete: next.equals(maxKey) } }
  }

  #copy(maxBytes: number): WriterResponse {
    this.#rewrite ??= new FileRewrite(this.#sqlite, this.#connect().database, this.#options.path)
    const isComplete = this.#rewrite.step(maxBytes)
    return { compacted: { doneBytes: this.#rewrite.copiedBytes, isComplete } }
  }

  #installCopy(): WriterResponse {
    if (this.#rewrite === undefined) return {}
    this.#rewrite.seal()
    this.#checkpoint(0, false)
    this.#connection?.database.close()
    this.#connection = undefined
    const isInstalled = this.#rewrite.install()
    return { ...this.#discardCopy(), isInstalled }
  }

  #discardCopy(): WriterResponse {
    this.#rewrite?.discard()
    this.#rewrite = undefined
    return {}
  }

  /**
   * [DF22] An application that reads the file releases this process's POSIX locks. Any other SQLite client then deletes
   * the log when it closes.
   */
  #requireFiles(): void {
    const { path } = this.#options
    // Commits to a deleted file succeed, and would let the replica truncate its log.
    if (!existsSync(path)) throw new StateCorrupt(`${path} was deleted or moved while in use`)
    if (this.#usesJournal || existsSync(`${path}-wal`)) return
    // The open descriptor may hold the only copy of earlier commits.
    this.#checkpoint(0, false)
    throw new StorageError(
      `${path}-wal was deleted while in use; keep other programs out of the data folder, and start again`,
    )
  }

  #takeBuffered(): PackedBatch[] {
    this.#bufferedBytes = 0
    return this.#buffered.splice(0)
  }

  get #dataFolder(): string {
    return dirname(dirname(this.#options.path))
  }

  /** If the file cannot grow, the commits stay in the write-ahead log. */
  #checkpoint(minBytes: number, hasSnapshots: boolean): WriterResponse {
    if (this.#usesJournal) return {}
    const isLow = freeBytesAt(this.#dataFolder) < lowDiskBytes
    try {
      return withBallast(this.#dataFolder, () => this.#copyWal(isLow ? 0 : minBytes, hasSnapshots))
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
      return {}
    }
  }

  #copyWal(minBytes: number, hasSnapshots: boolean): WriterResponse {
    const { database, writer } = this.#connect()
    const { log, checkpointed } = walCheckpoint(database, 'NOOP')
    const walBytes = log * pageBytes
    let isComplete = log === checkpointed
    if (!isComplete && walBytes >= minBytes) {
      const { commits } = writer.head
      writeMarker(this.#options.path, { commits, isComplete })
      // RESTART waits briefly for running reads. Without that, steady reads could keep the log from being reused.
      isComplete = walCheckpoint(database, hasSnapshots ? 'PASSIVE' : 'RESTART').checkpointed === log
      writeMarker(this.#options.path, { commits, isComplete })
    }
    if (isComplete && !hasSnapshots && walBytes >= oversizeFactor * minBytes)
      walCheckpoint(database, 'TRUNCATE')
    return { walBytes }
  }

  #scrub(maxBytes: number): WriterResponse {
    const { database, writer, reader } = this.#connect()
    try {
      const isScrubbed = reader.scrub(writer.head, maxBytes)
      database.pragma('shrink_memory')
      return { isScrubbed }
    } catch (error) {
      // [DF60] A read can evict the dirty pages of an open transaction to the write-ahead log.
      if (!this.#mayRetry(error)) throw error
      this.#rewind()
      return {}
    }
  }

  /** A file that has reached its size limit gains nothing from free space. */
  #mayRetry(error: unknown): boolean {
    return isOutOfSpace(error) && this.#options.maxFileBytes === undefined
  }

  #close(isLast: boolean): WriterResponse {
    const { path } = this.#options
    if (isLast) {
      this.#connect().writer.rollBack()
      this.#useWal()
      this.#checkpoint(0, false)
    }
    this.#connection?.database.close()
    this.#discardCopy()
    if (isLast && !existsSync(`${path}-wal`)) rmSync(markerPath(path), { force: true })
    return {}
  }

  #connect(): Connection {
    return this.#connection ?? openingFiles(this.#options.path, () => this.#openConnection())
  }

  #openConnection(): Connection {
    const { path, maxFileBytes } = this.#options
    const database = new this.#sqlite(path, { fileMustExist: true })
    try {
      prepareConnection(database, pageCacheBytes)
      for (const [name, value] of Object.entries(settings)) {
        database.pragma(`${name} = ${value}`)
        if (database.pragma(name, { simple: true }) === value) continue
        throw rejectedSetting(path, name, value)
      }
      if (maxFileBytes !== undefined)
        database.pragma(`max_page_count = ${Math.ceil(maxFileBytes / pageBytes)}`)
      this.#connection = { database, writer: new BlockWriter(database), reader: new BlockReader(database) }
      return this.#connection
    } catch (error) {
      database.close()
      throw error
    }
  }
}

function rejectedSetting(path: string, name: string, value: string | number): StorageError {
  return new StorageError(`${path}: SQLite rejected ${name} = ${value}; use a local file system`)
}

/** Numbers of pages in the write-ahead log. */
interface WalProgress {
  readonly log: number
  readonly checkpointed: number
}

function walCheckpoint(
  database: Sqlite.Database,
  mode: 'NOOP' | 'PASSIVE' | 'RESTART' | 'TRUNCATE',
): WalProgress {
  database.pragma('busy_timeout = 50')
  const [progress] = database.pragma(`wal_checkpoint(${mode})`) as [WalProgress]
  database.pragma('busy_timeout = 5000')
  return progress
}

export function fileSpace(database: Sqlite.Database): StoreSpace {
  const bytes = (pragma: string): number =>
    pageSizeOf(database) * Number(database.pragma(pragma, { simple: true }))
  const spareBytes = bytes('freelist_count')
  return { usedBytes: bytes('page_count') - spareBytes, spareBytes }
}
