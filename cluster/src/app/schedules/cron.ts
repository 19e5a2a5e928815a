/** Validates cron schedules, and computes their occurrences. Pure. */
import { inspect } from 'node:util'
import { usageError } from '@synod/runtime/protocol'
import { Cron } from 'croner'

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

const maxExpressionLength = 256
const skipAfterMs = 60_000
const maxZoneOffsetMs = 86_400_000
const maxCached = 1_000
/** Many actors share a schedule, and time zone conversions are slow. */
const cache = new Map<string, number>()

/** [WT7] Fills in the defaults. */
export function scheduleOf(
  timer: string,
  { cron, timeZone = 'UTC', missed = 'once' }: CronSchedule,
): Schedule {
  const invalid = (option: string, value: unknown, remedy: string): TypeError =>
    usageError(`timer ${timer}: ${option} is ${inspect(value)}: ${remedy}`)
  if (!['once', 'all', 'skip'].includes(missed))
    throw invalid('missed', missed, "use 'once', 'all' or 'skip'")
  if (typeof timeZone !== 'string' || timeZone === '' || problemOf({ cron: '* * * * *', timeZone, missed })) {
    throw invalid('timeZone', timeZone, "use an IANA name such as 'Europe/Berlin'")
  }
  const remedy = "use an expression such as '0 9 * * MON'"
  // Croner reads a string with a colon as a date.
  if (typeof cron !== 'string' || cron.length > maxExpressionLength || cron.includes(':')) {
    throw invalid('cron', cron, remedy)
  }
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
  const key = JSON.stringify([cron, timeZone, second])
  const cached = cache.get(key)
  if (cached !== undefined) return cached
  const nextMs = (listsFixedTimes(cron) ? nextFixedTime : nextMatch)(cron, timeZone, second * 1_000)
  if (cache.size >= maxCached) cache.clear()
  cache.set(key, nextMs)
  return nextMs
}

function nextMatch(cron: string, timezone: string, afterMs: number): number {
  return new Cron(cron, { timezone }).nextRun(new Date(afterMs))?.getTime() ?? Number.POSITIVE_INFINITY
}

/** Whether the time of day has lists or ranges, but no wildcards or steps, like `30 2,14`. */
function listsFixedTimes(cron: string): boolean {
  const fields = cron.trim().split(/\s+/)
  const time = fields.slice(0, fields.length === 5 ? 2 : 3).join(' ')
  return /^[\d ,-]+$/.test(time) && /[,-]/.test(time)
}

/**
 * Croner adjusts for daylight saving time only if an expression has a single time of day. So this finds the next local time
 * on a calendar without transitions, and then resolves that time alone.
 */
function nextFixedTime(cron: string, timeZone: string, afterMs: number): number {
  let localMs = Date.parse(`${new Date(afterMs).toLocaleString('en-US', { timeZone, hourCycle: 'h23' })} UTC`)
  for (;;) {
    localMs = nextMatch(cron, 'UTC', localMs)
    if (!Number.isFinite(localMs)) return localMs
    const local = new Date(localMs)
    const time = `${local.getUTCSeconds()} ${local.getUTCMinutes()} ${local.getUTCHours()}`
    const atMs = nextMatch(`${time} ${local.getUTCDate()} * *`, timeZone, localMs - maxZoneOffsetMs)
    if (atMs > afterMs) return atMs
  }
}

/** [WT6] For a schedule that has been due since `dueMs`: the occurrence to fire, if any, and the one to store. */
export function advance(
  schedule: Schedule,
  dueMs: number,
  nowMs: number,
): { readonly fireMs: number | undefined; readonly nextMs: number } {
  const atMs = schedule.missed === 'all' ? dueMs : latestOccurrence(schedule, dueMs, nowMs)
  const isSkipped = schedule.missed === 'skip' && nowMs - atMs > skipAfterMs
  return { fireMs: isSkipped ? undefined : atMs, nextMs: nextOccurrence(schedule, atMs) }
}

/** A binary search, because millions of occurrences may have been missed. */
function latestOccurrence(schedule: Schedule, dueMs: number, nowMs: number): number {
  let [lowMs, highMs] = [dueMs, nowMs]
  while (nextOccurrence(schedule, lowMs) <= highMs) {
    const middleMs = Math.floor((lowMs + highMs) / 2)
    const nextMs = nextOccurrence(schedule, middleMs)
    if (nextMs <= highMs) lowMs = nextMs
    else highMs = middleMs
  }
  return lowMs
}
