import { type Actor, actor } from '@synod/library/data/model/actors/definition.ts'
import { expect, test } from 'vitest'
import { clusterWith, staged } from '../import.fixture.ts'
import type { StageOptions } from '../stage.ts'

/** The input, the value of the key `1`, and the only warning. */
type Case = [input: string, value: object, warning?: RegExp | undefined, options?: StageOptions]

async function check([input, value, warning, options]: Case): Promise<void> {
  const { values, messages } = await staged(input, options)
  expect(messages).toEqual(warning ? [expect.stringMatching(warning)] : [])
  expect(values[1]).toEqual(value)
}

test.for<Case>([
  [
    '"id","v","dial","ok","n"\n"1","1.10","+49","true",12.50',
    { v: '1.10', dial: '+49', ok: 'true', n: 12.5 },
  ],
  ['"id";"v"\n1;"1,10"', { v: '1,10' }],
  ['"id"§"v"\n1§ "1.10"', { v: '1.10' }, undefined, { delimiter: '§' }],
  ['id,name,v\n1,Ann,"1.10"', { name: 'Ann', v: '1.10' }, /values are quoted.*v=number/],
  ['"id","v"\n1,"1.10"\n2,3', { v: '1.10' }, /numbers, and quoted text/],
  ['"id","n","note"\n"1","12.5",', { n: 12.5, note: '' }],
  ['id,n\n1,"1,234.50"', { n: 1234.5 }],
  ['"id","n"\n1,"1,234.50"\n2,3.00', { n: 1234.5 }],
  ['"id","n"\n1,"1.10"', { n: 1.1 }, undefined, { columns: new Map([['n', 'number']]) }],
])('quotes in %j', check)

test('the last row decides the quoting, and the types of columns that were empty', async () => {
  const filler = Array.from({ length: 10_000 }, (_, id) => `"x/${id}","2.0",,\n`)
  const chunks = [
    `"id","v","refund","code"\n"1","1.10",,\n${filler.join('')}`,
    '"2","3",12.5,7\n',
    '"3","3",,7b',
  ]
  const { values, messages } = await staged(
    chunks.map(chunk => Buffer.from(chunk)),
    { excludedTenants: new Set('x') },
  )
  expect(values).toMatchObject({ 1: { v: '1.10' }, 2: { refund: 12.5, code: '7' } })
  expect(messages).toEqual([expect.stringContaining('"code" is imported as text')])
})

const Account = actor({ type: 'accounts', state: () => ({ name: 'new', closedAt: null }), on: {} })

test.for<Case>([
  ['id,name,closedAt\n1,,\n2,Bo,2026-03-01', { name: '' }],
  ['id,closedAt\n1,', {}, undefined, { columns: new Map([['closedAt', 'string']]) }],
  ['id,closedAt\n1,""\n2,', { closedAt: '' }],
  ['"id","closedAt"\n"1",""', {}, /read as a missing value/],
  ['"id","closedAt"\n"1",""', { closedAt: '' }, undefined, { nullText: '' }],
  ['id\tclosedAt\n1\t\n2\t\\N', { closedAt: '' }],
  ['id,closedAt\n1,\n2,n/a', {}, undefined, { nullText: 'n/a' }],
  ['id,optional\n1,\n2,x', {}, /additional field/],
])("an actor's fields from %j", async ([input, state, warning, options]) => {
  const settings = { ...options, type: 'accounts', actor: Account as unknown as Actor }
  const { values, messages } = await staged(input, settings, clusterWith('app'))
  expect(messages).toEqual(warning ? [expect.stringMatching(warning)] : [])
  expect(values['1/accounts']).toHaveProperty('state', { name: 'new', closedAt: null, ...state })
})

test.for<Case>([
  ['id,a\n1,\n2,x', { a: '' }],
  ['id,a\n1,\n2,""', { a: '' }, /--null ''/],
  ['id,a,b\n1,,""', { a: null, b: '' }, undefined, { nullText: '' }],
  ['"id","a","b","n"\n"1",NULL,"NULL","5"', { a: null, b: 'NULL', n: 5 }],
  ['id,country\n1,NA\n2,"United States"', { country: 'NA' }],
])('nulls in %j', check)

const header = ['id', 'a', 'n']

