import { parse } from 'csv-parse/sync'
import { expect, test } from 'vitest'
import { type ResultFormat, resultChunks } from './result-formats.ts'
import type { SqlValue } from './values.ts'

const format = (name: ResultFormat, columns: string[], ...rows: SqlValue[][]) =>
  [...resultChunks({ columns, rows }, name)].join('')

test('a table aligns its columns, and escapes control characters', () => {
  expect(
    format('table', ['name', 'n\x07'], ['\x1b[2J\n', 5n], ['日本', null], ['', 1234.5]).split('\n'),
  ).toEqual([
    'name             n\\u0007',
    '---------------  -------',
    '\\u001b[2J\\u000a        5',
    '日本                NULL',
    '                  1234.5',
    '(3 rows)',
    '',
  ])
})

test('CSV disarms formulas in cells and titles, but not negative numbers', () => {
  const formulas = ['=1+1', '+1', '-1', '@a', '\ta', '\r=a', ' =a', '＝a']
  const plain = ['a=b', 'a,"b"\nc']
  const rows = [...formulas, ...plain, -1n, -0.5].map(value => [value])
  expect(parse(format('csv', ['=title'], ...rows)).flat()).toEqual([
    "'=title",
    ...formulas.map(text => `'${text}`),
    ...plain,
    '-1',
    '-0.5',
  ])
  expect(format('csv', ['a', 'b', 'c'], [null, '', Uint8Array.of(1, 255)])).toBe('a,b,c\n,"",01ff\n')
})

test('JSON keeps all digits, and all columns of one name', () => {
  const text = format(
    'json',
    ['key', 'key', 'Key'],
    [2n ** 63n - 1n, '\x9b', Number.NEGATIVE_INFINITY],
    [null, '', 1],
  )
  expect(text).toContain('{"key":9223372036854775807,"key_2":"\\u009b","Key":-9e999}')
  expect(JSON.parse(text)).toHaveLength(2)
  expect(JSON.parse(format('json', ['a']))).toEqual([])
})

test.each(['table', 'csv', 'json'] as const)('%s takes only the rows of the next chunk', name => {
  let taken = 0
  function* rows(): Generator<SqlValue[]> {
    while (taken < 20_000) yield [`row ${++taken}`]
  }
  const chunks = resultChunks({ columns: ['a'], rows: rows() }, name)
  const first = chunks.next().value
  expect(taken).toBeLessThan(10_000)
  expect([first, ...chunks].join('').match(/row \d/g)).toHaveLength(20_000)
})
