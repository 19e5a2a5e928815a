/**
 * Measures newly paid orders: three nodes over HTTP, beside PostgreSQL with two synchronous standbys and without HTTP, and
 * beside HTTP alone. Afterwards, `verify` must prove that nothing was lost or doubled; otherwise there is no figure.
 */

import type { CheckoutResult } from './checkouts.ts'
import type { BenchReport, Measured } from './figures/figure.ts'
import { runScript } from './harness/children.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'
import type { CheckoutLoad } from './loads/checkout-load.ts'
import { measureConstant } from './peers/constant.ts'
import { besidePostgres, missingPostgres } from './peers/postgres.ts'
import { checkouts } from './peers/postgres-tasks.ts'

const users = 64
/** For each second of load, so that none runs out of them. */
const ordersPerSecond = 8_000
const items = 10_000
const floorRate = 1_000
/** A checkout costs 10 to 30 % more until all of its code is compiled. */
const warmUpSeconds = 40
/** By default, payment shares the group of orders, and a checkout commits over two groups. */
const oneGroup = { stock: { groups: 'orders' } }
const threeGroups = { payment: { groups: 1 } }

export async function benchCheckout({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  progress('checkout: three nodes')
  const { ours, proof } = await measureShop(seconds)
  progress('checkout: three nodes, all on one item')
  const hot = await measureShop(seconds, { items: 1 })
  progress('checkout: three nodes, over three groups')
  const apart = await measureShop(seconds, { keyspaces: threeGroups })
  progress('checkout: three nodes, the shop in one group')
  const together = await measureShop(seconds, { keyspaces: oneGroup })
  progress('checkout: the peers')
  const peer = await besidePostgres(checkouts({ users, seconds, orders: 40_000 * seconds, items }))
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
      ...(peer === undefined ? [missingPostgres] : []),
    ],
  }
}

interface Changes {
  readonly keyspaces?: Readonly<Record<string, unknown>>
  readonly items?: number
}

async function measureShop(
  seconds: number,
  changes: Changes = {},
): Promise<{ ours: Measured; proof: string }> {
  const { keyspaces } = changes
  const cluster = await startSynod(keyspaces === undefined ? {} : { config: { keyspaces } })
  try {
    const load: CheckoutLoad = {
      nodes: cluster.nodes,
      users,
      warmUpSeconds,
      seconds,
      orders: ordersPerSecond * (warmUpSeconds + seconds),
      items: changes.items ?? items,
    }
    const { outcomes, ...ours } = await runScript<CheckoutResult>('./loads/checkout-load.ts', load, 300_000)
    const proof = await cluster.verify()
    const other = Object.entries(outcomes).filter(([name, count]) => name !== 'ok' && count > 0)
    const refused = other.map(([name, count]) => `${count} ${name}`).join(', ') || 'none other than paid'
    return { ours, proof: `verify: ${proof}; outcomes: ${refused}` }
  } finally {
    await cluster.stop()
  }
}
