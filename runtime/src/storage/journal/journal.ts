/**
 * Holds turns that are durable but not yet in the table of rows. A turn's rows lie all over the file, and each page
 * that they touch would have to be written, summed and moved again. So a commit is only one insertion at the end of
 * the journal. Rows that are written again or erased before they move never reach the table. All others are written
 * twice.
 *
 * When the journal exceeds its limit, each commit also moves some rows of the oldest turns, so that no commit has to
 * move many. Opening the store moves all turns.
 */
import type Database from 'better-sqlite3'
import type { ActorId, NodeId } from '../../address.ts'
import { entryChecksum } from '../checksum.ts'
import type { Sighting } from '../storage.ts'
import type { StoreLimits } from '../store-limits.ts'
import type { ActorWrites } from '../turn-writes.ts'
import { corruptEntry, missingEntry } from './corrupt-entry.ts'
import { type ActorEntry, decodeEntry, type TurnEntry } from './entry.ts'
import { JournalMerge, type MergedRow, type RowWriter, writeDirectly } from './merge.ts'
import { type PendingActor, PendingRows, type Touched } from './pending-rows.ts'

/** How much an open moves at a time: it has more time and memory than a commit. */
const moveAllBytes = 4 << 20

/** A turn that erases a range is tiny here, and may erase megabytes of the table. So few of them move together. */
const erasuresPerMove = 8

/** The latest write to a key. Without `put`, the key is erased. */
type Found = Pick<MergedRow, 'key' | 'put' | 'value'>

interface JournalTurn {
  readonly turn: number
  readonly bytes: number
}

const lowDiskJournalBytes = 1 << 20

export class Journal {
  /** [ST62] The journal then stays small, and moves in small transactions. */
  isDiskLow = false
  /** Since the open. */
  appendedBytes = 0
  readonly #file: string
  readonly #limits: StoreLimits
  readonly #statements: ReturnType<typeof prepareJournal>
  /** The latest sightings in the turns held here. */
  readonly #seen = new Map<NodeId, { readonly turn: number; readonly sighting: Sighting }>()
  #pending = new PendingRows()
  /** The turns in the journal, in order. */
  readonly #turns: JournalTurn[] = []
  #bytes = 0
  /** The oldest turns, while they are being moved. */
  #moving: JournalMerge | undefined
  #begun: number

  /**
   * Reads the stored turns, which must follow `turn`, the last one in the table. Throws `StorageError` if any are
   * damaged.
   */
  constructor(file: string, database: Database.Database, turn: number, limits: StoreLimits) {
    this.#file = file
    this.#limits = limits
    this.#begun = turn
    this.#statements = prepareJournal(database)
    this.reload(turn)
  }

