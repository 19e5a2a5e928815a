/** Steps that several stories share, and what they are made of. */
import type { TransactionsStatus } from '@synod/actors'
import type { GroupTransactions } from '../admin-client/transactions.ts'
import type { GroupRow } from '../node/admin/admin.ts'
import type { NodeEvent } from '../node/logging/event-ring.ts'
import type { GroupView, Overview } from '../overview/overview.ts'
import { Failure } from '../process/failure.ts'
import { duration } from '../recording/explain.ts'
import { type Scene, type StoryStep, Unexpected } from './scenario.ts'

/** An election takes a second or two. On a busy machine, it takes longer. */
export const electionMs = 30_000
/** A node reads its data when it starts, and gets from the others what it lacks. */
export const startMs = 120_000
const users = 16
/** Enough to know that it was not a last answer on its way. */
const fewOrders = 10
const sellingMs = 60_000
const betweenLooksMs = 100

/**
 * Looks until `find` finds something. A node that does not answer is asked again. Throws `Unexpected` after the time, with
 * what is wrong with the cluster: somebody else may have broken it.
 */
export async function until<Found>(
  scene: Scene,
  withinMs: number,
  otherwise: string,
  find: (overview: Overview) => Found | undefined | Promise<Found | undefined>,
): Promise<Found> {
  const deadline = Date.now() + withinMs
  for (;;) {
    const overview = await scene.look()
    const found = await unlessSilent(async () => find(overview))
    if (found !== undefined) return found
    if (Date.now() >= deadline) {
      throw new Unexpected(`${otherwise} for ${duration(withinMs)}. ${overview.verdict.reason}`)
    }
    await scene.pause(betweenLooksMs)
  }
}

async function unlessSilent<Found>(find: () => Promise<Found>): Promise<Found | undefined> {
  try {
    return await find()
  } catch (error) {
    if (error instanceof Failure) return undefined
    throw error
  }
}

export const customers: StoryStep = {
  expected: `${users} users check out orders`,
  async run(scene) {
    await scene.openShop(users)
    await sell(scene)
    return rate(scene)
  },
}

export const usersGoOn: StoryStep = { expected: 'Checkouts continue', run: scene => sell(scene) }

/** Waits until a few more orders are paid, and for that long. */
export async function sell(scene: Scene, seconds = 0): Promise<string> {
  const [end, before] = [Date.now() + seconds * 1_000, scene.paid]
  const seen = () => `${scene.paid - before} more orders paid, ${rate(scene)}`
  return until(scene, seconds * 1_000 + sellingMs, 'no checkout succeeded', () => {
    scene.say(seen())
    return scene.paid - before >= fewOrders && Date.now() >= end ? seen() : undefined
  })
}

export function rate({ checkoutsPerSecond }: Scene): string {
  return `${checkoutsPerSecond} checkouts per second`
}

/** The group that decides about checkouts. */
export function ordersIn({ groups }: Overview): readonly [name: string, group: GroupView] {
  const found = Object.entries(groups).find(([name]) => name.startsWith('orders.'))
  if (found === undefined) throw new Unexpected('no node reports an orders leader')
  return found
}

/** As the leaders know them. A group without a leader tells nothing. */
export async function transactionsIn(scene: Scene, overview: Overview): Promise<TransactionsStatus[]> {
  const lists = Object.entries(overview.groups).map(async ([group, { leader }]) => {
    if (leader === undefined || overview.nodes[leader]?.state !== 'ready' || group === 'directory') return []
    const told = await scene.ask<GroupTransactions>(leader, `/txns/${group}`)
    return told.type === 'transactions' ? [told] : []
  })
  return (await Promise.all(lists)).flat()
}

/** A leader in place of another gives the lead back within this time, unless it was asked to lead. */
const handBackMs = 10_000

/** Gives the part `leader` to the node that leads the orders, and will go on to do so. */
export function findLeader(scene: Scene): Promise<string> {
  const settledAt = performance.now() + handBackMs
  return until(scene, electionMs, 'there was no orders leader', overview => {
    const { leader, members } = ordersIn(overview)[1]
    if (leader !== members[0] && performance.now() < settledAt) return undefined
    if (leader !== undefined) scene.cast.leader = leader
    return leader
  })
}

export function others({ nodes, cast }: Scene): string[] {
  return nodes.filter(node => node !== cast.leader)
}

const noticedMs = 300

/** From the death of the leader, as the score counts. One that was cut off lives on. */
function brokenAt({ cast: { leader = '' }, brokenMs }: Scene, { nodes }: Overview): number {
  const { state, sinceMs } = nodes[leader] ?? {}
  return state === 'killed' && sinceMs !== undefined ? sinceMs : brokenMs
}

export const anotherLeads: StoryStep = {
  expected: 'Another node becomes the orders leader',
  async run(scene) {
    return until(scene, electionMs, `no node took over from ${scene.cast.leader}`, async overview => {
      const [group, { leader }] = ordersIn(overview)
      if (leader === undefined || leader === scene.cast.leader) return undefined
      const events = await scene.ask<readonly NodeEvent[]>(leader, '/events?limit=1000')
      const began = events.findLast(event => event.name === 'leads' && event.attributes.group === group)
      // The launcher notices the end of a process a moment after the other nodes.
      await scene.pause(noticedMs)
      const tookMs = (began?.wallMs ?? Date.now()) - brokenAt(scene, await scene.look())
      return `${leader}, after ${duration(Math.max(0, tookMs))}`
    })
  },
}

/** The steps that end every story (SPEC.md, FS3). */
export function endOf(healed: string): readonly StoryStep[] {
  return [
    { expected: healed, run: heal },
    { expected: 'Money and stock are conserved', run: scene => scene.prove() },
  ]
}

async function heal(scene: Scene): Promise<string> {
  const begin = Date.now()
  await until(scene, startMs, 'the launcher did not respond', async () => {
    await scene.undo()
    return true
  })
  await caughtUp(scene, scene.nodes)
  return `all ${scene.nodes.length} nodes caught up after ${duration(Date.now() - begin)}`
}

/** Resolves when each node votes in all its groups, and has applied all that is chosen now. */
export async function caughtUp(scene: Scene, nodes: readonly string[]): Promise<void> {
  const goal = (await scene.look()).groups
  await until(scene, startMs, `${nodes.join(' or ')} lagged`, async overview => {
    for (const node of nodes) {
      const { state = 'unknown', hasLostData } = overview.nodes[node] ?? {}
      const learns = state === 'ready' || hasLostData === true
      scene.say(learns ? `${node} is catching up` : `${node} is ${state}`)
      if (state !== 'ready') return undefined
      const rows = await scene.ask<readonly GroupRow[]>(node, '/groups')
      const isDone = (row: GroupRow) =>
        'votes' in row && row.votes && row.applied >= (goal[row.group]?.chosen ?? 0)
      if (!rows.every(isDone)) return undefined
    }
    return true
  })
}
