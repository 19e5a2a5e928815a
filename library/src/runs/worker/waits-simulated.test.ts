/** Webhooks race the start, the timeout and the cancellation of checkouts, while machines and links fail. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { Transaction } from '../../data/model/transaction.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { saga } from '../journal/definition.ts'
import { Ledger } from './sagas.fixture.ts'

const dayMs = 86_400_000
const record = (entry: string) => ({
  change: (tx: Transaction, _: object, key: string) => tx.get(Ledger, key).append(entry),
})
const Checkout = saga({
  type: 'checkouts',
  steps: {
    paid: { wait: 'paid', timeoutMs: 500, undo: record('refund') },
    gift: { ...record('gift'), when: () => false, undo: record('return') },
    due: { at: ({ dueMs }: { dueMs: number }) => dueMs },
    ship: {
      change: (tx, { dueMs }: { dueMs: number }, key) =>
        tx.get(Ledger, key).append(Date.now() < dueMs ? 'early' : 'ship'),
    },
  },
})

test.each([{}, { replicas: 3 }, { clients: 2, deadlineMs: 120_000 }])(
  '[SG23] each payment is shipped or refunded once with %j',
  async layout => {
    const seen = new Set<string>()
    const seeds = Number(process.env.SEEDS ?? 2)
    await simulate({ actors: [Ledger], runs: [Checkout], seeds, ...layout }, async app => {
      const keys = Array.from({ length: 10 }, (_, at) => `order-${at}`)
      const dueMs = Date.now() + 30 * dayMs
      const pause = () => sleep(Math.random() * 2_000)
      const order = async (key: string) => {
        await pause()
        await app.transaction(tx => tx.run(Checkout, key, { dueMs }))
        if (Math.random() < 0.3) await pause().then(() => app.sagas.cancel(Checkout, key))
      }
      const webhook = async (key: string) => {
        await pause()
        const outcome = await app.once(key, async tx => {
          const outcome = await tx.signal(Checkout, key, 'paid')
          if (outcome === 'late') await tx.get(Ledger, key).append('refund')
          return outcome
        })
        seen.add(outcome)
      }
      await Promise.all([...keys.map(order), ...keys.map(webhook)])
      await sleep(30 * dayMs + 600_000)
      for (const key of keys) expect(String(await app.get(Ledger, key).read())).toMatch(/^(ship|refund)$/)
    })
    expect([...seen].sort()).toEqual(['accepted', 'buffered', 'late'])
  },
)
