/**
 * Excludes other processes from a data folder before its store is open. The store's own lock comes too late for a
 * startup, which may first delete an unused store or a staged backup.
 */
import { join } from 'node:path'
import Database from 'better-sqlite3'
import { restrictToOwner } from './private-files.ts'
import { isSqliteError } from './sqlite-error.ts'
import { explained, lockWait_ms } from './sqlite-file.ts'

/**
 * Returns the function that releases the lock, or undefined if another process or thread holds it. The file stays
 * empty, and the operating system releases the lock when its holder dies. Throws `StorageError`.
 */
export function tryLockFolder(folder: string): (() => void) | undefined {
  const file = join(folder, 'node.lock')
  let database: Database.Database | undefined
  try {
    database = new Database(file, { timeout: lockWait_ms })
    restrictToOwner(file)
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE')
    return () => void database?.close()
  } catch (error) {
    database?.close()
    if (isSqliteError(error) && error.code.startsWith('SQLITE_BUSY')) return undefined
    throw explained(error, file, 'locking it')
  }
}
