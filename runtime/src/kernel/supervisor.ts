/**
 * Decides the fate of an actor that throws. The actor is rebuilt from its rows after a pause that doubles each time.
 * If it keeps failing, its whole group is rebuilt. If that does not help, the group is stopped. If the node is
 * useless without it, the node ends. The event that caused the error is lost; all other waiting events keep waiting.
 */
import type { Cell } from './cell.ts'
import { DueHeap } from './due-heap.ts'
import type { Escalation } from './ports.ts'

const firstPauseMs = 100
const maxShortagePauseMs = 3_200
const windowMs = 60_000
/** More failures than this within the window escalate. */
const tolerated = 5

const groupPauseMs = 1_000
const groupWindowMs = 600_000
/** How often a group is rebuilt within its window before it is stopped. */
const groupRestarts = 2

export class Supervisor {
  #restarts = new DueHeap<Cell['restart']>()
  /** The times at which each group was rebuilt, and at which groups were stopped, within the window of groups. */
  readonly #rebuilt = new Map<string, number[]>()
  #stopped: number[] = []
  /** The times at which each actor lacked file descriptors, within the window. */
  readonly #shortages = new WeakMap<Cell, number[]>()

  get next(): number {
    return this.#restarts.next
  }

  /** Whether an actor is to start in the next turn. */
  get startsSoon(): boolean {
    return this.#restarts.next === Number.NEGATIVE_INFINITY
  }

  /** Decides whether the actor is rebuilt alone or the failure escalates. */
  failed(cell: Cell, error: Error, now: number): 'backOff' | 'escalate' {
    cell.lastError = error
    cell.restarts++
    cell.failures = [...within(cell.failures, windowMs, now), now]
    if (cell.failures.length > tolerated) return 'escalate'
    this.#restarts.add(cell.restart, now + firstPauseMs * 2 ** (cell.failures.length - 1))
    return 'backOff'
  }

  /** Counts a corrupt state file. False if restarts evidently do not repair it. */
  toleratesCorruption(cell: Cell, now: number): boolean {
    cell.corruptions = [...within(cell.corruptions, windowMs, now), now]
    return cell.corruptions.length <= tolerated
  }

  /** [KN55] Restarts an actor that lacked file descriptors. This never escalates. */
  afterShortage(cell: Cell, now: number): void {
    const earlier = within(this.#shortages.get(cell) ?? [], windowMs, now)
    this.#shortages.set(cell, [...earlier, now])
    this.#restarts.remove(cell.restart)
    this.#restarts.add(cell.restart, now + Math.min(firstPauseMs * 2 ** earlier.length, maxShortagePauseMs))
  }

  /** Decides the consequence when an actor of this group, or of none, has failed too often. */
  escalate(group: string | undefined, now: number, mayStop: number): Escalation {
    if (group === undefined) return 'nodeEnds'
    const rebuilt = within(this.#rebuilt.get(group) ?? [], groupWindowMs, now)
    if (rebuilt.length < groupRestarts) {
      this.#rebuilt.set(group, [...rebuilt, now])
      return 'groupRestarted'
    }
    this.#rebuilt.delete(group)
    this.#stopped = [...within(this.#stopped, groupWindowMs, now), now]
    return this.#stopped.length > mayStop ? 'nodeEnds' : 'groupStopped'
  }

  /** Restarts an actor together with its group. Its earlier failures are forgiven. */
  withGroup(cell: Cell, now: number): void {
    cell.failures = []
    this.#restarts.remove(cell.restart)
    this.#restarts.add(cell.restart, now + groupPauseMs)
  }

  /** Starts an actor in the next turn. */
  soon(cell: Cell): void {
    this.#restarts.add(cell.restart, Number.NEGATIVE_INFINITY)
  }

  stopped(cell: Cell): void {
    this.#restarts.remove(cell.restart)
  }

  takeDue(now: number): Cell | undefined {
    return this.#restarts.takeDue(now)?.cell
  }
}

function within(times: readonly number[], windowMs: number, now: number): number[] {
  return times.filter(at => at > now - windowMs)
}
