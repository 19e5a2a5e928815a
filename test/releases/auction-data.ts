/** The actors, jobs and workflows that are left in auction.ts. */
import assert from 'node:assert/strict'
import type { Enforcement, SagaStatus } from '@synod/library'
import { until } from '../processes/cluster.fixture.ts'
import type { RunName, SalePlan } from './auction.ts'
import { pastDate } from './club-data.ts'
import type { Offices } from './offices.ts'
import type { Provider } from './provider.ts'

export interface Auction {
  readonly app: Offices
  readonly provider: Provider
}

type Actors = Readonly<Record<string, Readonly<Record<string, object>>>>

/** Type → key → state. No later deployment writes these actors, so they stay at version 1. */
export const firstActors: Actors = {
  bidders: { ann: { name: 'Ann', email: 'ann@example.com' } },
  paddles: { first: { hall: 'east', number: 1 }, second: { hall: 'west', number: 1 } },
  sellers: { bob: { name: 'Bob' }, cy: { name: 'Cy' } },
  lots: {
    clock: { title: 'oak clock', hall: 'east', euros: 150 },
    vase: { title: 'blue vase', hall: 'west', euros: 40 },
  },
  notes: { old: { author: 'ann', text: 'chipped\nrestored' } },
}

export const secondActors: Actors = {
  lots: { chair: { title: 'oak chair', hall: 'east', cents: 12_000 } },
  notes: { new: { author: 'ann', lines: ['signed', 'dated'] } },
}

export const constraints = [
  { type: 'bidders', index: 'email' },
  { type: 'bidders', index: 'name' },
  { type: 'paddles', index: 'number' },
  { type: 'sellers', index: 'name' },
] as const

export async function writeActors(app: Offices, actors: Actors): Promise<void> {
  for (const [type, states] of Object.entries(actors))
    for (const [key, state] of Object.entries(states)) await app.call(0, '/create', { type, key, state })
}

/** For the second deployment. */
export async function enforceConstraints(app: Offices): Promise<void> {
  for (const constraint of constraints.slice(2)) {
    const { state } = (await app.call(0, '/enforce', constraint)) as Enforcement
    assert.equal(state, 'enforced')
  }
}

export function statusOf(app: Offices, run: RunName): Promise<SagaStatus> {
  return app.call(0, '/status', run) as Promise<SagaStatus>
}

const centuryMs = 36_500 * 86_400_000
/** It must outlast the backup. A test waits for the rest of it. */
export const shortDelayMs = 15_000

/** Key → the options of its start. These jobs wait in the paused queue `billing`. */
export const bills = { first: {}, second: {}, urgent: { priority: 10 }, dated: { at: pastDate } } as const

export async function startJob(
  app: Offices,
  type: RunName['type'],
  key: string,
  options = {},
): Promise<void> {
  await app.call(0, '/start', { type, key, args: { order: key }, ...options })
}

export async function writeJobs({ app, provider }: Auction): Promise<void> {
  await startJob(app, 'bills', 'paid')
  provider.setFaults('retrying', { bill: 'fail' })
  await startJob(app, 'fees', 'retrying')
  await until('the first jobs have run', async () => {
    const paid = await statusOf(app, { type: 'bills', key: 'paid' })
    const retrying = await statusOf(app, { type: 'fees', key: 'retrying' })
    return paid.state === 'completed' && retrying.steps[0]?.failedAttempts === 1
  })
  await app.call(0, '/pause')
  for (const [key, options] of Object.entries(bills)) await startJob(app, 'bills', key, options)
  await startJob(app, 'fees', 'dated-fee', { at: pastDate })
  await startJob(app, 'fees', 'distant', { delayMs: centuryMs })
}

export interface SaleCase {
  readonly plan: SalePlan
  /** The signals that the writer sends after the race has ended. */
  readonly earlierBids?: readonly string[]
  /** The signals that a test sends. */
  readonly bids: readonly string[]
  readonly result: readonly string[]
}

export const sales = {
  'in-race': { plan: { until: centuryMs, laterBids: 1 }, bids: ['a', 'b'], result: ['a', 'b'] },
  'in-race-with-callback': {
    plan: { until: centuryMs, bidder: 'callback', laterBids: 1 },
    bids: [' a ', 'b'],
    result: ['a', 'b'],
  },
  // The sleep wins as soon as a test starts, so the `receive` loses on the code that opens the fixture.
  'in-expiring-race': { plan: { until: { at: pastDate }, laterBids: 1 }, bids: ['a'], result: ['none', 'a'] },
  'in-context-race': {
    plan: { until: { at: pastDate }, usesContextRace: true, laterBids: 1 },
    bids: ['a'],
    result: ['none', 'a'],
  },
  // In these histories, the release has withdrawn the `receive` that lost.
  withdrawn: { plan: { until: 1, laterBids: 1 }, earlierBids: [], bids: ['a'], result: ['none', 'a'] },
  'withdrawn-before-signal': {
    plan: { until: 1, laterBids: 2 },
    earlierBids: ['a'],
    bids: ['b'],
    result: ['none', 'a', 'b'],
  },
  'withdrawn-with-callback': {
    plan: { until: 1, bidder: 'callback', laterBids: 2 },
    earlierBids: ['a'],
    bids: ['b'],
    result: ['none', 'a', 'b'],
  },
  // The release could not withdraw this `receive`, which has taken the first signal.
  'after-lost-signal': {
    plan: { until: 1, bidder: 'function', laterBids: 1 },
    earlierBids: ['lost'],
    bids: ['a'],
    result: ['none', 'a'],
  },
} as const satisfies Record<string, SaleCase>

/** Returns the history of each workflow. */
export async function writeSales({ app, provider }: Auction): Promise<Record<string, object[]>> {
  const histories: Record<string, object[]> = {}
  for (const [key, { plan, earlierBids }] of Object.entries<SaleCase>(sales)) {
    // Only 0.7.0 lets the loser of a race take a signal.
    if (plan.bidder === 'function') continue
    const run = { type: 'sales', key } as const
    const untilIdle = (): Promise<void> =>
      until(`${key} waits`, async () => {
        const status = await statusOf(app, run)
        assert.ok(status.state === 'waiting' && status.waitingFor?.includes('bid'), JSON.stringify(status))
        return true
      })
    await app.call(0, '/start', { ...run, args: plan })
    if (earlierBids !== undefined)
      await until(`the race of ${key} ends`, async () => provider.actionsOf(key).length > 0)
    await untilIdle()
    for (const bid of earlierBids ?? []) {
      const length = async () => (await statusOf(app, run)).workflow?.historyLength ?? 0
      const before = await length()
      await app.call(1, '/bid', { key, bid })
      await until(`${key} receives its signal`, async () => (await length()) > before)
      await untilIdle()
    }
    histories[key] = (await app.call(0, '/history', run)) as object[]
  }
  return histories
}
