/**
 * Admits the timers of a group's large rows in order, because many actors can share a date. A waiting timer holds no row.
 * Each group can always fire one timer, so that an unavailable group does not block the others.
 */

import type { HeapAllowance } from './heap-allowance.ts'
import { Semaphore, type Waiter } from './semaphore.ts'

/** The row, its draft, and the value in the commit. */
const copies = 3

interface LargeTimer {
  readonly row: string
  readonly rowBytes: number
  readonly fire: () => Promise<void>
}

export class LargeTimerQueue {
  readonly #waiting = new Map<string, Waiter<LargeTimer>>()
  readonly #semaphore: Semaphore<LargeTimer>

  /** The groups of a process share `allowance`. */
  constructor(allowance: HeapAllowance) {
    this.#semaphore = new Semaphore({
      weightOf: ({ rowBytes }) => copies * rowBytes,
      fits: bytes => this.#semaphore.holders === 0 || allowance.fits(bytes),
      onAdmitted: ({ row, fire }, bytes) => {
        this.#waiting.delete(row)
        allowance.add(bytes)
        void fire().finally(() => allowance.remove(bytes, () => this.#semaphore.release(bytes)))
      },
    })
  }

  /** A row that already waits keeps its position. */
  add(row: string, rowBytes: number, fire: () => Promise<void>): void {
    const waiter = this.#waiting.get(row)
    if (waiter === undefined) this.#waiting.set(row, this.#semaphore.enqueue({ row, rowBytes, fire }))
    else waiter.item = { row, rowBytes, fire }
    this.#semaphore.admit()
  }

  delete(row: string): void {
    this.#semaphore.cancel(this.#waiting.get(row))
    this.#waiting.delete(row)
  }
}
