/**
 * Measures newly paid orders over HTTP: on three nodes, on three web processes in front of PostgreSQL with two synchronous
 * standbys, and on HTTP alone. Afterwards, `verify` must find that Synod lost or doubled nothing; otherwise there is no figure.
 */

import type { CheckoutResult } from './checkouts.ts'
import type { BenchReport, Measured } from './figures/figure.ts'
import { runScript } from './harness/children.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'
import type { CheckoutLoad } from './loads/checkout-load.ts'
import { measureConstant } from './peers/constant.ts'
import { findPostgres, missingPostgres } from './peers/postgres.ts'
import { startPostgresShop } from './peers/postgres-shop.ts'

const users = 64
/** For each second of load, so that none runs out of them. */
const ordersPerSecond = { synod: 8_000, postgres: 20_000 }
const items = 10_000
const floorRate = 1_000
/** A checkout costs 10 to 30 % more until all of its code is compiled. */
const defaultWarmUpSeconds = 40
/** By default, payment shares the group of orders, and a checkout commits over two groups. */
const oneGroup = { stock: { groups: 'orders' } }
const threeGroups = { payment: { groups: 1 } }

export async function benchCheckout(options: BenchOptions): Promise<BenchReport> {
  const { seconds, warmUp: warmUpSeconds = defaultWarmUpSeconds, progress } = options
  const durations = { warmUpSeconds, seconds }
  progress('checkout: three nodes')
  const { ours, proof } = await measureShop(durations)
  progress('checkout: three nodes, all on one item')
  const hot = await measureShop(durations, { items: 1 })
  progress('checkout: three nodes, over three groups')
  const apart = await measureShop(durations, { keyspaces: threeGroups })
  progress('checkout: three nodes, the shop in one group')
  const together = await measureShop(durations, { keyspaces: oneGroup })
  progress('checkout: the peers')
  const postgres = findPostgres() && (await measurePostgres(durations))
  const peer = postgres?.peer
  const limit = { name: 'HTTP alone (Hono, a constant)', ...(await measureConstant(users, seconds)) }
  return {
    bench: 'checkout',
    title: `newly paid orders of two of ${items} items, ${users} connections`,
    figures: [
      { what: 'newly paid', ours, ...(peer && { peer }), floor: { rate: floorRate } },
      {
        what: 'all on one item',
        ours: hot.ours,
        peer: { name: 'the first line', ...ours },
        floor: { ratio: 0.5 },
      },
      { what: 'over three groups', ours: apart.ours, ...(peer && { peer }) },
      { what: 'in one group', ours: together.ours, ...(peer && { peer }) },
      { what: 'as requests', ours, peer: limit },
    ],
    notes: [
      proof,
      `all on one item: ${hot.proof}`,
      `over three groups: ${apart.proof}`,
      `in one group: ${together.proof}`,
      postgres?.note ?? missingPostgres,
    ],
  }
}

type Durations = Pick<CheckoutLoad, 'warmUpSeconds' | 'seconds'>

interface Changes {
  readonly keyspaces?: Readonly<Record<string, unknown>>
  readonly items?: number
}

async function measureShop(
  durations: Durations,
  changes: Changes = {},
): Promise<{ ours: Measured; proof: string }> {
  const { keyspaces } = changes
  const cluster = await startSynod(keyspaces === undefined ? {} : { config: { keyspaces } })
  try {
    const load = { ...durations, nodes: cluster.nodes, items: changes.items ?? items }
    const { measured, outcomes } = await runLoad(load, ordersPerSecond.synod)
    return { ours: measured, proof: `verify: ${await cluster.verify()}; ${outcomes}` }
  } finally {
    await cluster.stop()
  }
}

async function measurePostgres(
  durations: Durations,
): Promise<{ peer: Measured & { name: string }; note: string }> {
  const { name, nodes, databasePids, stop } = await startPostgresShop(users)
  try {
    const load = { ...durations, nodes, items, beside: databasePids }
    const { measured, outcomes } = await runLoad(load, ordersPerSecond.postgres)
    return { peer: { name, ...measured }, note: `${name}: ${outcomes}` }
  } finally {
    await stop()
  }
}

async function runLoad(
  load: Omit<CheckoutLoad, 'users' | 'orders'>,
  maxRate: number,
): Promise<{ measured: Measured; outcomes: string }> {
  const argument: CheckoutLoad = { ...load, users, orders: maxRate * (load.warmUpSeconds + load.seconds) }
  const { outcomes, ...measured } = await runScript<CheckoutResult>(
    './loads/checkout-load.ts',
    argument,
    300_000,
  )
  const other = Object.entries(outcomes).filter(([name, count]) => name !== 'ok' && count > 0)
  const counts = other.map(([name, count]) => `${count} ${name}`).join(', ') || 'none other than paid'
  return { measured, outcomes: `outcomes: ${counts}` }
}
