/**
 * The timers of all actors of a node. A timer is armed when its turn ends, so it fires in a later turn at the
 * earliest. Cancelling a timer or setting it again disarms it at once, so that it cannot fire by its old time.
 */
import type { Cell, Timer } from './cell.ts'
import { DueHeap, isEarlier } from './due-heap.ts'

export class Timers {
  #heap = new DueHeap<Timer>()
  #pending: Timer[] = []

  get next(): number {
    return this.#heap.next
  }
  get hasPending(): boolean {
    return this.#pending.length > 0
  }
  get size(): number {
    return this.#heap.size
  }

  set(cell: Cell, name: string, delayMs: number): void {
    let timer = cell.timers.get(name)
    if (timer === undefined) {
      timer = { cell, name, delayMs, pending: false, file: undefined, due: 0, place: -1, order: 0 }
      cell.timers.set(name, timer)
    }
    this.#heap.remove(timer)
    timer.delayMs = delayMs
    timer.file = undefined
    if (!timer.pending) {
      timer.pending = true
      this.#pending.push(timer)
    }
  }

  cancel(cell: Cell, name: string): void {
    const timer = cell.timers.get(name)
    if (timer === undefined) return
    timer.pending = false
    this.#heap.remove(timer)
    cell.timers.delete(name)
  }

  /** A write to a state file has completed. Its event is due at once, before all timers. */
  complete(cell: Cell, name: string, file: string): void {
    this.cancel(cell, name)
    const timer = { cell, name, delayMs: 0, pending: false, file, due: 0, place: -1, order: 0 }
    cell.timers.set(name, timer)
    this.#heap.add(timer, Number.NEGATIVE_INFINITY)
  }

  cancelCompletions(cell: Cell, file: string): void {
    for (const timer of cell.timers.values()) if (timer.file === file) this.cancel(cell, timer.name)
  }

  /** Keeps a due timer of a paused actor until `unpark`. */
  park(timer: Timer): void {
    timer.cell.timers.set(timer.name, timer)
  }

  unpark(cell: Cell): void {
    for (const timer of cell.timers.values())
      if (timer.place < 0 && !timer.pending) this.#heap.add(timer, timer.due)
  }

  clear(cell: Cell): void {
    for (const name of cell.timers.keys()) this.cancel(cell, name)
  }

  /** The turn has ended, so its timers start to run. */
  arm(now: number): void {
    if (this.#pending.length === 0) return
    for (const timer of this.#pending) {
      if (!timer.pending) continue
      timer.pending = false
      this.#heap.add(timer, now + timer.delayMs)
    }
    this.#pending.length = 0
  }

  /**
   * Timers that are already overdue when an actor starts fire in its first turn, because messages may be waiting for
   * it.
   */
  armOverdue(cell: Cell, now: number): void {
    for (const timer of cell.timers.values()) {
      if (!timer.pending || timer.delayMs > 0) continue
      timer.pending = false
      this.#heap.add(timer, now + timer.delayMs)
    }
  }

  /** Takes the actor's own timer that was due first. */
  takeDueOf(cell: Cell, now: number): Timer | undefined {
    if (this.#heap.next > now) return undefined
    let first: Timer | undefined
    for (const timer of cell.timers.values()) {
      if (timer.place < 0 || timer.due > now) continue
      if (first === undefined || isEarlier(timer, first)) first = timer
    }
    if (first !== undefined) this.cancel(cell, first.name)
    return first
  }

  takeDue(now: number): Timer | undefined {
    const timer = this.#heap.takeDue(now)
    if (timer !== undefined) timer.cell.timers.delete(timer.name)
    return timer
  }
}
