import { isTimeZone } from '@synod/library/data/model/values/time-zone.ts'
import { expect, test } from 'vitest'
import { type TimeOptions, TimeParser } from './times.ts'

const berlin = { timeZone: 'Europe/Berlin' }
const parse = (value: unknown, options?: TimeOptions): string =>
  new TimeParser(options ?? {}).parse(value).toISOString()

test.for<[value: unknown, utc: string, options?: TimeOptions]>([
  ['2027-01-31', '2027-01-31T00:00:00.000Z', berlin],
  ['2027-01-31 12:00:00+00', '2027-01-31T12:00:00.000Z', berlin],
  ['2027-01-31 12:00:00.123999-03:30', '2027-01-31T15:30:00.123Z'],
  ['1890-01-01 00:53:28+00:53:28', '1890-01-01T00:00:00.000Z'],
  ['2027-01-31 12:00:00.5 -0100', '2027-01-31T13:00:00.500Z'],
  ['2027-01-31 12:00:00 UTC', '2027-01-31T12:00:00.000Z', berlin],
  ['2027-01-31 12:00:00', '2027-01-31T11:00:00.000Z', berlin],
  ['2027-07-31T12:00', '2027-07-31T10:00:00.000Z', berlin],
  ['1890-01-01 00:53:28', '1890-01-01T00:00:00.000Z', berlin],
  ['0001-01-01 00:00:00', '0001-01-01T00:00:00.000Z', { timeZone: 'UTC' }],
  ['2027-01-31 12:00:00.123456', '2027-01-31T06:30:00.123Z', { timeZone: '+05:30' }],
  ['2027-03-28 01:59:59.999', '2027-03-28T00:59:59.999Z', berlin],
  ['2027-03-28 03:00:00', '2027-03-28T01:00:00.000Z', berlin],
  ['2027-03-28 02:30:00', '2027-03-28T00:30:00.000Z', { ...berlin, onDst: 'earlier' }],
  ['2027-03-28 02:30:00', '2027-03-28T01:30:00.000Z', { ...berlin, onDst: 'later' }],
  ['2027-10-31 02:30:00', '2027-10-31T00:30:00.000Z', { ...berlin, onDst: 'earlier' }],
  ['2027-10-31 02:30:00', '2027-10-31T01:30:00.000Z', { ...berlin, onDst: 'later' }],
  ['2027-10-31 03:00:00', '2027-10-31T02:00:00.000Z', { ...berlin, onDst: 'earlier' }],
  [1_801_396_800, '2027-01-31T12:00:00.000Z', { numericDates: 'seconds' }],
  ['1801396800123', '2027-01-31T12:00:00.123Z', { numericDates: 'milliseconds' }],
  ['2461437.25', '2027-01-31T18:00:00.000Z', { numericDates: 'julian' }],
])('%j is %s', ([value, utc, options]) => {
  expect(parse(value, options)).toBe(utc)
})

test.for<[value: unknown, message: RegExp, options?: TimeOptions]>([
  ['2027-01-31 12:00:00', /no offset.*--time-zone/],
  ['2027-03-28 02:00:00', /Berlin skip.*--on-dst/, berlin],
  ['2027-10-31 02:59:59', /Berlin show twice.*--on-dst/, berlin],
  ['2011-12-30 12:00:00', /skip/, { timeZone: 'Pacific/Apia' }],
  ['2027-02-30 12:00:00', /must be a date/, berlin],
  ['2027-01-00 00:00:00', /must be a date/, berlin],
  ['2027-01-31 25:00:00', /must be a date/, berlin],
  ['2027-01-31 12:00:00 CET', /must be a date/, berlin],
  ['0044-03-15 12:00:00 BC', /must be a date/, berlin],
  ['-infinity', /cannot hold/],
  [true, /must be a date/],
  ['1801396800', /--numeric-dates/],
  ['1801396800123', /years 1 to 9999/, { numericDates: 'seconds' }],
])('%j is rejected with %s', ([value, message, options]) => {
  expect(() => parse(value, options)).toThrow(message)
})

test.for(['America/St_Johns', 'Australia/Lord_Howe', 'America/Santiago'])(
  'what the clocks in %s show is read back',
  timeZone => {
    const clock = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' })
    const parsers = (['earlier', 'later'] as const).map(onDst => new TimeParser({ timeZone, onDst }))
    const misread: string[] = []
    for (let ms = Date.UTC(2024, 2, 8); ms < Date.UTC(2024, 3, 9); ms += 1_800_000) {
      const text = clock.format(ms)
      const dates = parsers.map(parser => parser.parse(text))
      if (!dates.some(date => date.getTime() === ms) || dates.some(date => clock.format(date) !== text))
        misread.push(text)
    }
    expect(misread).toEqual([])
  },
)

test('a time zone is not an abbreviation', () => {
  const names = ['utc', '-08:00', 'Europe/London', 'BST', 'EST', 'Europe/Nowhere', '']
  expect(names.filter(isTimeZone)).toEqual(['utc', '-08:00', 'Europe/London'])
})
