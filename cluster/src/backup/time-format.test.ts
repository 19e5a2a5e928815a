import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectedTime, formatTimestamp, parseTimestamp } from './time-format.ts'

const zone = process.env.TZ
beforeAll(() => {
  process.env.TZ = 'Europe/Berlin'
})
afterAll(() => {
  if (zone === undefined) delete process.env.TZ
  else process.env.TZ = zone
})

const now = Date.parse('2026-12-24T10:30:00+01:00')

test.each([
  ['10:01', '2026-12-24T09:01:00Z'],
  ['9:01:07', '2026-12-24T08:01:07Z'],
  ['10:31', '2026-12-23T09:31:00Z'],
  ['09:15Z', '2026-12-24T09:15:00Z'],
  ['2026-12-24 10:01', '2026-12-24T09:01:00Z'],
  ['2026-12-24T10:01:30Z', '2026-12-24T10:01:30Z'],
  ['2026-12-24 10:01:30 +01:00', '2026-12-24T09:01:30Z'],
  ['2026-07-01 10:01', '2026-07-01T08:01:00Z'],
])('%s is a moment', (text, at) => {
  const ms = parseTimestamp(text, now)
  expect(ms).toBe(Date.parse(at))
  expect(parseTimestamp(formatTimestamp(ms ?? 0), now)).toBe(ms)
})

test.each(['', '10', '10:61', '25:00', '24.12.2026 10:01', '2026-12-24', '2026-02-31 10:01', '10:01 pm'])(
  '%j is none',
  text => {
    expect(parseTimestamp(text, now)).toBeUndefined()
  },
)

test('a moment is shown with its zone', () => {
  expect(formatTimestamp(Date.parse('2026-12-24T09:01:00Z'))).toBe('2026-12-24 10:01:00 +01:00')
})

test.each([
  ['2026-12-24T10:01:30.123999Z', '10:01:30.123'],
  ['2026-12-24T10:01:30,5+0100', '09:01:30.500'],
  ['2026-12-24 10:01:30.123456+01', '09:01:30.123'],
  [' 2026-12-24 10:01:30 utc\r', '10:01:30.000'],
  ['2026-12-24 10:01:30 +0100 CET', '09:01:30.000'],
  ['2026-12-24 10:01 -03:30', '13:31:00.000'],
  ['20261224T100130Z', '10:01:30.000'],
])('[BU19] %j is accepted, and so is its printed form', (text, utc) => {
  const ms = Date.parse(`2026-12-24T${utc}Z`)
  expect([parseTimestamp(text, now), parseTimestamp(formatTimestamp(ms), now)]).toEqual([ms, ms])
})

test.each([
  ['2026-10-25', '"2026-10-25 02:30:00 +02:00" or "2026-10-25 02:30:00 +01:00"'],
  ['2026-03-29', 'skips this local time'],
])('[BU19] the local time 02:30 on %s is rejected', (day, reason) => {
  const noon = Date.parse(`${day}T12:00Z`)
  for (const text of ['02:30', `${day} 02:30`]) {
    expect(parseTimestamp(text, noon)).toBeUndefined()
    expect(expectedTime(text, noon)).toContain(reason)
  }
  expect(parseTimestamp('03:00', noon)).toBe(Date.parse(`${day}T03:00`))
})
