/** Numbers the transactions of a client. So each happens once, however often it is sent. */
import type { TxId } from '@synod/actors'

export class Session {
  readonly name: string
  readonly #open = new Set<number>()
  #sequence = 0
  /** All numbers below it have ended. A search for the first of a set would pass all that were deleted before it. */
  #firstIncomplete = 1

  constructor(name: string) {
    this.name = name
  }

  /** The lowest number without an answer. The cluster may forget the answers below it. */
  get firstIncomplete(): number {
    return this.#firstIncomplete
  }

  /** The number counts only once it is used. */
  next(): TxId {
    return { session: this.name, sequence: this.#sequence + 1 }
  }

  begin({ sequence }: TxId): void {
    this.#sequence = sequence
    this.#open.add(sequence)
  }

  end({ sequence }: TxId): void {
    this.#open.delete(sequence)
    while (this.#firstIncomplete <= this.#sequence && !this.#open.has(this.#firstIncomplete))
      this.#firstIncomplete++
  }
}
