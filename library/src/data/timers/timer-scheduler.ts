/**
 * Fires the timers of a group's actors that nobody calls. Each member loads those that are due soon (timer-window.ts),
 * and the one whose replica leads fires them. A timer is part of its actor's row, so it fires once, whoever tries.
 */
import { heapSizeOf } from '@synod/actors'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { type Due, DueHeap } from '@synod/runtime/host'
import { alignedDelayMs, StorageError } from '@synod/runtime/protocol'
import { messageOf } from '../../runs/journal/errors.ts'
import type { ApplicationBudget } from '../budget/application-budget.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import { LargeTimerQueue } from '../budget/large-timers.ts'
import { isStorageFull } from '../budget/storage-pause.ts'
import { subjectOf, type TimerFailure } from '../model/actors/draft-timers.ts'
import { actorIn } from '../model/actors/keys.ts'
import { type Change, isRow, type Row } from '../model/actors/row.ts'
import type { ClusterTime, Environment } from '../model/environment.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import { hasDelays } from '../replica/timer-index.ts'
import { DateQueue } from './model/date-queue.ts'
import { delaysIn, describeRequest } from './model/timers.ts'
import { TimerWindow } from './timer-window.ts'

interface Waiting extends Due {
  readonly row: string
  dueMs: number
  /** The heap size of the row. */
  bytes: number
  timers: Readonly<Record<string, number>>
  /** Failed attempts for the timer that is due at `dueMs`, and when the next one may start. */
  backoff?: { readonly failures: number; readonly failedMs: number; readonly retryMs: number } | undefined
}

const longestSleepMs = 1_000
/** How often the cluster's time is written down while timers wait. A restart of all processes costs them no more. */
const writtenMs = 5_000
/** From then on, any process fires it: the code of the leading one may not know the type yet. */
const lateMs = 10_000
/** When to look again after a timer that another process should fire, or that could not be fired. */
const againMs = 500
const maxBackoffMs = 60_000
/** [WT10] The limit of rows that fire at a time, and the pause when it is reached. */
export const maxFiring = 256
const saturatedPauseMs = 5
const unknownTimePauseMs = 100
/** [WT10] While delays are due, one date is admitted per this many firings. */
const firingsPerDate = 16
/** Decoding blocks the event loop, so loading and admitting each stop after this many bytes in a step. */
const maxReadBytes = 4 << 20
/** One faulty handler may fail for every actor of its type. */
const maxLogLinesPerMinute = 100

export interface TimerSchedulerPorts {
  readonly changeStream: ChangeStream
  readonly environment: Environment
  now(): ClusterTime
  leads(): boolean
  /** While it returns true, due timers wait. */
  isPaused?(): boolean
  /** Lets the timers of an actor fire that are due. */
  fire(row: string): Promise<TimerFailure | undefined>
  /** Whether `fire` would do nothing for these due timers. It does not load the row. */
  skips?(row: string, due: readonly string[], overdueMs: number): boolean
  readonly budget: Pick<ApplicationBudget, 'timers' | 'storage'>
  readonly log: Log
  /** Writes the cluster's time down, as every change does. */
  writeTime(): Promise<unknown>
  /** Called at least once a second. */
  readonly look?: (() => void) | undefined
}

export class TimerScheduler {
  readonly #ports: TimerSchedulerPorts
  readonly #heap = new DueHeap<Waiting>()
  readonly #waiting = new Map<string, Waiting>()
  readonly #dates = new DateQueue()
  readonly #large: LargeTimerQueue
  /** The rows that are firing, and whether each has come due again since. */
  readonly #firing = new Map<string, boolean>()
  #window: TimerWindow
  /** The contents of the replica, and the time, when the window last advanced. */
  #previous: { readonly contents: object | undefined; readonly now: ClusterTime } | undefined
  /** The time at the last reset. A change of the steady clock's offset causes one. */
  #start: ClusterTime | undefined
  #turns = 0
  #readBytes = 0
  #storageSeverity = 0
  #isOver = false
  /** Ends the pause until the next timer, because another one is due before. */
  #wake: () => void = () => undefined
  #wakeMs = Number.POSITIVE_INFINITY
  #writtenMs = Number.NEGATIVE_INFINITY
  #logged = { minute: 0, lines: 0 }

