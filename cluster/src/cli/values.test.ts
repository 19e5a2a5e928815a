/** Dates and bigints in the commands of an operator. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { actor, collection, workflow } from '../app/index.ts'
import { startOrders } from '../app/join/admin.fixture.ts'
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
const Wait = workflow({ type: 'waits', run: ctx => ctx.receive('go') })
const at = new Date('2027-01-31')
const tagged = { $date: at.toISOString() }

let site: Awaited<ReturnType<typeof startOrders>>
const run = (...args: string[]) => cluster(...args, '--url', site.url, '--token', site.token)
const json = async (...args: string[]) => JSON.parse((await run(...args, '--json')).out)
const stateOf = async (key: string) => (await site.app.read(Bill, key)).state

beforeAll(async () => {
  site = await startOrders(1, { actors: [Bill], sagas: [Wait] })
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
