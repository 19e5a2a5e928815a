import { expect, test } from 'vitest'
import { bytes, counted, digits, durationText, wholeSeconds } from './numbers.ts'

test.each([
  [0, '0.0 ms'],
  [0.43, '0.4 ms'],
  [0.97, '0.97 ms'],
  [10.44, '10.4 ms'],
  [184.2, '184 ms'],
  [999.6, '1,000 ms'],
  [2_610, '2.61 s'],
  [60_000, '60 s'],
  [600_000, '10 min'],
])('%d milliseconds read %s', (ms, text) => expect(durationText(ms)).toBe(text))

test('a running duration reads in whole seconds from its start', () => {
  expect([-5, 0, 999, 2_610].map(wholeSeconds)).toEqual(['0 s', '0 s', '0 s', '2 s'])
})

test('three significant digits', () => {
  expect([0, 0.5, 5, 18.23, 99.96, 341.4, 23_904].map(digits)).toEqual([
    '0',
    '0.50',
    '5',
    '18.2',
    '100',
    '341',
    '23,904',
  ])
})

test('bytes and counts', () => {
  expect(bytes(412)).toEqual({ value: '412', unit: 'B' })
  expect(bytes(50_418)).toEqual({ value: '50.4', unit: 'kB' })
  expect(counted(1, 'node')).toBe('1 node')
  expect(counted(0, 'transaction')).toBe('0 transactions')
})