  constructor(ports: TimerSchedulerPorts) {
    this.#ports = ports
    this.#large = new LargeTimerQueue(ports.budget.timers)
    this.#window = this.#newWindow()
    ports.changeStream.follow({
      changed: ({ changes }) => {
        for (const change of changes) {
          if (this.#window.admits(change)) this.#note(change)
          else this.#forget(change.row)
        }
      },
      skipped: () => {
        this.#previous = undefined
        this.#wake()
      },
      ended: () => {
        this.#isOver = true
      },
    })
  }

  /** Runs until the application leaves. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      try {
        await this.#pause(this.#step())
      } catch (error) {
        if (!(error instanceof StorageError)) throw error
        this.#ports.log('error', 'timers could not be read, and will be retried', { err: error })
        this.#previous = undefined
        await this.#ports.environment.sleep(longestSleepMs)
      }
    }
  }

  /** Returns whether more rows wait to be loaded. */
  #step(): boolean {
    this.#ports.look?.()
    const now = this.#ports.now()
    const { contents } = this.#ports.changeStream
    const previous = this.#previous
    if (previous === undefined || previous.contents !== contents || hasMoved(previous.now, now))
      this.#reset(now)
    this.#previous = { contents, now }
    this.#resumeIfSpaceReturned()
    this.#readBytes = 0
    const hasMore = this.#window.advance(now)
    this.#readBytes = 0
    this.#fireDue(now)
    this.#writeTime(now.earliestMs)
    return hasMore
  }

  /** Retries the timers whose writes were rejected for lack of space. */
  #resumeIfSpaceReturned(): void {
    const before = this.#storageSeverity
    this.#storageSeverity = this.#ports.budget.storage.severity
    if (this.#storageSeverity >= before) return
    for (const waiting of this.#waiting.values()) {
      waiting.backoff = undefined
      this.#schedule(waiting, waiting.timers)
    }
  }

  /** [WT10] Prefers delays. A date often causes further firings, so admitting one in every turn would grow the queue. */
  #fireDue(now: ClusterTime): void {
    const admit = (row: string): void => this.#note(this.#read(row), now)
    while (this.#firing.size < maxFiring && this.#readBytes < maxReadBytes) {
      const admits = this.#heap.next > now.earliestMs || ++this.#turns % firingsPerDate === 0
      const row = admits ? this.#dates.takeDue(now.wallMs) : undefined
      if (row !== undefined) admit(row)
      const next = this.#heap.takeDue(now.earliestMs)
      if (next !== undefined && this.#dates.isEarly(next.row, now.wallMs)) admit(next.row)
      else if (next !== undefined) this.#onDue(next, now.earliestMs)
      else if (row === undefined) return
    }
  }

