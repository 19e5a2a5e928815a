/** Finds out which nodes answer, and whether they are enough to judge a group. */
import { counted, latest } from './latest.ts'
import type { Cluster, GroupView } from './snapshot.ts'

/** How long to wait for a node that does not answer. */
const patienceMs = 10_000

/**
 * The same cluster for one look: a node that once did not answer, or not in time, is not asked again. A call of `get`
 * may continue in the background.
 */
export function askingOnce(cluster: Cluster): Cluster {
  const away = new Map<string, Error>()
  return {
    nodes: cluster.nodes,
    async get(url, withinMs = patienceMs) {
      const node = cluster.nodes.find(at => url.startsWith(at.url))?.id ?? url
      const before = away.get(node)
      if (before !== undefined) throw before
      try {
        return await inTime(cluster.get(url, withinMs), withinMs)
      } catch (error) {
        if (error instanceof NoAnswer) away.set(node, error)
        throw error
      }
    },
  }
}

class NoAnswer extends Error {}

async function inTime<T>(answer: Promise<T>, withinMs: number): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new NoAnswer(`no response within ${withinMs / 1_000} s`)), withinMs)
  })
  try {
    return await Promise.race([answer, late])
  } finally {
    clearTimeout(timer)
  }
}

/**
 * Names the groups of which less than a majority was seen, because chosen commands may be missing. Undefined if there
 * are none.
 */
export function tooFew(views: readonly GroupView[]): string | undefined {
  const few = views.filter(({ members, audits }) => audits.length * 2 <= members.length)
  if (few.length > 0) return `no majority is reachable for ${namesOf(few)}`
  const busy = views.filter(
    view => latest(view) === undefined || counted(view).length * 2 <= view.members.length,
  )
  return busy.length === 0 ? undefined : `rows changed during the count in ${namesOf(busy)}`
}

const namesOf = (views: readonly GroupView[]) => views.map(({ group }) => group).join(', ')

/** One text per node: `n3 does not answer (why)`. */
export function silence(views: readonly GroupView[]): string[] {
  const silent = Map.groupBy(
    views.flatMap(view => view.silent.map(member => ({ ...member, group: view.group }))),
    ({ node }) => node,
  )
  return [...silent].map(([node, groups]) => {
    const [first] = groups
    const all = groups.length === views.length ? '' : ` for ${groups.map(({ group }) => group).join(', ')}`
    return `${node} does not respond${all} (${first?.why})`
  })
}
