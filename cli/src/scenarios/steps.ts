/** Steps and helpers that several scenarios share. */
import type { TransactionsStatus } from '@synod/actors'
import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import type { NodeEvent } from '@synod/cluster/node/logging/event-ring.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { preciseDuration } from '@synod/cluster/text/format.ts'
import type { GroupTransactions } from '../admin-client/transactions.ts'
import type { GroupView, Overview } from '../overview/overview.ts'
import { type ScenarioContext, type ScenarioStep, Unexpected } from './scenario.ts'

/** An election takes a second or two. On a busy machine, it takes longer. */
export const electionMs = 30_000
/** A starting node loads its data, and catches up with its peers. */
export const startMs = 120_000
const users = 16
/** Enough to rule out responses that were already in flight. */
const minOrders = 10
const sellingMs = 60_000
const pollMs = 100

/**
 * Polls until `find` returns a value, and retries if a node does not respond. On timeout, throws `Unexpected` with the
 * health status, because the cause may be a fault from outside the scenario.
 */
export async function until<Found>(
  context: ScenarioContext,
  withinMs: number,
  otherwise: string,
  find: (overview: Overview) => Found | undefined | Promise<Found | undefined>,
): Promise<Found> {
  const deadline = Date.now() + withinMs
  for (;;) {
    const overview = await context.look()
    const found = await unlessUnreachable(async () => find(overview))
    if (found !== undefined) return found
    if (Date.now() >= deadline) {
      throw new Unexpected(`${otherwise} for ${preciseDuration(withinMs)}. ${overview.verdict.reason}`)
    }
    await context.pause(pollMs)
  }
}

async function unlessUnreachable<Found>(find: () => Promise<Found>): Promise<Found | undefined> {
  try {
    return await find()
  } catch (error) {
    if (error instanceof Failure) return undefined
    throw error
  }
}

export const customers: ScenarioStep = {
  expected: `${users} users check out orders`,
  async run(context) {
    await context.openShop(users)
    return sell(context)
  },
}

export const checkoutsContinue: ScenarioStep = {
  expected: 'Checkouts continue',
  run: context => sell(context),
}

/** Waits until `minOrders` more orders are paid, and for at least `seconds`. Checkouts must still succeed at the end. */
export async function sell(context: ScenarioContext, seconds = 0): Promise<string> {
  const [end, before] = [Date.now() + seconds * 1_000, context.paid]
  return until(context, seconds * 1_000 + sellingMs, 'no checkout succeeded', () => {
    const { paid, checkoutsPerSecond } = context
    const seen = `${paid - before} orders paid, ${rate({ checkoutsPerSecond })}`
    context.say(seen)
    return paid - before >= minOrders && checkoutsPerSecond > 0 && Date.now() >= end ? seen : undefined
  })
}

export function rate({ checkoutsPerSecond }: Pick<ScenarioContext, 'checkoutsPerSecond'>): string {
  return `${checkoutsPerSecond} checkouts per second`
}

/** The group that coordinates checkouts. */
export function ordersIn({ groups }: Overview): readonly [name: string, group: GroupView] {
  const found = Object.entries(groups).find(([name]) => name.startsWith('orders.'))
  if (found === undefined) throw new Unexpected('no node reports an orders leader')
  return found
}

/** Queries the leaders. Groups without one are omitted. */
export async function transactionsIn(
  context: ScenarioContext,
  overview: Overview,
): Promise<TransactionsStatus[]> {
  const lists = Object.entries(overview.groups).map(async ([group, { leader }]) => {
    if (leader === undefined || overview.nodes[leader]?.state !== 'ready' || group === 'directory') return []
    const status = await context.ask<GroupTransactions>(leader, `/txns/${group}`)
    return status.type === 'transactions' ? [status] : []
  })
  return (await Promise.all(lists)).flat()
}

/** Leadership returns to the preferred member within this time, unless an operator has transferred it. */
const handBackMs = 10_000

