/** Queues large HTTP bodies until they fit their budget. A queued body is unread, so TCP slows its client. */
import type { ByteBudget, ByteThrottle } from './byte-budget.ts'

interface Waiting {
  readonly bytes: number
  readonly due: number
  readonly enter: (isAdmitted: boolean) => void
}

export class BodyQueue {
  readonly #budget: ByteBudget
  readonly #throttle: ByteThrottle
  readonly #waitMs: number
  #waiting: Waiting[] = []
  #timer: NodeJS.Timeout | undefined

  /** After `waitMs`, a queued request is rejected. */
  constructor(budget: ByteBudget, throttle: ByteThrottle, waitMs: number) {
    this.#budget = budget
    this.#throttle = throttle
    this.#waitMs = waitMs
  }

  /** Resolves to false on timeout. Otherwise call `leave` afterwards. */
  enter(bytes: number): Promise<boolean> {
    return new Promise(enter => {
      this.#waiting.push({ bytes, due: performance.now() + this.#waitMs, enter })
      if (this.#waiting.length === 1) this.#next()
    })
  }

  leave(bytes: number): void {
    this.#budget.give(bytes)
  }

  readonly #next = (): void => {
    const now = performance.now()
    const waiting = this.#waiting
    let entered = 0
    for (const { bytes, due, enter } of waiting) {
      const isAdmitted = this.#tryReserve(bytes)
      if (!isAdmitted && due > now) break
      entered++
      enter(isAdmitted)
    }
    this.#waiting = waiting.slice(entered)
    clearTimeout(this.#timer)
    const [first] = this.#waiting
    if (first !== undefined) this.#timer = setTimeout(this.#next, first.due - now)
  }

  #tryReserve(bytes: number): boolean {
    if (!this.#throttle.take(bytes, this.#next)) return false
    const isReserved = this.#budget.take(bytes)
    if (!isReserved) this.#budget.onRelease(this.#next)
    return isReserved
  }
}
