/**
 * Knows which rows of which turns are only in the journal. For each actor, it holds the erased ranges, and the turn
 * that last wrote each key, unless a later range erasure removed the key. The values stay in the journal.
 */
import type { KeyRange } from '../../actor.ts'
import type { ActorId } from '../../address.ts'
import { getOrCreate } from '../../lookup.ts'

export interface PendingActor {
  /** Key → the turn that wrote or erased it last. */
  readonly latest: Map<string, number>
  readonly ranges: (KeyRange & { readonly turn: number })[]
}

/** The changes of a turn to an actor's rows, without the values. Ranges come first. */
export interface Touched {
  readonly actor: ActorId
  readonly ranges: readonly KeyRange[]
  readonly keys: Iterable<string>
}

export class PendingRows {
  readonly #actors = new Map<ActorId, PendingActor>()
  /** How many keys and ranges each turn was the last to write. Turns with none are absent. */
  readonly #counts = new Map<number, number>()

  of(actor: ActorId): PendingActor | undefined {
    return this.#actors.get(actor)
  }

  actors(): Iterable<ActorId> {
    return this.#actors.keys()
  }

  note(turn: number, { actor, ranges, keys }: Touched): void {
    const pending = getOrCreate(this.#actors, actor, () => ({ latest: new Map(), ranges: [] }))
    const { latest } = pending
    let count = ranges.length
    for (const { from, to } of ranges) {
      pending.ranges.push({ from, to, turn })
      for (const [key, before] of latest) {
        if (key < from || key >= to) continue
        latest.delete(key)
        this.#forget(before)
      }
    }
    for (const key of keys) {
      const before = latest.get(key)
      latest.set(key, turn)
      if (before === turn) continue
      if (before !== undefined) this.#forget(before)
      count++
    }
    if (count > 0) this.#counts.set(turn, (this.#counts.get(turn) ?? 0) + count)
  }

  /** Whether later turns or a move have taken over everything that the turn wrote. Then it need not be read. */
  isDead(turn: number): boolean {
    return !this.#counts.has(turn)
  }

  /** Hands over the ranges of this turn, which are now applied to the table. */
  takeRanges(turn: number, actor: ActorId): readonly KeyRange[] {
    const ranges = this.#actors.get(actor)?.ranges
    const later = ranges?.findIndex(range => range.turn > turn) ?? -1
    const taken = ranges?.splice(0, later < 0 ? ranges.length : later) ?? []
    for (const range of taken) this.#forget(range.turn)
    return taken
  }

  /** Returns true if no later turn has written the key. Then its value now moves to the table. */
  take(turn: number, actor: ActorId, key: string): boolean {
    const latest = this.#actors.get(actor)?.latest
    if (latest?.get(key) !== turn) return false
    latest.delete(key)
    this.#forget(turn)
    return true
  }

  #forget(turn: number): void {
    const left = (this.#counts.get(turn) ?? 0) - 1
    if (left > 0) this.#counts.set(turn, left)
    else this.#counts.delete(turn)
  }
}
