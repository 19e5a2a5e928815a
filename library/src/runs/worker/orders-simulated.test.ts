/** Orders of a packet and a courier, in a simulation whose callers, machines, links and payment service fail. */
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { type SimulateOptions, simulate } from '../../hosts/simulation/simulate.ts'
import { Bank, Courier, Packet, placingWith } from './orders.fixture.ts'

const minuteMs = 60_000
const things = [0, 1, 2]
/** Some orders have no time for their payment. */
const deadlines = [200, 1_000, 5 * minuteMs]

/** Six callers order three packets and three couriers at once. Returns how their orders ended, and how often. */
async function order(seeds: number, keyOf = (key: string) => key) {
  let bank = new Bank()
  const sagas = [placingWith(() => bank, keyOf)]
  const [Placing] = sagas as [(typeof sagas)[0]]
  const ends = new Map<string, number>()
  const options: SimulateOptions = { actors: [Packet, Courier], runs: sagas, seeds }
  await simulate(
    { ...options, callers: 6 },
    async (app, caller) => {
      if (caller === 0) bank = new Bank()
      const args = { packet: `pizza/${caller % 3}`, courier: `north/${(caller + 1) % 3}`, amount: 12 }
      const withinMs = deadlines[Math.floor(deadlines.length * Math.random())]
      const end = app.run(Placing, `order/${caller}`, args, { withinMs })
      return end.then(
        ({ place }) => place,
        ({ name }: Error) => name,
      )
    },
    async (app, results) => {
      await sleep(30 * minuteMs)
      const look = async (thing: typeof Packet, place: string) => {
        const all = await Promise.all(things.map(key => app.get(thing, `${place}/${key}`).look()))
        expect(all.map(({ holder }) => holder).join('')).toBe('')
        return all.map(({ owner }) => owner).filter(owner => owner !== '')
      }
      const placed = new Set(await look(Packet, 'pizza'))
      expect(new Set(await look(Courier, 'north'))).toEqual(placed)
      expect(bank.paid()).toEqual(Array.from(placed, order => `placings/${order}/charge`).sort())
      for (const [caller, end = 'ended'] of results.entries()) {
        ends.set(end, (ends.get(end) ?? 0) + 1)
        if (end === 'placed' || end === 'Undone') expect(placed.has(`order/${caller}`)).toBe(end === 'placed')
      }
    },
  )
  return ends
}

describe('orders', () => {
  test('[SG3] get a packet, a courier and a payment, or none of them, whoever ends meanwhile', async () => {
    const ends = await order(Number(process.env.SEEDS ?? 30))
    expect([...ends.keys()]).toEqual(expect.arrayContaining(['placed', 'Undone', 'ended']))
  })

  test('[SG4] are charged twice by a call that does not pass its key on', () =>
    expect(order(50, key => `${key} ${Math.random()}`)).rejects.toThrow(/the program failed: expected \[/))
})
