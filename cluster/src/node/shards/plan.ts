/**
 * Chooses what the balancer does next (SPEC.md, BL2 to BL4). A pure function: whoever leads the directory takes one shift,
 * measures, and asks again. After Adya and others, "Slicer" (OSDI 2016): the move that helps most, and no more splits than
 * it needs.
 */
import { allShards, familyOf, type GroupConfig, type NamedShard, takesShards } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { mostGroups } from './move.ts'
import { obstacleTo } from './move-check.ts'
import {
  added,
  type Burden,
  type Burdens,
  burdenOf,
  burdensOf,
  holdersOf,
  type Kind,
  Scale,
} from './node-load.ts'
import { mostShards, type ShardsPorts } from './ports.ts'
import type { Survey } from './survey.ts'

export type Shift =
  | { readonly type: 'lead'; readonly group: string; readonly node: NodeId }
  | {
      readonly type: 'move'
      /** Of one group, and one range in all its keyspaces. Each may be a part of its shard. */
      readonly parts: readonly NamedShard[]
      /** A group, or the members of a new one, of whom the first leads. */
      readonly to: string | readonly NodeId[]
    }

export interface Judgement {
  readonly burdens: Burdens
  /** In what the nodes differ too much. */
  readonly unequal: readonly Kind[]
  readonly shift: Shift | undefined
}

export interface Situation extends Pick<ShardsPorts, 'room'> {
  readonly survey: Survey
  /** Those that stay. */
  readonly nodes: readonly NodeId[]
  /** Nodes that all have less than this are equal enough. */
  readonly least: Burden
}

/** Half of what is won by making two nodes equal that differ by a third. */
const leastGain = 1 / 36
/** What a shift must win, in times of one that is simpler. */
const price = { lead: 0.5, split: 1.2, newGroup: 1.2 } as const

interface Candidate {
  readonly shift: Shift
  readonly gain: number
  readonly price: number
}
type Scene = Situation & { readonly burdens: Burdens; readonly scale: Scale }

export function nextShift(situation: Situation): Judgement {
  const { survey, nodes, least } = situation
  const burdens = burdensOf(nodes, survey)
  const scene = { ...situation, burdens, scale: new Scale(burdens, least) }
  const unequal = scene.scale.unequal(burdens)
  const groups = Object.values(survey.map.groups).filter(({ group }) => takesShards(survey.map, group))
  const surplus = groups.filter(group => isSurplus(group, groups, nodes))
  const takers = groups.filter(group => !surplus.includes(group))
  const shift = best(surplus.flatMap(group => moves(group, takers, scene, 'whole shards')))
  if (shift !== undefined || unequal.length === 0) return { burdens, unequal, shift }
  const all = takers.flatMap(group => [...leads(group, scene), ...moves(group, takers, scene)])
  return { burdens, unequal, shift: best(all.filter(({ gain }) => gain >= leastGain)) }
}

function best(candidates: readonly Candidate[]): Shift | undefined {
  const worth = (candidate: Candidate) => candidate.gain / candidate.price
  return candidates.reduce<Candidate | undefined>((a, b) => (a && worth(a) >= worth(b) ? a : b), undefined)
    ?.shift
}

const kinOf = ({ group }: GroupConfig, groups: readonly GroupConfig[]) =>
  groups.filter(other => familyOf(other.group) === familyOf(group))

/** [BL3] If each node has a replica anyway, more groups only make smaller batches. */
const groupsWorthIt = ({ members }: GroupConfig, nodes: readonly NodeId[]) =>
  nodes.length > members.length ? nodes.length : 1

function isSurplus(group: GroupConfig, groups: readonly GroupConfig[], nodes: readonly NodeId[]): boolean {
  return group.since !== undefined && kinOf(group, groups).indexOf(group) >= groupsWorthIt(group, nodes)
}

function leads(config: GroupConfig, { survey, burdens, scale }: Scene): Candidate[] {
  const { group, members } = config
  const own = allShards(survey.map).filter(shard => shard.group === group)
  const burden = burdenOf(own, survey)
  const without = added(burdens, holdersOf(config, survey), burden, -1)
  return members.map(node => {
    const gain = scale.cost(burdens) - scale.cost(added(without, { members, leader: node }, burden))
    return { shift: { type: 'lead', group, node }, gain, price: price.lead }
  })
}

function moves(
  source: GroupConfig,
  groups: readonly GroupConfig[],
  scene: Scene,
  only?: 'whole shards',
): Candidate[] {
  const { survey, nodes, burdens, scale, room } = scene
  const { map } = survey
  const all = allShards(map)
  const own = all.filter(({ group }) => group === source.group)
  const kin = kinOf(source, groups)
  const mayBegin = !only && kin.length < groupsWorthIt(source, nodes) && groups.length < mostGroups - 1
  // Both ends of a range may split a shard of each keyspace.
  const maySplit = !only && all.length + 2 * Object.keys(map.keyspaces).length <= mostShards
  const ranges = own.flatMap(shard => [shard, ...(maySplit ? partsOf(shard, scene) : [])])
  return ranges.flatMap(range => {
    const parts = within(own, range)
    const burden = burdenOf(parts, survey)
    const without = added(burdens, holdersOf(source, survey), burden, -1)
    const freest = [...without]
      .sort(([, one], [, other]) => scale.weight(one) - scale.weight(other))
      .slice(0, source.members.length)
      .sort(([, one], [, other]) => one.work - other.work)
      .map(([node]) => node)
    const targets = [
      ...kin
        .filter(group => group !== source)
        .map(group => ({ ...holdersOf(group, survey), to: group.group })),
      ...(mayBegin ? [{ members: freest, leader: freest[0], to: freest }] : []),
    ]
    return targets
      .filter(({ members }) => obstacleTo(members, parts, survey, room) === undefined)
      .map(({ to, ...holders }) => ({
        shift: { type: 'move', parts, to },
        gain: scale.cost(burdens) - scale.cost(added(without, holders, burden)),
        price: (own.includes(range) ? 1 : price.split) * (typeof to === 'string' ? 1 : price.newGroup),
      }))
  })
}

/** Below and above the quarters of its work and of its bytes. */
function partsOf(shard: NamedShard, { survey, scale }: Scene): NamedShard[] {
  const cuts = scale.kinds.flatMap(kind => {
    const amounts = kind === 'work' ? survey.heat : survey.bytes
    return [1, 2, 3].flatMap(quarters => amounts.cut(shard, (amounts.sum(shard) * quarters) / 4) ?? [])
  })
  return [...new Set(cuts)].flatMap(at => [
    { ...shard, to: at },
    { ...shard, from: at },
  ])
}

/** [BL4] */
function within(shards: readonly NamedShard[], { from, to }: NamedShard): NamedShard[] {
  return shards
    .filter(shard => shard.from < to && shard.to > from)
    .map(shard => ({ ...shard, from: Math.max(from, shard.from), to: Math.min(to, shard.to) }))
}
