/** Validates cron schedules, and computes their occurrences. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkValue, invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { Cron, CronDate, CronPattern } from 'croner'
import { checkTimeZone } from '../../model/values/time-zone.ts'
import { dialectProblem } from './cron-dialects.ts'

/** A recurring schedule for `context.timer`. */
export interface CronSchedule {
  /** Five fields, or six with leading seconds: `0 9 * * MON-FRI`. `L` is the last day of the month. */
  readonly cron: string
  /** An IANA time zone, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string
  /**
   * The policy for runs that were missed, for example during downtime. `once` (default) fires the latest of them, `all`
   * fires each in order, and `skip` fires the latest only if it is at most a minute late.
   */
  readonly missed?: 'once' | 'all' | 'skip'
}

export type Schedule = Required<CronSchedule>

const missedRule = is.oneOf('once', 'all', 'skip')
const maxExpressionLength = 256
const dayMs = 86_400_000
const skipAfterMs = 60_000
/** A step usually covers a day. */
const maxCountingSteps = 1_000

/** Returns a cache that is emptied when it is full. */
function cacheOf<Value>(maxEntries: number): (key: readonly unknown[], compute: () => Value) => Value {
  const values = new Map<string, Value>()
  return (parts, compute) => {
    const key = JSON.stringify(parts)
    const known = values.get(key)
    if (known !== undefined) return known
    const value = compute()
    if (values.size >= maxEntries) values.clear()
    values.set(key, value)
    return value
  }
}

// Many actors share a schedule, and time zone conversions are slow. A parsed expression takes 80 KB.
const occurrences = cacheOf<number>(1_000)
const counts = cacheOf<number>(1_000)
const jobs = cacheOf<Cron>(16)
const patterns = cacheOf<CronPattern>(16)

/** [WT7] Fills in the defaults. */
export function scheduleOf(
  timer: string,
  { cron, timeZone = 'UTC', missed = 'once' }: CronSchedule,
): Schedule {
  const invalid = (option: string, value: unknown, remedy: string): TypeError =>
    invalidOption(`timer ${timer}: ${option}`, value, remedy)
  checkValue(`timer ${timer}: missed`, missed, missedRule)
  checkTimeZone(`timer ${timer}`, timeZone)
  const remedy = "use an expression such as '0 9 * * MON'"
  // Croner reads a string with a colon as a date.
  if (typeof cron !== 'string' || cron.length > maxExpressionLength || cron.includes(':')) {
    throw invalid('cron', cron, remedy)
  }
  const ambiguity = dialectProblem(cron)
  if (ambiguity !== undefined) throw invalid('cron', cron, ambiguity)
  const schedule = { cron, timeZone, missed }
  const problem = problemOf(schedule)
  if (problem !== undefined) throw invalid('cron', cron, `${remedy} (${problem})`)
  return schedule
}

