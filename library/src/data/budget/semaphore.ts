/**
 * The weighted semaphore behind the library's concurrency and memory limits. An item holds a weight, such as its estimated
 * heap size, from `acquire` until `release`. Items that do not fit wait in order of their rank, and then of their arrival.
 * The first waiter blocks the others, so that light items cannot starve a heavy one.
 *
 * The capacity is a function, because most limits depend on the heap or on other semaphores. If it grows for such a reason,
 * the owner calls `admit`. The semaphore has no clock and no promises.
 */
import { type Due, DueHeap } from '@synod/runtime/host'

export interface SemaphorePolicy<Item> {
  /** Evaluated when the item is first in line. Default: 1. */
  weightOf?(item: Item): number
  fits(weight: number): boolean
  /** A waiting item now holds this weight. */
  onAdmitted(item: Item, weight: number): void
}

export interface Waiter<Item> extends Due {
  item: Item
}

export class Semaphore<Item> {
  /** The number of items that hold a weight, and the sum of their weights. */
  holders = 0
  weight = 0
  waiting = 0
  readonly #policy: SemaphorePolicy<Item>
  readonly #waiters = new DueHeap<Waiter<Item>>()

  constructor(policy: SemaphorePolicy<Item>) {
    this.#policy = policy
  }

  /** Fails if the weight does not fit, or if other items are waiting. */
  tryAcquire(weight = 1): boolean {
    if (this.waiting > 0 || !this.#policy.fits(weight)) return false
    this.holders += 1
    this.weight += weight
    return true
  }

  /** Ignores the capacity and the waiters. */
  acquire(weight = 1): void {
    this.holders += 1
    this.weight += weight
  }

  release(weight = 1): void {
    this.holders -= 1
    this.weight -= weight
    if (this.waiting > 0) this.admit()
  }

  /** The item waits at least until the next `release` or `admit`. */
  enqueue(item: Item, rank = 0): Waiter<Item> {
    const waiter: Waiter<Item> = { item, due: rank, place: -1, order: 0 }
    this.#waiters.add(waiter, rank)
    this.waiting += 1
    return waiter
  }

  /** Has no effect if the item has been admitted. */
  cancel(waiter: Waiter<Item> | undefined): void {
    if (waiter !== undefined) this.#waiters.remove(waiter)
    this.waiting = this.#waiters.size
  }

  /** Admits waiters while they fit. To overcommit, pass a more generous test than that of the policy. */
  admit(fits: (weight: number) => boolean = this.#policy.fits): void {
    for (let first = this.#waiters.first; first !== undefined; first = this.#waiters.first) {
      const weight = this.#policy.weightOf?.(first.item) ?? 1
      if (!fits(weight)) return
      this.cancel(first)
      this.acquire(weight)
      this.#policy.onAdmitted(first.item, weight)
    }
  }

  /** Removes and returns the first waiter, if its rank is below this one. */
  takeBelow(rank: number): Item | undefined {
    const { first } = this.#waiters
    if (first === undefined || first.due >= rank) return undefined
    this.cancel(first)
    return first.item
  }
}
