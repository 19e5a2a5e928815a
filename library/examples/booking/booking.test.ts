/** Simulates half an hour of random bookings under injected faults. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, simulate } from 'synod'
import { expect, test } from 'vitest'
import { actors, holdMs, price } from './actors.ts'
import { routes } from './routes.ts'

const customers = ['ann', 'bob', 'cem']
const seats = ['a1', 'a2']

const pick = <T>(items: readonly T[]) => items[Math.floor(Math.random() * items.length)] as T

/** Retries a request until its outcome is known. */
async function send(app: Application, method: string, path: string): Promise<Response> {
  for (;;) {
    const response = await routes(app).request(path, { method })
    if (response.status < 500) return response
    await sleep(1_000 * Math.random())
  }
}

async function read(app: Application, path: string) {
  return (await send(app, 'GET', path)).json() as Promise<Record<string, string & number>>
}

/** Returns the seats for which the customer has a ticket. */
async function visit(app: Application, by: string): Promise<string[]> {
  await send(app, 'PUT', `/customers/${by}/deposits/first/100`)
  const tickets: string[] = []
  for (let time = 0; time < 2; time++) {
    const seat = pick(seats)
    const path = `/shows/abba/seats/${seat}`
    if ((await send(app, 'PUT', `${path}/hold/${by}`)).status === 204) {
      // Some customers pay after their hold has expired, and some never pay.
      await sleep(Math.random() * 1.3 * holdMs)
      const end = pick(['buy', 'buy', 'release', 'forget'])
      if (end === 'release') await send(app, 'DELETE', `${path}/hold/${by}`)
      if (end === 'buy' && (await send(app, 'PUT', `${path}/ticket/${by}`)).status === 204) tickets.push(seat)
    }
    await sleep(1_000 * Math.random())
  }
  return tickets
}

test('no seat is sold twice, no money is lost, and every hold ends', { timeout: 1_200_000 }, () =>
  simulate(
    { actors, seeds: 300 },
    app => Promise.all(customers.map(by => visit(app, by))),
    async (app, tickets) => {
      // If all processes restart while most clocks are wrong, a timer is late by the idle time before: up to 0.3 holds here.
      await sleep(1.3 * holdMs + 30_000)
      const { takings = 0 } = await read(app, '/shows/abba')
      let [sold, money] = [0, takings]
      for (const seat of seats) {
        const { heldBy, soldTo } = await read(app, `/shows/abba/seats/${seat}`)
        const owners = customers.filter((_, at) => tickets[at]?.includes(seat))
        expect([heldBy, owners]).toEqual(['', soldTo === '' ? [] : [soldTo]])
        if (soldTo !== '') sold += 1
      }
      for (const by of customers) money += (await read(app, `/customers/${by}`)).money ?? 0
      expect([takings, money]).toEqual([sold * price, customers.length * 100])
    },
  ),
)
