import { loadGroupStates } from '@synod/cluster/backup/group-states.ts'
import { actor, collection, counter } from '@synod/library'
import { encodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { encodeRecord } from '@synod/library/data/model/values/tags.ts'
import type { Json } from '@synod/runtime/protocol'
import Database from 'better-sqlite3'
import { expect, onTestFinished, test } from 'vitest'
import { applicationBackupOf, backupOf, streamOf, toArray } from '../export.fixture.ts'
import { type ConvertOptions, convert } from './convert.ts'
import { TemporaryCopy } from './copy.ts'

/** Reads the finished file through a new connection, as another program would. */
async function converted(frames: Parameters<typeof streamOf>[0], options: ConvertOptions = {}) {
  const copy = new TemporaryCopy()
  onTestFinished(() => copy.close())
  const { header } = await convert(await loadGroupStates(streamOf(frames)), copy.database, options)
  copy.commit(header)
  const database = new Database(Buffer.concat(await toArray(copy.chunks())))
  expect(database.pragma('integrity_check', { simple: true })).toBe('ok')
  return { warnings: header.warnings, database, all: (query: string) => database.prepare(query).all() }
}

const ofApplication = (rows: Record<string, unknown>, options?: ConvertOptions) =>
  converted(applicationBackupOf(rows), options)
const row = (state: object, rest: object = {}) => encodeRow({ state: state as Json, ...rest })
const recordOf = (version: number, fields: object, counters: object = {}) =>
  encodeRecord({ version, latest: { fields, counters } })
const ledgerOf = (length: number) => ({ collections: { ledger: { generation: 'new', length } } })

test('a keyspace has a column per field, and `value` for anything but an object', async () => {
  const { all } = await converted(
    backupOf({ kv: { a: { n: 1 }, b: [1], c: { late: true }, d: {} }, none: {} }),
  )
  expect(all('select * from kv order by key')).toEqual([
    { key: 'a', n: 1, value: null, late: null },
    { key: 'b', n: null, value: '[1]', late: null },
    { key: 'c', n: null, value: null, late: 1 },
    { key: 'd', n: null, value: null, late: null },
  ])
  expect(all('select * from none')).toEqual([])
})

test('counters join their actor in either order, and the record supplies initial values', async () => {
  const { all, warnings } = await ofApplication({
    '/~initial-state/shows': recordOf(1, { buyer: 'nobody', open: true }, { left: 10 }),
    '/~initial-state/unused': recordOf(1, { name: '' }),
    'a/shows': row({ buyer: 'ann' }),
    'a/shows#left': 9,
    'b/shows#left/1': 8,
    'b/shows/1': row({ buyer: 'bob', open: false }),
    'c/shows#left': 7,
    'd/shows': row({ buyer: 'dee' }),
    'e/shows': row({ buyer: 'nobody' }, { isPlaceholder: true }),
    setting: 5,
  })
  expect(all('select * from shows order by key')).toEqual([
    { key: 'a', _version: 1, buyer: 'ann', open: 1, left: 9 },
    { key: 'b/1', _version: 1, buyer: 'bob', open: 0, left: 8 },
    { key: 'c', _version: 1, buyer: 'nobody', open: 1, left: 7 },
    { key: 'd', _version: 1, buyer: 'dee', open: 1, left: 10 },
  ])
  expect(all('select name from unused')).toEqual([])
  expect(all('select * from app')).toEqual([{ key: 'setting', value: 5 }])
  expect(warnings).toEqual([])
})

test('a collection has its current entries, and its length in the table of the actor', async () => {
  const { all } = await ofApplication({
    'a/wallets': row({}, ledgerOf(3)),
    'a/wallets#ledger[]/new.0000000000': { entries: [{ sum: 1 }, 'note'] },
    'a/wallets#ledger[]/new.0000000002': encodeRecord({ entries: [{ sum: 3n }] }),
    'a/wallets#ledger[]/old.0000000000': { entries: [{ sum: 'cleared' }] },
    'b/wallets': row({}),
    'c/wallets#ledger[]/old.0000000000': { entries: [{ sum: 'deleted' }] },
  })
  expect(all('select * from wallets_ledger order by _position')).toEqual([
    { key: 'a', _position: 0, sum: 1, value: null },
    { key: 'a', _position: 1, sum: null, value: 'note' },
    { key: 'a', _position: 2, sum: 3, value: null },
  ])
  expect(all('select key, ledger from wallets order by key')).toEqual([
    { key: 'a', ledger: 3 },
    { key: 'b', ledger: 0 },
  ])
})

test('dates, bigints and numbers keep their meaning, also when nested', async () => {
  const at = new Date('2027-01-31T09:30:00.250Z')
  const big = 2n ** 63n - 1n
  const { all, database, warnings } = await ofApplication({
    'a/t': row({
      at,
      big,
      huge: big + 1n,
      price: 10,
      zip: '01',
      mixed: '7',
      deep: { at, list: [big, undefined] },
    }),
    'b/t': row({ price: 0.5, mixed: 7, deep: { $date: 'own' } }),
  })
  const query = `select strftime('%Y-%m', at), unixepoch(at, 'subsec'), at < datetime('2027-01-31T10:00Z'),
    big, huge, price / 4, zip = '01', deep ->> 'at' = at, deep ->> '$.list[0]', deep -> '$.list[1]' from t where key = 'a'`
  expect(database.prepare(query).raw().safeIntegers().get()).toEqual([
    '2027-01',
    at.getTime() / 1000,
    1n,
    big,
    String(big + 1n),
    2.5,
    1n,
    1n,
    big,
    'null',
  ])
  expect(all('select mixed, deep from t order by key')).toMatchObject([
    { mixed: '7' },
    { mixed: 7, deep: '{"$date":"own"}' },
  ])
  expect(database.prepare("select type from pragma_table_info('t')").pluck().all()).toEqual([
    'TEXT',
    'INTEGER',
    'TEXT',
    'INTEGER',
    '',
    'REAL',
    'TEXT',
    '',
    'TEXT',
  ])
  expect(warnings).toEqual([expect.stringContaining('t.huge has bigints that exceed 64 bits')])
})

test('colliding and hostile names become distinct identifiers, in any order of the rows', async () => {
  const states = [
    { Email: 1, key: 2, 'x"); drop table t; --': 3, '': 4 },
    { email: 5, key_2: 6, 'a\0': 7, É: 8, é: 9 },
  ]
  for (const [first = {}, second = {}] of [states, states.toReversed()]) {
    const { all, warnings } = await ofApplication({ 'a/t': row(first), 'b/t': row(second) })
    expect(Object.assign({}, ...all('select * from t').map(withoutNulls))).toEqual({
      key: 'b',
      _version: 1,
      Email_2: 1,
      key_3: 2,
      'x"); drop table t; --': 3,
      '': 4,
      email: 5,
      key_2: 6,
      'a\\u0000': 7,
      É: 8,
      é: 9,
    })
    expect(all('select * from _names')).toContainEqual({
      table_name: 't',
      column_name: 'key_3',
      original: 'key',
    })
    expect(warnings).toEqual([expect.stringContaining('"Email" is t.Email_2')])
  }
})

function withoutNulls(fields: unknown): object {
  return Object.fromEntries(Object.entries(fields as object).filter(([, value]) => value !== null))
}

test('a type keeps its table name before a collection does, and avoids those of SQLite', async () => {
  const { all } = await ofApplication({
    'a/Wallets': row({ n: 1 }),
    'a/sqlite_schema': row({ n: 2 }),
    'a/wallets': row({ n: 3 }, ledgerOf(1)),
    'a/wallets#ledger[]/new.0000000000': { entries: [{ n: 4 }] },
    'a/wallets_ledger': row({ n: 5 }),
  })
  const tables = ['Wallets_2', '_sqlite_schema', 'wallets', 'wallets_ledger_2', 'wallets_ledger']
  expect(tables.flatMap(table => all(`select n from ${table}`))).toEqual([1, 2, 3, 4, 5].map(n => ({ n })))
})

test('fields beyond the column limit are kept as JSON, and a late counter still gets a column', async () => {
  const state = Object.fromEntries(Array.from({ length: 2_500 }, (_, at) => [`f${at}`, at]))
  const { all, warnings } = await ofApplication({ 'a/t': row(state), 'a/t#n': 7 })
  expect(all("select f1899, _extra ->> 'f1900' as first, _extra ->> 'f2499' as last, n from t")).toEqual([
    { f1899: 1899, first: 1900, last: 2499, n: 7 },
  ])
  expect(warnings).toEqual([expect.stringContaining('_extra')])
})

const Wallet = actor({
  type: 'wallets',
  version: 2,
  state: () => ({ cents: 0, currency: 'EUR', visits: counter(1), ledger: collection<number>() }),
  migrations: {
    2: {
      from: ['euros'],
      to: ['cents'],
      run: ({ euros }) => {
        if (euros < 0) throw new Error('negative balance')
        return { cents: euros * 100 }
      },
    },
  },
  on: {},
})
const versions = {
  'a/wallets': row({ euros: 2, ledger: [5, 6] }),
  'b/wallets': row({ cents: 7 }, { form: 2, ...ledgerOf(1) }),
  'b/wallets#ledger[]/new.0000000000': { entries: [8] },
  'c/wallets#visits': 4,
}

test('a definition migrates states, and converts arrays to collections', async () => {
  const { all, warnings } = await ofApplication({ ...versions, 'a/others': row({}) }, { actors: [Wallet] })
  expect(all('select * from wallets order by key')).toEqual([
    { key: 'a', _version: 2, cents: 200, currency: 'EUR', ledger: 2, visits: 1 },
    { key: 'b', _version: 2, cents: 7, currency: 'EUR', ledger: 1, visits: 1 },
    { key: 'c', _version: 2, cents: 0, currency: 'EUR', ledger: 0, visits: 4 },
  ])
  expect(all('select value from wallets_ledger order by key, _position')).toEqual(
    [5, 6, 8].map(value => ({ value })),
  )
  expect(warnings).toEqual([expect.stringContaining('the module does not export others')])
})

test('without a definition, states stay as stored, and outdated versions are reported', async () => {
  const record = { '/~initial-state/wallets': recordOf(2, { cents: 0 }) }
  const { all, warnings } = await ofApplication({ ...versions, ...record })
  expect(all("select _version, euros, cents from wallets where key = 'a'")).toEqual([
    { _version: 1, euros: 2, cents: null },
  ])
  expect(warnings).toEqual([
    expect.stringContaining('still hold ledger as an array'),
    expect.stringContaining('mixed state versions (1 actor of version 1, 1 actor of version 2)'),
  ])
  expect((await ofApplication({ 'a/wallets': row({ euros: 2 }), ...record })).warnings).toEqual([
    expect.stringContaining('no state of its current version 2'),
  ])
})

test.each([
  ['negative balance', { 'x/wallets': row({ euros: -1 }), 'x/wallets#visits': 2 }, []],
  ['supports only version 2', { 'x/wallets': row({}, { form: 3 }) }, []],
  ['not an actor state', { 'x/wallets': 'text' }, []],
  ['visits is not a number', { 'x/wallets': row({ euros: 1 }), 'x/wallets#visits': 'text' }, []],
  [
    'ledger lacks 1 of its entries',
    { 'x/wallets': row({ euros: 1 }, ledgerOf(1)), 'x/wallets#ledger[]/new.0000000000': { entries: [] } },
    ['x'],
  ],
])('an unreadable row fails the export, or is listed: %s', async (problem, rows, kept) => {
  const data = { ...versions, ...rows }
  await expect(ofApplication(data, { actors: [Wallet] })).rejects.toThrow(problem)
  const { all, warnings } = await ofApplication(data, { actors: [Wallet], skipsUnreadable: true })
  expect(all('select key from wallets order by key')).toEqual(['a', 'b', 'c', ...kept].map(key => ({ key })))
  expect(all('select type, problem from _unreadable')).toEqual([
    { type: 'wallets', problem: expect.stringContaining(problem) },
  ])
  expect(warnings).toEqual([expect.stringContaining('the data of wallets is incomplete')])
})
