/**
 * The write connection of a node's state file. It executes plain requests, so that it can run in the worker thread or
 * on the event loop.
 */
import { existsSync, rmSync } from 'node:fs'
import type Sqlite from 'better-sqlite3'
import { StorageError, type StoreSpace } from '../storage/storage.ts'
import { StaleBlocks } from './block.ts'
import { BlockReader } from './block-reader.ts'
import type { BlockSource } from './block-stream.ts'
import { BlockWriter } from './block-writer.ts'
import {
  checksumTable,
  checksumTableLevel,
  pageBytes,
  prepareConnection,
  stateError,
} from './sqlite-schema.ts'
import { markerPath, writeMarker } from './sqlite-sync-marker.ts'
import { type BlockChunk, type StateBatch, StateCorrupt } from './state-files.ts'

export type WriterRequest =
  | {
      readonly type: 'write'
      readonly batch: PackedBatch
      readonly mayBuffer: boolean
      readonly level: number
    }
  | { readonly type: 'barrier' }
  /** Opens, checks or closes a block stream, on a connection of its own. */
  | { readonly type: 'pin' | 'verify' | 'unpin'; readonly stream: number }
  | { readonly type: 'read'; readonly stream: number; readonly offset: number; readonly maxBytes: number }
  | { readonly type: 'rollBack' }
  /** Copies the write-ahead log into the file, if it has at least `minBytes`. */
  | { readonly type: 'checkpoint'; readonly minBytes: number; readonly hasSnapshots: boolean }
  | { readonly type: 'scrub'; readonly maxBytes: number }
  /** If `isLast`, no other connection is open, and SQLite merges and deletes the write-ahead log. */
  | { readonly type: 'close'; readonly isLast: boolean }

export interface WriterResponse {
  readonly error?: { readonly message: string; readonly isCorrupt: boolean }
  /** After a commit. */
  readonly space?: StoreSpace
  /** After a checkpoint. */
  readonly walBytes?: number
  /** After the last step of a scrub, or of the check of a stream. */
  readonly isScrubbed?: boolean
  readonly chunk?: BlockChunk
}

/** A batch whose values are in one transferable buffer. A length of -1 deletes the key. */
export interface PackedBatch {
  readonly keys: readonly string[]
  readonly lengths: readonly number[]
  readonly data: ArrayBuffer
  /** A view of `data`, after the values. */
  readonly blocks: Uint8Array | undefined
  readonly commit: boolean
}

export function packBatch({ keys, values, commit, blocks }: StateBatch): PackedBatch {
  const data = new Uint8Array(values.reduce((sum, value) => sum + (value?.length ?? 0), blocks?.length ?? 0))
  let at = 0
  for (const value of values) {
    if (value) data.set(value, at)
    at += value?.length ?? 0
  }
  if (blocks) data.set(blocks, at)
  const lengths = values.map(value => value?.length ?? -1)
  return { keys, lengths, data: data.buffer, blocks: blocks && data.subarray(at), commit }
}

function unpackBatches(batches: readonly PackedBatch[], commit: boolean): StateBatch {
  const values: (Uint8Array | undefined)[] = []
  for (const { lengths, data } of batches) {
    let at = 0
    for (const length of lengths) {
      values.push(length < 0 ? undefined : new Uint8Array(data, at, length))
      at += Math.max(length, 0)
    }
  }
  return { keys: batches.flatMap(({ keys }) => keys), values, commit, blocks: batches.at(-1)?.blocks }
}

export interface WriterOptions {
  readonly path: string
  /** A commit that needs a larger file fails as on a full disk. */
  readonly maxFileBytes: number | undefined
}

