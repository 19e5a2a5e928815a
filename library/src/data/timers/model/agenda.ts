/** A working copy of an actor's timers and outbox, for one method or timer handler. */

import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkValue, invalidOption, requireKnownOptions } from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { parseArgs } from '../../../runs/jobs/model/arguments.ts'
import type { Saga } from '../../../runs/journal/definition.ts'
import { requireStorable } from '../../../runs/journal/results.ts'
import { storedTraceOf } from '../../../runs/journal/step-spans.ts'
import { copyOf } from '../../model/actors/copy.ts'
import type { Actor } from '../../model/actors/definition.ts'
import type { Method } from '../../model/actors/draft.ts'
import { checkKey } from '../../model/actors/keys.ts'
import { checkedArguments } from '../../model/actors/schema.ts'
import type { ClusterTime } from '../../model/environment.ts'
import { storedSizeOf } from '../../model/values/tags.ts'
import { valuesEqual } from '../../model/values/value.ts'
import { type CronSchedule, nextOccurrence, type ScheduleStep, scheduleOf } from './cron.ts'
import {
  type DateTimer,
  effectiveMs,
  type OutboxRequest,
  overdueMs,
  type Scheduled,
  timerIn,
} from './timers.ts'

/** When a timer fires: after a delay in milliseconds, at a date (or Unix milliseconds), or on a schedule. */
export type TimerDue = number | { readonly at: Date | number } | CronSchedule

class UserDelay {
  readonly ms: number

  constructor(ms: number) {
    this.ms = ms
  }
}

/**
 * [WT27] A delay that an internal actor sets on behalf of the application. Its other delays pause during downtime. The public
 * type does not list this form.
 */
export function userDelay(ms: number): TimerDue {
  return new UserDelay(ms) as unknown as TimerDue
}

export const outboxLimits = {
  /** Of one method or timer. Each takes up to two of a commit's 1,000 operations. */
  requests: 400,
  argsBytes: 8_192,
} as const

const ownLimit = `a method or timer can add at most ${outboxLimits.requests} messages and runs`

/** [WT16] From this length on, a chain of timers that are due at once is treated as a loop. */
export const maxChainLength = 32

/** Further calls and missed runs wait for the next commit, which can then move their requests too (OB12). */
export function isOutboxBusy(row: Scheduled | undefined): boolean {
  return (row?.outbox?.length ?? 0) >= outboxLimits.requests / 2
}

export class Agenda {
  readonly #now: () => ClusterTime
  readonly #isInternal: boolean
  #scheduled: Scheduled
  /** The run whose handler is running. */
  #firing: DateTimer | undefined
  #logicalMs: number | undefined
  #added: OutboxRequest[] | undefined

  /** `isInternal`: the timers are the library's own, and never catch up. */
  constructor(row: Scheduled | undefined, now: () => ClusterTime, isInternal = false) {
    this.#isInternal = isInternal
    this.#now = now
    this.#scheduled = scheduledIn(row)
  }

  /** The fields to store. */
  get scheduled(): Scheduled {
    const scheduled = this.#scheduled
    return this.#added ? { ...scheduled, outbox: [...(scheduled.outbox ?? []), ...this.#added] } : scheduled
  }

  set(name: string, due: TimerDue): void {
    if (due instanceof UserDelay) this.#setDelay(name, due.ms, true)
    else if (typeof due === 'object' && due !== null) this.put(name, this.#dateTimer(name, due))
    else this.#setDelay(name, due, !this.#isInternal)
  }

  #setDelay(name: string, due: number, includesDowntime: boolean): void {
    checkValue(`the delay of timer ${name}`, due, is.delay)
    const { earliestMs, latestMs, steadyOffsetMs } = this.#now()
    // [WT16] As a date, it precedes the rest of a backlog.
    const date = due === 0 && this.#firing !== undefined ? this.#date(this.#logicalNow()) : undefined
    if (date !== undefined && date.chain !== maxChainLength) this.put(name, date)
    else if (due === 0) this.put(name, Math.floor(earliestMs))
    else this.put(name, Math.ceil(latestMs + due), includesDowntime ? steadyOffsetMs : undefined)
  }

