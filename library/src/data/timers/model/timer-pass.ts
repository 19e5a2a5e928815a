/** [WT15 to WT19] Decides which due timers of an actor fire in one commit, and in which order. */
import type { AppendTotals } from '../../collections/model/method-changes.ts'
import type { TimerFailure } from '../../model/actors/draft-timers.ts'
import type { ClusterTime } from '../../model/environment.ts'
import { isOutboxBusy, maxChainLength } from './agenda.ts'
import { advance, countOccurrences, latestOccurrence, type ScheduleStep } from './cron.ts'
import { type DateTimer, dueTimers, effectiveMs, overdueMs, type Scheduled, timerIn } from './timers.ts'

export const dropReasons = ['coalesced', 'skipped', 'cancelled'] as const

/** [WT19] Runs of a timer that were due, and will never fire. */
export interface DroppedRuns {
  readonly timer: string
  readonly reason: (typeof dropReasons)[number]
  readonly count: number
  /** The scheduled time of the first one, in Unix milliseconds. Undefined for a delay. */
  readonly sinceMs: number | undefined
}

export interface TimerPassPorts {
  /** The library's own timers fire at most once per commit. */
  readonly isInternal: boolean
  now(): ClusterTime
  row(): Scheduled | undefined
  defines(timer: string): boolean
  /** Runs the handler atomically. `step` is given for a schedule. */
  fire(timer: string, step: ScheduleStep | undefined, appended: AppendTotals): void
  drop(runs: DroppedRuns): void
  /** Returns a function that undoes the later calls of `fire` and `drop`. */
  checkpoint(): () => void
}

type Timer = number | DateTimer

interface Due {
  readonly name: string
  readonly timer: Timer
  /** Of the run that fires next. */
  readonly lateMs: number
}

/** Every timer may fire once in a pass. These limit the repeats, and the entries that they may add to a caller's commit. */
const repeatLimits = { runs: 250, ms: 20, sharedEntries: 10 } as const

export class TimerPass {
  readonly failures: TimerFailure[] = []
  readonly #ports: TimerPassPorts
  /** Timers that come due later are left to the next pass. */
  readonly #start: ClusterTime
  readonly #initial: Scheduled | undefined
  readonly #fired = new Set<string>()
  readonly #appended: AppendTotals = { entries: 0, bytes: 0 }
  readonly #latest = new Map<DateTimer, number>()
  #left: readonly Due[] = []
  #isBehind = false

  constructor(ports: TimerPassPorts) {
    this.#ports = ports
    this.#start = ports.now()
    this.#initial = ports.row()
  }

  /** [WT18] Whether the runs so far must be committed, and another pass must follow, before a method runs. */
  get isBehind(): boolean {
    return this.#isBehind
  }

  /** [WT23] The due timers that can have any number of missed runs, or that have failed. */
  get recurring(): string[] {
    const recurs = ({ name, timer }: Due): boolean =>
      this.#fired.has(name) ||
      this.failures.some(one => one.timer === name) ||
      (typeof timer === 'object' && timer.schedule?.missed === 'all')
    return this.#left.filter(recurs).map(({ name }) => name)
  }

  /** `continues`: past a timer that throws. */
  run(continues: boolean): void {
    for (let repeats = 0; ; ) {
      this.#left = this.#due()
      const next = this.#left.find(({ name }) => this.#canFire(name))
      if (next === undefined || (this.failures.length > 0 && !continues)) return
      if (this.#fired.has(next.name)) {
        const isFull = ++repeats > repeatLimits.runs || this.#isExhausted
        this.#isBehind =
          (isFull || this.#appended.entries >= repeatLimits.sharedEntries) &&
          this.#left.some(({ name, timer }) => this.#canFire(name) && !mayBeLoop(timer))
        if (isFull) return
      }
      this.#fire(next, this.#start.wallMs)
    }
  }

  /** [WT19] Call it after a method, which may have removed timers that could not fire. */
  dropCancelled(before: Scheduled | undefined): void {
    for (const due of this.#left) {
      if (this.#canFire(due.name) && mayBeLoop(due.timer)) continue
      if (timerIn(before, due.name) === due.timer && this.#isRemoved(due))
        this.#drop(due, 'cancelled', this.#start.wallMs)
    }
  }

  get #isExhausted(): boolean {
    const { now, row } = this.#ports
    return now().earliestMs - this.#start.earliestMs > repeatLimits.ms || isOutboxBusy(row())
  }

  #canFire(name: string): boolean {
    const { isInternal, defines } = this.#ports
    return (isInternal || defines(name)) && this.failures.every(({ timer }) => timer !== name)
  }

  #isRemoved({ name, timer }: Due): boolean {
    return timerIn(this.#ports.row(), name) !== timer
  }

  /** In firing order. A handler can restart a loop endlessly, so the next iteration waits for another pass (WT16). */
  #due(): Due[] {
    const row = this.#ports.row()
    const due = dueTimers(row, () => this.#start).flatMap((name): Due[] => {
      const timer = timerIn(row, name) as Timer
      const mayLoop = this.#ports.isInternal || typeof timer === 'number' || timer.chain === maxChainLength
      const isNew = this.#fired.has(name) || timer !== timerIn(this.#initial, name)
      return mayLoop && isNew ? [] : [{ name, timer, lateMs: this.#nextLateMs({ name, timer }) }]
    })
    return due.sort((a, b) => b.lateMs - a.lateMs)
  }

  /** Of the oldest run that is due. */
  #firstLateMs({ name, timer }: Omit<Due, 'lateMs'>): number {
    // A delay is never due in the pass that has set it.
    if (typeof timer === 'number') return overdueMs(this.#initial, name, this.#start)
    return this.#start.wallMs - effectiveMs(timer)
  }

  #nextLateMs({ name, timer }: Omit<Due, 'lateMs'>): number {
    if (!firesLatestOnly(timer)) return this.#firstLateMs({ name, timer })
    const { wallMs } = this.#start
    const latestMs = this.#latest.get(timer) ?? latestOccurrence(timer.schedule, timer.atMs, wallMs)
    this.#latest.set(timer, latestMs)
    return wallMs - latestMs
  }

