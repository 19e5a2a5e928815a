/**
 * A checkout has the order, and needs the goods. A report has the goods, and needs the order. Messages are slow, so both
 * have the first before they ask for the second (SPEC.md, FS9).
 */
import { locate, type ShardMap, type TransactionsStatus } from '@synod/actors'
import type { Overview } from '../overview/overview.ts'
import { type Scene, type Story, Unexpected } from './scenario.ts'
import { isPaid, must, orderOf, stocked } from './shop-requests.ts'
import { electionMs, transactionsIn, until } from './steps.ts'

const slowMs = 1_500

interface Meeting {
  readonly order: string
  /** In the stock. */
  readonly goods: string
  readonly ended: Promise<readonly [isPaid: boolean, report: Report]>
}
interface Report {
  readonly results: readonly { readonly value: unknown }[]
}
const meetings = new WeakMap<Scene, Meeting>()

export const deadlock: Story = {
  name: 'deadlock',
  title: 'Deadlock',
  question:
    'A checkout locks the order and a report locks the stock. Each needs the other lock. Which one aborts?',
  steps: [
    { expected: 'Each transaction holds one lock and requests the other', run: meet },
    { expected: 'Each waits for the other', run: wait },
    { expected: 'The younger transaction is aborted and retried (wound-wait)', run: giveWay },
    { expected: 'Both transactions commit in sequence', run: end },
  ],
  healed: 'The message delay is cleared',
}

async function meet(scene: Scene): Promise<string> {
  const [node = ''] = scene.nodes
  const { order, goods } = await until(scene, electionMs, 'one node led both groups', async overview => {
    const item = await stocked(scene, 1)
    const made = { order: (await orderOf(scene, node, item)).order, goods: `${item}/count` }
    const map = await scene.ask<ShardMap>(node, '/map')
    const leaderOf = (keyspace: string, key: string) =>
      overview.groups[locate(map, keyspace, key)?.group ?? '']?.leader
    // Messages within a node are never slow.
    return leaderOf('orders', made.order) === leaderOf('stock', made.goods) ? undefined : made
  })
  // A change takes as long, so that everybody can see who waits.
  for (const messageType of ['prepare', 'accept'])
    await scene.fault({ kind: 'delay', messageType, delayMs: slowMs })
  const operations = [
    { op: 'get', keyspace: 'stock', key: goods },
    { op: 'get', keyspace: 'orders', key: order },
  ]
  const report = must<Report>(scene.call(node, 'POST', '/tx', { operations }))
  const ended = Promise.all([isPaid(scene, node, order), report])
  // Its last step tells how it ended.
  ended.catch(() => undefined)
  meetings.set(scene, { order, goods, ended })
  return until(scene, electionMs, 'the transactions did not start', async overview => {
    const { checkout, report } = await bothIn(scene, overview)
    return checkout && report && `the checkout holds orders/${order}, the report holds stock/${goods}`
  })
}

interface Both {
  readonly all: readonly TransactionsStatus[]
  readonly checkout: TransactionsStatus['running'][number] | undefined
  readonly report: TransactionsStatus['running'][number] | undefined
}

/** The group of the first key coordinates, and tells how it goes. */
async function bothIn(scene: Scene, overview: Overview): Promise<Both> {
  const { order, goods } = meetings.get(scene) ?? {}
  const all = await transactionsIn(scene, overview)
  const first = (key: string) => all.flatMap(({ running }) => running).find(({ keys }) => keys[0] === key)
  return { all, checkout: first(`orders/${order}`), report: first(`stock/${goods}`) }
}

async function wait(scene: Scene): Promise<string> {
  return until(scene, electionMs, 'no transaction waited', async overview => {
    const { all, checkout, report } = await bothIn(scene, overview)
    const waitsFor = (who = '', whom = '') =>
      all.some(({ waiting }) => waiting.some(({ tx, holders }) => tx === who && holders.includes(whom)))
    const isCircle = waitsFor(checkout?.tx, report?.tx) && waitsFor(report?.tx, checkout?.tx)
    return isCircle ? 'the checkout waits for the report, and the report for the checkout' : undefined
  })
}

async function giveWay(scene: Scene): Promise<string> {
  return until(scene, electionMs, 'no transaction was retried', async overview => {
    const { checkout, report } = await bothIn(scene, overview)
    const again = Object.entries({ checkout, report }).find(([, one]) => (one?.attempt ?? 1) > 1)
    return again && `the ${again[0]} started later and is on attempt ${again[1]?.attempt}`
  })
}

async function end(scene: Scene): Promise<string> {
  await scene.undo()
  const [isDone, { results }] = (await meetings.get(scene)?.ended) ?? [false, { results: [] }]
  const [goods, order] = results.map(({ value }) => value)
  const wasPaid = (order as { readonly paid?: boolean } | undefined)?.paid
  const seen = `the order is ${isDone ? '' : 'not '}paid; the report saw ${goods} in stock, and the order ${wasPaid === true ? 'paid' : 'open'}`
  // Never the goods of one moment, and the order of another.
  if (!isDone || goods !== (wasPaid === true ? 0 : 1)) throw new Unexpected(seen)
  return seen
}