function problemOf(schedule: Schedule): string | undefined {
  try {
    nextOccurrence(schedule, Date.UTC(2000, 0))
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** [WT5] The first occurrence after `afterMs`, or infinity if there is none. */
export function nextOccurrence({ cron, timeZone }: Schedule, afterMs: number): number {
  const second = Math.floor(afterMs / 1_000)
  return occurrences([cron, timeZone, second], () => {
    const next = timeZone !== 'UTC' && patternOf(cron).isFixedTime ? nextFixedTime : nextMatch
    return next(cron, timeZone, second * 1_000)
  })
}

/** A time of day is fixed if it has no wildcard or step, like `30 2,14`. */
function patternOf(cron: string): CronPattern {
  return patterns([cron], () => new CronPattern(cron, undefined, { fixedTimeRule: 'no-wildcard' }))
}

function nextMatch(cron: string, timezone: string, afterMs: number): number {
  const job = jobs(
    [cron, timezone],
    () => new Cron(cron, timezone === 'UTC' ? { utcOffset: 0 } : { timezone }),
  )
  return job.nextRun(new Date(afterMs))?.getTime() ?? Number.POSITIVE_INFINITY
}

/**
 * Croner omits a time in a gap that ends at midnight. So this finds the next local time on a calendar without
 * transitions, and then converts it.
 */
function nextFixedTime(cron: string, timeZone: string, afterMs: number): number {
  for (let localMs = localTime(timeZone, afterMs); ; ) {
    localMs = nextMatch(cron, 'UTC', localMs)
    const atMs = Number.isFinite(localMs) ? firstReaching(timeZone, localMs) : localMs
    if (atMs > afterMs) return atMs
  }
}

/** What the local clock shows, in whole seconds, as if it were UTC. */
function localTime(timeZone: string, ms: number): number {
  const { year, month, day, hour, minute, second } = new CronDate(new Date(ms), timeZone)
  return Date.UTC(year, month, day, hour, minute, second)
}

/** When the local clock first shows `localMs`, or jumps past it. */
function firstReaching(timeZone: string, localMs: number): number {
  const withOffsetAt = (ms: number): number => localMs - (localTime(timeZone, ms) - ms)
  let highMs = withOffsetAt(localMs - dayMs)
  if (localTime(timeZone, highMs) === localMs) return highMs
  let lowMs = withOffsetAt(localMs + dayMs)
  if (localTime(timeZone, lowMs) === localMs) return lowMs
  while (highMs - lowMs > 1_000) {
    const middleMs = Math.floor((lowMs + highMs) / 2_000) * 1_000
    if (localTime(timeZone, middleMs) < localMs) lowMs = middleMs
    else highMs = middleMs
  }
  return highMs
}

/** Counts from the occurrence `firstMs` up to and including `lastMs`. Beyond about 1,000 days, it returns a lower bound. */
export function countOccurrences(schedule: Schedule, firstMs: number, lastMs: number): number {
  if (firstMs > lastMs) return 0
  return counts([schedule.cron, schedule.timeZone, firstMs, Math.floor(lastMs / 1_000)], () => {
    const pattern = patternOf(schedule.cron)
    let count = 0
    for (let step = 0, atMs = firstMs; atMs <= lastMs && step < maxCountingSteps; step++) {
      const { start, seconds } = regularSpan(schedule.timeZone, atMs, lastMs)
      const endMs = atMs + seconds * 1_000
      // A transition can move an occurrence to a day that does not match.
      const hasMore = nextOccurrence(schedule, atMs) <= endMs
      count += 1 + (hasMore ? matchesUpTo(pattern, start + seconds) - matchesUpTo(pattern, start) : 0)
      atMs = nextOccurrence(schedule, hasMore ? endMs : atMs)
    }
    return count
  })
}

/** A span from `fromMs` within one local day, without a transition. `start` is the second of that day. */
function regularSpan(timeZone: string, fromMs: number, maxMs: number): { start: number; seconds: number } {
  const secondOfDay = (ms: number): number => (localTime(timeZone, ms) % dayMs) / 1_000
  const start = secondOfDay(fromMs)
  let seconds = Math.min(86_399 - start, Math.floor((maxMs - fromMs) / 1_000))
  while (secondOfDay(fromMs + seconds * 1_000) !== start + seconds) seconds = Math.floor(seconds / 2)
  return { start, seconds }
}

/** The matching times of a day, up to and including this second. */
function matchesUpTo({ hour, minute, second }: CronPattern, secondOfDay: number): number {
  const count = (field: readonly number[], end?: number): number => field.slice(0, end).filter(Boolean).length
  const [hours, minutes] = [Math.floor(secondOfDay / 3_600), Math.floor(secondOfDay / 60) % 60]
  const inMinute = minute[minutes] ? count(second, (secondOfDay % 60) + 1) : 0
  const inHour = hour[hours] ? count(minute, minutes) * count(second) + inMinute : 0
  return count(hour, hours) * count(minute) * count(second) + inHour
}

/** The occurrence to fire, if any, and the one to store. */
export interface ScheduleStep {
  readonly fireMs: number | undefined
  readonly nextMs: number
}

/** [WT6] For a schedule that has been due since `dueMs`. Occurrences after `untilMs` are left to a later step. */
export function advance(
  schedule: Schedule,
  dueMs: number,
  nowMs: number,
  untilMs: number = nowMs,
): ScheduleStep {
  const atMs = schedule.missed === 'all' ? dueMs : latestOccurrence(schedule, dueMs, untilMs)
  const isSkipped = schedule.missed === 'skip' && nowMs - atMs > skipAfterMs
  return { fireMs: isSkipped ? undefined : atMs, nextMs: nextOccurrence(schedule, atMs) }
}

/** A binary search, because millions of occurrences may have been missed. */
export function latestOccurrence(schedule: Schedule, dueMs: number, nowMs: number): number {
  let [lowMs, highMs] = [dueMs, nowMs]
  while (nextOccurrence(schedule, lowMs) <= highMs) {
    const middleMs = Math.floor((lowMs + highMs) / 2)
    const nextMs = nextOccurrence(schedule, middleMs)
    if (nextMs <= highMs) lowMs = nextMs
    else highMs = middleMs
  }
  return lowMs
}
