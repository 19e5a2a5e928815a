/** Names, creates, recovers and deletes state files on disk. */

import {
  accessSync,
  close,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import Sqlite from 'better-sqlite3'
import type { ActorId } from '../../address.ts'
import { hasFreeDescriptors, withSpareDescriptors } from '../../storage/descriptors.ts'
import { withDescriptor, writeAndSync } from '../../storage/fsync.ts'
import { restrictToOwner } from '../../storage/private-files.ts'
import { syncFolder, syncFolders } from '../../storage/sync-folders.ts'
import { holeOf, rewriteWal } from '../../storage/wal/rewrite.ts'
import { InvalidData } from '../block.ts'
import { BlockReader } from '../block-reader.ts'
import { checkFreeList } from './pages.ts'
import { applicationId, createSchema, pageBytes, prepareConnection, readHead } from './schema.ts'
import { markerPath, readMarker } from './sync-marker.ts'

/** What can follow `.db` in the files that belong to one state file. */
const suffixes = ['', '-wal', '-shm', '-sync', '-journal', '-new', '-wal.copy', '.hole']
export const minPageCacheBytes: number = 128 << 10

export const stateFolder = (dataFolder: string): string => join(dataFolder, 'state')

/** `DATA/state/<group>.<name>.db` for a replica. Files of other actors also carry their type. */
export function stateFilePath(dataFolder: string, actor: ActorId, name: string): string {
  if (!/^[0-9a-z]+$/.test(name)) {
    throw new Error(`invalid state file name ${JSON.stringify(name)}: use digits and lowercase letters`)
  }
  return join(stateFolder(dataFolder), `${filePrefix(actor)}.${name}.db`)
}

/** Distinct for all actors, also on file systems that ignore case. */
function filePrefix(actor: ActorId): string {
  return actor
    .replace(/^learner\/(?=[^/]+$)/, '')
    .replace(/[^0-9a-z._-]/g, unit =>
      /[A-Z]/.test(unit) ? `+${unit.toLowerCase()}` : `%${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
}

/** Includes the remains of an interrupted creation or removal, so that the actor can remove them. */
export function stateFileNames(dataFolder: string, actor: ActorId): string[] {
  const folder = stateFolder(dataFolder)
  const names = new Set<string>()
  const wanted = filePrefix(actor)
  for (const entry of existsSync(folder) ? withSpareDescriptors(() => readdirSync(folder)) : []) {
    const [, prefix, name = '', suffix = ''] = /^(.*)\.([0-9a-z]+)\.db(.*)$/.exec(entry) ?? []
    if (prefix === wanted && suffixes.includes(suffix)) names.add(name)
  }
  return [...names].sort()
}

/** Atomically and durably creates an empty file in WAL mode, after deleting any previous one. */
export function createFile(path: string): void {
  const folder = resolve(dirname(path))
  const firstCreated = mkdirSync(folder, { recursive: true, mode: 0o700 })
  deleteFile(path)
  // A previous write-ahead log must not reappear beside the new file.
  syncFolders(folder, dirname(firstCreated ?? folder))
  const image = emptyImage().fill(walVersion, versionOffset, versionOffset + 2)
  writeAndSync(`${path}-new`, image)
  renameSync(`${path}-new`, path)
  syncFolder(folder)
}

export function emptyImage(pageSize: number = pageBytes): Buffer {
  const database = new Sqlite(':memory:')
  createSchema(database, pageSize)
  const image = database.serialize()
  database.close()
  return image
}

/**
 * [DF28] No connection may be open. A file system frees a file's space when its last descriptor closes, which can take
 * seconds, so that happens in the thread pool unless `waitsForSpace`.
 */
export function deleteFile(path: string, { waitsForSpace = true } = {}): void {
  for (const file of suffixes.map(suffix => path + suffix).filter(existsSync)) {
    const descriptor = waitsForSpace || !hasFreeDescriptors(1) ? undefined : openSync(file, 'r')
    try {
      rmSync(file)
    } finally {
      // A read-only descriptor of a deleted file has no data to lose.
      if (descriptor !== undefined) close(descriptor, () => {})
    }
  }
}

export function openReader(path: string): BlockReader {
  // For a missing folder, better-sqlite3 throws an error without a code.
  accessSync(path)
  // Even a read-only connection deletes the write-ahead log of an empty file.
  if (statSync(path).size < pageBytes) throw new InvalidData('it is empty or truncated')
  const database = new Sqlite(path, { readonly: true })
  try {
    prepareConnection(database, minPageCacheBytes)
    return new BlockReader(database)
  } catch (error) {
    database.close()
    throw error
  }
}

/**
 * [DF22, DF23] Opens the first connection to a file that will be written. No other may exist in this process: closing
 * a descriptor of the file would release its locks.
 */
export function recoverFile(path: string): BlockReader {
  const firstPages = readFirstPages(path)
  const isWal = versionIn(firstPages) === walVersion
  // [DF62] An interrupted copy.
  rmSync(`${path}-new`, { force: true })
  for (const suffix of suffixes) restrictToOwner(path + suffix)
  const hasCommitsInWal = rewriteWal(path)
  if (existsSync(holeOf(path))) throw new InvalidData('its write-ahead log is damaged')
  if (!isWal || existsSync(`${path}-journal`)) switchToWal(path)
  checkFreeList(path)
  const reader = openReader(path)
  try {
    const { commits } = readHead(reader.database)
    const marker = readMarker(path)
    if (marker && commits < marker.commits) throw new InvalidData('its last commits are missing')
    const copied = commitsIn(headPageIn(firstPages))
    // [DF33] A rollback is no proof of a repair: SQLite stops silently at damage in its journal.
    const mayLackPages = marker && (marker.isComplete ? copied < marker.commits : !hasCommitsInWal)
    if (mayLackPages || copied > commits || marker?.hasStaleBlocks) {
      reader.verify()
      rmSync(markerPath(path), { force: true })
    }
    return reader
  } catch (error) {
    reader.database.close()
    throw error
  }
}

/** See https://www.sqlite.org/fileformat2.html#the_database_header. */
const versionOffset = 18
const walVersion = 2
const autoVacuumOffset = 52

/** In a file that shrinks in place, page 2 is a pointer map. */
function headPageIn(firstPages: Buffer): Buffer {
  const start = (firstPages.readUInt32BE(autoVacuumOffset) === 0 ? 1 : 2) * pageBytes
  return firstPages.subarray(start, start + pageBytes)
}

/** The header and the head table, without the changes in the write-ahead log. */
function readFirstPages(path: string): Buffer {
  const pages = Buffer.alloc(3 * pageBytes)
  withDescriptor(path, 'r', descriptor => readSync(descriptor, pages))
  return pages
}

/**
 * `Head.commits` in the only cell of a page (https://www.sqlite.org/fileformat2.html#b_tree_pages). A torn page yields
 * any number, so the result can only be a reason to check the blocks.
 */
function commitsIn(page: Buffer): number {
  let lastLengthByte = page.readUInt16BE(8)
  while ((page[lastLengthByte] ?? 0) >= 0x80) lastLengthByte++
  // The rowid takes one byte. The record starts with the size of its header, and the row with its checksum.
  const record = lastLengthByte + 2
  const offset = record + (page[record] ?? 0) + 4
  return offset + 8 <= page.length ? page.readDoubleLE(offset) : 0
}

/** SQLite would report some damage to the header as a read-only file. */
function versionIn(header: Buffer): number {
  const version = header.readUInt8(versionOffset)
  const isValid =
    header.readUInt16BE(16) === pageBytes &&
    version <= walVersion &&
    header[versionOffset + 1] === version &&
    header.readUInt32BE(68) === applicationId
  if (!isValid) throw new InvalidData('its header is invalid')
  return version
}

function switchToWal(path: string): void {
  const database = new Sqlite(path, { fileMustExist: true })
  try {
    database.exec('PRAGMA synchronous = EXTRA; PRAGMA journal_mode = WAL')
  } finally {
    database.close()
  }
}
