/** Adapts the disk use of `node.db` to the free space, and maintains the ballast (ST60 to ST62). */
import { dirname } from 'node:path'
import type Database from 'better-sqlite3'
import { shrinksInPlace } from '../upgrade/vacuum-mode.ts'
import { releaseBallast, resizeBallast } from './ballast.ts'
import { freeBytesAt, isOutOfSpace, lowDiskBytes } from './disk-space.ts'
import type { Journal } from './journal/journal.ts'
import { isSparse } from './sqlite/compaction.ts'
import { checkpointPages, compact, spaceOf } from './sqlite/file.ts'

export interface ManagedStore {
  readonly file: string
  readonly database: Database.Database
  readonly journal: Journal
  /** Runs statements that write, each in its own transaction. */
  write(doing: string, work: () => void): void
  /** Merges one part of the journal into the table. */
  moveJournal(isSmall: boolean): void
}

const mb = 2 ** 20
const pageBytes = 4_096
/** The free pages that stay in the file. A busy log reuses them within seconds. */
const retainedSpareBytes = { busy: 128 * mb, idle: 4 * mb }
const lowDiskCheckpointPages = 256
/** Of the journal in one tick. An idle node still stores peer progress and clock entries. */
const maxGrowthBytes = { idle: 4 << 10, lightLoad: 64 << 10 }
const minIdleTicks = 3
const maxTickMs = 50
/** A file that cannot shrink in place is rewritten at once, which blocks the node. */
const maxRewrittenBytes = 64 * mb
/** A short-lived node on a disk with this much free space writes no ballast. */
const ampleBytes = 4_096 * mb
const ampleDelayTicks = 30

export class SpaceManager {
  readonly #store: ManagedStore
  readonly #folder: string
  #isLow = false
  #ticks = 0
  #idleTicks = 0
  #appendedBytes = 0

  constructor(store: ManagedStore) {
    this.#store = store
    this.#folder = dirname(store.file)
    this.#setLow(freeBytesAt(this.#folder) < lowDiskBytes)
  }

  /** After a write has failed for lack of space. False if another attempt is pointless. */
  reclaimSpace(attempt: number): boolean {
    this.#setLow(true)
    // A checkpoint lets SQLite reuse the write-ahead log from its start.
    if (attempt === 1 && this.#checkpoint()) return true
    if (!releaseBallast(this.#folder)) return false
    this.#checkpoint()
    return true
  }

  /** About once a second, between turns. */
  tick(stateBytes: number): void {
    const { database, journal } = this.#store
    const freeBytes = freeBytesAt(this.#folder)
    this.#setLow(freeBytes < lowDiskBytes)
    const growthBytes = journal.appendedBytes - this.#appendedBytes
    this.#idleTicks = growthBytes < maxGrowthBytes.lightLoad ? this.#idleTicks + 1 : 0
    this.#appendedBytes = journal.appendedBytes
    this.#shrink(
      this.#isLow || this.#idleTicks >= minIdleTicks,
      !this.#isLow && growthBytes > maxGrowthBytes.idle,
    )
    if (++this.#ticks > ampleDelayTicks || freeBytes < ampleBytes)
      resizeBallast(this.#folder, stateBytes + spaceOf(database).usedBytes)
  }

  #shrink(isThorough: boolean, isThrottled: boolean): void {
    const { database, journal, file } = this.#store
    const endMs = performance.now() + maxTickMs
    // Erased rows occupy the table until their turn leaves the journal.
    if (isThorough && !journal.isEmpty && spaceOf(database).usedBytes > retainedSpareBytes.idle) {
      do this.#store.moveJournal(isThrottled)
      while (!isThrottled && !journal.isEmpty && performance.now() < endMs)
    }
    if (shrinksInPlace(database)) this.#truncate(retainedSpareBytes[isThorough ? 'idle' : 'busy'])
    else if (isThorough && isSparse(spaceOf(database), maxRewrittenBytes))
      this.#store.write('compacting it', () => compact(database, file))
  }

  #truncate(retainedBytes: number): void {
    const { database } = this.#store
    const hasExcess = (): boolean => spaceOf(database).spareBytes >= retainedBytes + mb
    if (!hasExcess()) return
    const endMs = performance.now() + maxTickMs
    do
      this.#store.write('returning free space', () =>
        database.exec(`PRAGMA incremental_vacuum(${mb / pageBytes})`),
      )
    while (hasExcess() && performance.now() < endMs)
    this.#store.write('returning free space', () => this.#checkpoint())
  }

  #setLow(isLow: boolean): void {
    if (isLow === this.#isLow) return
    this.#isLow = isLow
    this.#store.journal.isDiskLow = isLow
    this.#store.database.pragma(`wal_autocheckpoint = ${isLow ? lowDiskCheckpointPages : checkpointPages}`)
  }

  #checkpoint(): boolean {
    try {
      this.#store.database.pragma('wal_checkpoint(PASSIVE)')
      return true
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
      return false
    }
  }
}
