/** Merges journal turns into the table of rows, in key order, so that each page is read and written once for many rows. */
import type { KeyRange } from '../../actor.ts'
import type { ActorId, NodeId } from '../../address.ts'
import type { Sighting } from '../storage.ts'
import type { ActorWrites } from '../turn-writes.ts'
import type { TurnEntry } from './entry.ts'
import type { PendingRows } from './pending-rows.ts'

export interface RowWriter {
  eraseRange(actor: ActorId, range: KeyRange): void
  erase(actor: ActorId, key: string): void
  put(actor: ActorId, key: string, value: unknown): void
  see(node: NodeId, sighting: Sighting): void
}

/** Erased unless `put` is set. */
export interface MergedRow {
  readonly turn: number
  readonly actor: ActorId
  readonly key: string
  readonly put: boolean
  readonly value: unknown
}

export class JournalMerge {
  /** The last of the turns. */
  readonly last: number
  readonly #pending: PendingRows
  /** In reverse key order. */
  readonly #remaining: MergedRow[] = []

  /**
   * `turns`: in order, up to `last`, without those that have nothing pending. Erasing ranges at once is safe: earlier rows
   * in the range are no longer pending, and later ones are merged afterwards.
   */
  constructor(
    last: number,
    turns: readonly (readonly [turn: number, entry: TurnEntry])[],
    pending: PendingRows,
    rows: RowWriter,
  ) {
    this.#pending = pending
    this.last = last
    for (const [turn, entry] of turns) this.#take(turn, entry, rows)
    this.#remaining.sort((a, b) => compare(b.actor, a.actor) || compare(b.key, a.key))
  }

  get isDone(): boolean {
    return this.#remaining.length === 0
  }

  /** A row that a later turn has overwritten stays in the journal. */
  step(rows: RowWriter, maxRows: number): void {
    for (let left = maxRows; left > 0; left--) {
      const row = this.#remaining.pop()
      if (row === undefined) return
      const { turn, actor, key, put, value } = row
      if (!this.#pending.take(turn, actor, key)) continue
      if (put) rows.put(actor, key, value)
      else rows.erase(actor, key)
    }
  }

  #take(turn: number, { actors }: TurnEntry, rows: RowWriter): void {
    for (const { actor, erased, puts } of actors) {
      for (const range of this.#pending.takeRanges(turn, actor)) rows.eraseRange(actor, range)
      for (const key of erased) this.#add({ turn, actor, key, put: false, value: undefined })
      for (const [key, value] of puts) this.#add({ turn, actor, key, put: true, value })
    }
  }

  #add(row: MergedRow): void {
    if (this.#pending.of(row.actor)?.latest.get(row.key) === row.turn) this.#remaining.push(row)
  }
}

/** Writes the rows of a turn that bypasses the journal. */
export function writeDirectly(merged: ReadonlyMap<ActorId, ActorWrites>, rows: RowWriter): void {
  for (const [actor, { ranges, keys }] of merged) {
    for (const range of ranges) rows.eraseRange(actor, range)
    for (const [key, write] of keys) {
      if ('key' in write) rows.put(actor, key, write.value)
      else rows.erase(actor, key)
    }
  }
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0
}
