/**
 * Chooses which group goes on under which other members, so that nodes that leave give their groups away, and nodes that
 * joined take their part. A pure function: whoever leads the directory takes one step, and asks again.
 */
import type { GroupConfig, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'

export interface NodeFacts {
  readonly id: NodeId
  /** It answers, and has room for more. */
  readonly isAble: boolean
  readonly leaves: boolean
}

export interface Step {
  readonly group: string
  readonly members: readonly NodeId[]
}

/** More are not counted. */
const maxSteps = 200
/** A group of two would survive no failure. */
const fewestShared = 3
export const maxMembers = 7

/**
 * Undefined if everything is in its place, as far as that is possible now. `replicas`: the members that a group should
 * have; infinitely many for a replica on each node. A cluster that began with one node has groups of one.
 */
export function nextStep(
  { groups, phases }: Pick<ShardMap, 'groups' | 'phases'>,
  nodes: readonly NodeFacts[],
  replicas: (group: string) => number,
): Step | undefined {
  const all = Object.values(groups).filter(({ group }) => phases?.[group] !== 'begins')
  const able = nodes.filter(({ isAble, leaves }) => isAble && !leaves).map(({ id }) => id)
  const leaving = new Set(nodes.filter(({ leaves }) => leaves).map(({ id }) => id))
  const loadOf = (some: readonly GroupConfig[]) =>
    new Map(able.map(id => [id, some.filter(({ members }) => members.includes(id)).length]))
  const load = loadOf(all)
  const free = (group: GroupConfig) =>
    able
      .filter(id => !group.members.includes(id))
      .sort((one, other) => (load.get(one) ?? 0) - (load.get(other) ?? 0) || (one < other ? -1 : 1))
  // A group of one has nobody else who has its data, so it grows before anybody leaves it.
  for (const config of all) {
    const { group, members } = config
    const others = free(config).slice(0, Math.min(replicas(group), fewestShared) - 1)
    if (members.length === 1 && others.length >= 2 && others.length % 2 === 0)
      return { group, members: [...members, ...others] }
  }
  const everywhere = all.filter(
    ({ group, members }) => members.length > 1 && replicas(group) === Number.POSITIVE_INFINITY,
  )
  for (const { group, members } of everywhere) {
    const stay = members.filter(id => !leaving.has(id))
    const added = stay.length < maxMembers ? able.filter(id => !members.includes(id)).slice(0, 1) : []
    const next = [...stay, ...added]
    const isChanged = added.length > 0 || stay.length < members.length
    if (isChanged && next.length >= fewestShared) return { group, members: next }
  }
  const shared = all.filter(config => config.members.length > 1 && !everywhere.includes(config))
  for (const group of shared) {
    const gone = group.members.find(id => leaving.has(id))
    const [taker] = free(group)
    if (gone !== undefined && taker !== undefined) return replaced(group, gone, taker)
  }
  // The balancer has placed later groups by what they hold.
  const isFirst = ({ since }: GroupConfig) => since === undefined
  return evened(shared.filter(isFirst), loadOf(all.filter(isFirst)))
}

/** What is left of the plan, in order. */
export function stepsLeft(
  map: Pick<ShardMap, 'groups' | 'phases'>,
  nodes: readonly NodeFacts[],
  replicas: (group: string) => number,
): readonly Step[] {
  const steps: Step[] = []
  let after = map.groups
  for (let step = nextStep(map, nodes, replicas); step !== undefined; ) {
    steps.push(step)
    const { group, members } = step
    after = { ...after, [group]: { ...(after[group] as GroupConfig), members } }
    step = steps.length < maxSteps ? nextStep({ ...map, groups: after }, nodes, replicas) : undefined
  }
  return steps
}

/** From the node with the most groups to the one with the fewest, if that makes them more equal. */
function evened(groups: readonly GroupConfig[], load: ReadonlyMap<NodeId, number>): Step | undefined {
  const order = [...load].sort(([, one], [, other]) => one - other)
  const [emptiest, fullest] = [order[0], order.at(-1)]
  if (emptiest === undefined || fullest === undefined || fullest[1] - emptiest[1] < 2) return undefined
  for (const [giver, count] of order.reverse()) {
    if (count - emptiest[1] < 2) return undefined
    const group = groups.find(({ members }) => members.includes(giver) && !members.includes(emptiest[0]))
    if (group !== undefined) return replaced(group, giver, emptiest[0])
  }
  return undefined
}

function replaced({ group, members }: GroupConfig, gone: NodeId, taker: NodeId): Step {
  return { group, members: members.map(id => (id === gone ? taker : id)) }
}

/** For an operator who lets a node leave. `isEverywhere`: see `MembersPorts`. */
export function whyNotLeave(
  all: readonly NodeId[],
  { groups, nodes }: Pick<ShardMap, 'groups' | 'nodes'>,
  isEverywhere: boolean,
): string | undefined {
  const left = all.filter(id => nodes?.[id]?.leaves !== true && !nodes?.[id]?.readReplica).length
  if (isEverywhere) {
    if (left >= fewestShared) return undefined
    return `${left} processes would be left, and ${fewestShared} are needed: start another one first`
  }
  const needed = Math.max(...Object.values(groups).map(({ members }) => members.length))
  if (left >= needed) return undefined
  const spare = all.find(id => nodes?.[id]?.readReplica && nodes[id].leaves !== true)
  if (spare !== undefined)
    return `${left} voters would be left, but groups have ${needed} members: promote ${spare} or add another node first`
  return `${left} nodes would be left, but groups have ${needed} members: add another node first`
}