/** Waits until none of these groups is about to return its leadership to its preferred member. Resolves to their leaders. */
export function stableLeaders(
  context: ScenarioContext,
  groupsIn = ({ groups }: Overview) => Object.values(groups),
): Promise<readonly string[]> {
  const settledAt = performance.now() + handBackMs
  return until(context, electionMs, 'a group had no leader', overview => {
    const groups = groupsIn(overview)
    const leaders = groups.flatMap(({ leader, members }) =>
      leader === members[0] || performance.now() >= settledAt ? (leader ?? []) : [],
    )
    return leaders.length === groups.length ? leaders : undefined
  })
}

/** Assigns the role `leader` to the leader of the orders, once leadership is stable. */
export async function findLeader(context: ScenarioContext): Promise<string> {
  const [leader = ''] = await stableLeaders(context, overview => [ordersIn(overview)[1]])
  context.cast.leader = leader
  return leader
}

export function others({ nodes, cast }: ScenarioContext): string[] {
  return nodes.filter(node => node !== cast.leader)
}

const noticedMs = 300

/** When the leader exited, as in the timeline. If it still runs, when the fault was injected. */
function failedAt({ cast: { leader = '' }, brokenMs }: ScenarioContext, { nodes }: Overview): number {
  const { state, sinceMs } = nodes[leader] ?? {}
  return state === 'killed' && sinceMs !== undefined ? sinceMs : brokenMs
}

export const failover: ScenarioStep = {
  expected: 'Another node becomes the orders leader',
  async run(context) {
    return until(context, electionMs, `no node took over from ${context.cast.leader}`, async overview => {
      const [group, { leader }] = ordersIn(overview)
      if (leader === undefined || leader === context.cast.leader) return undefined
      const events = await context.ask<readonly NodeEvent[]>(leader, '/events?limit=1000')
      const began = events.findLast(event => event.name === 'leads' && event.attributes.group === group)
      // The launcher notices an exit slightly later than the other nodes.
      await context.pause(noticedMs)
      const failedMs = failedAt(context, await context.look())
      // The duration is unknown if the event is gone, or if the exit was noticed only after the election.
      const tookMs = Math.floor((began?.wallMs ?? failedMs) - failedMs)
      return tookMs > 0 ? `${leader}, after ${preciseDuration(tookMs)}` : `${leader} leads ${group}`
    })
  },
}

/** The cleanup and the final check. */
export function finalSteps(healed: string): readonly ScenarioStep[] {
  return [
    { expected: healed, run: heal },
    { expected: 'Money and stock are conserved', run: context => context.prove() },
  ]
}

async function heal(context: ScenarioContext): Promise<string> {
  const startedMs = Date.now()
  await until(context, startMs, 'the launcher did not respond', async () => {
    await context.undo()
    return true
  })
  await caughtUp(context, context.nodes)
  return `all ${context.nodes.length} nodes caught up after ${preciseDuration(Date.now() - startedMs)}`
}

/** Resolves when each node votes in all its groups, and has applied all that is chosen now. */
export async function caughtUp(context: ScenarioContext, nodes: readonly string[]): Promise<void> {
  const goal = (await context.look()).groups
  await until(context, startMs, `${nodes.join(' or ')} lagged`, async overview => {
    for (const node of nodes) {
      const { state = 'unknown', hasLostData } = overview.nodes[node] ?? {}
      const learns = state === 'ready' || hasLostData === true
      context.say(learns ? `${node} is catching up` : `${node} is ${state}`)
      if (state !== 'ready') return undefined
      const rows = await context.ask<readonly GroupRow[]>(node, '/groups')
      const isDone = (row: GroupRow) =>
        'votes' in row && row.votes && row.applied >= (goal[row.group]?.chosen ?? 0)
      if (!rows.every(isDone)) return undefined
    }
    return true
  })
}