test.for<Case>([
  ['id\ta\n1\t"open\n2\tdisk 5"\n', { a: '"open' }, /quotation marks are read as text/],
  ['id\ta\n1\t5" disk\n', { a: '5" disk' }],
  ['id\ta\n1\t"x\n2\ty"\n', { a: 'x\n2\ty' }, undefined, { format: 'csv' }],
  ['id\ta\n1\t"Heroes"\n2\tLow\n', { a: 'Heroes' }, undefined, { format: 'csv' }],
  ['id\ta\tb\n1\t"x\ny"\t"5"" disk"\n', { a: 'x\ny', b: '5" disk' }],
  ['id\ta\n1\tC:\\new\n', { a: 'C:\\new' }, /--format postgres-copy or mysql$/],
  ['id\ta\n1\tC:\\Users\\new\n', { a: 'C:\\Users\\new' }],
  ['id\ta\n1\tNULL\n2\tSmith', { a: 'NULL' }, /--null 'NULL'/],
  ['id\ta\tn\tok\tkg\n1\t \\\\N\\t\\r\t\\N\tt\t1.250\n\\.\n', { a: ' \\N\t\r', n: null, ok: true, kg: 1.25 }],
  ['id\ta\tn\n1\tx\\ny\r\\012\tNULL\n', { a: 'x\ny\r\x0012', n: null }, undefined, { format: 'mysql' }],
  ['1\tx,y,z\\\t\r\\\n\t\\N\n', { a: 'x,y,z\t\r\n', n: null }, undefined, { header }],
  ['1,"5\\", x",\\N\r\n', { a: '5", x', n: null }, undefined, { header, format: 'mysql-outfile' }],
  ['id|a|ok\n1|"C:\\new |f\n2|5"|t\n(2 rows)\n', { a: '"C:\\new ', ok: false }],
  [' id |  a  \n----+-----\n  1 | "x\n(1 row)\n\n', { a: '"x' }, /aligned/],
  ['+----+------+\n| id | a    |\n+----+------+\n|  1 | NULL |\n+----+------+\n', { a: null }, /aligned/],
])('the format of %j', check)

test.for<[RegExp, string, StageOptions?]>([
  [/^line 4: psql reports 1 row, but the file has 2/, 'id|a\n1|x\ny|z\n(1 row)\n'],
  [/name its columns with --header/, '1\tAnn\n'],
  [/^line 2: .*no escape \\U/, 'id\ta\n1\tC:\\Users', { format: 'postgres-copy' }],
  [/^line 1: .*truncated/, '1\tx\ty\\\n', { header, format: 'mysql-outfile' }],
  [/^line 3: .*--null 'NULL'/, 'id,n\n1,5\n2,NULL'],
  [/spelling of "12.50"/, '"id","n"\n"1","12.50"'],
  [/spelling of "1.10".*a=number.*a=string/, 'id,a\n1,1.10\n2,1.9'],
  [/spelling of "\+49".*\n.*spelling of "1E5"/, 'id,a,b\n1,+49,1E5'],
  [/joins lines/, 'id,a\n1,"x\n2,y"\n'],
  [/lose the quotation marks/, 'id\ta\n1\t"Heroes"\n2\tLow\n'],
  [/mysql --batch/, 'id\ta\tn\n1\tx\\ny\tNULL\n'],
])('a table is rejected with %s', async ([message, input, options]) => {
  const { result, messages } = await staged(input, options)
  expect([result, messages[0]]).toEqual([undefined, expect.stringMatching(message)])
})

test.for<Case>([
  ['id,a\n1,12.50\n2,3.99\n3,7', { a: 12.5 }],
  ['id,a\n1,5\n2,n/a\n3,n/a', { a: '5' }, /text, including "5"/],
  ['id,a\n1,5.25\n2,05.50', { a: '5.25' }, /text, including "5.25"/],
  ['id,a\n1,f\n2,t', { a: 'f' }, /a=boolean/],
  ['id,a\n1,46023\n2,9000\n3,2958465', { a: 46023 }, /46023 is 2026-01-01/],
  ['id,a\n1,46023.5', { a: 46023.5 }, /day numbers/],
  ['id,a\n1,46000\n2,52500', { a: 46000 }],
  ['id,a\n1,46023\n2,80331', { a: 46023 }],
  ['id,a\n1,46023', { a: 46023 }, undefined, { columns: new Map([['a', 'number']]) }],
])('doubts about %j', check)

test('another reading of the same text is another import', async () => {
  const readings: StageOptions[] = [{}, { format: 'csv' }, { format: 'tsv' }, { nullText: 'x' }]
  const results = await Promise.all(readings.map(options => staged('id\ta\n1\tx', options)))
  const ids = results.map(({ result }) => result?.id)
  expect(ids.map(id => ids.indexOf(id))).toEqual([0, 0, 2, 3])
})
