/** The requests that this node sent and whose answers it awaits, with their deadlines. */
import { ChurnMap } from '../churn-map.ts'
import { type Due, DueHeap } from './due-heap.ts'
import type { Answer } from './ports.ts'

interface Pending extends Due {
  readonly number: number
  readonly done: (answer: Answer) => void
  answer: Answer
}

const timeout: Answer = Object.freeze({ outcome: 'timeout' })

export class Requests {
  #pending = new ChurnMap<number, Pending>()
  #deadlines = new DueHeap<Pending>()
  #completed: Pending[] = []
  /** The ids sent out are above this number. Inside, requests have small numbers, which a map finds quickly. */
  readonly #firstId: number
  #last = 0

  /**
   * Ids start at a random place. An answer still in flight when this node died must not be taken for the answer to a
   * request of its next life.
   */
  constructor(random: number) {
    this.#firstId = Math.floor(random * 2 ** 32) * 2 ** 20
  }

  get size(): number {
    return this.#pending.size
  }
  get next(): number {
    return this.#deadlines.next
  }
  get hasCompleted(): boolean {
    return this.#completed.length > 0
  }

  open(done: (answer: Answer) => void, deadline: number): number {
    const number = ++this.#last
    const pending: Pending = { number, done, answer: timeout, due: 0, place: -1, order: 0 }
    this.#pending.set(number, pending)
    this.#deadlines.add(pending, deadline)
    return this.#firstId + number
  }

  /** Returns false if no request awaits this answer any longer. */
  complete(id: number, answer: Answer): boolean {
    return this.#complete(this.#pending.get(id - this.#firstId), answer)
  }

  #complete(pending: Pending | undefined, answer: Answer): boolean {
    if (pending === undefined) return false
    this.#pending.delete(pending.number)
    this.#deadlines.remove(pending)
    pending.answer = answer
    this.#completed.push(pending)
    return true
  }

  /** Answers a request that was refused before it entered the table. */
  refuse(done: (answer: Answer) => void, answer: Answer): void {
    this.#completed.push({ number: 0, done, answer, due: 0, place: -1, order: 0 })
  }

  expire(now: number): void {
    for (;;) {
      const pending = this.#deadlines.takeDue(now)
      if (pending === undefined) return
      this.#complete(pending, timeout)
    }
  }

  /** Ends all requests as timeouts. Answers that were not released do not count, because they may not be durable. */
  abandon(): void {
    const all = [...this.#completed, ...this.#pending.values()]
    this.#completed = []
    this.#pending = new ChurnMap()
    this.#deadlines = new DueHeap()
    for (const { done } of all) done(timeout)
  }

  /** Hands the answers to the askers, which may ask again from within. */
  release(): void {
    if (this.#completed.length === 0) return
    const completed = this.#completed
    this.#completed = []
    for (const pending of completed) pending.done(pending.answer)
  }
}
