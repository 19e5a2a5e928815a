/** A node gives its groups to the others, while they serve. It may be dead. */
import type { ShardMap } from '@synod/actors'
import type { Step } from '@synod/cluster/node/members/next-step.ts'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { askAny, orderAny } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'
import { followPlan } from './follow-plan.ts'
import { factsOf } from './request-failure.ts'

/** Nodes that could take over may be busy, or start. */
const takersWithinMs = 20_000
const maxDrainRequests = 5

/** Resolves to the map in which the node has no group. Throws `Failure` if it may not leave, or nobody takes over. */
export async function drainNode(
  cluster: FoundCluster,
  node: string,
  tell: (step: Step) => void,
  { isReplaced = false } = {},
): Promise<ShardMap> {
  const found = askingLast(cluster, node)
  await requestDrain(found, node, isReplaced ? '/nodes?replaced=true' : '/nodes')
  let deadline: number | undefined
  for (;;) {
    await followPlan(found, tell)
    const map = await askAny<ShardMap>(found, '/map')
    const remaining = Object.values(map.groups).filter(({ members }) => members.includes(node as NodeId))
    if (remaining.length === 0) return map
    deadline ??= performance.now() + takersWithinMs
    if (performance.now() < deadline) continue
    const groups = listed(remaining.map(({ group }) => group))
    throw new Failure(
      whyOnlyCopy(map, node) ??
        `${node} still hosts ${groups}, because no other node can take over: start or add a node, and the replicas move automatically`,
    )
  }
}

/**
 * Retries the idempotent request while its outcome is unknown (ME11). During `replace`, the directory may be moving to the
 * new node, which causes an election.
 */
async function requestDrain(found: FoundCluster, node: string, path: string): Promise<void> {
  const order: NodeOrder = { node, leaves: true }
  for (let attempt = 1; ; attempt++) {
    const earlierEffect =
      attempt === 1 ? undefined : `an earlier request to drain ${node} may have taken effect`
    try {
      await orderAny(found, path, order, 'POST', undefined, earlierEffect)
      return
    } catch (error) {
      const isUnknown = factsOf(error).isOutcomeUnknown
      if (!isUnknown || attempt === maxDrainRequests) throw error
    }
  }
}

/** A machine that is dead lets each request wait for seconds. */
export function askingLast(found: FoundCluster, node: string): FoundCluster {
  return { ...found, nodes: found.nodes.toSorted((a, b) => Number(a.id === node) - Number(b.id === node)) }
}

/** A group of one member does not move, it only grows (ME3). */
export function whyOnlyCopy({ groups }: ShardMap, node: string): string | undefined {
  const alone = Object.values(groups).filter(({ members }) => members.length === 1 && members[0] === node)
  if (alone.length === 0) return undefined
  const names = listed(alone.map(({ group }) => group))
  return `${node} has the only replica of ${names}: add nodes until there are three, or place each group on three nodes. If its disk is lost, restore a backup`
}
