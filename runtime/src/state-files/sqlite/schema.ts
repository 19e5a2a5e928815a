/** The tables of a state file, and the meaning of SQLite's errors for it. */

import { accessSync, constants } from 'node:fs'
import { dirname } from 'node:path'
import type { Database, Statement } from 'better-sqlite3'
import { lacksDescriptors, withSpareDescriptors } from '../../storage/descriptors.ts'
import { DiskFull, isOutOfSpace } from '../../storage/disk-space.ts'
import { DescriptorsExhausted, StorageError } from '../../storage/storage.ts'
import { syncFolder } from '../../storage/sync-folders.ts'
import { encodeBlock, InvalidData, isSealed, maxKey, noBytes, seal } from '../block.ts'
import { StateCorrupt } from '../state-files.ts'

export const pageBytes = 4_096
/** 'SYNS', in the file's header. */
export const applicationId = 0x53594e53

/** Blocks have rowids, because a WITHOUT ROWID table would store them in its interior pages, too. */
const schema = [
  'CREATE TABLE head (data BLOB NOT NULL)',
  'CREATE TABLE blocks (id INTEGER PRIMARY KEY, low BLOB NOT NULL, data BLOB NOT NULL)',
  'CREATE UNIQUE INDEX blocks_by_key ON blocks (low)',
].join(';')

/** [DF32] The expected checksums of blocks, on other pages than the blocks. */
export const checksumTable = 'CREATE TABLE checksums (id INTEGER PRIMARY KEY, checksum INTEGER NOT NULL)'

export function hasChecksumTable(database: Database): boolean {
  return database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'checksums'").get() !== undefined
}

export type BlockLookup = Statement<[Buffer], [data: unknown, expectedChecksum: unknown, id: number]>

export function selectBlocks(database: Database, hasChecksums: boolean, where: string): BlockLookup {
  const source = hasChecksums
    ? 'checksum, id FROM blocks LEFT JOIN checksums USING (id)'
    : 'NULL, id FROM blocks'
  return database.prepare(`SELECT data, ${source} WHERE ${where}`).raw() as BlockLookup
}

/** The row that every commit writes. */
export interface Head {
  commits: number
  /** The sum of the checksums of all blocks, modulo 2^32. */
  digest: number
  /** Where the scrub continues. */
  scrubKey: Buffer
  /** The same sum over the blocks that start below `scrubKey`. */
  scrubDigest: number
}

export function createSchema(database: Database, pageSize: number = pageBytes): void {
  database.exec(
    `PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA application_id = ${applicationId}; ${schema}`,
  )
  const block = encodeBlock({ low: noBytes, high: maxKey, entries: noBytes })
  database.prepare('INSERT INTO blocks (low, data) VALUES (?, ?)').run(noBytes, block)
  const head = { commits: 0, digest: block.readUInt32LE(0), scrubKey: noBytes, scrubDigest: 0 }
  database.prepare('INSERT INTO head VALUES (?)').run(encodeHead(head))
}

/** Checks the schema and applies the settings of every connection. */
export function prepareConnection(database: Database, cacheBytes: number): void {
  database.pragma('cell_size_check = ON')
  // A temporary file would need a descriptor in the middle of a transaction.
  database.pragma('temp_store = MEMORY')
  const found = database.prepare('SELECT sql FROM sqlite_schema').pluck().all()
  if (found.filter(sql => sql !== checksumTable).join(';') !== schema)
    throw new InvalidData('its schema is invalid')
  limitPageCache(database, cacheBytes)
}

/** Differs from `pageBytes` only in a scratch file. */
export function pageSizeOf(database: Database): number {
  return Number(database.pragma('page_size', { simple: true }))
}

export function limitPageCache(database: Database, bytes: number): void {
  database.pragma(`cache_size = ${Math.ceil(bytes / pageSizeOf(database))}`)
}

export function encodeHead({ commits, digest, scrubKey, scrubDigest }: Head): Buffer {
  const data = Buffer.concat([Buffer.alloc(20), scrubKey])
  data.writeDoubleLE(commits, 4)
  data.writeUInt32LE(digest, 12)
  data.writeUInt32LE(scrubDigest, 16)
  return seal(data)
}

export function readHead(database: Database): Head {
  const data = database.prepare('SELECT data FROM head').pluck().get()
  if (!isSealed(data)) throw new InvalidData('the checksum of its head row does not match')
  return {
    commits: data.readDoubleLE(4),
    digest: data.readUInt32LE(12),
    scrubDigest: data.readUInt32LE(16),
    scrubKey: data.subarray(20),
  }
}

/** On an intact file, our statements cause none of these. */
const corruptionCodes = /^SQLITE_(CORRUPT|NOTADB|CONSTRAINT|MISMATCH|ERROR$)/

/** [DF24] Only invalid or missing data is corruption, because corruption makes a replica discard its file. */
export function stateError(cause: unknown, path: string): StorageError {
  return cause instanceof StorageError ? cause : Object.assign(classified(cause, path), { path })
}

function classified(cause: unknown, path: string): StorageError {
  const { code = '', message } = cause as NodeJS.ErrnoException
  // SQLite also reports EIO as corruption. That is right for a bad sector, but not for a file system that has failed.
  const diskError = code === 'SQLITE_CORRUPT' ? errorOf(() => syncFolder(dirname(path))) : undefined
  if (diskError?.code === 'EIO') return stateError(diskError, path)
  if (cause instanceof InvalidData || corruptionCodes.test(code)) {
    return new StateCorrupt(`${path}: the state file is corrupt (${message})`, { cause })
  }
  if (/^(ENOENT|SQLITE_CANTOPEN)/.test(code) && errorOf(() => accessSync(path))?.code === 'ENOENT') {
    return new StateCorrupt(`${path}: the state file is missing`, { cause })
  }
  if (lacksDescriptors(cause) || (code === 'SQLITE_CANTOPEN' && isAccessible(path))) {
    return new DescriptorsExhausted(
      `${path}: too many files are open; close connections or raise the limit (ulimit -n)`,
      { cause },
    )
  }
  if (isOutOfSpace(cause))
    return new DiskFull(`${path}: the disk is full; free some space (${code})`, { cause })
  const problem = `${message}; check the disk, the file's permissions and the limit on open files, and start again`
  return new StorageError(`${path}: ${problem}${code && ` (${code})`}`, { cause })
}

/** SQLite does not report why an open has failed, and descriptors may be free again by now. */
function isAccessible(path: string): boolean {
  return [dirname(path), path, `${path}-wal`, `${path}-shm`].every(file => {
    const error = errorOf(() => accessSync(file, constants.R_OK | constants.W_OK))
    return error === undefined || error.code === 'ENOENT'
  })
}

/** [ST54] For repeatable work that opens connections. Errors other than a lack of descriptors pass unchanged. */
export function openingFiles<T>(path: string, work: () => T): T {
  const attempt = (): T => {
    try {
      return work()
    } catch (error) {
      throw (error as NodeJS.ErrnoException).code === 'SQLITE_CANTOPEN' ? stateError(error, path) : error
    }
  }
  return withSpareDescriptors(attempt, { keepsFilesOpen: true })
}

function errorOf(probe: () => void): NodeJS.ErrnoException | undefined {
  try {
    probe()
    return undefined
  } catch (error) {
    return error as NodeJS.ErrnoException
  }
}

export function withStateErrors<T>(path: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw stateError(error, path)
  }
}
