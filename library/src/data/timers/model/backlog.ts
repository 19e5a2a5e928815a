/** [WT21, WT22] Tracks the missed runs of one actor, and classifies its due timers for a call that overtakes them. */
import type { ClusterTime } from '../../model/environment.ts'
import { type DateTimer, dueTimers, effectiveMs, type Scheduled, timerIn } from './timers.ts'

/** A date recurs once it has had this many values. A handler that extends a deadline once does not make it recur. */
const minRecurringDates = 3

export class Backlog {
  /** When a call first met the backlog, by the clock of this process. */
  readonly sinceMs: number
  /** The timers that have a handler in this process. */
  readonly #defined: readonly string[]
  /** For each date that handlers have moved, its first few values. */
  readonly #movedDates = new Map<string, Set<number>>()
  /** The date of the oldest missed run, at the first and at the latest observation. */
  #firstMs: number = Number.POSITIVE_INFINITY
  #reachedMs: number = Number.POSITIVE_INFINITY
  /** The wall clock at the latest observation. */
  #observedMs: number = Number.NEGATIVE_INFINITY
  #hasRecurringTimer = false

  constructor(defined: readonly string[], sinceMs: number) {
    this.#defined = defined
    this.sinceMs = sinceMs
  }

  /** Records a pass that has left runs behind. No method may have run between the two rows. */
  observe(before: Scheduled | undefined, after: Scheduled | undefined, now: ClusterTime): void {
    for (const [name, { atMs, schedule }] of Object.entries(after?.dates ?? {})) {
      if (schedule !== undefined || before?.dates?.[name]?.atMs === atMs) continue
      const dates = this.#movedDates.get(name) ?? new Set([before?.dates?.[name]?.atMs ?? atMs])
      if (dates.size < minRecurringDates) this.#movedDates.set(name, dates.add(atMs))
    }
    this.#reachedMs = Math.min(...this.#dates(after).map(({ atMs }) => atMs))
    this.#firstMs = Math.min(this.#firstMs, this.#reachedMs, ...this.#dates(before).map(({ atMs }) => atMs))
    this.#observedMs = now.wallMs
    this.#hasRecurringTimer = dueTimers(after, () => now).some(name => this.recurs(after, name))
  }

  /** Whether the row still has a run that was due at the latest observation. Otherwise this backlog has ended. */
  continuesIn(row: Scheduled | undefined): boolean {
    return this.#oldestMs(row) <= this.#observedMs
  }

  /** The fraction that has fired since `sinceMs`. It is unknown unless a timer recurs. */
  get progress(): number | undefined {
    if (!this.#hasRecurringTimer) return undefined
    return (this.#reachedMs - this.#firstMs) / Math.max(1, this.#observedMs - this.#firstMs)
  }

  /** Whether the timer can have any number of missed runs. */
  recurs(row: Scheduled | undefined, name: string): boolean {
    const timer = timerIn(row, name)
    if (typeof timer !== 'object' || !this.#defined.includes(name)) return false
    if (timer.schedule !== undefined) return timer.schedule.missed === 'all'
    return this.#movedDates.get(name)?.size === minRecurringDates
  }

  /**
   * Returns the due timers that a call may overtake, or undefined if the call must wait. The other due timers are not
   * part of the backlog, and fire before the call. `cancelled` lists the timers that the call removes.
   */
  overtakable(
    row: Scheduled | undefined,
    now: ClusterTime,
    cancelled: readonly string[],
  ): string[] | undefined {
    const due = dueTimers(row, () => now).filter(
      name => this.#defined.includes(name) && !cancelled.includes(name),
    )
    if (!due.some(name => this.recurs(row, name))) return undefined
    const oldestMs = this.#oldestMs(row)
    const names: string[] = []
    for (const name of due) {
      const timer = timerIn(row, name)
      if (typeof timer !== 'object') continue
      // A date that was set after the oldest run came due stems from a call that has overtaken that run.
      if (timer.setMs !== undefined && timer.setMs > oldestMs) continue
      if (timer.schedule === undefined && !this.recurs(row, name)) return undefined
      names.push(name)
    }
    return names
  }

  #oldestMs(row: Scheduled | undefined): number {
    return Math.min(...this.#dates(row).map(effectiveMs))
  }

  /** Omits `'once'` and `'skip'` schedules, whose stored date stays old until the end of a backlog (WT17). */
  #dates(row: Scheduled | undefined): DateTimer[] {
    return this.#defined
      .map(name => timerIn(row, name))
      .filter(timer => typeof timer === 'object')
      .filter(({ schedule }) => schedule === undefined || schedule.missed === 'all')
  }
}
