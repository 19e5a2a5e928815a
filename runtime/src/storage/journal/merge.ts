/**
 * Moves some turns from the journal into the table of rows. All their rows are moved together and sorted, so that a
 * page of the table is found, changed and written once for many rows.
 */
import type { KeyRange } from '../../actor.ts'
import type { ActorId, NodeId } from '../../address.ts'
import type { Sighting } from '../storage.ts'
import type { ActorWrites } from '../turn-writes.ts'
import type { TurnEntry } from './entry.ts'
import type { PendingRows } from './pending-rows.ts'

/** The destination of the rows. */
export interface RowWriter {
  eraseRange(actor: ActorId, range: KeyRange): void
  erase(actor: ActorId, key: string): void
  put(actor: ActorId, key: string, value: unknown): void
  see(node: NodeId, sighting: Sighting): void
}

/** One row to move. Without a value, it is erased. */
export interface Move {
  readonly turn: number
  readonly actor: ActorId
  readonly key: string
  readonly put: boolean
  readonly value: unknown
}

export class Moving {
  /** The last of the turns. */
  readonly last: number
  readonly #pending: PendingRows
  /** In reverse order: the next row to move is the last. */
  readonly #left: Move[] = []

  /**
   * `turns`: in order, up to `last`. Turns with nothing left to move are omitted. Ranges are erased at once. This is
   * safe: rows that a turn put into the range before erasing it are no longer pending, and rows put there afterwards
   * are moved later.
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
    this.#left.sort((a, b) => compare(b.actor, a.actor) || compare(b.key, a.key))
  }

  get isDone(): boolean {
    return this.#left.length === 0
  }

  /** Moves at most `most` rows. A row that a later turn has written again stays in the journal. */
  some(rows: RowWriter, most: number): void {
    for (let left = most; left > 0; left--) {
      const move = this.#left.pop()
      if (move === undefined) return
      const { turn, actor, key, put, value } = move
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

  #add(move: Move): void {
    if (this.#pending.of(move.actor)?.latest.get(move.key) === move.turn) this.#left.push(move)
  }
}

/** Writes the rows of a turn that bypasses the journal. */
export function writeStraight(merged: ReadonlyMap<ActorId, ActorWrites>, rows: RowWriter): void {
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
