/** [ST40] Returns the free pages of `node.db` to the file system, such as those of the state that an upgrade has moved out. */
import type Database from 'better-sqlite3'
import { freeBytesAt } from '../disk-space.ts'
import type { StoreSpace } from '../storage.ts'
import { isSqliteError } from './error.ts'

const minSpareBytes = 64 << 20
/** The live pages are copied through memory, and delay the start. */
const maxUsedBytes = 256 << 20

export function isSparse({ usedBytes, spareBytes }: StoreSpace, maxBytes: number = maxUsedBytes): boolean {
  return spareBytes >= Math.max(minSpareBytes, usedBytes) && usedBytes <= maxBytes
}

export function compactIfSparse(
  database: Database.Database,
  space: StoreSpace,
  file: string = database.name,
): void {
  if (isSparse(space)) vacuum(database, space, file)
}

/**
 * Rewrites every page, and empties the write-ahead log. It is one transaction, so a crash leaves either the old or the new
 * layout. Returns false if the live pages do not fit in memory or on the disk.
 */
export function vacuum(database: Database.Database, { usedBytes }: StoreSpace, file: string): boolean {
  if (usedBytes > maxUsedBytes || freeBytesAt(file) < 2 * usedBytes) return false
  // A temporary file would put the data outside the data folder.
  database.pragma('temp_store = MEMORY')
  try {
    // From now on, the file shrinks in place (ST62).
    database.exec('PRAGMA auto_vacuum = INCREMENTAL; VACUUM')
    database.pragma('wal_checkpoint(TRUNCATE)')
    return true
  } catch (error) {
    // The store is unchanged and usable, and the next open tries again.
    if (!(isSqliteError(error) && error.code === 'SQLITE_FULL')) throw error
    return false
  }
}
