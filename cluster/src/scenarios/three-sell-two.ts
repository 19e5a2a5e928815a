/**
 * The same sale twice: of goods whose number is kept by quorums, and of goods of the shop. All buyers read before any of
 * them writes, so what goes wrong does so each time (SPEC.md, FS9).
 */

import { type Scene, type Story, Unexpected } from './scenario.ts'
import { isPaid, must, orderOf, stocked } from './shop-requests.ts'

const buyers = [0, 1, 2]
const goods = 2
const number = '/kv/lesson/goods'

/** What the buyers of a running story know. */
interface Sale {
  readonly read: readonly number[]
  readonly item: string
  readonly users: readonly string[]
  readonly orders: readonly string[]
}
const sales = new WeakMap<Scene, Partial<Sale>>()

export const threeSellTwo: Story = {
  name: 'three-sell-two',
  title: 'Lost update',
  question:
    'Three buyers want the last two units at the same time. Can quorum reads and writes prevent overselling?',
  steps: [
    { expected: 'A quorum keyspace stores a stock count of two', run: stockNumber },
    { expected: 'Three buyers read the count, each on a different node', run: readNumber },
    { expected: 'Each writes back the count minus one: three are sold', run: writeBack },
    { expected: 'The shop also has two units, and one order per buyer', run: stockShop },
    { expected: 'All three check out concurrently: two are sold', run: checkOut },
    { expected: 'Stock needs transactions, which quorum keyspaces lack', run: async () => why },
  ],
  healed: 'No faults were injected',
}

const why =
  'between a read and its write, other clients can sell the same units; in a transaction, the leader checks and decrements the stock atomically'

async function stockNumber(scene: Scene): Promise<string> {
  const { version } = await must<{ version: number }>(scene.call(nodeOf(scene, 0), 'PUT', number, goods))
  return `the count is ${goods}, at version ${version}`
}

async function readNumber(scene: Scene): Promise<string> {
  const answers = buyers.map(buyer =>
    must<{ value: number }>(scene.call(nodeOf(scene, buyer), 'GET', number)),
  )
  const read = (await Promise.all(answers)).map(({ value }) => value)
  if (read.some(value => value !== goods)) throw new Unexpected(`they read ${read.join(', ')}`)
  sales.set(scene, { read })
  return `they read ${read.join(', ')}`
}

async function writeBack(scene: Scene): Promise<string> {
  const { read = [] } = sales.get(scene) ?? {}
  await Promise.all(
    read.map((value, buyer) => must(scene.call(nodeOf(scene, buyer), 'PUT', number, value - 1))),
  )
  const { value: left } = await must<{ value: number }>(scene.call(nodeOf(scene, 0), 'GET', number))
  const seen = `${read.length} sold of ${goods}, and the stored count is ${left}`
  if (left !== goods - 1) throw new Unexpected(seen)
  return seen
}

async function stockShop(scene: Scene): Promise<string> {
  const item = await stocked(scene, goods)
  const filled = await Promise.all(buyers.map(buyer => orderOf(scene, nodeOf(scene, buyer), item)))
  sales.set(scene, { item, users: filled.map(({ user }) => user), orders: filled.map(({ order }) => order) })
  return `${goods} in stock, ${filled.length} orders of one unit`
}

async function checkOut(scene: Scene): Promise<string> {
  const { item = '', users = [], orders = [] } = sales.get(scene) ?? {}
  const paid = await Promise.all(orders.map((order, buyer) => isPaid(scene, nodeOf(scene, buyer), order)))
  const sold = paid.filter(Boolean).length
  const get = <Body>(path: string) => must<Body>(scene.call(nodeOf(scene, 0), 'GET', path))
  const { stock } = await get<{ stock: number }>(`/stock/find/${item}`)
  const credits = await Promise.all(users.map(user => get<{ credit: number }>(`/payment/find_user/${user}`)))
  const money = credits.reduce((sum, { credit }) => sum + 1 - credit, 0)
  const seen = `${sold} sold of ${goods}, ${paid.length - sold} rejected, ${stock} left, ${money} paid`
  if (sold !== goods || stock !== 0 || money !== goods) throw new Unexpected(seen)
  return seen
}

function nodeOf({ nodes }: Scene, buyer: number): string {
  return nodes[buyer % nodes.length] ?? ''
}
