import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { type Item, itemCount } from './items.ts'
import { ServiceLoad, Totals } from './load.ts'
import { type Backend, routes } from './routes.ts'
import { add, type Workload, workloads, zipf } from './workloads.ts'

const unused = (): Promise<never> => Promise.reject(new Error('not part of this workload'))

async function loadOn(backend: Partial<Backend>): Promise<ServiceLoad> {
  const server = createServer(
    routes({ add: unused, read: unused, transfer: unused, saga: unused, ...backend }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]
  const load = new ServiceLoad({
    name: 'memory',
    urls,
    pids: [],
    cpuSeconds: () => 0,
    profile: unused,
    stop: unused,
  })
  onTestFinished(async () => {
    await load.close()
    await once(server.close(), 'close')
  })
  return load
}

/** Runs a round against a service that applies each increment `times` times, and then fails with `failure`. */
async function roundWith(times: number, failure?: string) {
  let balance = 0
  const load = await loadOn({
    async add(_, amount) {
      balance += times * amount
      if (failure !== undefined) throw new Error(failure)
      return balance
    },
    read: async () => balance,
    isRejection: error => String(error).includes('overloaded'),
  })
  const totals = new Totals()
  await load.round({ title: '', callers: 2, target: 1, next: () => add(0) }, 0.01, totals)
  return { load, totals }
}

test.each([
  ['acknowledged writes', 1, undefined],
  ['unknown outcomes with an effect', 1, 'timeout'],
  ['unknown outcomes without an effect', 0, 'timeout'],
])('the final check accepts %s', async (_, times, failure) => {
  const { load } = await roundWith(times, failure)
  await expect(load.verify()).resolves.toBeUndefined()
})

test.each([
  ['lost writes', 0, undefined],
  ['duplicated writes', 2, undefined],
  ['duplicated writes with unknown outcomes', 2, 'timeout'],
  ['rejected writes that took effect', 1, 'overloaded'],
])('the final check detects %s', async (_, times, failure) => {
  const { load } = await roundWith(times, failure)
  await expect(load.verify()).rejects.toThrow(/account 0 has \d+, expected/)
})

test('rejections are counted, and are not part of the rate', async () => {
  const { load, totals } = await roundWith(0, 'overloaded')
  await load.verify()
  expect(totals.measured().rate).toBe(0)
  expect(totals.measured().rejected).toBeGreaterThan(0)
})

type Fault = (matches: Item[]) => Item[]

/** Runs a round of a query workload against a store whose results pass through `fault`. */
async function queryRound(name: string, fault: Fault): Promise<{ stored: Item[]; totals: Totals }> {
  const stored: Item[] = []
  const between = (from: number, to: number): Item[] =>
    stored.filter(({ position }) => position >= from && position < to)
  const load = await loadOn({
    items: {
      async insert(items) {
        for (const item of items) stored[item.id] = item
      },
      find: async (from, limit) => fault(between(from, Infinity).slice(0, limit)),
      count: async (from, to) => fault(between(from, to)).length,
    },
  })
  await load.createItems()
  const totals = new Totals()
  await load.round({ ...(workloads[name] as Workload), callers: 1 }, 0.01, totals)
  return { stored, totals }
}

test.each(['find10', 'find100', 'count'])('%s accepts correct results', async name => {
  const { stored, totals } = await queryRound(name, matches => matches)
  expect(Object.keys(stored)).toHaveLength(itemCount)
  expect(totals.outcomes.done).toBeGreaterThan(0)
})

test.each<[string, string, Fault]>([
  ['find10', 'a missing row', matches => matches.slice(1)],
  ['find100', 'a wrong order', matches => matches.toReversed()],
  ['find100', 'rows without their text', matches => matches.map(item => ({ ...item, text: '' }))],
  ['count', 'a missing row', matches => matches.slice(1)],
])('%s fails on %s', async (name, _, fault) => {
  await expect(queryRound(name, fault)).rejects.toThrow(/got .+, expected/)
})

/** Requests the same hour twice from a service that gives these responses, and then reports the room as taken. */
async function bookingsWith(...responses: boolean[]): Promise<ServiceLoad> {
  const load = await loadOn({ book: async () => responses.shift() ?? false })
  const request = (workloads.booking as Workload).next()
  await load.prepare({ title: '', callers: 1, prepare: () => [request, request], next: () => request })
  return load
}

test('the final check detects a double booking, and a free room that was reported as taken', async () => {
  await (await bookingsWith(true)).verify()
  await expect((await bookingsWith(true, true)).verify()).rejects.toThrow('booked twice')
  await expect((await bookingsWith()).verify()).rejects.toThrow('but is free')
})

test('the Zipf sampler picks each rank in proportion to its weight', () => {
  let step = 0
  const pick = zipf(3, 1, () => (step++ + 0.5) / 11)
  expect(Array.from({ length: 11 }, pick).join('')).toBe('00000011122')
})
