/** Checks that every cent is accounted for while members, workers, links and the payment provider fail. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, ErasureBlocked, IndefiniteError, range, simulate, Unavailable } from 'synod'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { Account, actors, dayMs, Invoice, monthlyCents, Order, payInvoice, Rejected, runs } from './actors.ts'
import { deleteAccount, openAccount, placeOrder, receivePayment } from './billing.ts'
import { provider } from './provider.ts'

const minuteMs = 60_000
const sum = (amounts: Iterable<number>) => [...amounts].reduce((total, cents) => total + cents, 0)

afterEach(() => void vi.restoreAllMocks())

/** Makes the provider slow and unreliable. Returns its refunds by idempotency key. */
function mockProvider() {
  const refunds = new Map<string, number>()
  const network = async () => {
    await sleep(Math.random() * 2_000)
    if (Math.random() < 0.2) throw new Error('the provider returned 500')
  }
  vi.spyOn(provider, 'request').mockImplementation(network)
  vi.spyOn(provider, 'refund').mockImplementation(async ({ cents }, key) => {
    await network()
    if (!refunds.has(key)) refunds.set(key, cents)
    await network()
  })
  return refunds
}

async function retry(request: () => Promise<unknown>) {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (![Unavailable, IndefiniteError, ErasureBlocked].some(type => error instanceof type)) throw error
      await sleep(1_000)
    }
  }
}

const twice = (request: () => Promise<unknown>) => Promise.all([retry(request), retry(request)])
const pay = (app: Application, order: string, id: string, cents: number) =>
  twice(() => receivePayment(app, order, { id, cents }))

async function openWithOrders(app: Application, amounts: Record<string, number>) {
  await twice(() => openAccount(app, 'acme'))
  for (const [id, cents] of Object.entries(amounts)) await twice(() => placeOrder(app, `acme/${id}`, cents))
}

describe.each([{}, { replicas: 3, clients: 2 }])('%j', { timeout: 1_200_000 }, cluster => {
  const options = {
    actors,
    runs,
    seeds: Number(process.env.SEEDS ?? 12),
    ...cluster,
  }

  test('each payment is credited or refunded once', () =>
    simulate(
      options,
      async app => {
        const refunds = mockProvider()
        await openWithOrders(app, { late: 1, close: 10, early: 100 })
        await Promise.all([pay(app, 'acme/early', 'first', 100), pay(app, 'acme/early', 'second', 100)])
        await pay(app, 'acme/late', 'wrong-amount', 1_000)
        await pay(app, 'acme/unknown', 'no-order', 10_000)
        await sleep(15 * minuteMs)
        await pay(app, 'acme/close', 'at-timeout', 10)
        return refunds
      },
      async (app, refunds) => {
        await sleep(30 * minuteMs)
        await pay(app, 'acme/late', 'after-timeout', 1)
        await sleep(2 * dayMs)
        await openWithOrders(app, { early: 100 })
        await pay(app, 'acme/early', 'first', 100)
        await sleep(30 * minuteMs)
        const { cents } = await app.get(Account, 'acme').get()
        expect([100, 110]).toContain(cents)
        expect(cents + sum(refunds.values())).toBe(11_211)
        const paid = (await app.list(Order, 'acme/')).filter(({ state }) => state.status !== 'expired')
        expect(sum(paid.map(({ state }) => state.cents))).toBe(cents)
      },
    ))

  test('each month is billed once, and an uncovered invoice becomes overdue', () =>
    simulate(
      options,
      async app => {
        mockProvider()
        await openWithOrders(app, { a: 2_000 })
        await pay(app, 'acme/a', 'a', 2_000)
        await sleep(125 * dayMs) // From 1 January to 6 May.
      },
      async app => {
        const april = `acme/${Date.parse('2026-04-01')}`
        const overdue = async () =>
          (await app.find(Invoice, 'unpaid', range({ lt: Date.now() }))).map(({ key }) => key)
        const payApril = () => app.transaction(tx => payInvoice(tx, april))
        await expect(retry(payApril)).rejects.toThrow('the balance is too low')
        expect(await overdue()).toEqual([april])
        await openWithOrders(app, { b: 3_000 })
        await pay(app, 'acme/b', 'b', 3_000)
        await sleep(10 * minuteMs)
        await twice(payApril)
        expect(await overdue()).toEqual([])
        const { entries } = await app.entries(Account, 'acme', 'ledger')
        expect(entries.map(({ value }) => value.cents)).toEqual([2_000, -900, -900, 3_000, -900])
      },
    ))

  test.each([
    { during: 'checkouts', date: '2026-01-01', fees: [0] },
    { during: 'a renewal', date: '2026-02-01', fees: [0, monthlyCents] },
  ])('a deletion during $during refunds all unspent money, and leaves no data', ({ date, fees }) =>
    simulate(
      options,
      async app => {
        const refunds = mockProvider()
        await openWithOrders(app, { a: 1_000 })
        await pay(app, 'acme/a', 'a', 1_000)
        await sleep(Math.max(0, Date.parse(date) - Date.now() - 1_000))
        await openWithOrders(app, { b: 100, c: 10, d: 1 })
        const requests = [
          () => pay(app, 'acme/b', 'b', 100),
          () => pay(app, 'acme/c', 'c', 10),
          () => twice(() => deleteAccount(app, 'acme')),
        ]
        await Promise.all(requests.map(request => sleep(Math.random() * 1_000).then(request)))
        await pay(app, 'acme/a', 'a', 1_000)
        await pay(app, 'acme/d', 'd', 1)
        return refunds
      },
      async (app, refunds) => {
        await expect(retry(() => openAccount(app, 'acme'))).rejects.toThrow(Rejected)
        await expect(retry(() => placeOrder(app, 'acme/e', 1))).rejects.toThrow(Rejected)
        await sleep(30 * minuteMs)
        expect(fees).toContain(1_111 - sum(refunds.values()))
        expect(await app.erase('acme/')).toEqual({ rows: 0 })
      },
    ),
  )
})
