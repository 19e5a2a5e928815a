import { expect, test } from 'vitest'
import { Agenda } from './agenda.ts'
import { checkCalendar } from './calendar.fixture.ts'
import { advance, nextOccurrence, scheduleOf } from './cron.ts'

const ms = (date: string) => Date.parse(`2027-${date}Z`)
const at = (wallMs: number) => () => ({ earliestMs: 0, latestMs: 0, wallMs })

test.each([
  ['a gap', '30 2 * * *', 'Europe/Berlin', '03-27T01:30 03-28T01:00 03-29T00:30'],
  ['a gap at midnight', '0 0 * * *', 'America/Havana', '03-13T05:00 03-14T05:00 03-15T04:00'],
  ['an overlap', '30 2 * * *', 'Europe/Berlin', '10-30T00:30 10-31T00:30 11-01T01:30'],
  ['a start within an overlap', '30 1 * * *', 'America/New_York', '11-07T06:10 11-08T06:30'],
  ['half an hour of overlap', '45 1 * * *', 'Australia/Lord_Howe', '04-02T14:45 04-03T14:45 04-04T15:15'],
  ['hourly in an overlap', '0 * * * *', 'Europe/Berlin', '10-31T00:00 10-31T01:00 10-31T02:00'],
  ['hourly in a gap', '0 * * * *', 'Europe/Berlin', '03-28T00:00 03-28T01:00 03-28T02:00'],
  ['twice a day in a gap', '30 2,14 * * *', 'Europe/Berlin', '03-27T13:30 03-28T01:00 03-28T12:30'],
  ['twice a day in an overlap', '30 2,14 * * *', 'Europe/Berlin', '10-30T12:30 10-31T00:30 10-31T13:30'],
  ['a list from within an overlap', '0 0,30 1 * * *', 'America/New_York', '11-07T06:10 11-08T06:00'],
  ['a list in a gap at midnight', '0 0,12 * * SUN', 'America/Havana', '03-07T17:00 03-14T05:00 03-14T16:00'],
  ['a range across a gap', '0 1-4 * * *', 'Europe/Berlin', '03-28T00:00 03-28T01:00 03-28T02:00'],
  ['a list far from UTC', '0 0,12 L * *', 'Pacific/Kiritimati', '01-30T10:00 01-30T22:00 02-27T10:00'],
  ['the 31st', '0 0 31 * *', 'UTC', '01-31T00:00 03-31T00:00 05-31T00:00'],
  ['the last day', '0 0 L * *', 'UTC', '01-31T00:00 02-28T00:00 03-31T00:00'],
])('[WT5] %s', (_, cron, timeZone, text) => {
  const dates = text.split(' ').map(ms)
  const schedule = scheduleOf('t', { cron, timeZone })
  expect(dates.slice(0, -1).map(date => nextOccurrence(schedule, date))).toEqual(dates.slice(1))
})

test.each([
  ['once', '@monthly', '04-15T00:00', '04-01T00:00', '05-01T00:00'],
  ['once', '* * * * * *', '12-01T00:00:07.500', '12-01T00:00:07', '12-01T00:00:08'],
  ['all', '@monthly', '04-15T00:00', '01-01T00:00', '02-01T00:00'],
  ['skip', '@monthly', '04-01T00:01:00', '04-01T00:00', '05-01T00:00'],
  ['skip', '@monthly', '04-01T00:01:01', undefined, '05-01T00:00'],
] as const)('[WT6] %s, %s, at %s', (missed, cron, now, fire, next) => {
  expect(advance(scheduleOf('t', { cron, missed }), ms('01-01T00:00'), ms(now))).toEqual({
    fireMs: fire && ms(fire),
    nextMs: ms(next),
  })
})

test('[WT4] setting the same schedule keeps its missed runs, and another schedule starts now', () => {
  const first = new Agenda(undefined, at(ms('01-15T00:00')))
  first.set('t', { cron: '@monthly' })
  const later = new Agenda(first.scheduled, at(ms('06-15T00:00')))
  later.set('t', { cron: '@monthly', timeZone: 'UTC' })
  expect(later.scheduled.dates?.t?.atMs).toBe(ms('02-01T00:00'))
  later.set('t', { cron: '@daily' })
  expect(later.scheduled.dates?.t?.atMs).toBe(ms('06-16T00:00'))
})

