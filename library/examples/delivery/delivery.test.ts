/** Simulates concurrent orders while machines, links, callers and the payment service fail. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, simulate, Undone } from 'synod'
import { expect, test } from 'vitest'
import { actors, Courier, Order, Packet, type Payments, placingWith, price, Wallet } from './actors.ts'

const minuteMs = 60_000

interface Evening {
  readonly customers: number
  readonly packets: number
  readonly couriers: number
  readonly seeds: number
}

/** A mock that charges once per key. It may fail before a charge, or lose the response after it. */
class Cards implements Payments {
  readonly paid = new Map<string, number>()
  readonly #refused = new Set<string>()

  async charge(_customer: string, amount: number, key: string) {
    await this.#wait()
    if (!this.paid.has(key) && (this.#refused.has(key) || Math.random() < 0.1)) {
      this.#refused.add(key)
      return undefined
    }
    if (!this.paid.has(key)) this.paid.set(key, amount)
    await this.#wait()
    return key
  }

  async refund(charge: string) {
    await this.#wait()
    this.paid.set(charge, 0)
  }

  async #wait() {
    await sleep(Math.random() < 0.1 ? 2_000 : 50 * Math.random())
    if (Math.random() < 0.1) throw new Error('the payment service returned 500')
  }
}

/** Retries until the outcome is known, as the page does. */
async function surely<Result>(call: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (error instanceof Undone) throw error
      await sleep(1_000)
    }
  }
}

const all = (app: Application, count: number, call: (app: Application, at: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: count }, (_, at) => surely(() => call(app, at))))

async function play({ customers, packets, couriers, seeds }: Evening) {
  let cards = new Cards()
  const Placing = placingWith({
    charge: (...input) => cards.charge(...input),
    refund: charge => cards.refund(charge),
  })
  const ends = new Set<string>()
  await simulate(
    { actors, runs: [Placing], seeds, callers: customers },
    async (app, caller) => {
      if (caller === 0) {
        cards = new Cards()
        await all(app, packets, (app, at) => app.get(Packet, `pizza/${at}`).cook({ dish: 'pizza' }))
        await all(app, couriers, (app, at) => app.get(Courier, `${at}`).come())
      } else await sleep(5_000)
      const wish = { customer: `${caller}`, dish: 'pizza' }
      try {
        await surely(() => app.run(Placing, `${caller}`, wish, { withinMs: minuteMs }))
        return 'placed'
      } catch (error) {
        return (error as Error).message
      }
    },
    async (app, results) => {
      await sleep(10 * minuteMs)
      const orders = (await app.list(Order, '')).filter(({ state }) => state.status !== 'not placed')
      expect(orders.filter(({ state }) => state.status !== 'placed')).toEqual([])
      const placed = orders.map(({ key }) => key).sort()
      for (const things of [await app.list(Packet, ''), await app.list(Courier, '')]) {
        const given = things.map(({ state }) => state.order).filter(order => order !== '')
        expect(given.sort()).toEqual(placed)
      }
      const paid = [...cards.paid].filter(([, amount]) => amount > 0)
      expect(paid.map(([key]) => key).sort()).toEqual(placed.map(order => `placings/${order}/card`))
      expect(paid.every(([, amount]) => amount === price)).toBe(true)
      for (const [caller, end = 'ended'] of results.entries()) {
        ends.add(end)
        if (end !== 'ended') expect(placed.includes(`${caller}`)).toBe(end === 'placed')
      }
      expect((await app.list(Wallet, '')).filter(({ state }) => state.money !== 0)).toEqual([])
    },
  )
  return ends
}

test.each([
  { customers: 30, packets: 10, couriers: 8, seeds: 30 },
  { customers: 10, packets: 4, couriers: 3, seeds: 270 },
])(
  '$customers customers want $packets packets at once: each order has all and is paid once, or has nothing',
  {
    timeout: 1_200_000,
  },
  async evening => {
    const ends = await play({ ...evening, seeds: Number(process.env.SEEDS ?? evening.seeds) })
    expect([...ends]).toEqual(expect.arrayContaining(['placed', 'ended', 'no courier is free']))
  },
)
