/** [WT5] Compares cron schedules with a calendar that reads the local clock every 15 minutes. */
import { expect } from 'vitest'
import { countOccurrences, latestOccurrence, nextOccurrence, scheduleOf } from './cron.ts'

const stepMs = 900_000
const day = 86_400_000

/** `hours` has a fraction, and the UTC fields of `local` show the local time. */
type Matches = (hours: number, local: Date) => boolean

const fixedTimes: Record<string, Matches> = {
  '0 0 * * *': hours => hours === 0,
  '30 2 * * *': hours => hours === 2.5,
  '30 23 * * *': hours => hours === 23.5,
  '30 11,23 * * *': hours => hours % 12 === 11.5,
  '0,45 0-3 * * *': hours => hours < 4 && [0, 0.75].includes(hours % 1),
  '15 1,23 * * SAT': (hours, local) => [1.25, 23.25].includes(hours) && local.getUTCDay() === 6,
  '0 2,23 L * *': (hours, local) => [2, 23].includes(hours) && new Date(+local + day).getUTCDate() === 1,
}
const intervals: Record<string, Matches> = {
  '30 * * * *': hours => hours % 1 === 0.5,
  '0 */2 * * SUN': (hours, local) => hours % 2 === 0 && local.getUTCDay() === 0,
  '*/15 1,2,23 * * *': hours => [1, 2, 23].includes(Math.floor(hours)),
}

type Clock = (ms: number) => number

/** Checks the days around each transition of a year, or around its start. Returns the number of transitions. */
export function checkCalendar(timeZone: string, year: number): number {
  const format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' })
  const clock: Clock = ms => Date.parse(`${format.format(ms)}Z`)
  const days = Array.from({ length: 366 }, (_, index) => Date.UTC(year, 0, 1 + index))
  const transitions = days.filter(ms => clock(ms + day) - clock(ms) !== day)
  for (const ms of transitions.length > 0 ? transitions : days.slice(0, 1))
    checkDays(timeZone, clock, ms - day)
  return transitions.length
}

function checkDays(timeZone: string, clock: Clock, startMs: number): void {
  const locals = Array.from({ length: (3 * day) / stepMs }, (_, index) => clock(startMs + index * stepMs))
  const endMs = startMs + (locals.length - 1) * stepMs
  const jump = locals.findIndex((ms, index) => ms !== (locals[0] as number) + index * stepMs)
  const nearJump = jump < 0 ? [] : [-5, -0.001, 0, 1.5, 3, 5].map(steps => startMs + (jump + steps) * stepMs)
  for (const [cron, matches] of Object.entries({ ...fixedTimes, ...intervals })) {
    const schedule = scheduleOf('t', { cron, timeZone })
    const expected = firingSteps(locals, matches, cron in fixedTimes).map(index => startMs + index * stepMs)
    const label = (ms: number): string => `${cron} in ${timeZone} at ${new Date(ms).toISOString()}`
    for (const ms of [startMs, ...expected, ...nearJump]) {
      const nextMs = nextOccurrence(schedule, ms)
      expect(nextMs > endMs ? undefined : nextMs, label(ms)).toBe(expected.find(one => one > ms))
    }
    const [firstMs] = expected
    if (firstMs === undefined) continue
    expect(countOccurrences(schedule, firstMs, endMs), label(endMs)).toBe(expected.length)
    const ms = Math.max(firstMs, nearJump[3] ?? endMs)
    expect(latestOccurrence(schedule, firstMs, ms), label(ms)).toBe(expected.findLast(one => one <= ms))
  }
}

/** A fixed time fires when the clock first reaches or passes it. An interval fires whenever the clock shows a match. */
function firingSteps(locals: readonly number[], matches: Matches, isFixed: boolean): number[] {
  const isMatch = (ms: number): boolean => matches((ms % day) / 3_600_000, new Date(ms))
  let reachedMs = locals[0] as number
  return locals.flatMap((ms, index) => {
    const passed: number[] = []
    for (; reachedMs < ms; reachedMs += stepMs) passed.push(reachedMs + stepMs)
    return index > 0 && (isFixed ? passed : [ms]).some(isMatch) ? [index] : []
  })
}
