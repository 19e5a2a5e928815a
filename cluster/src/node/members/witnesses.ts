/** [ME6] Whom a node asks, when it restarts, what it did before (runtime/src/membership/SPEC.md, AM1 and AM23). */
import { readReplicasIn, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Member, NodeConfig } from '../../config/config.ts'
import { changeMap } from './directory.ts'
import type { MembersPorts } from './place.ts'

/**
 * As long as the map has no lists: the nodes with which the cluster began, and this one. `all`: the nodes that this one
 * knows. One that began alone, and is empty, must not begin again without those that joined it.
 */
export function firstWitnesses(
  { node, members, later = [] }: Pick<NodeConfig, 'node' | 'members' | 'later'>,
  all: readonly Member[],
  { nodes }: Pick<ShardMap, 'nodes'> = {},
): readonly Member[] {
  if (members.length === 1) return all.filter(({ id }) => id === node || !nodes?.[id as NodeId]?.readReplica)
  return [...members, ...later.filter(({ id }) => id === node)]
}

/**
 * [ME17] Why the only founding member, whose disk is empty, must not bootstrap yet. Read replicas are in no list, but they
 * may be the only nodes that can report its data loss. `counted`: the nodes that have responded.
 */
export function awaitedReadReplicas(
  { node, members }: Pick<NodeConfig, 'node' | 'members'>,
  map: Pick<ShardMap, 'nodes' | 'witnesses'>,
  counted: readonly NodeId[],
): string | undefined {
  const replicas = readReplicasIn(map)
  const isAlone = members.length === 1 && members[0]?.id === node && map.witnesses === undefined
  if (!isAlone || replicas.length === 0 || counted.length > 0) return undefined
  return `this node has an empty data folder, but its cluster has data on ${replicas.join(', ')}: waiting for a connection`
}

/**
 * The next step to the nodes that stay. Undefined if nothing is to be done, or if a node that stays has to answer first.
 * Both lists count until each node in them has the change on its disk, so whoever forgets it hears of it from any other.
 */
export function nextWitnesses(
  { witnesses, nodes = {}, epoch }: Pick<ShardMap, 'witnesses' | 'nodes' | 'epoch'>,
  first: readonly NodeId[],
  storedEpochs: ReadonlyMap<NodeId, number>,
): ShardMap['witnesses'] {
  const leaves = (id: NodeId) => nodes[id]?.leaves === true
  const [now = first, next] = witnesses ?? []
  if (next === undefined) {
    const all = [...new Set([...now, ...first, ...(Object.keys(nodes) as NodeId[])])]
    const stay = all.filter(
      id => !leaves(id) && !nodes[id]?.readReplica && (now.includes(id) || storedEpochs.has(id)),
    )
    return stay.length === now.length && stay.every(id => now.includes(id)) ? undefined : [now, stay]
  }
  // One that leaves and does not answer may be gone for good.
  const has = (id: NodeId) => (storedEpochs.has(id) ? (storedEpochs.get(id) ?? 0) >= epoch : leaves(id))
  return [...now, ...next].every(has) ? [next] : undefined
}

/** Takes the next step if there is one. Throws `HttpProblem` if the directory has no leader. */
export async function changeWitnesses({ node, map, first, clusterVersion }: MembersPorts): Promise<void> {
  const next = (of: ShardMap) => nextWitnesses(of, first, clusterVersion.storedMapEpochs())
  if (map().nodes === undefined || next(map()) === undefined) return
  await changeMap(node, map(), of => {
    const witnesses = next(of)
    return witnesses && { witnesses }
  })
}

/** Whether the change of the lists is over, or waits for a node that does not answer. */
export function areWitnessesSettled({ map, first, clusterVersion }: Omit<MembersPorts, 'node'>): boolean {
  const storedEpochs = clusterVersion.storedMapEpochs()
  const { witnesses = [] } = map()
  if (map().nodes === undefined) return true
  if (nextWitnesses(map(), first, storedEpochs) !== undefined) return false
  return witnesses.length < 2 || witnesses.flat().some(id => !storedEpochs.has(id))
}
