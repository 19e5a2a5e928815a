/** The scheduled work in an actor's row, and when it is due. Pure. */
import type { Json } from '@synod/runtime/protocol'
import type { StoredTrace } from '../../../runs/journal/journal-format.ts'
import type { ClusterTime } from '../../model/environment.ts'
import type { Schedule } from './cron.ts'

export interface DateTimer {
  /** In Unix milliseconds. For a schedule, its next occurrence. */
  readonly atMs: number
  readonly schedule?: Schedule
  /** [WT16] When a date was set; in a handler, the time at which that was due. A stored date may lack it. */
  readonly setMs?: number
  /** [WT16] How many consecutive handlers have set a timer that was due at once. */
  readonly chain?: number
}

/** When the timer would fire without downtime. */
export function effectiveMs({ atMs, setMs = atMs }: DateTimer): number {
  return Math.max(atMs, setMs)
}

/** [WT8, OB1] A run that the actor has requested and that has not started, or a message that has not been delivered. */
export interface OutboxRequest {
  /** Of the run, or of the receiver. */
  readonly type: string
  readonly key: string
  /** Only a message may lack them. */
  readonly args?: Json
  /** When it was requested, in Unix milliseconds. */
  readonly atMs: number
  /** [WT20] Of the call or timer that requested it. */
  readonly trace?: StoredTrace
  /** These two make it a message. */
  readonly id?: string
  readonly method?: string
  /** 0.8.0 has stored it, and nothing reads it. */
  readonly originMs?: number
  /** [OB8] The message waits while this row, the checkpoint of an import, exists. */
  readonly importRow?: string
}

export type Message = OutboxRequest & Required<Pick<OutboxRequest, 'id' | 'method'>>

export function isMessage(request: OutboxRequest): request is Message {
  return request.id !== undefined
}

/** For logs and errors. It differs for all messages of an outbox. */
export function describeRequest({ id, type, key, method }: OutboxRequest): string {
  return id === undefined ? `run(${type} ${key})` : `message ${id} (${method} to ${type} ${key})`
}

/** Empty fields are omitted. */
export interface Scheduled {
  /** Timer → when it is due, by the clock of the group. */
  readonly timers?: Readonly<Record<string, number>>
  /** [WT27] For those of `timers` that include downtime: when they are due by the steady clock. */
  readonly steady?: Readonly<Record<string, number>>
  readonly dates?: Readonly<Record<string, DateTimer>>
  /** The requests that have no row of their own yet (OB12). */
  readonly outbox?: readonly OutboxRequest[]
  /** How many requests have left the outbox for rows of their own. */
  readonly sent?: number
}

export function timerIn(row: Scheduled | undefined, name: string): number | DateTimer | undefined {
  if (row?.timers !== undefined && Object.hasOwn(row.timers, name)) return row.timers[name]
  return row?.dates !== undefined && Object.hasOwn(row.dates, name) ? row.dates[name] : undefined
}

/** [WT27] When a delay is due by the clock of the group, given the downtime since it was set. */
function delayDueMs(row: Scheduled | undefined, name: string, dueMs: number, now: ClusterTime): number {
  const steadyMs = row?.steady?.[name]
  if (typeof steadyMs !== 'number' || now.steadyOffsetMs === undefined) return dueMs
  return Math.min(dueMs, steadyMs - now.steadyOffsetMs)
}

/** The same for all delays of a row. */
export function delaysIn(row: Scheduled | undefined, now: ClusterTime): [name: string, dueMs: number][] {
  return Object.entries(row?.timers ?? {}).map(([name, dueMs]) => [name, delayDueMs(row, name, dueMs, now)])
}

/** Zero or more if the timer is due. Negative infinity if it is not set, or if the time is unknown. */
export function overdueMs(row: Scheduled | undefined, name: string, now: ClusterTime): number {
  const timer = timerIn(row, name)
  if (typeof timer === 'object') return now.wallMs - timer.atMs
  return timer === undefined ? Number.NEGATIVE_INFINITY : now.earliestMs - delayDueMs(row, name, timer, now)
}

/** The names of the due timers, earliest first. */
export function dueTimers(row: Scheduled | undefined, clock: () => ClusterTime): readonly string[] {
  if (row?.timers === undefined && row?.dates === undefined) return []
  const now = clock()
  return Object.keys({ ...row.timers, ...row.dates })
    .filter(name => overdueMs(row, name, now) >= 0)
    .sort((a, b) => overdueMs(row, b, now) - overdueMs(row, a, now))
}
