/** A hot key: its shard can move to a dedicated group, but the key cannot be split. No fault is injected. */
import { locate, type ShardMap } from '@synod/actors'
import type { Balance } from '@synod/cluster/node/shards/balance.ts'
import { type Scenario, type ScenarioContext, Unexpected } from './scenario.ts'
import { must, stocked } from './shop-requests.ts'
import { until } from './steps.ts'

const buyers = 8
const supply = 1_000_000
/** The balancer counts the writes of the last minute, which may include those of other clients. */
const maxLoadMs = 10_000
const minLoadMs = 1_500

interface Sale {
  readonly item: string
  readonly shard: string
  readonly home: string
  sold: number
}
const sales = new WeakMap<ScenarioContext, Sale>()

export const hot: Scenario = {
  name: 'hot',
  title: 'Hot key',
  question: 'All buyers want the same item. Do more replication groups help?',
  steps: [
    { expected: 'A new item is in stock', run: stock },
    {
      expected: `${buyers} buyers purchase it as fast as they can`,
      run: context => underLoad(context, () => writeRate(context)),
    },
    {
      expected: 'Its shard moves to a dedicated group under load',
      run: context =>
        underLoad(context, async () => {
          const { shard, home } = saleOf(context)
          return `The new group is ${await context.move(shard, 'new')}; the other shards stay in group ${home}`
        }),
    },
    { expected: 'The load follows the shard', run: context => underLoad(context, () => writeRate(context)) },
    { expected: 'No sale was duplicated or lost during the move', run: count },
    { expected: 'Rebalancing spreads keys, but cannot split a single key', run: async () => why },
  ],
  healed: 'The shard moves back to its original group',
}

const why =
  'one leader orders all writes to a key, regardless of cluster size; buyers do not block each other, because decrements need no lock'

async function stock(context: ScenarioContext): Promise<string> {
  const item = await stocked(context, supply)
  const map = await context.ask<ShardMap>(context.nodes[0] ?? '', '/map')
  const { shard = '', group: home = '' } = locate(map, 'stock', item) ?? {}
  sales.set(context, { item, shard, home, sold: 0 })
  return `it is in shard ${shard}, in group ${home}`
}

function saleOf(context: ScenarioContext): Sale {
  const sale = sales.get(context)
  if (sale === undefined) throw new Unexpected('there is no item')
  return sale
}

/** Buys one unit after another until `act` ends. */
async function underLoad(context: ScenarioContext, act: () => Promise<string>): Promise<string> {
  const sale = saleOf(context)
  const before = sale.sold
  let isOver = false
  const buy = async (buyer: number) => {
    for (; !isOver; sale.sold++)
      await must(
        context.call(
          context.nodes[buyer % context.nodes.length] ?? '',
          'POST',
          `/stock/subtract/${sale.item}/1`,
        ),
      )
  }
  const acting = act().finally(() => {
    isOver = true
  })
  const ends = await Promise.allSettled([acting, ...Array.from({ length: buyers }, (_, buyer) => buy(buyer))])
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  return `${sale.sold - before} sold. ${await acting}`
}

/** As `cluster balance` reports it. */
function writeRate(context: ScenarioContext): Promise<string> {
  const { shard } = saleOf(context)
  const beganMs = performance.now()
  return until(context, 3 * maxLoadMs, 'no write rate was reported', async () => {
    const tookMs = performance.now() - beganMs
    if (tookMs < minLoadMs) return undefined
    const { shards, hot: named } = await context.ask<Balance>(context.nodes[0] ?? '', '/balance')
    const work = shards.find(one => one.shard === shard)?.work ?? 0
    const sentence = named.find(one => one.includes(` ${shard} `))
    return (
      sentence ??
      (tookMs > maxLoadMs && work > 0 ? `Shard ${shard} receives ${work} writes per second` : undefined)
    )
  })
}

async function count(context: ScenarioContext): Promise<string> {
  const { item, sold } = saleOf(context)
  const { stock: left } = await must<{ stock: number }>(
    context.call(context.nodes[0] ?? '', 'GET', `/stock/find/${item}`),
  )
  const seen = `${sold} were sold, and the stock decreased by ${supply - left}`
  if (supply - left !== sold) throw new Unexpected(seen)
  return seen
}
