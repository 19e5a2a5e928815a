/** Writes random rows as other programs do, and imports them. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { staged } from './import.fixture.ts'
import type { StageOptions } from './stage.ts'

type Row = { id: number; text: string | null; amount: number | null }

/** A number with a comma is left out, because its quotes do not show that it is text. */
const pieces = [...'"\\\t\n\r;| nNé🙂', ', ', '1.10', '+49', '1E5', 'true', '\\N', '\\.']
const fields = fc.record({
  text: fc.option(fc.string({ unit: fc.constantFrom(...pieces), maxLength: 3 })),
  amount: fc.option(fc.integer().map(cents => cents / 100)),
})
const tables = fc.array(fields, { minLength: 1, maxLength: 6 })

function table(
  delimiter: string,
  nullText: string,
  encode: (text: string) => string,
): (rows: Row[]) => string {
  const cell = (value: string | number | null): string =>
    typeof value === 'string' ? encode(value) : String(value ?? nullText)
  return rows =>
    [['id', 'text', 'amount'], ...rows.map(Object.values)]
      .map(cells => `${cells.map(cell).join(delimiter)}\n`)
      .join('')
}

const quote = (text: string): string => `"${text.replaceAll('"', '""')}"`
const letterEscape = (character: string): string => JSON.stringify(character).slice(1, -1)
const copy = table('\t', '\\N', text => text.replace(/[\\\t\n\r]/g, letterEscape))
const batch = table('\t', 'NULL', text => text.replace(/[\\\t\n]/g, letterEscape))
const outfile = table('\t', '\\N', text => text.replace(/[\\\t\n]/g, '\\$&'))
const enclosed = table(',', '\\N', text => `"${text.replace(/[\\"\n]/g, '\\$&')}"`)
/** Without quotes, only the user knows that `1.10` is text. */
const columns = new Map([['text', 'string' as const]])

test.for<[string, (rows: Row[]) => string, StageOptions]>([
  ['a JSON array', rows => JSON.stringify(rows, null, 1), {}],
  ['CSV with quoted text', table(',', '', quote), { nullText: '' }],
  ['TSV with quoted text and NULL', table('\t', 'NULL', quote), {}],
  ['COPY', copy, { format: 'postgres-copy', columns }],
  ['mysql --batch', batch, { format: 'mysql', columns }],
  ['INTO OUTFILE', outfile, { format: 'mysql-outfile', columns }],
  ['INTO OUTFILE with quotes', enclosed, { format: 'mysql-outfile' }],
])('rows survive a round trip through %s', async ([, write, options]) => {
  await fc.assert(
    fc.asyncProperty(tables, async rows => {
      const { values, staging } = await staged(write(rows.map((row, id) => ({ id, ...row }))), options)
      staging.close()
      expect(values).toEqual({ ...rows })
    }),
    { examples: [[[{ text: '+49\t', amount: null }]]] },
  )
})
