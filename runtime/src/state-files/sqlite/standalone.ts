/** [DF29] State files for tools that run without a node: one connection, no worker, no snapshots. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import Sqlite from 'better-sqlite3'
import { StorageError } from '../../storage/storage.ts'
import type { StoredBlock } from '../block.ts'
import { BlockReader } from '../block-reader.ts'
import { BlockWriter } from '../block-writer.ts'
import { DeferredBlocks, type StreamSource } from '../deferred-blocks.ts'
import type { BlockChunk, BlockStream, StateFile } from '../state-files.ts'
import { deleteFile, emptyImage, openReader, recoverFile } from './lifecycle.ts'
import { checksumTable, prepareConnection, stateError, withStateErrors } from './schema.ts'
import { markerPath } from './sync-marker.ts'
import { fileSpace } from './writer.ts'

/** Reads also see uncommitted batches. */
export interface StandaloneStateFile extends StateFile {
  /** Checks all blocks against the digest of the last commit. Throws `StateCorrupt`. */
  verify(): void
  /** Write nothing while the stream is in use. */
  stream(): StandaloneStream
  close(): void
}

/** Each call blocks until it has a result. */
export interface StandaloneStream extends BlockStream {
  read(offset: number, maxBytes: number): BlockChunk
}

/**
 * - `read`: changes no data, and sees the commits in the write-ahead log of a crashed node.
 * - `create`, `write`: a new or existing staging file, without a journal or fsync. It is valid only if it is closed
 *   after a commit. The caller then syncs it, and may rename it to any state file of any node.
 * - `scratch`: like `create`, but the file disappears when it is closed or the process ends.
 */
export type StateFileMode = 'read' | 'create' | 'write' | 'scratch'

const pageCacheBytes = 1 << 20
/** Each page costs a system call, and scratch files are mostly written in bulk. Larger ones would slow random access. */
const scratchPageBytes = 16 << 10

/** `hasChecksums`: a new file gets the checksum table (DF32). */
export function openStateFile(path: string, mode: StateFileMode, hasChecksums = false): StandaloneStateFile {
  const reader = withStateErrors(path, () =>
    mode === 'read' ? openReader(path) : openStaging(path, mode, hasChecksums),
  )
  return standaloneFile(path, mode, reader)
}

/** [DF12] A scratch file that imports the stream of `source`, if it imports any. */
export function openDeferredFile(path: string, source: StreamSource): StandaloneStateFile {
  return withStateErrors(path, () => {
    const { database } = openStaging(path, 'scratch', false)
    const insert = database.prepare('INSERT INTO blocks (low, data) VALUES (?, ?)')
    const deferred = new DeferredBlocks(
      source,
      database.transaction((blocks: readonly StoredBlock[]) => {
        for (const { low, data } of blocks) insert.run(low, data)
      }),
    )
    return standaloneFile(path, 'scratch', new BlockReader(database, deferred), deferred)
  })
}

function standaloneFile(
  path: string,
  mode: StateFileMode,
  reader: BlockReader,
  deferred?: DeferredBlocks,
): StandaloneStateFile {
  let writer: BlockWriter | undefined
  let writeError: StorageError | undefined
  const read = <T>(work: () => T): T => {
    if (writeError) throw writeError
    return withStateErrors(path, work)
  }
  return {
    name: basename(path, '.db').replace(/^.*\./, ''),
    get: key => read(() => reader.get(key)),
    page: request => read(() => reader.page(request)),
    verify: () => read(() => reader.verify()),
    stream(): StandaloneStream {
      const source = read(() => reader.source())
      const stream = {
        estimatedBytes: read(() => fileSpace(reader.database).usedBytes),
        isClosed: false,
        read: (offset: number, maxBytes: number): BlockChunk => read(() => source.read(offset, maxBytes)),
        release(): void {
          stream.isClosed = true
        },
      }
      return stream
    },
    snapshot(): never {
      throw new Error(`${path}: a standalone state file has no snapshots`)
    },
    writeSync(batch): void {
      if (mode === 'read') throw new StorageError(`${path}: the state file was opened read-only`)
      if (writeError) throw writeError
      try {
        writer ??= new BlockWriter(reader.database, deferred)
        writer.write(batch)
      } catch (error) {
        writeError = stateError(error, path)
        throw writeError
      }
    },
    close(): void {
      reader.database.close()
      if (mode === 'scratch' && process.platform === 'win32') deleteFile(path)
    },
  }
}

function openStaging(path: string, mode: StateFileMode, hasChecksums: boolean): BlockReader {
  if (mode === 'write') recoverFile(path).database.close()
  else {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    deleteFile(path)
    writeFileSync(path, emptyImage(mode === 'scratch' ? scratchPageBytes : undefined), {
      mode: 0o600,
      flag: 'wx',
    })
  }
  const database = new Sqlite(path, { fileMustExist: true })
  try {
    // SQLite's defensive mode ignores `journal_mode = OFF`.
    database.unsafeMode(true)
    database.exec('PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA locking_mode = EXCLUSIVE')
    database.unsafeMode(false)
    prepareConnection(database, pageCacheBytes)
    if (hasChecksums) database.exec(checksumTable)
    rmSync(markerPath(path), { force: true })
    if (mode === 'scratch' && process.platform !== 'win32') rmSync(path)
    return new BlockReader(database)
  } catch (error) {
    database.close()
    throw error
  }
}
