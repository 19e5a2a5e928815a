/**
 * Rewrites the write-ahead log after an unclean exit. After a failed fsync, the page cache treats pages as written that
 * never reached the disk. Turns after such a hole would be acknowledged, and lost at the next power failure, because SQLite
 * stops at the first wrong checksum. The cause of an exit is unknown, so the log is always rewritten before the first write.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { syncDescriptor, withDescriptor, writeAndSync } from '../fsync.ts'
import { syncFolders } from '../sync-folders.ts'
import { Frames, frameHeaderBytes, headerBytes, readHeader } from './format.ts'

const chunkBytes = 1 << 20

/** A marker file: the log has lost turns, and the node has no new incarnation yet. */
export const holeOf = (file: string): string => `${file}.hole`

export function recordHole(file: string): void {
  // It is empty, so that a full disk can store it.
  writeAndSync(holeOf(file), '')
  syncFolders(dirname(file), dirname(file))
}

/**
 * Replaces the log with a copy of its complete transactions; false if there are none. This process must have locked the
 * store `file`. An open SQLite connection keeps the old log, and must be closed.
 */
export function rewriteWal(file: string): boolean {
  const log = `${file}-wal`
  rmSync(`${log}.copy`, { force: true })
  if (!existsSync(log)) return false
  return withDescriptor(log, 'r+', descriptor => {
    const { committedBytes, hasHole } = scan(descriptor)
    if (hasHole) recordHole(file)
    // Windows cannot replace a file that SQLite has open.
    const isReplaced =
      committedBytes > 0 && process.platform !== 'win32' && replace(log, descriptor, committedBytes)
    if (!isReplaced && fstatSync(descriptor).size > 0) copyPrefix(descriptor, descriptor, committedBytes)
    return committedBytes > 0
  })
}

/** False if the disk has no space for the copy. */
function replace(log: string, from: number, bytes: number): boolean {
  const { bavail, bsize } = statfsSync(log)
  if (bavail * bsize < bytes) return false
  const copy = `${log}.copy`
  let to: number | undefined
  try {
    to = openSync(copy, 'w', 0o600)
    copyPrefix(from, to, bytes)
    renameSync(copy, log)
  } catch (error) {
    rmSync(copy, { force: true })
    if (/^(ENOSPC|EDQUOT)$/.test((error as NodeJS.ErrnoException).code ?? '')) return false
    throw error
  } finally {
    if (to !== undefined) closeSync(to)
  }
  syncFolders(dirname(log), dirname(log))
  return true
}

/** Within one file, this makes the system write the same bytes again, so an interruption is safe. */
function copyPrefix(from: number, to: number, bytes: number): void {
  const chunk = Buffer.alloc(chunkBytes)
  for (let at = 0; at < bytes; ) {
    const read = readSync(from, chunk, 0, Math.min(chunkBytes, bytes - at), at)
    if (read === 0) throw new Error('another program has truncated the write-ahead log')
    at += writeSync(to, chunk, 0, read, at)
  }
  ftruncateSync(to, bytes)
  syncDescriptor(to)
}

/** Whether the log has corruption that neither a crash nor a copy of a running node explains. */
export function isCorruptWal(path: string): boolean {
  return withDescriptor(path, 'r', log => !new Frames(readHeader(log)).isLog || scan(log).hasHole)
}

function scan(log: number): { readonly committedBytes: number; readonly hasHole: boolean } {
  const frames = new Frames(readHeader(log))
  if (!frames.isLog) return { committedBytes: 0, hasHole: false }
  const chunk = Buffer.alloc(frames.bytes * Math.ceil(chunkBytes / frames.bytes))
  for (let isWhole = true; isWhole; ) {
    const read = readSync(log, chunk, 0, chunk.length, frames.offset)
    isWhole = frames.fit(chunk.subarray(0, read)) === chunk.length
  }
  return {
    committedBytes: frames.committed === 0 ? 0 : headerBytes + frames.committed * frames.bytes,
    hasHole: isContinued(log, frames.offset, frames),
  }
}

/**
 * Whether acknowledged turns follow a corrupt frame. One commit may belong to a transaction that a power failure tore, but a
 * second one starts only after the first is durable.
 */
function isContinued(log: number, corruptOffset: number, frames: Frames): boolean {
  const header = Buffer.alloc(frameHeaderBytes)
  let commits = 0
  let at = corruptOffset
  while (commits < 2 && readSync(log, header, 0, frameHeaderBytes, at) === frameHeaderBytes) {
    if (frames.isCommit(header)) commits += 1
    at += frames.bytes
  }
  return commits === 2
}
