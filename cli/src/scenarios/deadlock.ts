/** Two transactions lock an order and its stock in opposite order. Message delays make them deadlock. */
import { locate, type ShardMap, type TransactionsStatus } from '@synod/actors'
import type { Overview } from '../overview/overview.ts'
import { type Scenario, type ScenarioContext, Unexpected } from './scenario.ts'
import { isPaid, must, orderOf, stocked } from './shop-requests.ts'
import { electionMs, stableLeaders, transactionsIn, until } from './steps.ts'

const slowMs = 1_500
const maxConflicts = 3

interface Conflict {
  readonly order: string
  /** The key of the stock count. */
  readonly goods: string
  readonly ended: Promise<readonly [isPaid: boolean, report: Report]>
  hasEnded: boolean
}
interface Report {
  readonly results: readonly { readonly value: unknown }[]
}
const conflicts = new WeakMap<ScenarioContext, Conflict>()

export const deadlock: Scenario = {
  name: 'deadlock',
  title: 'Deadlock',
  question:
    'A checkout locks the order and a report locks the stock. Each needs the other lock. Which one aborts?',
  steps: [
    { expected: 'Each transaction holds one lock and requests the other', run: startConflict },
    { expected: 'Each waits for the other', run: wait },
    { expected: 'The younger transaction is aborted and retried (wound-wait)', run: awaitRetry },
    { expected: 'Both transactions commit in sequence', run: end },
  ],
  healed: 'The message delay is cleared',
}

async function startConflict(context: ScenarioContext): Promise<string> {
  const [node = ''] = context.nodes
  // Paxos has a message `prepare` too, so the delay would also slow down an election.
  await stableLeaders(context)
  const { order, goods } = await until(context, electionMs, 'one node led both groups', async overview => {
    const item = await stocked(context, 1)
    const made = { order: (await orderOf(context, node, item)).order, goods: `${item}/count` }
    const map = await context.ask<ShardMap>(node, '/map')
    const leaderOf = (keyspace: string, key: string) =>
      overview.groups[locate(map, keyspace, key)?.group ?? '']?.leader
    // Messages within a node cannot be delayed.
    return leaderOf('orders', made.order) === leaderOf('stock', made.goods) ? undefined : made
  })
  // Replication is delayed too, so that the wait lasts long enough to observe.
  for (const messageType of ['prepare', 'accept'])
    await context.fault({ kind: 'delay', messageType, delayMs: slowMs })
  const operations = [
    { op: 'get', keyspace: 'stock', key: goods },
    { op: 'get', keyspace: 'orders', key: order },
    // A read-only transaction would not use two-phase commit (TX50). This write changes nothing.
    { op: 'delete', keyspace: 'orders', key: `report-${order}`, version: 0 },
  ]
  const report = must<Report>(context.call(node, 'POST', '/tx', { operations }))
  const ended = Promise.all([isPaid(context, node, order), report])
  const conflict: Conflict = { order, goods, ended, hasEnded: false }
  conflicts.set(context, conflict)
  // `end` reports the outcome.
  void Promise.allSettled([ended]).then(() => {
    conflict.hasEnded = true
  })
  return until(context, electionMs, 'the transactions did not start', async overview => {
    const { checkout, report } = await bothIn(context, overview)
    return checkout && report && `the checkout holds orders/${order}, the report holds stock/${goods}`
  })
}

interface Both {
  readonly all: readonly TransactionsStatus[]
  readonly checkout: TransactionsStatus['running'][number] | undefined
  readonly report: TransactionsStatus['running'][number] | undefined
}

/** The group of a transaction's first key coordinates it, and reports its state. */
async function bothIn(context: ScenarioContext, overview: Overview): Promise<Both> {
  const { order, goods } = conflicts.get(context) ?? {}
  const all = await transactionsIn(context, overview)
  const first = (key: string) => all.flatMap(({ running }) => running).find(({ keys }) => keys[0] === key)
  return { all, checkout: first(`orders/${order}`), report: first(`stock/${goods}`) }
}

/** A change of leader releases the locks that it holds in memory, so that no cycle forms. The conflict then starts again. */
async function wait(context: ScenarioContext): Promise<string> {
  for (let count = 1; !(await seesCycle(context)); count++) {
    await end(context)
    if (count === maxConflicts) throw new Unexpected(`${count} conflicts ended without a visible deadlock`)
    await startConflict(context)
  }
  return 'the checkout waits for the report, and the report for the checkout'
}

/** False if both transactions have ended first. */
function seesCycle(context: ScenarioContext): Promise<boolean> {
  return until(context, electionMs, 'no transaction waited', async overview => {
    if (conflicts.get(context)?.hasEnded) return false
    const { all, checkout, report } = await bothIn(context, overview)
    const waitsFor = (who = '', whom = '') =>
      all.some(({ waiting }) => waiting.some(({ tx, holders }) => tx === who && holders.includes(whom)))
    const isCycle = waitsFor(checkout?.tx, report?.tx) && waitsFor(report?.tx, checkout?.tx)
    return isCycle || undefined
  })
}

async function awaitRetry(context: ScenarioContext): Promise<string> {
  return until(context, electionMs, 'no transaction was retried', async overview => {
    const { checkout, report } = await bothIn(context, overview)
    const again = Object.entries({ checkout, report }).find(([, one]) => (one?.attempt ?? 1) > 1)
    return again && `the ${again[0]} started later and is on attempt ${again[1]?.attempt}`
  })
}

async function end(context: ScenarioContext): Promise<string> {
  await context.undo()
  const [isDone, { results }] = (await conflicts.get(context)?.ended) ?? [false, { results: [] }]
  const [goods, order] = results.map(({ value }) => value)
  const wasPaid = (order as { readonly paid?: boolean } | undefined)?.paid
  const seen = `the order is ${isDone ? '' : 'not '}paid; the report saw ${goods} in stock, and the order ${wasPaid === true ? 'paid' : 'open'}`
  // The report must see the stock and the order in the same state.
  if (!isDone || goods !== (wasPaid === true ? 0 : 1)) throw new Unexpected(seen)
  return seen
}
