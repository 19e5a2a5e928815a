/**
 * The same sale in a quorum keyspace and in the shop. All reads precede all writes, so an update is always lost.
 */

import { type Scenario, type ScenarioContext, Unexpected } from './scenario.ts'
import { isPaid, must, orderOf, stocked } from './shop-requests.ts'

const buyers = [0, 1, 2]
const goods = 2
const number = '/kv/lesson/goods'

/** The state that the steps share. */
interface Sale {
  readonly read: readonly number[]
  readonly item: string
  readonly users: readonly string[]
  readonly orders: readonly string[]
}
const sales = new WeakMap<ScenarioContext, Partial<Sale>>()

export const threeSellTwo: Scenario = {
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

async function stockNumber(context: ScenarioContext): Promise<string> {
  const { version } = await must<{ version: number }>(context.call(nodeOf(context, 0), 'PUT', number, goods))
  return `the count is ${goods}, at version ${version}`
}

async function readNumber(context: ScenarioContext): Promise<string> {
  const responses = buyers.map(buyer =>
    must<{ value: number }>(context.call(nodeOf(context, buyer), 'GET', number)),
  )
  const read = (await Promise.all(responses)).map(({ value }) => value)
  if (read.some(value => value !== goods)) throw new Unexpected(`they read ${read.join(', ')}`)
  sales.set(context, { read })
  return `they read ${read.join(', ')}`
}

async function writeBack(context: ScenarioContext): Promise<string> {
  const { read = [] } = sales.get(context) ?? {}
  await Promise.all(
    read.map((value, buyer) => must(context.call(nodeOf(context, buyer), 'PUT', number, value - 1))),
  )
  const { value: left } = await must<{ value: number }>(context.call(nodeOf(context, 0), 'GET', number))
  const seen = `${read.length} sold of ${goods}, and the stored count is ${left}`
  if (left !== goods - 1) throw new Unexpected(seen)
  return seen
}

async function stockShop(context: ScenarioContext): Promise<string> {
  const item = await stocked(context, goods)
  const filled = await Promise.all(buyers.map(buyer => orderOf(context, nodeOf(context, buyer), item)))
  sales.set(context, {
    item,
    users: filled.map(({ user }) => user),
    orders: filled.map(({ order }) => order),
  })
  return `${goods} in stock, ${filled.length} orders of one unit`
}

async function checkOut(context: ScenarioContext): Promise<string> {
  const { item = '', users = [], orders = [] } = sales.get(context) ?? {}
  const paid = await Promise.all(orders.map((order, buyer) => isPaid(context, nodeOf(context, buyer), order)))
  const sold = paid.filter(Boolean).length
  const get = <Body>(path: string) => must<Body>(context.call(nodeOf(context, 0), 'GET', path))
  const { stock } = await get<{ stock: number }>(`/stock/find/${item}`)
  const credits = await Promise.all(users.map(user => get<{ credit: number }>(`/payment/find_user/${user}`)))
  const money = credits.reduce((sum, { credit }) => sum + 1 - credit, 0)
  const seen = `${sold} sold of ${goods}, ${paid.length - sold} rejected, ${stock} left, ${money} paid`
  if (sold !== goods || stock !== 0 || money !== goods) throw new Unexpected(seen)
  return seen
}

function nodeOf({ nodes }: ScenarioContext, buyer: number): string {
  return nodes[buyer % nodes.length] ?? ''
}
