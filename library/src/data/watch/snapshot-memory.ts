/**
 * [OQ75] Counts the bytes of the parts that the subscriptions of a process are reading. They wait instead of ending a part
 * early, because a program may rely on the size of its first update (OQ12).
 */

import { maxSnapshotBytes } from '../groups/range.ts'

/** Identifies a subscription, and makes it ask again. */
type Wake = () => void

export class SnapshotMemory {
  /** In the order in which the parts were started. */
  readonly #parts = new Map<Wake, number>()
  #bytes = 0

  /** Whether a part of `heldBytes` may read another batch now. The oldest always may, so that each one finishes. */
  admits(wake: Wake, heldBytes: number, batchBytes: number): boolean {
    const otherBytes = this.#bytes - (this.#parts.get(wake) ?? 0)
    const [oldest = wake] = this.#parts.keys()
    const isAdmitted = oldest === wake || otherBytes + heldBytes + batchBytes <= maxSnapshotBytes() / 2
    const bytes = heldBytes + (isAdmitted ? batchBytes : 0)
    this.#parts.set(wake, bytes)
    this.#bytes = otherBytes + bytes
    return isAdmitted
  }

  release(wake: Wake): void {
    this.#bytes -= this.#parts.get(wake) ?? 0
    if (this.#parts.delete(wake)) for (const other of this.#parts.keys()) other()
  }
}
