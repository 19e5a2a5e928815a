/**
 * Opens `node.db`: applies the settings that durability relies on, reads each of them back, and refuses foreign
 * files.
 */

import { existsSync, mkdirSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import Database from 'better-sqlite3'
import { assert } from '../../actor.ts'
import {
  clusterVersions,
  fileFormatOfVersion,
  newestClusterVersion,
  oldestClusterVersion,
} from '../../cluster-version.ts'
import { errorMessage } from '../../errors.ts'
import { corruptionRemedy } from '../../remedies.ts'
import { convertFirstFormat, firstFormat } from '../../upgrade/first-format.ts'
import { olderClusterVersions } from '../../upgrade/older-versions.ts'
import { makeRoomForStart } from '../ballast.ts'
import { rowChecksum } from '../checksum.ts'
import { lockWait_ms, tryLockDirectory } from '../directory-lock.ts'
import { setAsideOrphanedState } from '../orphaned-state.ts'
import { restrictFolder, restrictToOwner } from '../private-files.ts'
import { StorageError, StoreDamaged, StoreInUse, StoreOutdated, type StoreSpace } from '../storage.ts'
import { syncFolders } from '../sync-folders.ts'
import { inspectWal, recoverWal, sizeOf, type WalRecovery } from '../wal/recovery.ts'
import { rewriteWal } from '../wal/rewrite.ts'
import { reserveWal } from '../wal/space.ts'
import { compactIfSparse, vacuum } from './compaction.ts'
import { isSqliteError } from './error.ts'
import { largeSchema } from './large-rows.ts'

export const fileName = 'node.db'
/** The store, and what a node keeps beside it. */
const dataFiles =
  /^(node\.(db|commit|lock|log|yaml)|(map|tokens)\.json|state($|\.orphaned-)|restoring$)|\.rec$/
/** 'SYND', at a fixed place in the file's header. */
const applicationId = 0x53594e44
/** How many pages the WAL may have before a commit also moves them into the file: about 16 MB. */
export const checkpointPages = 4_096
/** The checkpoint comes with the commit that passes the mark, so the log gets a little longer. */
const walBytes = 18 << 20
const minPageBytes = 512

const inUse = 'in use by another process; stop that one first'

const schema = `
  CREATE TABLE rows (actor TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL, crc INTEGER NOT NULL,
    PRIMARY KEY (actor, key)) WITHOUT ROWID;
  CREATE TABLE meta (name TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL, crc INTEGER NOT NULL) WITHOUT ROWID;
  CREATE TABLE sightings (node TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL, crc INTEGER NOT NULL) WITHOUT ROWID;
  PRAGMA application_id = ${applicationId};
  CREATE TABLE journal (turn INTEGER NOT NULL PRIMARY KEY, entry BLOB NOT NULL, crc INTEGER NOT NULL);
  ${largeSchema}
`

export interface OpenOptions {
  /** For inspecting a node at rest: nothing can be written. */
  readonly readOnly?: boolean
  /** The largest size of the file. A commit that needs more fails as on a full disk. */
  readonly maxBytes?: number
  /** Another thread of this process has called `lockFolder`. */
  readonly isLocked?: boolean
}

export interface ClaimedFolder extends WalRecovery {
  release(): void
}

/** Creates the folder if necessary. Returns the function that releases the lock. Throws `StorageError`. */
export function lockFolder(folder: string): () => void {
  const file = join(folder, fileName)
  if (!existsSync(folder)) prepareFolder(folder, file, {})
  try {
    const release = tryLockDirectory(folder)
    if (release === undefined) throw new StoreInUse(`${file}: ${inUse} (while opening it; SQLITE_BUSY)`)
    return release
  } catch (error) {
    throw explained(error, file, 'opening it')
  }
}

/** Locks the folder, and recovers its write-ahead log. Throws `StorageError`. */
export function claimFolder(folder: string, options: OpenOptions): ClaimedFolder {
  const file = join(folder, fileName)
  if (options.readOnly) prepareFolder(folder, file, options)
  let release: (() => void) | undefined
  try {
    // A running node has a log.
    const needsLock = options.readOnly ? sizeOf(`${file}-wal`) > 0 : options.isLocked !== true
    release = needsLock ? lockFolder(folder) : () => {}
    if (!options.readOnly) {
      makeRoomForStart(folder)
      return { ...recoverWal(file), release }
    }
    // Readers share the store. SQLite's lock keeps a node from starting.
    release()
    return { ...inspectWal(file), release }
  } catch (error) {
    release?.()
    throw explained(error, file, 'opening it')
  }
}

/** A connection to the folder's `node.db`, which is created if necessary. Throws `StorageError`. */
export function openFile(folder: string, options: OpenOptions): Database.Database {
  const file = join(folder, fileName)
  prepareFolder(folder, file, options)
  let database: Database.Database | undefined
  try {
    database = connect(file, options)
    if (options.readOnly) return database
    if (renewed(file)) {
      // This connection has the old log open. Its end moves the turns into the store.
      database.close()
      database = connect(file, options)
    }
    settle(database, file)
    return database
  } catch (error) {
    database?.close()
    throw explained(error, file, 'opening it')
  }
}

/** Locks the store and applies the settings, but writes nothing into an existing one. */
function connect(file: string, options: OpenOptions): Database.Database {
  const database = new Database(file, { readonly: options.readOnly === true, timeout: lockWait_ms })
  try {
    // SQLite gives the WAL the mode of this file.
    if (!options.readOnly) restrictToOwner(file)
    // Before the first read: only then does SQLite keep the lock and need no shared memory. One process owns a folder.
    if (!options.readOnly) setAndCheck(database, file, 'locking_mode', 'exclusive')
    if (options.readOnly || !isEmpty(database)) refuseForeign(database, file, options)
    if (options.readOnly) return database
    // [ST62] It can be set only before the first write.
    if (isEmpty(database)) database.pragma('auto_vacuum = INCREMENTAL')
    setAndCheck(database, file, 'journal_mode', 'wal')
    setAndCheck(database, file, 'journal_size_limit', 2 * walBytes)
    // better-sqlite3 opens a WAL with NORMAL, which loses acknowledged commits in a power failure.
    setAndCheck(database, file, 'synchronous', 2)
    // On macOS, a plain fsync leaves the data in the drive's cache. Elsewhere these settings do nothing.
    setAndCheck(database, file, 'fullfsync', 1)
    setAndCheck(database, file, 'checkpoint_fullfsync', 1)
    setAndCheck(database, file, 'wal_autocheckpoint', checkpointPages)
    // A temporary file would need a descriptor in the middle of a commit.
    database.pragma('temp_store = MEMORY')
    if (options.maxBytes !== undefined) limitPages(database, options.maxBytes)
    return database
  } catch (error) {
    database.close()
    throw error
  }
}

/** Must come before the first write, which would follow whatever the log lacks on the disk. */
function renewed(file: string): boolean {
  try {
    return rewriteWal(file)
  } catch (cause) {
    const why = errorMessage(cause)
    throw new StorageError(
      `${file}: the turns in its write-ahead log cannot be copied (${why}), so a power failure could lose them; ` +
        'free some space, or copy the folder to another disk, and start the node there',
      { cause },
    )
  }
}

function settle(database: Database.Database, file: string): void {
  const fresh = isEmpty(database)
  // Writes even if there is nothing to create, because a store that cannot be written must be detected now.
  database
    .transaction(() => {
      if (fresh) create(database)
      const found = version(database)
      database.pragma(`user_version = ${found === firstFormat ? convertFirstFormat(database) : found}`)
    })
    .immediate()
  reserveWal(file, walBytes)
}

/** [ST40] The conversion of an older folder moves the state out of this file, and leaves most of its pages free. */
export function compact(database: Database.Database, file: string): void {
  compactIfSparse(database, spaceOf(database), file)
  reserveWal(file, walBytes)
}

/** [PG5] Leaves no deleted row in the file or its write-ahead log. Returns false for lack of space. */
export function rewrite(database: Database.Database, file: string): boolean {
  const isRewritten = vacuum(database, spaceOf(database), file)
  reserveWal(file, walBytes)
  return isRewritten
}

/** The cluster version whose format an opened store has. */
export function clusterVersionOf(database: Database.Database): number {
  const clusterVersion = versionOfFormat(version(database))
  assert(clusterVersion !== undefined, 'an opened store has a known format')
  return clusterVersion
}

export function setClusterVersion(database: Database.Database, clusterVersion: number): void {
  database.pragma(`user_version = ${fileFormatOfVersion(clusterVersion)}`)
}

/** Never goes below the file's present size. */
export function limitPages(database: Database.Database, bytes: number): void {
  database.pragma(`max_page_count = ${Math.ceil(bytes / pragmaNumber(database, 'page_size'))}`)
}

export function spaceOf(database: Database.Database): StoreSpace {
  const pageBytes = pragmaNumber(database, 'page_size')
  const spare = pragmaNumber(database, 'freelist_count')
  return {
    usedBytes: pageBytes * (pragmaNumber(database, 'page_count') - spare),
    spareBytes: pageBytes * spare,
  }
}

function setAndCheck(database: Database.Database, file: string, name: string, value: string | number): void {
  database.pragma(`${name} = ${value}`)
  const found = database.pragma(name, { simple: true })
  if (found !== value) {
    throw new StorageError(
      `${file}: SQLite did not accept ${name} = ${value} (it reports ${String(found)}); without this setting, commits are not durable`,
    )
  }
}

function pragmaNumber(database: Database.Database, name: string): number {
  return Number(database.pragma(name, { simple: true }))
}

function isEmpty(database: Database.Database): boolean {
  const tables = database.prepare<[], number>('SELECT count(*) FROM sqlite_schema').pluck().get()
  return tables === 0 && pragmaNumber(database, 'application_id') === 0
}

const emptyTable = JSON.stringify([0, 0])

function create(database: Database.Database): void {
  database.exec(schema)
  // [LV5] The node may be joining a cluster that can still roll back.
  setClusterVersion(database, oldestClusterVersion)
  const meta = database.prepare('INSERT INTO meta VALUES (?, ?, ?)')
  // Both rows exist from the start, so a missing one means damage, not a new store.
  meta.run('turn', '0', rowChecksum('meta', 'turn', '0'))
  meta.run('identity', 'null', rowChecksum('meta', 'identity', 'null'))
  meta.run('table', emptyTable, rowChecksum('meta', 'table', emptyTable))
}

function version(database: Database.Database): number {
  return pragmaNumber(database, 'user_version')
}

function refuseForeign(database: Database.Database, file: string, { readOnly }: OpenOptions): void {
  if (pragmaNumber(database, 'application_id') !== applicationId) throw notOurs(file)
  const found = version(database)
  if (versionOfFormat(found) !== undefined || (found === firstFormat && readOnly !== true)) return
  if (found === firstFormat)
    throw new StoreOutdated(`${file}: its format is version ${found}; start its node once to upgrade it`)
  throw new StoreDamaged(
    `${file}: its format is version ${found}, this program reads version ${firstFormat} and 7 to ${fileFormatOfVersion(newestClusterVersion)}; ` +
      `use the release that wrote it. If it is corrupt: ${corruptionRemedy(dirname(file))}`,
  )
}

function versionOfFormat(format: number): number | undefined {
  return [...olderClusterVersions, ...clusterVersions].find(({ file }) => file === format)?.version
}

function notOurs(file: string, cause?: unknown): StorageError {
  return new StoreDamaged(
    `${file}: not a node's store; choose another data folder. If it was one and is corrupt: ${corruptionRemedy(dirname(file))}`,
    { cause },
  )
}

function prepareFolder(folder: string, file: string, options: OpenOptions): void {
  if (options.readOnly) {
    if (!existsSync(file)) throw new StorageError(`${file}: there is no store here`)
    // Even a read-only connection deletes the write-ahead log of an empty file.
    if (sizeOf(file) < minPageBytes) throw notOurs(file)
    return
  }
  try {
    const firstMade = mkdirSync(folder, { recursive: true, mode: 0o700 })
    setAsideOrphanedState(folder)
    restrictFolder(folder, name => dataFiles.test(name))
    // SQLite syncs the files in the folder, but not the entry of a new folder in the one above it.
    if (firstMade !== undefined) syncFolders(resolve(folder), dirname(resolve(firstMade)))
  } catch (error) {
    if (error instanceof StorageError) throw error
    throw new StorageError(`${folder}: the data folder cannot be created: ${(error as Error).message}`, {
      cause: error,
    })
  }
}

/** Turns SQLite and system errors into messages that name the file and the remedy. Returns any other error unchanged. */
export function explained(error: unknown, file: string, doing: string): unknown {
  const { syscall, message } = (error ?? {}) as NodeJS.ErrnoException
  if (syscall !== undefined) {
    const remedy = 'check the disk, the permissions and the limit on open files, and start again'
    return new StorageError(`${file}: ${message} (while ${doing}); ${remedy}`, { cause: error })
  }
  if (!isSqliteError(error)) return error
  const { code } = error
  if (code.startsWith('SQLITE_NOTADB')) return notOurs(file, error)
  return new (errorClassOf(code))(`${file}: ${reason(code, error.message, file)} (while ${doing}; ${code})`, {
    cause: error,
  })
}

const busyCodes = /^SQLITE_(BUSY|LOCKED|PROTOCOL)/

function errorClassOf(code: string): typeof StorageError {
  if (busyCodes.test(code)) return StoreInUse
  return /^SQLITE_(FULL|CANTOPEN|IOERR_LOCK$)/.test(code) ? StorageError : StoreDamaged
}

function reason(code: string, message: string, file: string): string {
  if (busyCodes.test(code)) return inUse
  if (code.startsWith('SQLITE_FULL')) return 'the disk is full; free some space and start the node again'
  if (code.startsWith('SQLITE_READONLY'))
    return `it cannot be written; check its permissions. If it is corrupt: ${corruptionRemedy(dirname(file))}`
  if (code === 'SQLITE_IOERR_LOCK') return 'it cannot be locked; check that its file system is writable'
  if (code.startsWith('SQLITE_CANTOPEN'))
    return 'it cannot be opened; check that the folder exists and is writable'
  if (code.startsWith('SQLITE_CORRUPT')) {
    return `corrupt (${message}); ${corruptionRemedy(dirname(file))}`
  }
  // SQLite does not always call a damaged header corrupt.
  return `${message}. If it is corrupt: ${corruptionRemedy(dirname(file))}`
}
