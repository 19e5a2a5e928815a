/**
 * [ST53] Checks that the files which a store writes are still those in its folder, and saves their contents if not.
 * Commits to a deleted file succeed, and vanish with the process.
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, resolve } from 'node:path'
import Database from 'better-sqlite3'
import { withSpareDescriptors } from './descriptors.ts'
import { syncDescriptor } from './fsync.ts'
import { isSqliteError } from './sqlite/error.ts'
import { type Identity, StorageError } from './storage.ts'
import { syncFolder } from './sync-folders.ts'
import { CommitMarker, type CommitRecord, commitMarkerPath, ownerOf } from './wal/commit-marker.ts'
import { headerBytes } from './wal/format.ts'
import { applySavedWal, savedWalPath } from './wal/recovery.ts'
import { holeOf } from './wal/rewrite.ts'

/** Changes of a folder within this time may get the same timestamp. */
const timestampResolutionMs = 2_000
/** The assumed time between another program's read of the log and its deletion. */
const contentionMs = 250
const restart = 'keep other programs out of the data folder, and start again'

export class LiveFiles {
  readonly #database: Database.Database
  readonly #file: string
  readonly #folder: string
  /** Closing it releases SQLite's lock, so it is closed last. */
  readonly #store: number
  readonly #wal: number
  readonly #marker: CommitMarker
  readonly #record = {
    state: 'open' as CommitRecord['state'],
    turn: 0,
    owner: 0,
    walHeader: Buffer.alloc(headerBytes),
  }
  readonly #hadHole: boolean
  #folderChangedMs: number | undefined
  #settlesAtMs = 0
  #isSettled = false

  constructor(file: string, database: Database.Database) {
    this.#database = database
    this.#file = resolve(file)
    this.#folder = dirname(this.#file)
    this.#hadHole = existsSync(holeOf(file))
    this.#store = openSync(file, 'r')
    // Otherwise each read would change the inode, and the next fsync would have to write it.
    const isOwner = statSync(`${file}-wal`).uid === process.geteuid?.()
    this.#wal = openSync(`${file}-wal`, constants.O_RDWR | (isOwner ? constants.O_NOATIME : 0))
    this.#marker = new CommitMarker(this.#folder)
  }

  /** Records a durable turn, before it is acknowledged. */
  committed(turn: number): void {
    const record = this.#record
    readSync(this.#wal, record.walHeader, 0, headerBytes, 0)
    // A compaction leaves an empty log, but a new turn never does.
    const isOverwritten = turn > record.turn && record.walHeader[0] === 0
    record.turn = turn
    if (isOverwritten) {
      this.#closeWithoutCheckpoint()

      throw new StorageError(`${this.#file}-wal was truncated or overwritten while in use; ${restart}`)
    }
    this.#marker.write(record)
  }

  setOwner(identity: Identity | undefined, turn: number): void {
    Object.assign(this.#record, { owner: ownerOf(identity), turn })
    readSync(this.#wal, this.#record.walHeader, 0, headerBytes, 0)
    this.#marker.write(this.#record)
  }

  syncInBackground(): void {
    this.#marker.syncInBackground()
  }

  /**
   * Throws `StorageError` if a file was taken away, after saving it and closing the connection. It examines the files only
   * if the folder has changed: from Linux 6.13 on, a `stat` of the log makes the next fsync write its inode too.
   */
  check(): void {
    const changedMs = statSync(this.#folder, { throwIfNoEntry: false })?.ctimeMs
    if (changedMs === this.#folderChangedMs && this.#isSettled) return
    if (changedMs !== this.#folderChangedMs) this.#settlesAtMs = performance.now() + timestampResolutionMs
    this.#folderChangedMs = changedMs
    this.#isSettled = performance.now() > this.#settlesAtMs
    this.checkFiles()
  }

  checkFiles(): void {
    const wal = `${this.#file}-wal`
    // A process that ignores the folder lock is opening the store (ST35). Without its copy, it gives up before it writes.
    if (existsSync(`${wal}.copy`)) rmSync(`${wal}.copy`, { force: true })
    const hasStore = isAt(this.#store, this.#file)
    if (hasStore && isAt(this.#wal, wal)) return
    let outcome: string
    try {
      outcome = hasStore ? this.#saveWal() : this.#saveStore()
    } catch (error) {
      outcome = `saving it failed (${(error as Error).message}); ${restart}`
    }
    this.#database.close()
    throw new StorageError(
      `${hasStore ? wal : this.#file} was deleted, moved or replaced while in use; ${outcome}`,
    )
  }

  /** After the connection has closed. `isClean`: it had not failed. */
  close(isClean: boolean): void {
    try {
      if (isClean && !existsSync(`${this.#file}-wal`))
        this.#marker.write({ ...this.#record, state: 'closed' })
    } finally {
      this.#marker.close()
      closeSync(this.#wal)
      closeSync(this.#store)
    }
  }

  #saveWal(): string {
    const { ctimeMs, mtimeMs } = fstatSync(this.#wal)
    if (ctimeMs - mtimeMs < contentionMs) this.#marker.write({ ...this.#record, state: 'contended' })
    saveCopy(this.#wal, savedWalPath(this.#file))
    // A process that ignores the folder lock takes a log that grows during its open for a damaged one.
    if (!this.#hadHole) rmSync(holeOf(this.#file), { force: true })
    this.#closeWithoutCheckpoint()
    try {
      if (applySavedWal(this.#file, this.#record.turn)) {
        this.#marker.write(this.#record)
        checkpoint(this.#file)
      }
    } catch (error) {
      // The other program has the store open, so the next start decides.
      if (!(isSqliteError(error) && error.code.startsWith('SQLITE_BUSY'))) throw error
    }
    return `its commits were saved; ${restart}`
  }

  /**
   * A close copies the log into the store, which another program may have changed, and then deletes that program's log.
   * It does neither if a frame is unreadable.
   */
  #closeWithoutCheckpoint(): void {
    const version = this.#database.pragma('user_version', { simple: true })
    this.#database.exec(`PRAGMA wal_autocheckpoint = 0; PRAGMA user_version = ${version}`)
    ftruncateSync(this.#wal)
    this.#database.close()
  }

  #saveStore(): string {
    // This completes a file that was only moved.
    this.#database.pragma('wal_checkpoint')
    if (!isAt(this.#marker.descriptor, commitMarkerPath(this.#folder)))
      return 'so was the rest of the data folder: put it back, or restore a backup into a new data folder'
    const isReplaced = existsSync(this.#file)
    saveCopy(this.#store, isReplaced ? `${this.#file}.saved` : this.#file)
    return isReplaced
      ? `its commits were saved: rename ${this.#file}.saved to ${this.#file}, and start again`
      : `its commits were saved; ${restart}`
  }
}

function isAt(descriptor: number, path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(descriptor).ino
}

function checkpoint(file: string): void {
  const database = new Database(file, { timeout: 0 })
  try {
    database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA checkpoint_fullfsync = 1; PRAGMA wal_checkpoint')
  } finally {
    database.close()
  }
}

function saveCopy(source: number, path: string): void {
  const partial = `${path}.partial`
  const target = withSpareDescriptors(() => openSync(partial, 'w', 0o600))
  try {
    const chunk = Buffer.allocUnsafe(1 << 20)
    for (let at = 0, read = 1; read > 0; at += read) {
      read = readSync(source, chunk, 0, chunk.length, at)
      writeFileSync(target, chunk.subarray(0, read))
    }
    syncDescriptor(target)
    renameSync(partial, path)
  } finally {
    closeSync(target)
    rmSync(partial, { force: true })
  }
  syncFolder(dirname(path))
}
