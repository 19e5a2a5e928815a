import { expect, test } from 'vitest'
import { fieldTable } from './fields.ts'

const tableOf = (...values: unknown[]) =>
  fieldTable(values.map((value, at) => ({ key: `k${at}`, value, hasTags: true })))
const date = { $date: '2027-01-31T12:00:00.000Z' }

test('the columns are the union of the fields, and a missing field differs from an empty one', () => {
  const { columns, keys } = tableOf({ a: 1, b: '' }, { b: null, constructor: false })
  expect(columns).toEqual(['b', 'a', 'constructor'])
  expect(keys.map(({ cells }) => cells)).toEqual([
    ['""', '1', ''],
    ['null', '', 'false'],
  ])
})

test.each([
  ['ann', 'ann'],
  ['7', '"7"'],
  ['null', '"null"'],
  [' ', '" "'],
  [date, date.$date],
  [{ $bigint: '7' }, '7'],
  [[{ at: date }], `[{"at":"${date.$date}"}]`],
  [{ ...date, other: 1 }, `{"$date":"${date.$date}","other":1}`],
])('the cell of %j is %s', (field, text) => {
  expect(tableOf({ field }).keys[0]?.cells).toEqual([text])
})

test('values without fields have only a preview', () => {
  const { columns, keys } = tableOf(7, 'text', null, [1], {}, date, undefined)
  expect(columns).toEqual([])
  expect(keys.map(({ cells, preview }) => cells ?? preview)).toEqual([
    '7',
    '"text"',
    'null',
    '[1]',
    '{}',
    JSON.stringify(date),
    'initial state',
  ])
})

test('a collection shows its length, a run its summary, and a raw value its own tags', () => {
  const { columns, keys } = fieldTable([
    { key: 'a', value: { raw: date }, collections: [{ name: 'ledger', length: 45 }] },
    { key: 'b', value: { steps: [] }, summary: 'completed' },
  ])
  expect(columns).toEqual(['raw', 'ledger'])
  expect(keys[0]?.cells).toEqual([JSON.stringify(date), '45 entries'])
  expect(keys[1]).toEqual({ key: 'b', preview: 'completed' })
})

test('a huge state is bounded, and does not displace the common fields', () => {
  const huge = Object.fromEntries(
    Array.from({ length: 5_000 }, (_, at) => [`${at}${'n'.repeat(200)}`, 'x'.repeat(200)]),
  )
  const table = tableOf(huge, { name: 'ann' }, { name: 'bob' })
  expect(table.columns).toHaveLength(12)
  expect(table.columns[0]).toBe('name')
  expect(table.omittedColumns).toBe(4_989)
  expect(JSON.stringify(table).length).toBeLessThan(2_000)
})
