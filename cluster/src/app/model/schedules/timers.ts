/** The scheduled work in an actor's row, and when it is due. Pure. */
import type { Json } from '@synod/runtime/protocol'
import type { ClusterTime } from '../environment.ts'
import type { StoredTrace } from '../sagas/journal-format.ts'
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

/** [WT8] A saga that the actor has requested, and that has not started yet. */
export interface SagaRequest {
  readonly type: string
  readonly key: string
  readonly args: Json
  /** When it was requested, in Unix milliseconds. */
  readonly atMs: number
  /** [WT20] Of the call or timer that requested it. */
  readonly trace?: StoredTrace
}

/** Empty fields are omitted. */
export interface Scheduled {
  /** Timer → when it is due, by the clock of the group. */
  readonly timers?: Readonly<Record<string, number>>
  readonly dates?: Readonly<Record<string, DateTimer>>
  readonly outbox?: readonly SagaRequest[]
}

export function timerIn(row: Scheduled | undefined, name: string): number | DateTimer | undefined {
  if (row?.timers !== undefined && Object.hasOwn(row.timers, name)) return row.timers[name]
  return row?.dates !== undefined && Object.hasOwn(row.dates, name) ? row.dates[name] : undefined
}

/** Zero or more if the timer is due. Negative infinity if it is not set, or if the time is unknown. */
export function overdueMs(row: Scheduled | undefined, name: string, now: ClusterTime): number {
  const timer = timerIn(row, name) ?? Number.POSITIVE_INFINITY
  return typeof timer === 'number' ? now.earliestMs - timer : now.wallMs - timer.atMs
}

/** The names of the due timers, earliest first. */
export function dueTimers(row: Scheduled | undefined, clock: () => ClusterTime): readonly string[] {
  if (row?.timers === undefined && row?.dates === undefined) return []
  const now = clock()
  return Object.keys({ ...row.timers, ...row.dates })
    .filter(name => overdueMs(row, name, now) >= 0)
    .sort((a, b) => overdueMs(row, b, now) - overdueMs(row, a, now))
}