/** Batches are sorted together up to this size, so that a transaction rewrites a block only once. */
const maxBufferedBytes = 8 << 20
const bufferedKeyBytes = 128
const pageCacheBytes = 1 << 20
/** A log of this many times the checkpoint size is truncated at once, instead of by the next commit. */
const oversizeFactor = 32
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
  /** Answers all later requests. Otherwise a queued batch could commit half of a transaction. */
  #failure: WriterResponse | undefined

  constructor(sqlite: typeof Sqlite, options: WriterOptions) {
    this.#sqlite = sqlite
    this.#options = options
  }

  execute(request: WriterRequest): WriterResponse {
    try {
      return this.#failure ?? this.#markingStaleBlocks(request)
    } catch (cause) {
      const error = stateError(cause, this.#options.path)
      this.#failure = { error: { message: error.message, isCorrupt: error instanceof StateCorrupt } }
      this.#connection?.database.close()
      this.#closeStreams()
      return this.#failure
    }
  }

  /** [DF21] */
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
        if (request.level >= checksumTableLevel) this.#addChecksumTable()
        return this.#write(request.batch, request.mayBuffer && request.batch.blocks === undefined)
      case 'barrier':
        return {}
      case 'pin':
        return this.#pin(request.stream)
      case 'read':
        return { chunk: this.#source(request.stream).read(request.offset, request.maxBytes) }
      case 'verify':
        return { isScrubbed: this.#source(request.stream).verifyStep() }
      case 'unpin':
        this.#streams.get(request.stream)?.database.close()
        this.#streams.delete(request.stream)
        return {}
      case 'rollBack':
        this.#takeBuffered()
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

  #write(batch: PackedBatch, mayBuffer: boolean): WriterResponse {
    this.#buffered.push(batch)
    this.#bufferedBytes += batch.data.byteLength + bufferedKeyBytes * batch.keys.length
    if (mayBuffer && !batch.commit && this.#bufferedBytes < maxBufferedBytes) return {}
    const { database, writer } = this.#connect()
    const batches = this.#takeBuffered()
    writer.write(unpackBatches(batches, batch.commit))
    // Frees the memory now, instead of at the next full garbage collection.
    for (const { data } of batches) data.transfer(0)
    if (!batch.commit) return {}
    this.#requireFiles()
    database.pragma('shrink_memory')
    return { space: fileSpace(database) }
  }

  /**
   * [DF22] An application that reads the file releases this process's POSIX locks. Any other SQLite client then deletes
   * the log when it closes.
   */
  #requireFiles(): void {
    const { path } = this.#options
    // Commits to a deleted file succeed, and would let the replica truncate its log.
    if (!existsSync(path)) throw new StateCorrupt(`${path} was deleted or moved while in use`)
    if (existsSync(`${path}-wal`)) return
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

  #checkpoint(minBytes: number, hasSnapshots: boolean): WriterResponse {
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
    if (isComplete && !hasSnapshots && walBytes > oversizeFactor * minBytes)
      walCheckpoint(database, 'TRUNCATE')
    return { walBytes }
  }

  #scrub(maxBytes: number): WriterResponse {
    const { database, writer, reader } = this.#connect()
    const isScrubbed = reader.scrub(writer.head, maxBytes)
    database.pragma('shrink_memory')
    return { isScrubbed }
  }

  #close(isLast: boolean): WriterResponse {
    const { path } = this.#options
    if (isLast) {
      this.#connect().writer.rollBack()
      this.#checkpoint(0, false)
    }
    this.#connection?.database.close()
    if (isLast && !existsSync(`${path}-wal`)) rmSync(markerPath(path), { force: true })
    return {}
  }

  #connect(): Connection {
    if (this.#connection) return this.#connection
    const { path, maxFileBytes } = this.#options
    const database = new this.#sqlite(path, { fileMustExist: true })
    try {
      prepareConnection(database, pageCacheBytes)
      for (const [name, value] of Object.entries(settings)) {
        database.pragma(`${name} = ${value}`)
        if (database.pragma(name, { simple: true }) === value) continue
        throw new StorageError(`${path}: SQLite rejected ${name} = ${value}; use a local file system`)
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
  const bytes = (pragma: string): number => pageBytes * Number(database.pragma(pragma, { simple: true }))
  const spareBytes = bytes('freelist_count')
  return { usedBytes: bytes('page_count') - spareBytes, spareBytes }
}
