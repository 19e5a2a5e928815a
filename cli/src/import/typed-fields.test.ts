import { collection } from '@synod/library/data/collections/model/collection.ts'
import { counter } from '@synod/library/data/model/actors/counter.ts'
import { type Actor, actor } from '@synod/library/data/model/actors/definition.ts'
import type { Row } from '@synod/library/data/model/actors/row.ts'
import { decodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { clusterWith, ndjson, staged } from './import.fixture.ts'
import type { StageOptions } from './stage.ts'

const initial = { note: '', paidAt: null, shipping: { dueAt: new Date(0), cents: 0n }, items: [] }
const Order = actor({
  type: 'orders',
  version: 2,
  migrations: {
    2: {
      from: ['isBroken'],
      to: Object.keys(initial),
      defaults: { isBroken: false },
      run({ isBroken }) {
        if (isBroken) throw new Error('no note')
        return initial
      },
    },
  },
  state: () => ({ ...initial, views: counter(0), log: collection<unknown>() }),
  on: {},
}) as unknown as Actor

const text = '2027-01-31T12:00:00.000Z'
const date = new Date(text)
const utc = { timeZone: 'UTC' }
const json = (fields: object): string => ndjson([{ id: 'a', ...fields }])
const printed = (fields: object): string =>
  ndjson([{ type: 'orders', key: 'a', version: 3, timers: [], collections: [], pendingSagas: [], ...fields }])

async function load(input: string, options?: StageOptions) {
  const result = await staged(input, { type: 'orders', actor: Order, ...options }, clusterWith('app'))
  return { ...result, row: decodeRow(result.values['a/orders'] as Row | undefined) }
}

/** The input, the fields that differ from the initial state, and the only warning. */
type Case = [input: string, state: object, warning?: RegExp | undefined, options?: StageOptions]

async function check([input, state, warning, options]: Case): Promise<void> {
  const { row, messages } = await load(input, options)
  expect(messages).toEqual(warning ? [expect.stringMatching(warning)] : [])
  expect(row?.state).toEqual({ ...initial, ...state })
}

test.for<Case>([
  [
    'id\tpaidAt\na\t2027-01-31 12:00:00\nb\tNULL\n',
    { paidAt: date },
    undefined,
    { ...utc, format: 'mysql', dates: ['paidAt'] },
  ],
  ['id,paidAt\na,0000-00-00 00:00:00\nb,0000-00-00', {}, /zero date/, { dates: ['paidAt'] }],
  [json({ shipping: { dueAt: '0000-00-00', cents: 0 } }), {}, /"shipping.dueAt" has MySQL's zero date/],
  [
    'id,paidAt\na,2027-01-31 12:00:00.000400+00',
    { paidAt: date },
    /only the milliseconds/,
    { dates: ['paidAt'] },
  ],
])('the times in %j', check)

test.for<Case>([
  [
    json({ note: text, shipping: { dueAt: text, cents: '9007199254740993' } }),
    { note: text, shipping: { dueAt: date, cents: 9007199254740993n } },
  ],
  [`id,shipping\na,"{""dueAt"":""${text}"",""cents"":7}"`, { shipping: { dueAt: date, cents: 7n } }],
  [
    json({ items: [{ at: text, n: 7 }, { at: null }, {}] }),
    { items: [{ at: date, n: 7n }, { at: null }, {}] },
    undefined,
    { dates: ['items.at'], bigints: ['items.n'] },
  ],
  [`id,items\na,"[""${text}""]"`, { items: [date] }, undefined, { dates: ['items'] }],
  [`id,paidAt\na,"{""x"":""${text}""}"`, { paidAt: { x: date } }, undefined, { dates: ['paidAt.*'] }],
  [`id,paidAt\na,${text}`, { paidAt: date }, undefined, { columns: new Map([['paidAt', 'date']]) }],
  ['id,paidAt\na,46023', { paidAt: 46023n }, undefined, { columns: new Map([['paidAt', 'bigint']]) }],
  [`id,paidAt\na,${text}`, { paidAt: text }, undefined, { columns: new Map([['paidAt', 'string']]) }],
  [`id,paidAt\na,${text}`, { paidAt: text }, /stays text.*--dates paidAt$/],
  [
    json({ items: [{ at: text }, { at: text }] }),
    { items: [{ at: text }, { at: text }] },
    /--dates items.at$/,
  ],
  [
    json({ items: [{ at: 1 }] }),
    { items: [{ at: 1 }] },
    /no row has the field "items.att"/,
    { dates: ['items.att'] },
  ],
])('the types in %j', check)

test('the entries of a collection are converted, and columns report their types', async () => {
  const input = `id,paidAt,log\na,,"[{""at"":""${text}""}]"`
  const { staging, row, result } = await load(input, { dates: ['paidAt', 'log.at'] })
  const place = { field: 'log', generation: row?.collections?.log?.generation ?? '', index: 0 }
  expect(staging.entry('a/orders', place)).toEqual({ entries: [{ at: { $date: text } }], isTagged: true })
  expect(result?.table?.columns.map(({ type }) => type)).toEqual(['string', 'date', 'json'])
})

test.for<Case>([
  [
    json({ shipping: { dueAt: { $date: text }, cents: { $bigint: '7' } } }),
    { shipping: { dueAt: date, cents: 7n } },
  ],
  [json({ paidAt: { $date: text } }), { paidAt: date }, undefined, { dates: ['paidAt'] }],
  [json({ paidAt: { $date: text } }), { paidAt: { $date: text } }, /stays an object.*--tagged/],
  [
    json({ paidAt: { $date: text }, items: [text, { $$date: text }] }),
    { paidAt: date, items: [text, { $date: text }] },
    undefined,
    { tagged: true },
  ],
])('the tags in %j', check)

test('a printed actor keeps its state version and its counters', async () => {
  const { row, staging, messages } = await load(
    printed({ state: { old: { $bigint: '7' } }, counters: [{ name: 'views', value: 4 }], timers: [{}] }),
  )
  expect(row).toEqual({ state: { old: 7n } })
  expect(staging.first(1)[0]?.actor?.counters).toEqual({ views: 4 })
  expect(messages).toEqual([expect.stringContaining('lacks collection entries, timers')])
})

test.for<[RegExp, string, StageOptions?]>([
  [
    /^line 1: "shipping.dueAt" is "2027-01-31 12:00".*--time-zone/,
    json({ shipping: { dueAt: '2027-01-31 12:00' } }),
  ],
  [/^line 1: "shipping.cents" is 1.5, but must be an integer/, json({ shipping: { cents: 1.5 } })],
  [/^line 2: .*--null 'NULL'/, 'id,paidAt\na,NULL', { dates: ['paidAt'] }],
  [/^line 1: .*not a valid tag/, json({ paidAt: { $date: 'soon' } }), { tagged: true }],
  [
    /^line 1: .*note is a bigint, but its default is a string/,
    json({ note: { $bigint: '7' } }),
    { tagged: true },
  ],
  [/^line 1: .*version 3/, printed({ state: {}, stateVersion: 3 })],
  [/^line 1: the state cannot be read: no note/, printed({ state: { isBroken: true } })],
  [/^line 1: .*"users", but --type is orders/, printed({ type: 'users' })],
  [/add --json/, 'orders a  (row version 3)\n{}\n'],
])('a row is rejected with %s', async ([message, input, options]) => {
  const { result, messages } = await load(input, options)
  expect([result, messages[0]]).toEqual([undefined, expect.stringMatching(message)])
})

test('a keyspace has no dates', async () => {
  const { messages } = await staged(`id,at\na,${text}`, { columns: new Map([['at', 'date']]) })
  expect(messages).toEqual([expect.stringContaining('stores only JSON')])
})

test('the same text in another zone is another import', async () => {
  const results = await Promise.all([{}, utc, { timeZone: '+01:00' }].map(zone => load(json({}), zone)))
  expect(new Set(results.map(({ result }) => result?.id)).size).toBe(3)
})

const item = { cents: 0, size: { width: 0 }, tags: [], note: null }
const itemWith = (state?: z.ZodType) =>
  actor({
    type: 'orders',
    state: () => item,
    ...(state && { schema: { state } }),
    on: {},
  } as never) as unknown as Actor

test.for<[string, string, z.ZodType?]>([
  ['cents is a string, but its default is a number', json({ cents: '5' })],
  ['size.width is a string, but its default is a number', json({ size: { width: '7' } })],
  ['tags is an object, but its default is an array', json({ tags: {} })],
  ['size is a number, but its default is an object', printed({ state: { ...item, size: 1 } })],
  ['cents is a string', json({ cents: '5' }), z.object({ tags: z.array(z.string()) })],
  ['cents does not match schema.state', json({ cents: null }), z.object({ cents: z.number() })],
  ['state.cents: Too small', json({ cents: -1 }), z.object({ cents: z.number().min(0) })],
])('a row is rejected because %s: %s', async ([message, input, schema]) => {
  const { result, messages } = await load(input, { actor: itemWith(schema) })
  expect([result, messages[0]]).toEqual([undefined, expect.stringContaining(message)])
})

test.for<[string, StageOptions]>([
  ['id,cents\na,5\n', { columns: new Map([['cents', 'string']]) }],
  ['id,cents\na,5\n', { bigints: ['cents'] }],
  [json({ size: { width: text } }), { dates: ['size.width'] }],
])('an option cannot force another type on %j', async ([input, options]) => {
  const { result, messages } = await load(input, { actor: itemWith(), ...options })
  expect([result, messages[0]]).toEqual([undefined, expect.stringContaining('but its default is a number')])
})

test('a schema, or an initial null, allows another type', async () => {
  const fields = { cents: null, note: 7, size: { width: 1, unit: null } }
  const { row } = await load(json(fields), { actor: itemWith(z.object({ cents: z.number().nullable() })) })
  expect(row?.state).toEqual({ ...item, ...fields })
})
