/**
 * Plans the next rebalancing step (SPEC.md, BL2 to BL4). Pure: the directory's leader applies it, measures, and plans
 * again. After Adya et al., "Slicer" (OSDI 2016): the most useful move, with no more splits than it needs.
 */
import { allShards, familyOf, type GroupConfig, type NamedShard, takesShards } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { maxGroups } from './move.ts'
import { checkMove } from './move-check.ts'
import {
  addLoad,
  holdersOf,
  type LoadKind,
  LoadScale,
  loadOfShards,
  loadsOfNodes,
  type NodeLoad,
  type NodeLoads,
} from './node-load.ts'
import { maxShards, type ShardsPorts } from './ports.ts'
import type { Survey } from './survey.ts'

export type RebalanceStep =
  | { readonly type: 'lead'; readonly group: string; readonly node: NodeId }
  | {
      readonly type: 'move'
      /** One range of one group, in all its keyspaces. Each may be a part of a shard. */
      readonly parts: readonly NamedShard[]
      /** A group, or the members of a new one with the leader first. */
      readonly to: string | readonly NodeId[]
    }

export interface RebalancePlan {
  readonly loads: NodeLoads
  /** The kinds of load that are imbalanced. */
  readonly unequal: readonly LoadKind[]
  readonly step: RebalanceStep | undefined
}

export interface PlanInput extends Pick<ShardsPorts, 'room'> {
  readonly survey: Survey
  /** Without those being decommissioned. */
  readonly nodes: readonly NodeId[]
  /** The cluster counts as balanced while all nodes are below this load. */
  readonly minLoad: NodeLoad
}

/** Half of the gain from equalizing two nodes that differ by a third. */
const minGain = 1 / 36
/** The gain that a step needs, relative to a plain move. */
const price = { lead: 0.5, split: 1.2, newGroup: 1.2 } as const

interface Candidate {
  readonly step: RebalanceStep
  readonly gain: number
  readonly price: number
}
type PlanContext = PlanInput & { readonly loads: NodeLoads; readonly scale: LoadScale }

export function planRebalancing(input: PlanInput): RebalancePlan {
  const { survey, nodes, minLoad } = input
  const loads = loadsOfNodes(nodes, survey)
  const context = { ...input, loads, scale: new LoadScale(loads, minLoad) }
  const unequal = context.scale.unequal(loads)
  const groups = Object.values(survey.map.groups).filter(({ group }) => takesShards(survey.map, group))
  const surplus = groups.filter(group => isSurplus(group, groups, nodes))
  const receivers = groups.filter(group => !surplus.includes(group))
  const step = best(surplus.flatMap(group => moves(group, receivers, context, 'whole shards')))
  if (step !== undefined || unequal.length === 0) return { loads, unequal, step }
  const all = receivers.flatMap(group => [
    ...leaderTransfers(group, context),
    ...moves(group, receivers, context),
  ])
  return { loads, unequal, step: best(all.filter(({ gain }) => gain >= minGain)) }
}

function best(candidates: readonly Candidate[]): RebalanceStep | undefined {
  const worth = (candidate: Candidate) => candidate.gain / candidate.price
  return candidates.reduce<Candidate | undefined>((a, b) => (a && worth(a) >= worth(b) ? a : b), undefined)
    ?.step
}

const siblingsOf = ({ group }: GroupConfig, groups: readonly GroupConfig[]) =>
  groups.filter(other => familyOf(other.group) === familyOf(group))

/** [BL3] If each node has a replica anyway, more groups only make smaller batches. */
const maxUsefulGroups = ({ members }: GroupConfig, nodes: readonly NodeId[]) =>
  nodes.length > members.length ? nodes.length : 1

function isSurplus(group: GroupConfig, groups: readonly GroupConfig[], nodes: readonly NodeId[]): boolean {
  return (
    group.since !== undefined && siblingsOf(group, groups).indexOf(group) >= maxUsefulGroups(group, nodes)
  )
}

function leaderTransfers(config: GroupConfig, { survey, loads, scale }: PlanContext): Candidate[] {
  const { group, members } = config
  const own = allShards(survey.map).filter(shard => shard.group === group)
  const load = loadOfShards(own, survey)
  const without = addLoad(loads, holdersOf(config, survey), load, -1)
  return members.map(node => {
    const gain = scale.cost(loads) - scale.cost(addLoad(without, { members, leader: node }, load))
    return { step: { type: 'lead', group, node }, gain, price: price.lead }
  })
}

function moves(
  source: GroupConfig,
  groups: readonly GroupConfig[],
  context: PlanContext,
  only?: 'whole shards',
): Candidate[] {
  const { survey, nodes, loads, scale, room } = context
  const { map } = survey
  const all = allShards(map)
  const own = all.filter(({ group }) => group === source.group)
  const siblings = siblingsOf(source, groups)
  const mayCreateGroup =
    !only && siblings.length < maxUsefulGroups(source, nodes) && groups.length < maxGroups - 1
  // Both ends of a range may split a shard of each keyspace.
  const maySplit = !only && all.length + 2 * Object.keys(map.keyspaces).length <= maxShards
  const ranges = own.flatMap(shard => [shard, ...(maySplit ? partsOf(shard, context) : [])])
  return ranges.flatMap(range => {
    const parts = within(own, range)
    const load = loadOfShards(parts, survey)
    const without = addLoad(loads, holdersOf(source, survey), load, -1)
    const leastLoaded = [...without]
      .sort(([, one], [, other]) => scale.weight(one) - scale.weight(other))
      .slice(0, source.members.length)
      .sort(([, one], [, other]) => one.work - other.work)
      .map(([node]) => node)
    const targets = [
      ...siblings
        .filter(group => group !== source)
        .map(group => ({ ...holdersOf(group, survey), to: group.group })),
      ...(mayCreateGroup ? [{ members: leastLoaded, leader: leastLoaded[0], to: leastLoaded }] : []),
    ]
    return targets
      .filter(({ members }) => checkMove(members, parts, survey, room) === undefined)
      .map(({ to, ...holders }) => ({
        step: { type: 'move', parts, to },
        gain: scale.cost(loads) - scale.cost(addLoad(without, holders, load)),
        price: (own.includes(range) ? 1 : price.split) * (typeof to === 'string' ? 1 : price.newGroup),
      }))
  })
}

/** The ranges below and above each quartile of the shard's work and bytes. */
function partsOf(shard: NamedShard, { survey, scale }: PlanContext): NamedShard[] {
  const cuts = scale.kinds.flatMap(kind => {
    const amounts = kind === 'work' ? survey.heat : survey.bytes
    return [1, 2, 3].flatMap(quarters => amounts.cut(shard, (amounts.sum(shard) * quarters) / 4) ?? [])
  })
  return [...new Set(cuts)].flatMap(at => [
    { ...shard, to: at },
    { ...shard, from: at },
  ])
}

/** [BL4] Clips shards to a range, because the keyspaces of a group move together, range by range. */
function within(shards: readonly NamedShard[], { from, to }: NamedShard): NamedShard[] {
  return shards
    .filter(shard => shard.from < to && shard.to > from)
    .map(shard => ({ ...shard, from: Math.max(from, shard.from), to: Math.min(to, shard.to) }))
}
