import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { queue } from '../queues/model/definition.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { workflow } from './model/definition.ts'
import { book, decline, flow, loseResponse } from './workflows.fixture.ts'

/** A request or a response, which may be lost. */
async function transmit(): Promise<void> {
  await sleep(200 * Math.random())
  if (Math.random() < 0.15) await loseResponse()
}

test('[WF6, WF12] under faults, charges minus refunds equal the completed runs', async () => {
  const [charges, refunds, states] = [new Set<string>(), new Set<string>(), new Set<string | undefined>()]
  const record = async (keys: Set<string>, key: string): Promise<void> => {
    await transmit()
    keys.add(key)
    await transmit()
  }
  const Bank = queue({ name: 'bank', concurrency: 2 })
  const Shipment = workflow({
    type: 'shipments',
    run: (ctx, { n }: { n: number }) => ctx.step('ship', n % 2 === 0 ? transmit : decline),
  })
  const Order = flow(async (ctx, args: { n: number }) => {
    await book(ctx, 'held')
    await Promise.all([
      ctx.step('charge', ({ key }) => record(charges, key), {
        queue: Bank,
        undo: (_, { key }) => record(refunds, key),
      }),
      ctx.sleep(500),
    ])
    await ctx.child('ship', Shipment, args)
    await book(ctx, 'sold')
  })
  await simulate(
    { actors: [Ledger], runs: [Order, Shipment], callers: 5, seeds: Number(process.env.SEEDS ?? 8) },
    (app, n) => app.run(Order, `k${n}`, { n }, n === 4 ? { withinMs: 500 } : {}).catch(String),
    async app => {
      for (
        let waits = 0;
        (await app.sagas.list()).runs.some(({ state }) => state !== 'completed' && state !== 'compensated');
        waits++
      ) {
        expect(waits, 'all runs end').toBeLessThan(100)
        await sleep(2_000)
      }
      const { runs } = await app.sagas.list({ type: Order })
      const completed = runs
        .filter(({ state }) => state === 'completed')
        .map(({ key }) => `flows/${key}/charge#1`)
      expect([...charges].filter(key => !refunds.has(key)).sort()).toEqual(completed.sort())
      expect(charges.size - refunds.size).toBe(completed.length)
      for (const { key, state } of runs) {
        states.add(state)
        expect((await app.get(Ledger, key).read()).join()).toMatch(
          state === 'completed' ? /^held,sold$/ : /^(held,-held)?$/,
        )
      }
      for (const status of await app.sagas.queues())
        expect(status).toMatchObject({ depth: 0, ready: 0, running: 0, paused: 0 })
      charges.clear()
      refunds.clear()
    },
  )
  expect(states).toEqual(new Set(['completed', 'compensated']))
})
