import { gzipSync } from 'node:zlib'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { expect, test } from 'vitest'
import { clusterWith, exportOf, ndjson, staged, Wallet } from './import.fixture.ts'
import type { StageOptions } from './stage.ts'

const clean =
  'id,name,zip,card,price,active\n007,"Zoë €\nB",01067,12345678901234567890,1234.5,true\n8,Bo,80331,1,,false\n'
const expected = {
  '007': { name: 'Zoë €\nB', zip: '01067', card: '12345678901234567890', price: 1234.5, active: true },
  8: { name: 'Bo', zip: '80331', card: '1', active: false },
}
const semicolons = clean.replaceAll(',', ';')
const bytewise = (bytes: Buffer): Buffer[] => Array.from(bytes, byte => Buffer.of(byte))
const windows1252 = [Buffer.from(clean.replace('€', '\x80'), 'latin1')]

test.for<[string, string | Buffer[], StageOptions?]>([
  ['no changes', clean],
  ['a BOM and CRLF', bytewise(Buffer.from(`\ufeff${clean.replaceAll('\n', '\r\n')}`))],
  ['CR', clean.replaceAll('\n', '\r')],
  ['UTF-16 and tabs', bytewise(Buffer.from(`\ufeff${clean.replaceAll(',', '\t')}`, 'utf16le'))],
  ['Windows-1252', windows1252, { encoding: 'windows-1252' }],
  ['decimal commas', semicolons.replace('1234.5', '1.234,50').replace('true', 'WAHR')],
  ['a sep= line', `sep=;\n${semicolons}`],
  ['a title', `Customers,,\n\n${clean}`],
  ['empty rows and columns', `${clean.replaceAll('e\n', 'e,,\n')},,,,,,,\n\n`],
  ['spaces, and no last line feed', clean.replaceAll(',', ' , ').trim()],
  ['a text formula', clean.replace('01067', '"=""01067"""')],
])('a file with %s gives the same values', async ([, input, options]) => {
  const { values, result } = await staged(input, options)
  expect(result).toMatchObject({ invalid: 0 })
  expect(values).toEqual(expected)
})

test('addresses, codes and carriage returns in cells are preserved', async () => {
  const { values } = await staged('id,ip,kg,code,text\na,192.168.100.200,1.250,01.10,"x\r\ny\rz"\r\n')
  expect(values).toEqual({ a: { ip: '192.168.100.200', kg: 1.25, code: '01.10', text: 'x\r\ny\rz' } })
})

test('the null marker of a database causes a warning', async () => {
  expect((await staged('id,n\na,NULL\nb,NULL\nc,5')).messages).toEqual([
    expect.stringContaining('including NULL'),
  ])
})

test('a newer module and fields that are reset cause one warning each', async () => {
  const state = { fields: {}, counters: {} }
  const record = { version: 1, revision: 1, mayOmit: false, accepted: state, latest: state }
  const { messages } = await staged(
    'id,balance\na,1\nb,2',
    { type: 'wallets', actor: Wallet as unknown as Actor, onConflict: 'replace' },
    { ...clusterWith('app'), initialState: async () => record },
  )
  expect(messages).toEqual([
    expect.stringContaining('the application defines version 1'),
    expect.stringContaining('line 2 has no field "zip"'),
  ])
})

const lateZip = `id,zip\n${Array.from({ length: 10_000 }, (_, id) => `${id},80331\n`).join('')}x,01067\n`
const exported = exportOf([{ key: 'a', value: 1 }], 'kv')

test.for<[RegExp, string | Buffer[]]>([
  [/line 2 is not valid UTF-8.*--encoding windows-1252/, windows1252],
  [/^line 2: .*"1.250" may have a decimal mark/, 'id,tags,kg\na,"1,2",1.250'],
  [/^line 2: .*"1,250" may have a decimal mark/, 'id;release;kg\na;2.5;1,250'],
  [/^line 3: .*"557e90" may be a code/, 'id,colour\na,314659\nb,557e90'],
  [/^line 2: .*too many digits/, 'id,n\na,1e-400'],
  [/^line 3: .*too many digits/, 'id,n\na,0.10000000000000001\nb,900719925474099.37'],
  [/^line 2: .*may be a telephone number.*--column/, 'id,phone\na,555 123 456'],
  [/compressed/, [gzipSync(clean)]],
  [/empty/, '\n'],
  [/^line 2: .*"1.234" may have a decimal mark/, 'id;n\na;1.234'],
  [/^line 3: .*does not use the decimal mark ","/, 'id;n\na;1,5\nb;2.5'],
  [
    /^line 5: column "price": "1O".*--column price=string/,
    `${clean}9,C,1,1,1O,true`.replaceAll('\n', '\r\n'),
  ],
  [/^line 2: .*"\$5" is not a plain number/, 'id,n\na,$5'],
  [/^line 2: .*spreadsheet has rounded/, 'id,n\n1.23457E+15,1'],
  [/^line 10002: .*"01067" would lose characters/, lateZip],
  [/^line 5: a quote is never closed/, `${clean}9,"C\n\n`],
  [/^line 5: a quote is misplaced/, `${clean}9,5" disk\n\n`],
  [/^line 5: the row has only 2/, `${clean}9,C`],
  [/^line 2: column 3 holds "5"/, 'id,n\na,1,5'],
  [/^line 1, the header: two columns/, 'id,n,n\na,1,5'],
  [/^line 1, the header: .*--key/, 'name,kind\na,b\nc,key\nd,e'],
  [/^line 3: key "a" of kv is also on line 2/, 'id,n\na,1\na,2'],
  [/^line 3: invalid JSON/, '{"id":1}\n\n{"id":'],
  [/^line 1: 12345678901234567891 would be rounded/, '{"id":1,"n":12345678901234567891}'],
  [/^line 1: .*__proto__/, '{"id":1,"__proto__":{}}'],
  [/^line 1: the value exceeds/, ndjson([{ id: 1, text: 'x'.repeat(1 << 20) }])],
  [/^line 2: .*other fields/, '{"key":1,"value":1}\n{"key":2,"value":1,"unit":"kg"}'],
  [/^line 3: the last row looks like totals/, 'id,n\na,1\nTotal,1\n,\n'],
  [/^line 1: invalid JSON/, '# customers\n{"id":1}'],
  [/truncated: it stops at line 2/, exported.replace(/.*\n$/, '')],
  [/lacks its header/, exported.replace(/.*\n/, '')],
  [/should have 1 rows, but has 0/, exported.replace(/\n.*/, '')],
  [/line 4 follows the end/, exported + exported],
])('bad input is rejected with %s', async ([message, input]) => {
  const { result, messages } = await staged(input)
  expect(result).toBeUndefined()
  expect(messages[0]).toMatch(message)
})