  /** Forgets the effects of a transaction that was rolled back. `turn` is the last one in the table. */
  reload(turn: number): void {
    this.#seen.clear()
    this.#pending = new PendingRows()
    this.#turns.length = 0
    this.#bytes = 0
    this.#moving = undefined
    this.#begun = turn
    for (const [found, entry, crc] of this.#statements.all.iterate()) {
      const expected = (this.#turns.at(-1)?.turn ?? turn) + 1
      if (found !== expected) throw missingEntry(this.#file, expected)
      const { actors, sightings } = this.#verified(found, entry, crc)
      for (const actor of actors) this.#pending.note(found, touchedBy(actor))
      this.#keep(found, entry.byteLength, sightings)
    }
  }

  /** The sightings of peers in the turns held here. */
  sightings(): [NodeId, Sighting][] {
    return [...this.#seen].map(([node, { sighting }]) => [node, sighting])
  }

  get bytes(): number {
    return this.#bytes
  }

  get isEmpty(): boolean {
    return this.#turns.length === 0
  }

  /** The last turn held here. Undefined if all turns are in the table. */
  get lastTurn(): number | undefined {
    return this.#turns.at(-1)?.turn
  }

  /** The last turn that has begun to move. */
  get begun(): number {
    return this.#begun
  }

  /** Whether the next commit should also move rows. */
  get mustMove(): boolean {
    if (this.isDiskLow && this.#bytes > lowDiskJournalBytes) return true
    return this.#moving !== undefined || this.#bytes > this.#limits.journalBytes
  }

  /** Durable with the surrounding transaction, or at once without one. Call `noted` afterwards. */
  append(turn: number, entry: Uint8Array): void {
    this.#statements.insert.run(turn, entry, entryChecksum(turn, entry))
  }

  noted(
    turn: number,
    entry: Uint8Array,
    touched: readonly Touched[],
    sightings?: ReadonlyMap<NodeId, Sighting>,
  ): void {
    for (const one of touched) this.#pending.note(turn, one)
    this.#keep(turn, entry.byteLength, sightings ?? none)
    this.appendedBytes += entry.byteLength
  }

  /**
   * Call inside a transaction. Moves some rows. Returns the last turn that is now completely in the table, if this
   * has changed.
   */
  moveSome(rows: RowWriter): number | undefined {
    const { journalBytes, rowsPerCommit, moveBytes } = this.#limits
    let moved = this.#moveTurns(rows, moveBytes, rowsPerCommit)
    while (this.#bytes > 2 * journalBytes) {
      moved = this.#moveTurns(rows, moveBytes, Number.POSITIVE_INFINITY) ?? moved
    }
    return moved
  }

  /** Call inside a transaction. Moves whole turns: few enough for the reserved write-ahead log. */
  movePart(rows: RowWriter, isSmall = false): number | undefined {
    return this.#moveTurns(
      rows,
      isSmall || this.isDiskLow ? this.#limits.moveBytes : moveAllBytes,
      Number.POSITIVE_INFINITY,
    )
  }

  /** Call inside a transaction. Moves everything. */
  moveAll(rows: RowWriter): number | undefined {
    let moved: number | undefined
    while (!this.isEmpty) moved = this.#moveTurns(rows, moveAllBytes, Number.POSITIVE_INFINITY)
    return moved
  }

  /** Call inside a transaction. Moves everything, then writes the rows of a turn that bypasses the journal. */
  pass(turn: number, merged: ReadonlyMap<ActorId, ActorWrites>, rows: RowWriter): void {
    this.moveAll(rows)
    writeDirectly(merged, rows)
    this.#begun = turn
  }

  actors(): Iterable<ActorId> {
    return this.#pending.actors()
  }

  pendingOf(actor: ActorId): PendingActor | undefined {
    return this.#pending.of(actor)
  }

  /** Reads some keys of an actor from the turns that wrote them last. An entry without a value was erased. */
  values(actor: ActorId, keys: Iterable<readonly [key: string, turn: number]>): Map<string, Found> {
    const entries = new Map<number, ActorEntry | undefined>()
    const found = new Map<string, Found>()
    for (const [key, turn] of keys) {
      if (!entries.has(turn))
        entries.set(
          turn,
          this.#read(turn).actors.find(part => part.actor === actor),
        )
      const puts = entries.get(turn)?.puts
      found.set(key, { key, put: puts?.has(key) === true, value: puts?.get(key) })
    }
    return found
  }

  #keep(turn: number, bytes: number, sightings: ReadonlyMap<NodeId, Sighting>): void {
    this.#turns.push({ turn, bytes })
    this.#bytes += bytes
    for (const [node, sighting] of sightings) this.#seen.set(node, { turn, sighting })
  }

  #moveTurns(rows: RowWriter, bytes: number, max: number): number | undefined {
    this.#moving ??= this.#begin(bytes, rows)
    this.#begun = this.#moving.last
    this.#moving.step(rows, max)
    if (!this.#moving.isDone) return undefined
    const { last } = this.#moving
    this.#moving = undefined
    const firstRetained = this.#turns.findIndex(({ turn }) => turn > last)
    // Removes them all at once: taking the first of a hundred thousand would shift the others each time.
    const moved = this.#turns.splice(0, firstRetained < 0 ? this.#turns.length : firstRetained)
    this.#bytes -= moved.reduce((sum, { bytes }) => sum + bytes, 0)
    this.#statements.drop.run(last)
    return last
  }

  /**
   * Starts to move some of the oldest turns, at least one. Turns with no pending rows are not read, but their
   * sightings are kept.
   */
  #begin(bytes: number, rows: RowWriter): JournalMerge {
    const found: (readonly [number, TurnEntry])[] = []
    let sum = 0
    let erasures = 0
    let last = this.#begun
    for (const { turn, bytes: size } of this.#turns) {
      const isDead = this.#pending.isDead(turn)
      if (!isDead) sum += size
      if (found.length > 0 && sum > bytes) break
      last = turn
      if (isDead) continue
      const entry = this.#read(turn)
      found.push([turn, entry])
      if (entry.actors.some(({ ranges }) => ranges.length > 0) && ++erasures === erasuresPerMove) break
    }
    for (const [node, { turn, sighting }] of this.#seen) {
      if (turn > last) continue
      rows.see(node, sighting)
      this.#seen.delete(node)
    }
    return new JournalMerge(last, found, this.#pending, rows)
  }

  #read(turn: number): TurnEntry {
    const row = this.#statements.one.get(turn)
    if (row === undefined) throw missingEntry(this.#file, turn)
    return this.#verified(turn, ...row)
  }

  #verified(turn: number, entry: Uint8Array, crc: number): TurnEntry {
    const found = entry instanceof Uint8Array ? entryChecksum(turn, entry) : Number.NaN
    if (found !== crc) throw corruptEntry(this.#file, turn, entry, found ^ crc)
    return decodeEntry(entry)
  }
}

const none: ReadonlyMap<NodeId, Sighting> = new Map()

export function touchedBy({ actor, ranges, erased, puts }: ActorEntry): Touched {
  return { actor, ranges, keys: [...erased, ...puts.keys()] }
}

function prepareJournal(database: Database.Database) {
  type Row = [entry: Uint8Array, crc: number]
  return {
    insert: database.prepare<[number, Uint8Array, number]>('INSERT INTO journal VALUES (?, ?, ?)'),
    one: database.prepare<[number], Row>('SELECT entry, crc FROM journal WHERE turn = ?').raw(),
    all: database
      .prepare<[], [turn: number, ...Row]>('SELECT turn, entry, crc FROM journal ORDER BY turn')
      .raw(),
    drop: database.prepare<[number]>('DELETE FROM journal WHERE turn <= ?'),
  }
}
