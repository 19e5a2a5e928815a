/** Releases of a type with a feed. Each has prices in a unit that is a hundredth of the previous one. */
import { feedRecordKey } from '@synod/actors'
import type { App } from '../../application/application.ts'
import { type Cluster, range } from '../../runs/workflows/workflows.fixture.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import type { Feed } from './model/definition.ts'
import type { FeedRecord } from './model/format.ts'
import type { Destination } from './tickets.fixture.ts'

export interface OrderState {
  readonly price: number
}

const step = { from: ['price'], to: ['price'], run: ({ price }: OrderState) => ({ price: 100 * price }) }
const First = actor({
  type: 'orders',
  state: () => ({ price: 0 }),
  on: {
    setPrice(order, price: number) {
      order.price = price
    },
  },
})
const releases = range(3).map(steps => {
  const migrations = Object.fromEntries(range(steps).map(at => [at + 2, step]))
  return steps === 0
    ? First
    : (actor({ ...First.definition, migrations } as never) as unknown as typeof First)
})

export function ordersOf(version: number): typeof First {
  return releases[version - 1] as typeof First
}

/** In a dollar. */
export function unitsOf(version: number): number {
  return 100 ** (version - 1)
}

export function codeOf(
  destination: Destination<OrderState>,
  version: number,
): { actors: Actor[]; runs: Feed[] } {
  return { actors: [ordersOf(version)], runs: [destination.feedOf(ordersOf(version))] }
}

export async function setPrices(
  app: Pick<App, 'transaction'>,
  prices: Record<string, number>,
  version = 1,
): Promise<void> {
  const all = Object.entries(prices)
  for (let at = 0; at < all.length; at += 400)
    await app.transaction(tx =>
      Promise.all(
        all.slice(at, at + 400).map(([key, price]) => tx.get(ordersOf(version), key).setPrice(price)),
      ),
    )
}

/** That of the first shard. */
export async function recordOf({ app }: Cluster): Promise<FeedRecord> {
  const { entries } = await app.wiring.store.scan(feedRecordKey(0, 'search'), undefined, {
    dueAt: Number.POSITIVE_INFINITY,
  })
  return entries[0]?.value as FeedRecord
}
