/**
 * Reserves space for the write-ahead log. A commit that makes the file longer must also write the file system's
 * journal, and takes about twice as long as one that overwrites existing bytes. SQLite overwrites the log from its
 * start after each checkpoint. So only the first megabytes matter: those of a node that has just started, when it has
 * most to catch up with.
 */
import { closeSync, fstatSync, openSync, writeSync } from 'node:fs'
import { withSpareDescriptors } from '../descriptors.ts'
import { freeBytesAt, lowDiskBytes } from '../disk-space.ts'
import { syncDescriptor } from '../fsync.ts'

/** Linux caches a file in units as large as its first writes, and each commit then goes through a whole unit. */
const chunk = Buffer.alloc(16 << 10)

/**
 * Writes zeros behind the end of the log, which SQLite takes for frames that were never written. `file` is the open
 * store, in WAL mode. SQLite holds its locks on the store itself, so opening and closing the log beside it releases
 * none.
 */
export function reserveWal(file: string, bytes: number): void {
  const descriptor = withSpareDescriptors(() => openSync(`${file}-wal`, 'r+'))
  try {
    let size = fstatSync(descriptor).size
    // SQLite does not flush a truncation. After a power failure, the old frames must not reappear among the zeros.
    if (size === 0) syncDescriptor(descriptor)
    if (size >= bytes || freeBytesAt(file) < lowDiskBytes) return
    while (size < bytes) size += writeSync(descriptor, chunk, 0, Math.min(chunk.length, bytes - size), size)
    syncDescriptor(descriptor)
  } catch (error) {
    // The store works without the reserved space. If the disk is full, the first commit that needs more space will
    // report it.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
  } finally {
    closeSync(descriptor)
  }
}
