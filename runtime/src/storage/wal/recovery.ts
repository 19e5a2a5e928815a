/** [ST50 to ST53] Examines the write-ahead log of `node.db` before SQLite applies or discards it. */

import { existsSync, renameSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import Database from 'better-sqlite3'
import { lockWait_ms } from '../directory-lock.ts'
import { withDescriptor } from '../fsync.ts'
import { isSqliteError } from '../sqlite/error.ts'
import type { Identity } from '../storage.ts'
import { syncFolder } from '../sync-folders.ts'
import { commitMarkerPath, ownerOf, readCommitMarker, type StoredCommit } from './commit-marker.ts'
import { readHeader } from './format.ts'
import { repairWal } from './repair.ts'
import { isCorruptWal } from './rewrite.ts'

export interface WalRecovery {
  readonly repairs: readonly string[]
  /**
   * Whether a store that opens at this turn lacks acknowledged turns. `copied`: it does, but the folder is a copy, and
   * may have been read before they were written.
   */
  missingTurns(turn: number, identity: Identity | undefined): 'none' | 'lost' | 'copied'
}

/** A log that may have turns which the store lacks. The next open applies or deletes it. */
export const savedWalPath = (file: string): string => `${file}-wal.saved`

export const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** Changes nothing. */
export function inspectWal(file: string): WalRecovery {
  const marker = readCommitMarker(dirname(file))
  const wal = statSync(`${file}-wal`, { throwIfNoEntry: false })
  const hasWal = wal !== undefined && wal.size > 0
  // A copy of a running node may have read the log before the marker.
  const mayBeLiveCopy =
    hasWal &&
    marker?.state === 'open' &&
    marker.isCopy &&
    wal.mtimeMs <= marker.modifiedMs &&
    !isCorruptWal(`${file}-wal`)
  return {
    repairs: [],
    missingTurns(turn, identity): 'none' | 'lost' | 'copied' {
      // A closed store needs no log.
      if (marker === undefined || (!hasWal && marker.state === 'closed')) return 'none'
      if (identity !== undefined && marker.owner !== ownerOf(identity)) return 'none'
      if (marker.state === 'contended' ? turn === marker.turn : turn >= marker.turn) return 'none'
      return mayBeLiveCopy ? 'copied' : 'lost'
    },
  }
}

/** The caller holds the folder lock, and has no connection to `file`. */
export function recoverWal(file: string): WalRecovery {
  const [wal, saved] = [`${file}-wal`, savedWalPath(file)]
  if (sizeOf(file) === 0) {
    for (const path of [commitMarkerPath(dirname(file)), saved]) rmSync(path, { force: true })
    return inspectWal(file)
  }
  if (sizeOf(wal) > 0 && isUnopenedBackup(file)) {
    renameSync(wal, `${wal}.orphaned`)
    syncFolder(dirname(file))
    return { ...inspectWal(file), repairs: [`moved ${wal} to ${wal}.orphaned, because ${file} is a backup`] }
  }
  const { missingTurns } = inspectWal(file)
  const marker = readCommitMarker(dirname(file))
  const { header, repairs = [] } = sizeOf(wal) > 0 ? repairWal(wal, marker?.walHeader) : {}
  if (marker !== undefined && existsSync(saved)) {
    if (applySavedWal(file, marker.turn)) repairs.push(`applied ${saved}`)
  } else if (marker !== undefined && header !== undefined && discardIfStale(file, header, marker)) {
    repairs.push(`discarded ${wal}, which was older than ${file}`)
  }
  return { repairs, missingTurns }
}

/** A backup is not in WAL mode (bytes 18 and 19 of its header). SQLite would still apply any log beside it. */
function isUnopenedBackup(file: string): boolean {
  return withDescriptor(file, 'r', descriptor => readHeader(descriptor).readUInt16BE(18) === 0x0101)
}

/** False if the store has reached `turn` without it. Another program has then applied the log, and may have gone on. */
export function applySavedWal(file: string, turn: number): boolean {
  const isNeeded = lastTurn(file) < turn
  if (isNeeded) renameSync(savedWalPath(file), `${file}-wal`)
  else rmSync(savedWalPath(file))
  syncFolder(dirname(file))
  return isNeeded
}

/** SQLite would copy the pages of an outdated log over newer ones. */
function discardIfStale(file: string, header: Buffer, marker: StoredCommit): boolean {
  if (marker.state !== 'closed' && header.equals(marker.walHeader)) return false
  let turnWithWal: number
  try {
    turnWithWal = lastTurn(file)
  } catch (error) {
    // The disk is too full for a reader. The open still detects a stale log.
    if (isSqliteError(error) && /^SQLITE_(FULL|IOERR_SHM)/.test(error.code)) return false
    throw error
  }
  if (turnWithWal >= marker.turn) return false
  renameSync(`${file}-wal`, savedWalPath(file))
  return !applySavedWal(file, turnWithWal + 1)
}

/** -1 if the store is corrupt. A read-only connection does not checkpoint when it closes. */
function lastTurn(file: string): number {
  const database = new Database(file, { readonly: true, timeout: lockWait_ms })
  try {
    if (database.pragma('quick_check(1)', { simple: true }) !== 'ok') return -1
    const query = "SELECT coalesce((SELECT max(turn) FROM journal), value) FROM meta WHERE name = 'turn'"
    return Number(database.prepare(query).pluck().get() ?? -1)
  } catch (error) {
    if (isSqliteError(error) && /^SQLITE_(CORRUPT|NOTADB|ERROR)/.test(error.code)) return -1
    throw error
  } finally {
    database.close()
    rmSync(`${file}-shm`, { force: true })
  }
}
