/** Virtual time: events ordered by time, and by the order of scheduling if times are equal. */
import { type Due, DueHeap } from '../kernel/due-heap.ts'

interface Scheduled extends Due {
  readonly run: () => void
}

export class Scheduler {
  /** Milliseconds since the simulation started. */
  now = 0
  /** How many events have run so far. */
  ran = 0
  readonly #heap = new DueHeap<Scheduled>()

  /**
   * Runs `run` at the given time, or now if that has passed, after everything scheduled earlier for the same time.
   */
  at(time: number, run: () => void): void {
    if (Number.isNaN(time)) throw new RangeError('an event needs a time')
    if (time === Number.POSITIVE_INFINITY) return
    this.#heap.add({ due: 0, place: -1, order: 0, run }, Math.max(time, this.now))
  }

  after(delayMs: number, run: () => void): void {
    this.at(this.now + delayMs, run)
  }

  /** The time of the next event, or Infinity if there is none. */
  nextAt(): number {
    return this.#heap.next
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const next = this.#heap.takeDue(Number.POSITIVE_INFINITY)
    if (next === undefined) return false
    this.now = next.due
    this.ran += 1
    next.run()
    return true
  }
}
