/**
 * Lets large bodies and answers of HTTP continue in order of arrival, when there is room for them (gateway/SPEC.md, GW23).
 * A waiting body is not read yet, so the kernel slows its client down.
 */
import type { Pace, Room } from './byte-budget.ts'

interface Waiting {
  readonly bytes: number
  readonly due: number
  readonly enter: (hasRoom: boolean) => void
}

export class Gate {
  readonly #room: Room
  readonly #pace: Pace
  readonly #waitMs: number
  #waiting: Waiting[] = []
  #timer: NodeJS.Timeout | undefined

  /** After `waitMs`, a client is told to try again. */
  constructor(room: Room, pace: Pace, waitMs: number) {
    this.#room = room
    this.#pace = pace
    this.#waitMs = waitMs
  }

  /** Resolves to false if there was no room in time. Otherwise call `leave` afterwards. */
  enter(bytes: number): Promise<boolean> {
    return new Promise(enter => {
      this.#waiting.push({ bytes, due: performance.now() + this.#waitMs, enter })
      if (this.#waiting.length === 1) this.#next()
    })
  }

  leave(bytes: number): void {
    this.#room.give(bytes)
  }

  readonly #next = (): void => {
    const now = performance.now()
    const waiting = this.#waiting
    let entered = 0
    for (const { bytes, due, enter } of waiting) {
      const hasRoom = this.#isFree(bytes)
      if (!hasRoom && due > now) break
      entered++
      enter(hasRoom)
    }
    this.#waiting = waiting.slice(entered)
    clearTimeout(this.#timer)
    const [first] = this.#waiting
    if (first !== undefined) this.#timer = setTimeout(this.#next, first.due - now)
  }

  #isFree(bytes: number): boolean {
    if (!this.#pace.take(bytes, this.#next)) return false
    const isFree = this.#room.take(bytes)
    if (!isFree) this.#room.whenGiven(this.#next)
    return isFree
  }
}