  /** [WT16] The time at which this code would have run without downtime. */
  #logicalNow(): number {
    this.#logicalMs ??= Math.floor(this.#now().wallMs)
    return this.#logicalMs
  }

  #date(atMs: number): DateTimer {
    if (this.#isInternal || !Number.isFinite(this.#logicalNow())) return { atMs }
    const [firing, setMs] = [this.#firing, this.#logicalNow()]
    if (firing === undefined || atMs > setMs) return { atMs, setMs }
    // Dates that advance through the past, as in an import, reach the present eventually.
    const chain = (firing.chain ?? 0) + (atMs > firing.atMs ? 0 : 1)
    if (chain < maxChainLength) return { atMs, setMs, chain }
    return { atMs, setMs: Math.floor(this.#now().wallMs), chain: maxChainLength }
  }

  cancel(name: string): void {
    if (timerIn(this.#scheduled, name) !== undefined) this.put(name, undefined)
  }

  /** [WT4] Removes a due timer, or advances its schedule. Returns the date to fire for, unless the run is skipped. */
  consume(name: string, step: ScheduleStep | undefined): number | undefined {
    const timer = timerIn(this.#scheduled, name) as number | DateTimer
    const now = this.#now()
    const { wallMs } = now
    const lateMs = overdueMs(this.#scheduled, name, now)
    this.cancel(name)
    if (typeof timer === 'number') {
      this.#logicalMs = Math.round(wallMs - lateMs)
      // Only an actor with dates can have a backlog that a new timer must precede (WT16).
      if (this.#scheduled.dates !== undefined && !this.#isInternal) this.#firing = { atMs: this.#logicalMs }
      return this.#logicalMs
    }
    if (step !== undefined && Number.isFinite(step.nextMs)) this.put(name, { ...timer, atMs: step.nextMs })
    const atMs = step === undefined ? timer.atMs : step.fireMs
    if (atMs === undefined || this.#isInternal) return atMs
    this.#firing = { ...timer, atMs }
    // Without `setMs`, the date may have been long past when it was set, like `{ at: 0 }`.
    if (step !== undefined || timer.setMs !== undefined)
      this.#logicalMs = Math.min(effectiveMs(this.#firing), Math.floor(wallMs))
    return atMs
  }

  /** [WT8] `span`: of the call or timer that makes the request. */
  request(saga: Saga, key: string, [given = {}, options]: readonly unknown[], span?: CallSpan): void {
    if (!Array.isArray(saga?.specs)) throw usageError('context.run: the first argument must be a saga')
    const { type } = saga
    checkKey(type, key)
    if (options !== undefined) throw usageError('context.run takes no options: use tx.run in a transaction')
    const args = requireStorable(given, `the arguments of ${type}`) as Json
    if (storedSizeOf(args) > outboxLimits.argsBytes) {
      throw usageError(
        `context.run: the arguments of ${type} exceed ${outboxLimits.argsBytes} bytes: let a step read the data`,
      )
    }
    parseArgs(saga, args)
    const isSame = (one: OutboxRequest): boolean =>
      one.type === type && one.key === key && valuesEqual(one.args, args)
    if (this.#scheduled.outbox?.some(isSame) || this.#added?.some(isSame)) return
    this.#add({ type, key, args }, span, 'use tx.run for more')
  }

  /** [OB1] The row stores the input of the receiver's schema, which the delivery parses again. */
  send(receiver: Actor, key: string, { name, args: given }: Method, id: string, span?: CallSpan): void {
    const { type, definition } = receiver
    const what = `the arguments of the message ${type}.${name}`
    const args = requireStorable(given, what)
    if (args !== undefined && storedSizeOf(args) > outboxLimits.argsBytes)
      throw usageError(`${what} exceed ${outboxLimits.argsBytes} bytes: use a transaction of both actors`)
    const schema = definition.schema?.args?.[name]
    if (schema !== undefined) checkedArguments(schema, copyOf(args), what)
    const message = { id, type, key, method: name, ...(args !== undefined && { args }) }
    this.#add(message, span, 'start a job that calls the receivers in batches')
  }

  #add(request: Omit<OutboxRequest, 'atMs'>, span: CallSpan | undefined, remedy: string): void {
    this.#added ??= []
    if (this.#added.length >= outboxLimits.requests) throw usageError(`${ownLimit}: ${remedy}`)
    const atMs = Math.floor(Math.max(0, this.#now().wallMs))
    const trace = span && storedTraceOf(span)
    this.#added.push({ ...request, atMs, ...(trace && { trace }) })
  }

  /** [OB8] The messages of these imports no longer wait. */
  release(importRows: ReadonlySet<string | undefined>): void {
    const outbox = this.#scheduled.outbox?.map(({ importRow, ...request }) =>
      importRow === undefined || importRows.has(importRow) ? request : { ...request, importRow },
    )
    this.#scheduled = scheduledIn({ ...this.#scheduled, ...(outbox && { outbox }) })
  }

  /** Removes the message with this ID, or else the oldest request for this saga and key, and returns it. */
  take({ id, type, key }: Partial<OutboxRequest>): OutboxRequest | undefined {
    const { outbox = [] } = this.#scheduled
    const found = outbox.find(
      one => one.id === id && (id !== undefined || (one.type === type && one.key === key)),
    )
    this.#scheduled = scheduledIn({ ...this.#scheduled, outbox: outbox.filter(one => one !== found) })
    return found
  }

  /** Sets or removes a timer in its stored form. With `steadyOffsetMs`, a delay includes downtime. */
  put(name: string, timer: number | DateTimer | undefined, steadyOffsetMs?: number): void {
    const [timers, dates] = [{ ...this.#scheduled.timers }, { ...this.#scheduled.dates }]
    const steady = { ...this.#scheduled.steady }
    if (typeof timer === 'number' && steadyOffsetMs !== undefined) steady[name] = timer + steadyOffsetMs
    else delete steady[name]
    if (typeof timer === 'number') timers[name] = timer
    else delete timers[name]
    if (typeof timer === 'object') dates[name] = timer
    else delete dates[name]
    this.#scheduled = scheduledIn({ ...this.#scheduled, timers, steady, dates })
  }

  /** [WT7] Throws for an invalid date, expression, time zone or option. */
  #dateTimer(name: string, due: Exclude<TimerDue, number>): DateTimer {
    requireKnownOptions(`timer ${name}`, due, ['at', 'cron', 'timeZone', 'missed'])
    if ('at' in due ? Object.keys(due).length > 1 : !('cron' in due))
      throw invalidOption(
        `the time of timer ${name}`,
        due,
        'use milliseconds, { at } or { cron, timeZone, missed }',
      )
    const current = timerIn(this.#scheduled, name)
    if ('at' in due) {
      const atMs = new Date(checkValue(`timer ${name}: at`, due.at, is.date)).getTime()
      if (typeof current === 'object' && current.schedule === undefined && current.atMs === atMs)
        return current
      return this.#date(atMs)
    }
    const schedule = scheduleOf(name, due)
    if (typeof current === 'object' && valuesEqual(current.schedule ?? null, schedule)) return current
    const atMs = nextOccurrence(schedule, this.#logicalNow())
    if (Number.isFinite(atMs)) return { atMs, schedule }
    throw invalidOption(`timer ${name}: cron`, due.cron, 'it matches no future date')
  }
}

export function scheduledIn({ timers, steady, dates, outbox, sent }: Scheduled = {}): Scheduled {
  return {
    ...(timers && Object.keys(timers).length > 0 && { timers }),
    ...(steady && Object.keys(steady).length > 0 && { steady }),
    ...(dates && Object.keys(dates).length > 0 && { dates }),
    ...(outbox && outbox.length > 0 && { outbox }),
    ...(sent && { sent }),
  }
}
