/**
 * [WT12, WT13] Decides which rows the timer scheduler holds in memory. Each timer index has two cursors:
 *
 * - The *frontier* runs slightly ahead of the clock, and loads each row shortly before it is due.
 * - A *catch-up pass* covers everything behind the frontier. It runs after a start, and after a row was evicted.
 *
 * So every row with a timer is ahead of a frontier, in memory, or covered by a pending pass. Each source of rows has its
 * own quota, which a row uses until its first attempt ends, so rows that keep failing block no source.
 */
import type { IndexReader } from '@synod/actors'
import type { Change } from '../model/actors/row.ts'
import type { ClusterTime } from '../model/environment.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import {
  earliestOf,
  leadingNumber,
  sortable,
  sortableLength,
  type TimerKind,
  timeOn,
  timerKinds,
} from '../replica/timer-index.ts'

/** In rows. `upcoming` and `overdue` apply to each index. */
export const windowLimits = {
  upcoming: 4_096,
  overdue: 256,
  changed: 10_000,
  retrying: 10_000,
  page: 256,
} as const
/** The frontier stays this far ahead of the clock. The scheduler sleeps for at most `min`. */
const lookaheadMs = { min: 1_000, max: 4_000 } as const
/** A frontier starts this far behind the clock. Until its index is ready, changed rows are held if they are due within this time. */
const nearMs = 60_000
/** Between passes, and between their pages while the retry quota is exhausted. */
const passPauseMs = { pass: 1_000, page: 250 } as const

export interface TimerWindowPorts {
  readonly changeStream: Pick<ChangeStream, 'index'>
  /** `passStartMs`: for a row of a catch-up pass, when the pass began by the clock of the group. */
  load(row: string, passStartMs?: number): void
  evict(row: string): void
  /** Whether this step has read enough bytes. */
  mustYield(): boolean
}

interface Cursor {
  /** The index position at which the next page starts. */
  from: string
}

interface Lane {
  readonly kind: TimerKind
  readonly upcoming: Set<string>
  readonly overdue: Set<string>
  /** Undefined until the index is ready and the time is known. */
  frontier: Cursor | undefined
  /** The frontier has passed no row that is due later. */
  horizonMs: number
  pass: (Cursor & { readonly to: string; readonly startMs: number }) | undefined
  needsPass: boolean
  pausedUntilMs: number
}

export class TimerWindow {
  readonly #ports: TimerWindowPorts
  readonly #lanes: readonly Lane[] = timerKinds.map(newLane)
  readonly #changed = new Set<string>()
  readonly #retrying = new Set<string>()
  /** The quota that each row in memory uses. */
  readonly #quotas = new Map<string, Set<string>>()

  constructor(ports: TimerWindowPorts) {
    this.#ports = ports
  }

  /** Whether the scheduler is to hold a row that has changed. */
  admits({ row, kept }: Change): boolean {
    const isNear = this.#lanes.some(
      ({ kind, horizonMs }) => (earliestOf(kind, kept) ?? Number.POSITIVE_INFINITY) <= horizonMs,
    )
    if (!isNear) this.#release(row)
    if (!isNear || this.#quotas.has(row)) return isNear
    const hasRoom = this.#changed.size < windowLimits.changed
    if (hasRoom) this.#hold(row, this.#changed)
    else this.#requestPass()
    return hasRoom
  }

  /** An attempt to fire the row has ended, with any outcome. */
  attempted(row: string): void {
    const quota = this.#quotas.get(row)
    if (quota === undefined) return
    this.#release(row)
    this.#hold(row, this.#retrying)
    if (this.#retrying.size <= windowLimits.retrying) return
    // A row that has only just come due is the more likely to succeed soon.
    const [evicted = row] = this.#lanes.some(({ overdue }) => overdue === quota) ? [] : this.#retrying
    this.#release(evicted)
    this.#ports.evict(evicted)
    this.#requestPass()
  }

  #release(row: string): void {
    if (this.#quotas.get(row)?.delete(row)) this.#quotas.delete(row)
  }

  /** Loads at most one page per cursor. Returns whether a cursor has more to load. */
  advance(now: ClusterTime): boolean {
    let hasMore = false
    for (const lane of this.#lanes) {
      const nowMs = timeOn(lane.kind, now)
      if (!Number.isFinite(nowMs)) continue
      const index = this.#ports.changeStream.index(lane.kind)
      if (index === undefined) {
        lane.frontier = undefined
        lane.horizonMs = nowMs + nearMs
        continue
      }
      if (this.#advanceFrontier(lane, index, nowMs)) hasMore = true
      if (this.#advancePass(lane, index, now.earliestMs)) hasMore = true
    }
    return hasMore
  }

  #advanceFrontier(lane: Lane, index: IndexReader, nowMs: number): boolean {
    if (lane.frontier === undefined) {
      lane.horizonMs = nowMs - nearMs
      lane.frontier = { from: sortable(lane.horizonMs) }
      lane.needsPass = true
    }
    if (lane.horizonMs > nowMs + lookaheadMs.min) return false
    const targetMs = Math.floor(nowMs + lookaheadMs.max)
    const hasMore = this.#loadPage(
      index,
      lane.frontier,
      sortable(targetMs),
      lane.upcoming,
      windowLimits.upcoming,
    )
    lane.horizonMs = leadingNumber(lane.frontier.from)
    return hasMore
  }

  #advancePass(lane: Lane, index: IndexReader, nowMs: number): boolean {
    if (nowMs < lane.pausedUntilMs) return lane.pass !== undefined
    if (lane.pass === undefined) {
      if (!lane.needsPass) return false
      lane.needsPass = false
      lane.pass = { from: '', to: lane.frontier?.from ?? '', startMs: nowMs }
    }
    const { pass, overdue } = lane
    const hasMore = this.#loadPage(index, pass, pass.to, overdue, windowLimits.overdue, pass.startMs)
    if (!hasMore) {
      lane.pass = undefined
      lane.pausedUntilMs = nowMs + passPauseMs.pass
    } else if (overdue.size > 0 && this.#retrying.size >= windowLimits.retrying) {
      lane.pausedUntilMs = nowMs + passPauseMs.page
    }
    return hasMore
  }

  /** Returns whether it stopped before `to`. */
  #loadPage(
    index: IndexReader,
    cursor: Cursor,
    to: string,
    quota: Set<string>,
    maxRows: number,
    passStartMs?: number,
  ): boolean {
    if (quota.size >= maxRows) return true
    let seen = 0
    for (const position of index.scan({ from: cursor.from, to })) {
      cursor.from = `${position}\0`
      const row = position.slice(sortableLength)
      if (!this.#quotas.has(row)) {
        this.#hold(row, quota)
        this.#ports.load(row, passStartMs)
      }
      if (++seen >= windowLimits.page || quota.size >= maxRows || this.#ports.mustYield()) return true
    }
    cursor.from = to
    return false
  }

  #hold(row: string, quota: Set<string>): void {
    this.#quotas.set(row, quota.add(row))
  }

  #requestPass(): void {
    for (const lane of this.#lanes) lane.needsPass = true
  }
}

function newLane(kind: TimerKind): Lane {
  return {
    kind,
    upcoming: new Set(),
    overdue: new Set(),
    frontier: undefined,
    horizonMs: Number.NEGATIVE_INFINITY,
    pass: undefined,
    needsPass: false,
    pausedUntilMs: Number.NEGATIVE_INFINITY,
  }
}
