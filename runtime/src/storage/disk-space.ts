/** The free space of a file system, and the error of a write that exceeds it. */
import { statfsSync } from 'node:fs'
import { StorageError } from './storage.ts'

/** Below this free space, the stores keep their journals and write-ahead logs small, and return all free pages. */
export const lowDiskBytes: number = 128 << 20

/** [ST61] A write was rolled back for lack of space. Unlike after other errors, the store remains usable. */
export class DiskFull extends StorageError {
  /** Set if the write was the commit of a turn. */
  repeatCommit: (() => void) | undefined
}

export function freeBytesAt(path: string): number {
  const { bavail, bsize } = statfsSync(path)
  return bavail * bsize
}

/** For errors of SQLite and of `node:fs`. A failed fsync in SQLite has another code, and must not be retried. */
export function isOutOfSpace(error: unknown): boolean {
  const { code = '', cause } = error as NodeJS.ErrnoException
  if (error instanceof StorageError) return cause !== undefined && isOutOfSpace(cause)
  return /^(SQLITE_FULL|SQLITE_IOERR_SHMSIZE|ENOSPC|EDQUOT)$/.test(code)
}
