/** Nobody breaks anything here: everybody wants one item. Its shard can move away from the others, but it stays one key. */
import { locate, type ShardMap } from '@synod/actors'
import type { Balance } from '../node/shards/balance.ts'
import { type Scene, type Story, Unexpected } from './scenario.ts'
import { must, stocked } from './shop-requests.ts'
import { until } from './steps.ts'

const buyers = 8
const plenty = 1_000_000
/** The balancer counts the changes of the last minute, which may have others, too. */
const mostRushMs = 10_000
const leastRushMs = 1_500

interface Sale {
  readonly item: string
  readonly shard: string
  readonly home: string
  sold: number
}
const sales = new WeakMap<Scene, Sale>()

export const hot: Story = {
  name: 'hot',
  title: 'Hot key',
  question: 'All buyers want the same item. Do more replication groups help?',
  steps: [
    { expected: 'A new item is in stock', run: stock },
    {
      expected: `${buyers} buyers purchase it as fast as they can`,
      run: scene => rush(scene, () => heat(scene)),
    },
    {
      expected: 'Its shard moves to a dedicated group under load',
      run: scene =>
        rush(scene, async () => {
          const { shard, home } = saleOf(scene)
          return `The new group is ${await scene.move(shard, 'new')}; the other shards stay in group ${home}`
        }),
    },
    { expected: 'The load follows the shard', run: scene => rush(scene, () => heat(scene)) },
    { expected: 'No sale was duplicated or lost during the move', run: count },
    { expected: 'Rebalancing spreads keys, but cannot split a single key', run: async () => why },
  ],
  healed: 'The shard moves back to its original group',
}

const why =
  'one leader orders all writes to a key, regardless of cluster size; buyers do not block each other, because decrements need no lock'

async function stock(scene: Scene): Promise<string> {
  const item = await stocked(scene, plenty)
  const map = await scene.ask<ShardMap>(scene.nodes[0] ?? '', '/map')
  const { shard = '', group: home = '' } = locate(map, 'stock', item) ?? {}
  sales.set(scene, { item, shard, home, sold: 0 })
  return `it is in shard ${shard}, in group ${home}`
}

function saleOf(scene: Scene): Sale {
  const sale = sales.get(scene)
  if (sale === undefined) throw new Unexpected('there is no item')
  return sale
}

/** Buyers take one unit after the other until `act` is over. */
async function rush(scene: Scene, act: () => Promise<string>): Promise<string> {
  const sale = saleOf(scene)
  const before = sale.sold
  let isOver = false
  const buy = async (buyer: number) => {
    for (; !isOver; sale.sold++)
      await must(
        scene.call(scene.nodes[buyer % scene.nodes.length] ?? '', 'POST', `/stock/subtract/${sale.item}/1`),
      )
  }
  const acting = act().finally(() => {
    isOver = true
  })
  const ends = await Promise.allSettled([acting, ...Array.from({ length: buyers }, (_, buyer) => buy(buyer))])
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  return `${sale.sold - before} sold. ${await acting}`
}

/** As `cluster balance` tells it. */
function heat(scene: Scene): Promise<string> {
  const { shard } = saleOf(scene)
  const beganMs = performance.now()
  return until(scene, 3 * mostRushMs, 'no write rate was reported', async () => {
    const tookMs = performance.now() - beganMs
    if (tookMs < leastRushMs) return undefined
    const { shards, hot: named } = await scene.ask<Balance>(scene.nodes[0] ?? '', '/balance')
    const work = shards.find(one => one.shard === shard)?.work ?? 0
    const sentence = named.find(one => one.includes(` ${shard} `))
    return (
      sentence ??
      (tookMs > mostRushMs && work > 0 ? `Shard ${shard} receives ${work} writes per second` : undefined)
    )
  })
}

async function count(scene: Scene): Promise<string> {
  const { item, sold } = saleOf(scene)
  const { stock: left } = await must<{ stock: number }>(
    scene.call(scene.nodes[0] ?? '', 'GET', `/stock/find/${item}`),
  )
  const seen = `${sold} were sold, and the stock decreased by ${plenty - left}`
  if (plenty - left !== sold) throw new Unexpected(seen)
  return seen
}
