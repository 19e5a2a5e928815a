/**
 * Excludes other processes from a data folder before its store is open. The store's own lock comes too late for a
 * startup, which may first delete an unused store or a staged backup.
 */
import { join } from 'node:path'
import Database from 'better-sqlite3'
import { type AlignedInterval, alignedInterval } from '../aligned-interval.ts'
import { makeRoomForStart } from './ballast.ts'
import { lockWait_ms, tryLockDirectory } from './directory-lock.ts'
import { restrictToOwner } from './private-files.ts'
import { isSqliteError } from './sqlite/error.ts'
import { explained } from './sqlite/file.ts'

const renewalMs = 1_000

/**
 * Returns the function that releases the lock, or undefined if another process or thread holds it. The operating system
 * releases the lock when its holder dies. Throws `StorageError`.
 */
export function tryLockFolder(folder: string): (() => void) | undefined {
  const file = join(folder, 'node.lock')
  let unlockDirectory: (() => void) | undefined
  let database: Database.Database | undefined
  let timer: AlignedInterval | undefined
  const release = (): void => {
    timer?.stop()
    database?.close()
    unlockDirectory?.()
  }
  try {
    unlockDirectory = tryLockDirectory(folder)
    if (unlockDirectory === undefined) return undefined
    makeRoomForStart(folder)
    // SQLite's lock on this empty file reaches where that of the directory does not: Windows, and other hosts.
    database = new Database(file, { timeout: lockWait_ms })
    restrictToOwner(file)
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE; PRAGMA busy_timeout = 0')
    timer = alignedInterval(renew.bind(undefined, database), renewalMs)
    return release
  } catch (error) {
    release()
    if (isSqliteError(error) && error.code.startsWith('SQLITE_BUSY')) return undefined
    throw explained(error, file, 'locking it')
  }
}

/** Takes the POSIX lock again, in case the application has read the file. */
function renew(database: Database.Database): void {
  try {
    database.exec(database.inTransaction ? 'ROLLBACK; BEGIN IMMEDIATE' : 'BEGIN IMMEDIATE')
  } catch (error) {
    // The file is gone, or another process has locked it. If that affects the store, the store stops (ST53).
    if (!isSqliteError(error)) throw error
  }
}