  async #pause(hasMore: boolean): Promise<void> {
    const { environment, now } = this.#ports
    const { earliestMs: nowMs, wallMs } = now()
    if (hasMore || this.#firing.size >= maxFiring) return await environment.sleep(saturatedPauseMs)
    if (!Number.isFinite(nowMs)) return await environment.sleep(unknownTimePauseMs)
    const sleepMs = Math.max(
      Math.min(this.#heap.next - nowMs, this.#dates.nextMs - wallMs, alignedDelayMs(longestSleepMs, wallMs)),
      1,
    )
    this.#wakeMs = nowMs + sleepMs
    const woken = new Promise<void>(wake => {
      this.#wake = wake
    })
    await Promise.race([environment.sleep(sleepMs), woken])
  }

  #onDue(waiting: Waiting, nowMs: number): void {
    this.#heap.add(waiting, nowMs + againMs)
    if (this.#ports.isPaused?.()) return
    // If this fails, the timer is tried again. If it fires, the change of the row removes it.
    if (!this.#ports.leads() && nowMs <= waiting.dueMs + lateMs) return
    const { row, bytes, timers, dueMs } = waiting
    if (bytes <= smallRowBytes || this.#firing.has(row)) {
      void this.#fire(waiting, nowMs)
      return
    }
    const { skips } = this.#ports
    const due = Object.keys(timers).filter(name => (timers[name] as number) <= nowMs)
    if (!skips?.(row, due, nowMs - dueMs)) this.#large.add(row, bytes, () => this.#fireLarge(waiting))
    // Otherwise the large rows would keep small ones out of the window.
    this.#window.attempted(row)
  }

  async #fireLarge(waiting: Waiting): Promise<void> {
    const { now, environment } = this.#ports
    const nowMs = now().earliestMs
    if (this.#isOver || waiting.dueMs > nowMs) return
    await this.#fire(waiting, nowMs)
    // An attempt may end without I/O, and a series of those would block the event loop.
    await environment.sleep(1)
  }

  async #fire(waiting: Waiting, nowMs: number): Promise<void> {
    const { row, dueMs, timers } = waiting
    const isFiring = this.#firing.has(row)
    this.#firing.set(row, isFiring)
    if (isFiring) return
    const failure = await this.#ports.fire(row).catch((error: unknown) => {
      const timer = Object.keys(timers).find(name => timers[name] === dueMs) ?? ''
      const outbox = this.#ports.changeStream.stored(row)?.row?.outbox
      const isRequest = outbox?.some(request => describeRequest(request) === timer)
      const thrown: TimerFailure = { timer, error, ...(isRequest && { isRequest }) }
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) return thrown
      // No backoff: the timer must fire as soon as the cluster is available.
      this.#log('warn', row, thrown)
      return undefined
    })
    this.#window.attempted(row)
    const current = this.#firing.get(row) ? this.#waiting.get(row) : undefined
    this.#firing.delete(row)
    if (current !== undefined) this.#schedule(current, timers)
    if (failure === undefined) return
    const isPaused = isStorageFull(failure.error) && this.#ports.budget.storage.pauses('timers')
    if (!isPaused && !('isExpected' in failure)) this.#log('error', row, failure)
    if (this.#waiting.get(row) !== waiting || waiting.dueMs !== dueMs) return
    const failures = (waiting.backoff?.failures ?? 0) + 1
    const retryMs = nowMs + Math.min(againMs * 2 ** failures, maxBackoffMs)
    waiting.backoff = { failures, failedMs: nowMs, retryMs }
    this.#schedule(waiting, timers)
  }

  /** [AP83] The backoff of one timer does not delay the others. `before`: the timers before a change of the row. */
  #schedule(waiting: Waiting, before: Waiting['timers']): void {
    const { backoff, dueMs, timers } = waiting
    const untried = ({ failedMs }: { readonly failedMs: number }): number[] =>
      Object.entries(timers).flatMap(([name, ms]) => (ms > failedMs || ms !== before[name] ? [ms] : []))
    const atMs = backoff === undefined ? dueMs : Math.min(backoff.retryMs, ...untried(backoff))
    this.#heap.add(waiting, atMs)
    if (atMs < this.#wakeMs) this.#wake()
  }

  #log(level: 'warn' | 'error', row: string, failure: TimerFailure): void {
    const { timer, error } = failure
    const { environment, log } = this.#ports
    const minute = Math.floor(environment.nowMs() / 60_000)
    const lines = minute === this.#logged.minute ? this.#logged.lines + 1 : 1
    this.#logged = { minute, lines }
    if (this.#isOver || lines > maxLogLinesPerMinute) return
    const { type, key } = failure.sender ?? actorIn(row) ?? {}
    const fields = { actor: type, key, timer, stack: error instanceof Error ? error.stack : undefined }
    log(
      level,
      `${subjectOf(failure)} of ${type} ${key} failed and will be retried: ${messageOf(error)}`,
      fields,
    )
    if (lines === maxLogLinesPerMinute) log('warn', 'further timer failures in this minute are not logged')
  }

  #writeTime(nowMs: number): void {
    if (nowMs < this.#writtenMs + writtenMs || !this.#ports.leads()) return
    if (this.#waiting.size === 0 && !hasDelays(this.#ports.changeStream)) return
    this.#writtenMs = nowMs
    // The next one comes soon.
    this.#ports.writeTime().catch(() => undefined)
  }

  #reset(now: ClusterTime): void {
    this.#start = now
    for (const waiting of this.#waiting.values()) this.#remove(waiting)
    this.#dates.clear()
    this.#window = this.#newWindow()
  }

  #newWindow(): TimerWindow {
    return new TimerWindow({
      changeStream: this.#ports.changeStream,
      load: (row, passStartMs) => this.#load(row, passStartMs),
      evict: row => this.#forget(row),
      mustYield: () => this.#readBytes >= maxReadBytes,
    })
  }

  /** [WT13] A row of a catch-up pass queues behind those that are already due. */
  #load(row: string, passStartMs: number | undefined): void {
    const change = this.#read(row)
    if (passStartMs === undefined) {
      this.#note(change)
      return
    }
    const now = this.#ports.now()
    this.#note(change, { ...now, earliestMs: passStartMs })
    const waiting = this.#waiting.get(row)
    if (waiting !== undefined) this.#heap.add(waiting, Math.max(waiting.dueMs, now.earliestMs))
  }

  /** If the replica cannot be read, the next step reloads the window. */
  #read(row: string): Change {
    const found = this.#ports.changeStream.stored(row)
    if (found === undefined) this.#previous = undefined
    return { row, kept: found?.row }
  }

  #forget(row: string): void {
    const waiting = this.#waiting.get(row)
    if (waiting !== undefined) this.#remove(waiting)
    this.#dates.update(row, undefined)
  }

  #remove(waiting: Waiting): void {
    this.#heap.remove(waiting)
    this.#waiting.delete(waiting.row)
    this.#large.delete(waiting.row)
  }

  /** A delay that has ended during downtime counts as due since the restart, so that the leader has time to fire it (AP20). */
  #delaysOf(row: Row | undefined): Row['timers'] {
    const start = this.#start
    if (row?.steady === undefined || start === undefined) return row?.timers
    const delays = delaysIn(row, start).map(([name, dueMs]) => [
      name,
      Math.max(dueMs, Math.min(row.timers?.[name] as number, start.earliestMs)),
    ])
    return Object.fromEntries(delays)
  }

  /** `admitted`: the time, if the row's due dates join its delays now. */
  #note({ row, kept }: Change, admitted?: ClusterTime): void {
    const valid = isRow(kept) ? kept : undefined
    const bytes = heapSizeOf(valid)
    this.#readBytes += bytes
    const nextDateMs = this.#dates.nextMs
    const timers = { ...this.#delaysOf(valid), ...this.#dates.update(row, valid, admitted) }
    if (this.#dates.nextMs < nextDateMs) this.#wake()
    const due = Math.min(...Object.values(timers))
    const known = this.#waiting.get(row)
    if (due === Number.POSITIVE_INFINITY) {
      if (known !== undefined) this.#remove(known)
      return
    }
    const waiting: Waiting = known ?? { row, due, dueMs: due, bytes, timers: {}, place: -1, order: 0 }
    const before = waiting.timers
    if (waiting.dueMs !== due) waiting.backoff = undefined
    waiting.timers = timers
    waiting.dueMs = due
    waiting.bytes = bytes
    this.#waiting.set(row, waiting)
    this.#schedule(waiting, before)
  }
}

/** The group's clock can go back after a restart, which also changes the offset. The wall clock can go back at any time. */
function hasMoved(before: ClusterTime, now: ClusterTime): boolean {
  if (before.steadyOffsetMs !== now.steadyOffsetMs) return true
  return Math.max(before.earliestMs - now.earliestMs || 0, before.wallMs - now.wallMs || 0) > longestSleepMs
}
