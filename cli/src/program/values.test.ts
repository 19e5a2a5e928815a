/** Dates and bigints in the commands of an operator. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { actor, collection, workflow } from '@synod/library'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const Bill = actor({
  type: 'bills',
  version: 2,
  state: () => ({ cents: 0n, paidAt: null as Date | null, log: collection<Date>() }),
  on: {
    pay(bill, at: Date) {
      bill.paidAt = at
      bill.log.append(at)
      return ++bill.cents
    },
  },
})
const Memo = actor({ type: 'memos', state: () => ({ body: null as unknown }) })
const Wait = workflow({ type: 'waits', run: ctx => ctx.receive('go') })
const at = new Date('2027-01-31')
const tagged = { $date: at.toISOString() }

let site: Awaited<ReturnType<typeof startOrders>>
const run = (...args: string[]) => cluster(...args, '--url', site.url, '--token', site.token)
const json = async (...args: string[]) => JSON.parse((await run(...args, '--json')).out)
const stateOf = async (key: string) => (await site.app.read(Bill, key)).state

beforeAll(async () => {
  site = await startOrders(1, { actors: [Bill, Memo], runs: [Wait] })
})
afterAll(() => site.stop())

test('[VL5] app shows tags, and accepts them on request', async () => {
  const pay = ['app', 'call', 'bills', 'a', 'pay', '--tagged']
  expect((await json(...pay, JSON.stringify(tagged))).result).toEqual({ $bigint: '1' })
  expect((await run(...pay, '{"$date":"soon"}')).err).toContain('not a valid tag')
  expect(await stateOf('a')).toEqual({ cents: 1n, paidAt: at, log: 1 })
  expect(await json('app', 'get', 'bills', 'a')).toMatchObject({ state: { paidAt: tagged }, stateVersion: 2 })
  expect((await json('app', 'get', 'bills', 'a', '--collection', 'log')).entries).toEqual([
    { index: 0, value: tagged },
  ])
})

test('[VL5] saga shows tags, and accepts them on request', async () => {
  await site.app.transaction(tx => tx.run(Wait, 'a', { cents: 1n }))
  expect((await run('saga', 'signal', 'waits', 'a', 'go', '{"$bigint":"1"}')).err).toContain('add --tagged')
  await run('saga', 'signal', 'waits', 'a', 'go', '{"$bigint":"2"}', '--tagged')
  expect(await site.app.run(Wait, 'a', { cents: 1n })).toBe(2n)
  expect((await run('saga', 'show', 'waits', 'a')).out).toContain('{"$bigint":"1"}')
  await site.app.transaction(tx => tx.run(Wait, 'b', { cents: 1n }))
  expect(await run('saga', 'cancel', 'waits', 'b')).toMatchObject({ code: 0 })
})

test('[VL5] an import restores the values of an export', async () => {
  const file = join(site.folder, 'export')
  await site.app.get(Bill, 'b').pay(at)
  await run('export', '-o', file)
  await site.app.get(Bill, 'b').pay(new Date(0))
  expect((await run('import', file, '--on-conflict', 'replace')).out).toContain('1 replaced')
  expect(await stateOf('b')).toEqual({ cents: 1n, paidAt: at, log: 1 })
  expect((await site.app.entries(Bill, 'b', 'log')).entries).toEqual([{ index: 0, value: at }])
})

test('[VL5] a table has the types of the initial state, and those that options name', async () => {
  const file = join(site.folder, 'bills.csv')
  const load = (rows: string, field = 'paidAt') => {
    writeFileSync(file, `id,cents,paidAt\n${rows}`)
    return run('import', file, '--type', 'bills', '--dates', field)
  }
  await expect.poll(() => load('c,9007199254740993,2027-01-31 01:00:00+01\nd,,\n')).toMatchObject({ code: 0 })
  expect([await stateOf('c'), await stateOf('d')]).toEqual([
    { cents: 9007199254740993n, paidAt: at, log: 0 },
    { cents: 0n, paidAt: null, log: 0 },
  ])
  expect((await load('e,1,31.01.2027\n')).err).toContain('must be a date like')
  expect((await load('f,1,2027-01-31 01:00:00.123456+01\n')).err).toContain('keeps only the milliseconds')
  expect((await load('e,1,2027-01-31\n', 'paid')).err).toContain('has no field "paid"')
})

test('a time without an offset needs a zone', async () => {
  const file = join(site.folder, 'local.csv')
  writeFileSync(file, 'id,paidAt\nlocal,2027-01-31 01:00:00\n')
  const load = (...options: string[]) =>
    run('import', file, '--type', 'bills', '--column', 'paidAt=date', ...options)
  expect(await load()).toMatchObject({ code: 2, err: expect.stringContaining('--time-zone') })
  expect(await load('--time-zone', 'BST')).toMatchObject({ code: 2 })
  expect((await load('--time-zone', 'Europe/Berlin')).err).toContain('column "paidAt": date (option)')
  expect(await stateOf('local')).toMatchObject({ paidAt: at })
})

test.for<[string, unknown]>([
  ['tags', [at, 2n ** 70n, at.toISOString(), '7', tagged, undefined, '\ud83d', '\u202e']],
  ['lookalikes', [at.toISOString(), tagged, { $$bigint: '7' }, { $date: 'soon' }]],
])('what app get prints of a state with %s is valid input', async ([key, body]) => {
  const file = join(site.folder, key)
  const bodyOf = async (copy: string) => (await site.app.read(Memo, copy)).state.body
  await site.app.get(Memo, key).create({ body })

  const { out: state } = await run('app', 'get', 'memos', key, '--state')
  await run('app', 'call', 'memos', `${key}/call`, 'create', state, '--tagged')
  expect(await bodyOf(`${key}/call`)).toStrictEqual(body)
  expect((await run('app', 'call', 'memos', `${key}/raw`, 'create', state)).err).toContain('add --tagged')
  expect(await bodyOf(`${key}/raw`)).toBeNull()

  const actor = await json('app', 'get', 'memos', key)
  const rows = [actor, { ...actor, key: `${key}/actor` }]
  writeFileSync(file, rows.map(row => JSON.stringify(row)).join('\n'))
  expect((await run('import', file, '--type', 'memos')).out).toContain('1 created, 1 unchanged')
  expect(await bodyOf(`${key}/actor`)).toStrictEqual(body)

  writeFileSync(file, JSON.stringify({ id: `${key}/row`, ...JSON.parse(state) }))
  await run('import', file, '--type', 'memos', '--tagged')
  expect(await bodyOf(`${key}/row`)).toStrictEqual(body)
})