  /** A schedule considers its occurrences up to `untilMs`. `postponed`: the timers that wait for this run. */
  #fire(due: Due, untilMs: number, postponed: readonly string[] = []): void {
    const { name, timer, lateMs } = due
    const { fire, checkpoint, isInternal } = this.#ports
    const [rollBack, appended] = [checkpoint(), { ...this.#appended }]
    let step: ScheduleStep | undefined
    try {
      if (typeof timer === 'object')
        step = timer.schedule && advance(timer.schedule, timer.atMs, this.#start.wallMs, untilMs)
      fire(name, step, appended)
    } catch (error) {
      if (isInternal) throw error
      this.failures.push({ timer: name, error })
      // Earlier runs may have used up the capacity of this commit.
      this.#isBehind = this.#appended.entries > 0
      return
    }
    const overtaken = this.#left.filter(
      other => other.name !== name && this.#firstLateMs(other) > lateMs && this.#isRemoved(other),
    )
    const beforeMs = Math.round(this.#start.wallMs - lateMs) - 1
    const owed = overtaken.find(
      other => firesLatestOnly(other.timer) && this.#canFire(other.name) && !postponed.includes(other.name),
    )
    if (owed !== undefined && firesLatestOnly(owed.timer)) {
      // [WT17] The handler has ended a schedule, whose latest run therefore precedes it.
      rollBack()
      const lastMs = latestOccurrence(owed.timer.schedule, owed.timer.atMs, beforeMs)
      this.#fire({ ...owed, lateMs: this.#start.wallMs - lastMs }, lastMs, [...postponed, name])
      return
    }
    this.#fired.add(name)
    Object.assign(this.#appended, appended)
    for (const other of overtaken) this.#drop(other, 'cancelled', beforeMs)
    if (!firesLatestOnly(timer)) return
    const reason = timer.schedule.missed === 'skip' ? 'skipped' : 'coalesced'
    this.#drop(due, reason, step?.fireMs === undefined ? untilMs : step.fireMs - 1)
  }

  #drop({ name, timer }: Due, reason: DroppedRuns['reason'], untilMs: number): void {
    const date = typeof timer === 'number' ? undefined : timer
    const count = date?.schedule === undefined ? 1 : countOccurrences(date.schedule, date.atMs, untilMs)
    if (count > 0) this.#ports.drop({ timer: name, reason, count, sinceMs: date?.atMs })
  }
}

function firesLatestOnly(timer: Timer): timer is DateTimer & Required<Pick<DateTimer, 'schedule'>> {
  return typeof timer === 'object' && timer.schedule !== undefined && timer.schedule.missed !== 'all'
}

const localNowMs = { before: 100, after: 60_000 } as const

/** A loop is always due, but is not a backlog. That includes `{ at: Date.now() }` on a process with a slow clock. */
function mayBeLoop(timer: Timer): boolean {
  if (typeof timer === 'number' || timer.schedule !== undefined) return false
  if ((timer.chain ?? 0) > 0) return true
  const aheadMs = timer.atMs - Date.now()
  return aheadMs > -localNowMs.before && aheadMs < localNowMs.after
}

export interface DropCount extends Pick<DroppedRuns, 'reason' | 'count'> {
  readonly type: string
}

export interface DropReport {
  /** The same in every retry. */
  readonly id: string
  readonly counts: readonly DropCount[]
}
