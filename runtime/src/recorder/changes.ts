/**
 * What the last transactions changed. Their values are only referred to here, which costs next to nothing. The archiver
 * writes down those that belong to the stories that it keeps.
 */
import type { Json } from '../actor.ts'
import type { Address } from '../address.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { writeNote } from './note.ts'
import type { Numbers } from './selection.ts'

/** For some seconds under load. The next change replaces the oldest. */
const maxRecent = 1 << 15
/** A value keeps parts of its log batch in memory. Under a light load, the ring would collect those for hours. */
const maxAgeMs = 120_000
/** Of one transaction on one node. */
const maxPerTransaction = 50

export class Changes {
  // Separate lists, so that a change allocates nothing.
  readonly #at: number[] = []
  readonly #actors: Address[] = []
  readonly #transactions: string[] = []
  readonly #keys: string[] = []
  /** Null: there was none. Undefined: not known. */
  readonly #before: (Json | undefined)[] = []
  readonly #after: (Json | undefined)[] = []
  #next = 0
  /** The changes before `#next` that have not expired. */
  #count = 0

  add(
    atMs: number,
    actor: Address,
    transaction: string,
    key: string,
    before: Json | undefined,
    after: Json | undefined,
  ): void {
    const index = this.#next
    this.#next = (index + 1) % maxRecent
    if (this.#count < maxRecent) this.#count++
    this.#at[index] = atMs
    this.#actors[index] = actor
    this.#transactions[index] = transaction
    this.#keys[index] = key
    this.#before[index] = before
    this.#after[index] = after
  }

  /** Releases the changes that are too old for any trace that still waits to be archived. */
  expire(nowMs: number): void {
    for (; this.#count > 0; this.#count--) {
      const index = (this.#next - this.#count + maxRecent) % maxRecent
      if ((this.#at[index] as number) >= nowMs - maxAgeMs) return
      this.#transactions[index] = ''
      this.#keys[index] = ''
      this.#before[index] = undefined
      this.#after[index] = undefined
    }
  }

  clear(): void {
    for (const list of [this.#at, this.#actors, this.#transactions, this.#keys, this.#before, this.#after])
      list.length = 0
    this.#next = 0
    this.#count = 0
  }

  /** Writes a note `changed` for each change that these transactions have made since `fromMs`. */
  copy(transactions: Numbers, fromMs: number, target: BlockWriter): void {
    const left = new Map<string, number>()
    for (const [session, numbers] of transactions) {
      for (const number of numbers) left.set(`${session}:${number}`, maxPerTransaction)
    }
    for (const index of this.#since(fromMs)) {
      const transaction = this.#transactions[index] ?? ''
      const room = left.get(transaction) ?? 0
      if (room === 0) continue
      left.set(transaction, room - 1)
      const [before, after] = [this.#before[index], this.#after[index]]
      const attributes = {
        transaction,
        key: this.#keys[index] ?? '',
        ...(before !== undefined && { before }),
        ...(after !== undefined && { after }),
      }
      writeNote(target, 0, this.#at[index] ?? 0, this.#actors[index] ?? '', 'changed', attributes)
    }
  }

  /** The places of the changes since a moment, the oldest first. */
  #since(fromMs: number): readonly number[] {
    const size = this.#at.length
    const places: number[] = []
    for (let back = 1; back <= size; back++) {
      const index = (this.#next - back + size) % size
      if ((this.#at[index] ?? 0) < fromMs) break
      places.push(index)
    }
    return places.reverse()
  }
}