test.each([
  [{ at: new Date('soon') }, 'use a Date'],
  [{ at: '2027-01-01' }, 'use a Date'],
  [{ at: null }, 'use a Date'],
  [{ at: 1e16 }, 'use a Date'],
  [new Date(0), '{ at }'],
  [{ at: 1, cron: '@daily' }, '{ at }'],
  [{ cron: '@daily', timezone: 'UTC' }, 'timeZone'],
  [{ cron: '@daily', timeZone: 'Mars/Olympus' }, 'IANA'],
  [{ cron: '@daily', timeZone: '' }, 'IANA'],
  [{ cron: '@daily', missed: 'some' }, "'once'"],
  [{ cron: '' }, 'use an expression'],
  [{ cron: '61 * * * *' }, 'use an expression'],
  [{ cron: '2030-01-01T00:00:00' }, 'use an expression'],
  [{ cron: '0 0 30 2 *' }, 'no future date'],
])('[WT7] rejects %o', (due, message) => {
  const agenda = new Agenda(undefined, at(ms('01-01T00:00')))
  expect(() => agenda.set('t', due as never)).toThrow(message)
  expect(agenda.scheduled).toEqual({})
})

test.each([
  ['America/Nuuk', 2024, 'skips 23:00 to 24:00'],
  ['America/Santiago', 2024, 'changes at midnight'],
  ['Australia/Lord_Howe', 2024, 'changes by half an hour'],
  ['Antarctica/Troll', 2024, 'changes by two hours'],
  ['Pacific/Apia', 2011, 'skips a day'],
])('[WT5] schedules match a brute-force calendar in %s, which in %i %s', (timeZone, year) => {
  expect(checkCalendar(timeZone, year)).toBeGreaterThanOrEqual(2)
})

test.each([
  ['BST', 'Asia/Dhaka'],
  ['nst', 'Pacific/Auckland'],
  ['EST', 'America/Panama'],
])('[WT14] rejects the abbreviation %s, and names its meaning', (timeZone, meaning) => {
  expect(() => scheduleOf('t', { cron: '@daily', timeZone })).toThrow(`would select ${meaning}`)
})

test('[WT14] accepts unambiguous zones', () => {
  for (const timeZone of ['UTC', 'GMT', 'CET', 'Europe/London', '+01:00'])
    expect(scheduleOf('t', { cron: '@daily', timeZone }).timeZone).toBe(timeZone)
})

test.each([
  ['0 10 * * ? *', '0 10 * * *', '01-01T10:00'],
  ['cron(0 10 * * ? *)', '0 10 * * *', '01-01T10:00'],
  ['0 8 1 * ? *', '0 8 1 * *', '01-01T08:00'],
  ['0 18 ? * MON-FRI *', '0 18 * * MON-FRI', '01-01T18:00'],
  ['0 9 ? * 2 *', '0 9 * * MON', '01-04T09:00'],
  ['5/15 * * * ? *', '5-59/15 * * * *', '01-01T00:05'],
  ['15 10 ? * 6L 2027', '0 15 10 * * FRIL 2027', '01-29T10:15'],
  ['0 0 12 ? * 2-6', '0 12 * * MON-FRI', '01-01T12:00'],
  ['0 0 12 ? * 6-7', '0 12 * * FRI-SAT', '01-01T12:00'],
  ['0 0 12 ? * 6-7', '0 0 12 * * 6-7', '01-02T12:00'],
  ['0 0 12 ? * 1,7 *', '0 12 * * SUN,SAT', '01-02T12:00'],
  ['0 0 12 ? * 2/2', '0 12 * * MON-SAT/2', '01-01T12:00'],
  ['30 15 10 ? * 6#3', '30 15 10 * * FRI#3', '01-15T10:15:30'],
  ['? * * * *', '0 * * * *', '01-01T01:00'],
])('[WT26] rejects %s, and proposes %s', (cron, equivalent, first) => {
  expect(() => scheduleOf('t', { cron })).toThrow(`use '${equivalent}'`)
  expect(nextOccurrence(scheduleOf('t', { cron: equivalent }), ms('01-01T00:00'))).toBe(ms(first))
})

test.each([
  ['0 10 * * * *', '01-01T00:10'],
  ['0 9 * * 1', '01-04T09:00'],
  ['0 0 9 * * 1', '01-04T09:00'],
  ['0 9 ? * 1', '01-04T09:00'],
  ['0 9 * * ?', '01-01T09:00'],
  ['0 0 12 * * ?', '01-01T12:00'],
  ['0 0 12 * * ? 2027', '01-01T12:00'],
  ['0 0 12 ? * MON#2', '01-11T12:00'],
  ['0 0 12 ? * 0,6', '01-02T12:00'],
])('[WT26] accepts %s, which has one meaning', (cron, first) => {
  expect(nextOccurrence(scheduleOf('t', { cron }), ms('01-01T00:00'))).toBe(ms(first))
})

test('[WT14, WT26] a stored schedule that would now be rejected still fires and advances', () => {
  const schedule = { cron: '0 10 * * ? *', timeZone: 'BST', missed: 'once' } as const
  const atMs = ms('01-01T00:10')
  const agenda = new Agenda({ dates: { t: { atMs, schedule } } }, at(atMs))
  expect(agenda.consume('t', advance(schedule, atMs, atMs))).toBe(atMs)
  expect(agenda.scheduled.dates?.t?.atMs).toBe(ms('01-01T01:10'))
})
