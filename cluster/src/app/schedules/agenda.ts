/** A working copy of an actor's timers and outbox, for one method or timer handler. */
import { inspect, types } from 'node:util'
import { sizeOf } from '@synod/actors'
import { type Json, milliseconds, sameJson, usageError } from '@synod/runtime/protocol'
import { Unavailable } from '../../client/errors.ts'
import { checkKey } from '../actors/keys.ts'
import type { ClusterTime } from '../groups/cluster-clock.ts'
import type { Saga } from '../sagas/definition.ts'
import { requireJson } from '../sagas/results.ts'
import { advance, type CronSchedule, nextOccurrence, scheduleOf } from './cron.ts'
import { type DateTimer, type SagaRequest, type Scheduled, timerIn } from './timers.ts'

/** When a timer fires: after a delay in milliseconds, at a date (or Unix milliseconds), or on a schedule. */
export type TimerDue = number | { readonly at: Date | number } | CronSchedule

export const outboxLimits = { requests: 100, argsBytes: 8_192 } as const

export class Agenda {
  readonly #now: () => ClusterTime
  #scheduled: Scheduled

  constructor(row: Scheduled | undefined, now: () => ClusterTime) {
    this.#now = now
    this.#scheduled = scheduledIn(row)
  }

  /** The fields to store. */
  get scheduled(): Scheduled {
    return this.#scheduled
  }

  set(name: string, due: TimerDue): void {
    if (typeof due === 'object' && due !== null) {
      this.#put(name, this.#dateTimer(name, due))
      return
    }
    milliseconds(`the delay of timer ${name}`, due, { least: 0 })
    const { earliestMs, latestMs } = this.#now()
    this.#put(name, due === 0 ? Math.floor(earliestMs) : Math.ceil(latestMs + due))
  }

  cancel(name: string): void {
    this.#put(name, undefined)
  }

  /** [WT4] Removes a due timer, or advances its schedule. Returns the date to fire for, unless the run is skipped. */
  consume(name: string): number | undefined {
    const timer = timerIn(this.#scheduled, name)
    const { earliestMs, wallMs } = this.#now()
    this.cancel(name)
    if (typeof timer === 'number') {
      // A member of an earlier release reports no wall clock.
      return Math.round((Number.isFinite(wallMs) ? wallMs : Date.now()) - (earliestMs - timer))
    }
    if (timer?.schedule === undefined) return timer?.atMs
    const { fireMs, nextMs } = advance(timer.schedule, timer.atMs, wallMs)
    if (Number.isFinite(nextMs)) this.#put(name, { ...timer, atMs: nextMs })
    return fireMs
  }

  /** [WT8] */
  request(saga: Saga, key: string, given: unknown = {}): void {
    if (!Array.isArray(saga?.specs)) throw usageError('context.run: the first argument must be a saga')
    const { type } = saga
    checkKey(type, key)
    const args = requireJson(given, `the arguments of ${type}`) as Json
    if (sizeOf(args) > outboxLimits.argsBytes) {
      throw usageError(
        `context.run: the arguments of ${type} exceed ${outboxLimits.argsBytes} bytes: let a step read the data`,
      )
    }
    const { outbox = [] } = this.#scheduled
    if (outbox.some(one => one.type === type && one.key === key && sameJson(one.args, args))) return
    if (outbox.length >= outboxLimits.requests) {
      throw new Unavailable(
        `${outbox.length} sagas of this actor have not started yet; no changes were applied. Retry later, or use tx.run. ` +
          'If this persists, see node.log',
      )
    }
    const atMs = Math.floor(Math.max(0, this.#now().wallMs))
    this.#scheduled = { ...this.#scheduled, outbox: [...outbox, { type, key, args, atMs }] }
  }

  /** Removes the oldest request for this saga and key, and returns it. */
  take({ type, key }: SagaRequest): SagaRequest | undefined {
    const { outbox = [] } = this.#scheduled
    const found = outbox.find(one => one.type === type && one.key === key)
    this.#scheduled = scheduledIn({ ...this.#scheduled, outbox: outbox.filter(one => one !== found) })
    return found
  }

  #put(name: string, timer: number | DateTimer | undefined): void {
    const [timers, dates] = [{ ...this.#scheduled.timers }, { ...this.#scheduled.dates }]
    if (typeof timer === 'number') timers[name] = timer
    else delete timers[name]
    if (typeof timer === 'object') dates[name] = timer
    else delete dates[name]
    this.#scheduled = scheduledIn({ ...this.#scheduled, timers, dates })
  }

  /** [WT7] */
  #dateTimer(name: string, due: Exclude<TimerDue, number>): DateTimer {
    const allowed = 'at' in due ? ['at'] : ['cron', 'timeZone', 'missed']
    if (!('at' in due || 'cron' in due) || Object.keys(due).some(option => !allowed.includes(option))) {
      throw usageError(
        `timer ${name} is set to ${inspect(due)}: use milliseconds, { at } or { cron, timeZone, missed }`,
      )
    }
    if ('at' in due) {
      const { at } = due
      const atMs = types.isDate(at) || typeof at === 'number' ? new Date(at).getTime() : Number.NaN
      if (atMs >= 0) return { atMs }
      throw usageError(`timer ${name}: at is ${inspect(at)}: use a Date or Unix milliseconds`)
    }
    const schedule = scheduleOf(name, due)
    const current = timerIn(this.#scheduled, name)
    if (typeof current === 'object' && sameJson(current.schedule ?? null, schedule)) return current
    const { wallMs } = this.#now()
    if (!Number.isFinite(wallMs)) {
      throw new Unavailable(
        'cron schedules need cluster version 3; no changes were applied. ' +
          'Upgrade all members to 0.3.0, and run: synod upgrade --confirm',
      )
    }
    const atMs = nextOccurrence(schedule, wallMs)
    if (Number.isFinite(atMs)) return { atMs, schedule }
    throw usageError(`timer ${name}: cron is ${inspect(due.cron)}, which matches no future date`)
  }
}

export function scheduledIn({ timers, dates, outbox }: Scheduled = {}): Scheduled {
  return {
    ...(timers && Object.keys(timers).length > 0 && { timers }),
    ...(dates && Object.keys(dates).length > 0 && { dates }),
    ...(outbox && outbox.length > 0 && { outbox }),
  }
}
