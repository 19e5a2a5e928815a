import { parse } from 'csv-parse/sync'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { resultChunks } from '../../export/sqlite/result-formats.ts'
import type { SqlValue } from '../../export/sqlite/values.ts'
import { staged } from '../import.fixture.ts'

const csvOf = (columns: readonly string[], rows: readonly SqlValue[][]): string =>
  [...resultChunks({ columns, rows }, 'csv')].join('')

const pieces = [...`''=+-@＝\t\r\n ",;|\\a1é`, '\u00a0', '="007"', '#N/A', '1.2E+15', 'NULL', 'NA']
const text = fc.string({ unit: fc.constantFrom(...pieces), maxLength: 4 })
const amount = fc.oneof(
  fc.integer(),
  fc.integer().map(cents => cents / 100),
)

test('text and numbers from synod sql are imported unchanged, and no cell is a formula', () =>
  fc.assert(
    fc.asyncProperty(
      fc.constantFrom('note', '=a+b', "'-a", "'a", 'a,b'),
      fc.array(fc.tuple(fc.constantFrom('k', '-k', "'@k"), text, amount), { minLength: 1, maxLength: 5 }),
      async (title, given) => {
        const rows = given.map(([key, note, n], at) => [`${key}${at}`, note, n])
        const file = csvOf(['key', title, 'n'], rows)
        for (const [key, note] of parse(file, { record_delimiter: '\n' }))
          for (const cell of [key, note]) expect(cell).not.toMatch(/^(\s*[=+\-@＝]|[\t\r\n])/)
        const columns = new Map([
          [title, 'string'],
          ['n', 'number'],
        ] as const)
        const { values, messages } = await staged(file, { columns, format: 'csv' })
        expect(messages).toEqual([])
        expect(values).toEqual(Object.fromEntries(rows.map(([key, note, n]) => [key, { [title]: note, n }])))
      },
    ),
    { seed: 1, numRuns: 300 },
  ))

test('an escape needs no option, and makes its column text', async () => {
  const file = csvOf(
    ['key', 'dial', 'note', 'n'],
    [
      ['ann', '+49', '#N/A', -5n],
      ['bob', '1', '="007"', -0.5],
    ],
  )
  const { values, messages } = await staged(file)
  expect(messages).toEqual([])
  expect(values).toEqual({
    ann: { dial: '+49', note: '#N/A', n: -5 },
    bob: { dial: '1', note: '="007"', n: -0.5 },
  })
})

test.each([
  ["id,note\n1,'=a", "'=a"],
  [`id,name,note\n1,Ann,"'=SUM(1,2)"`, "'=SUM(1,2)"],
  [`"id","note"\n"1","'@a"`, "'@a"],
  [`id,note\n"1","'@a"\n"2","b"`, "'@a"],
  [`id;note\n1;"'@a"`, "'@a"],
  ["id\tnote\n1\t''-a", "''-a"],
])('the apostrophe of another program stays, with a warning: %j', async (file, note) => {
  const { values, messages } = await staged(file)
  expect(values[1]).toMatchObject({ note })
  expect(messages).toEqual([expect.stringContaining('keeps the apostrophe')])
})

test('the escapes survive the line endings and the encoding of Windows', async () => {
  const file = `\ufeff${csvOf(['key', 'dial'], [['ann', '+49']]).replaceAll('\n', '\r\n')}`
  for (const encoding of ['utf8', 'utf16le'] as const)
    expect((await staged([Buffer.from(file, encoding)])).values).toEqual({ ann: { dial: '+49' } })
})

test('an apostrophe before other text is no escape', async () => {
  const { values, messages } = await staged(`id,note\n1,"'tis, or not"`)
  expect([values[1], messages]).toEqual([{ note: "'tis, or not" }, []])
})
