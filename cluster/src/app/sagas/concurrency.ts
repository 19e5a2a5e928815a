/** [SG8, SG9] Limits how many tasks of a kind a process runs at once. Waiting workers are admitted in order. */

export interface Pool {
  readonly name: string
  readonly size: number
}

export interface SlotHolder {
  /** A slot was handed to this holder. */
  wake(): void
}

interface Slots {
  readonly holders: Set<SlotHolder>
  readonly queue: Set<SlotHolder>
}

/** [SG31] */
export const queueLimits = { sagas: 5_000 }

export class ConcurrencyLimiter {
  readonly #pools = new Map<string, Slots>()

  hasFreeSlot({ name, size }: Pool): boolean {
    return (this.#pools.get(name)?.holders.size ?? 0) < size
  }

  /** Whether the holder is queued, and the queue exceeds its limit. */
  isOverflow(name: string, holder: SlotHolder): boolean {
    const queue = this.#pools.get(name)?.queue
    return queue !== undefined && queue.size > queueLimits.sagas && queue.has(holder)
  }

  /** Returns whether the holder has a slot. If not, it is queued until it is woken or calls `release`. Idempotent. */
  acquire(pool: Pool, holder: SlotHolder): boolean {
    const slots = this.#pools.get(pool.name) ?? { holders: new Set(), queue: new Set() }
    this.#pools.set(pool.name, slots)
    const hasSlot = slots.holders.has(holder) || this.hasFreeSlot(pool)
    if (hasSlot) slots.queue.delete(holder)
    slots[hasSlot ? 'holders' : 'queue'].add(holder)
    return hasSlot
  }

  /** Gives up a slot, or a position in the queue. */
  release(name: string, holder: SlotHolder): void {
    const slots = this.#pools.get(name)
    slots?.queue.delete(holder)
    if (slots?.holders.delete(holder) !== true) return
    const [next] = slots.queue
    if (next === undefined) return
    slots.queue.delete(next)
    slots.holders.add(next)
    next.wake()
  }
}