test('rows are omitted only on request, and are counted', async () => {
  const input = 'key,value\na,1\na,2\nb,x\nacme,3\nacme/c,4\nacme2,5'
  const options = { skipInvalid: true, excludedTenants: new Set(['acme']) }
  const first = await staged(input, { ...options, onDuplicate: 'first' })
  const last = await staged(input, { ...options, onDuplicate: 'last' })
  expect([first.values, last.values]).toEqual([
    { a: 1, acme2: 5 },
    { a: 2, acme2: 5 },
  ])
  expect(last.result).toMatchObject({ invalid: 1, duplicates: 1, excluded: 2 })
  expect(last.result?.id).not.toBe(first.result?.id)
})

test('plain rows must match the definition of their actor', async () => {
  const rows = ndjson([
    { id: 'a', balance: -1 },
    { id: 'b', points: 101 },
    { id: 'c', ledger: 3 },
    { id: '/d' },
    { id: 'e', Zip: '' },
  ])
  const { messages } = await staged(
    rows,
    { type: 'wallets', actor: Wallet as unknown as Actor },
    clusterWith('app'),
  )
  const causes = [
    /1: state.balance/,
    /2: .*maximum of 100/,
    /3: .*array/,
    /4: the key/,
    /5: .*rename it to "zip"/,
    /no valid row/,
  ]
  expect(messages).toEqual(causes.map(cause => expect.stringMatching(cause)))
  expect((await staged(rows, { type: 'wallets' }, clusterWith('app'))).messages[0]).toContain('add --module')
})

test('a delay is staged as the time that is left, and is never early if that is unknown', async () => {
  const row = { key: 'a/wallets', value: { state: {}, timers: { fee: 9_000 } } }
  const left = (fee: number, messages: unknown[] = []) => ({
    values: { [row.key]: { timers: { fee } } },
    messages,
  })
  const app = clusterWith('app')
  expect(await staged(exportOf([{ ...row, clockMs: 8_000 }]), {}, app)).toMatchObject(left(1_000))
  expect(await staged(exportOf([row]), { sourceUptimeMs: 7_000 }, app)).toMatchObject(left(2_000))
  expect(await staged(exportOf([row]), {}, app)).toMatchObject(
    left(9_000, [expect.stringContaining('fire late')]),
  )
})

test('an export must have every entry of its collections, also after packed rows', async () => {
  const value = { state: {}, collections: { ledger: { generation: 'g', length: 503, packed: 501 } } }
  const entries = [0, 500, 501].map(index => ({
    key: `a/wallets#ledger[]/g.${index}`,
    value: { entries: [] },
  }))
  const { messages } = await staged(
    exportOf([...entries, { key: 'a/wallets', value }]),
    {},
    clusterWith('app'),
  )
  expect(messages).toEqual(['line 5: the export lacks entry 502 of "ledger" of actor wallets "a"'])
})

test('a pending saga request is kept, with a warning', async () => {
  const value = { state: {}, outbox: [{ type: 'receipts', key: 'a', args: {}, atMs: 1 }] }
  expect(await staged(exportOf([{ key: 'a/wallets', value }]), {}, clusterWith('app'))).toMatchObject({
    values: { 'a/wallets': value },
    messages: [expect.stringContaining('1 pending run request')],
  })
})

test('dates that a spreadsheet has reformatted cause a warning', async () => {
  const { messages } = await staged('id,paidAt,salary,born\na,46023,96023,24.12.1990\n')
  expect(messages).toEqual([
    expect.stringMatching(/paidAt.*day numbers/),
    expect.stringMatching(/born.*regional format/),
  ])
})
