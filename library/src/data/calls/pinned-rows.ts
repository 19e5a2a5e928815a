/** [SG39] The latest known copies of some rows of which this process has no replica. They may be stale. */
import { heapSizeOf } from '@synod/actors'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import { type StoredActor, treeIn } from '../model/actors/row.ts'

interface Pin {
  count: number
  stored: StoredActor | undefined
}

export class PinnedRows {
  readonly #pins = new Map<string, Pin>()

  /** Remembers the row from its next `update`, until every returned function has been called. */
  pin(row: string): () => void {
    const pin = this.#pins.get(row) ?? { count: 0, stored: undefined }
    this.#pins.set(row, pin)
    pin.count += 1
    return () => {
      if (--pin.count === 0) this.#pins.delete(row)
    }
  }

  get(row: string): StoredActor | undefined {
    return this.#pins.get(row)?.stored
  }

  /** Ignores a row that is not pinned. A large row is forgotten. */
  update(row: string, read: () => StoredActor): void {
    const pin = this.#pins.get(row)
    if (pin === undefined) return
    const stored = read()
    pin.stored = heapSizeOf(treeIn(stored.row)) > smallRowBytes ? undefined : stored
  }
}
