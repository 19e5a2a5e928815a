/** [OQ73] Counts the heap of the rows that one attempt of a transaction has loaded. */

import { heapSizeOf } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { rangeError } from '@synod/runtime/protocol'
import { growthOnDecoding } from '../model/actors/row-encoding.ts'

const maxBytes = oldLimitBytes() / 4

export class HeldRows {
  readonly #sizes = new Map<string, number>()
  #bytes = 0

  /** Returns the size of the row. Throws a `RangeError` above the limit. */
  add(row: string, found: Found | undefined): number {
    let size = this.#sizes.get(row)
    if (size === undefined && found !== undefined) {
      size = heapSizeOf(found.value) + growthOnDecoding(found.value)
      this.#sizes.set(row, size)
      this.#bytes += size
    }
    this.requireCapacity()
    return size ?? 0
  }

  /** Call it before loading a row, because the replica caches all that one turn has loaded. */
  requireCapacity(): void {
    if (this.#bytes <= maxBytes) return
    throw rangeError(
      `the actors that this transaction reads take more than ${maxBytes >> 20} MiB of memory: use several transactions, or raise the heap limit`,
    )
  }
}
