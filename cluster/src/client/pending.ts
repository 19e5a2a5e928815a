/** The unanswered calls of a connection, each until its deadline. */
import { ChurnMap } from '@synod/runtime/protocol'
import type { WebSocket } from 'ws'
import type { Numbered, Request } from './request.ts'

/**
 * `resent`: the request was sent more than once. The answer is only about the last time, and says nothing about the
 * effects of earlier ones.
 */
export type Done = (answer: unknown, resent: boolean) => void

export interface Waiting extends Numbered {
  readonly done: Done
  due: number
  /** [CN31] `due` may be postponed until then. */
  readonly latestDue: number
  /** How often the request was sent, the socket it was last sent over, and its place there (`InFlight`). */
  sends: number
  over: WebSocket | undefined
  place: number
}

/** Numbers begin again here, because a frame has four bytes for each. No call stays open for so many others. */
export const numbersEnd = 2 ** 30

export class Pending {
  readonly #waiting = new ChurnMap<number, Waiting>()
  readonly #overdue: (number: number) => void
  #next: number
  /** One timer for all calls. It is set again when a call is due earlier, and after it has fired. */
  #timer: NodeJS.Timeout | undefined
  #firesAt = Number.POSITIVE_INFINITY

  /** `overdue` is called for each call whose deadline has passed, and must take it or postpone its `due`. */
  constructor(overdue: (number: number) => void, first = 0) {
    this.#next = first
    this.#overdue = overdue
  }

  get size(): number {
    return this.#waiting.size
  }

  add(request: Request, done: Done, due: number, nodeDue: number, sends = 0, latestDue = due): number {
    const number = this.#next
    this.#next = (number + 1) % numbersEnd
    this.#waiting.set(number, {
      number,
      request,
      nodeDue,
      done,
      due,
      latestDue,
      sends,
      over: undefined,
      place: 0,
    })
    this.#fireAt(due)
    return number
  }

  get(number: number): Waiting | undefined {
    return this.#waiting.get(number)
  }

  take(number: number): Waiting | undefined {
    const waiting = this.#waiting.get(number)
    this.#waiting.delete(number)
    return waiting
  }

  /** In the order in which the calls came. */
  numbers(): number[] {
    return [...this.#waiting.keys()]
  }

  stop(): void {
    clearTimeout(this.#timer)
  }

  #fireAt(due: number): void {
    if (due >= this.#firesAt) return
    clearTimeout(this.#timer)
    this.#firesAt = due
    // Timers fire before sockets are read, so this lets an answer that has already arrived still count.
    const fire = () => setImmediate(() => this.#fire())
    this.#timer = setTimeout(fire, Math.max(0, due - performance.now()))
  }

  #fire(): void {
    const now = performance.now()
    this.#firesAt = Number.POSITIVE_INFINITY
    let earliest = Number.POSITIVE_INFINITY
    for (const [number, waiting] of this.#waiting) {
      if (waiting.due <= now) this.#overdue(number)
      if (waiting.due > now) earliest = Math.min(earliest, waiting.due)
    }
    this.#fireAt(earliest)
  }
}
