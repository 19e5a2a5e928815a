/** [SH15, SH16] Dynamic groups in the shard map: those that are created and removed while the cluster runs. */
import type { NodeId } from '@synod/runtime/protocol'
import { plus } from '../big-integer.ts'
import type { GroupConfig } from '../replicated/group.ts'
import { allShards } from './moves.ts'
import type { ShardMap, Tallies } from './shard-map.ts'

/** The keyspace after which a group is named: `kv` of `kv.3`. Empty for the directory. */
export function familyOf(group: string): string {
  return group.slice(0, Math.max(0, group.lastIndexOf('.')))
}

const numberOf = (group: string) => Number(group.slice(group.lastIndexOf('.') + 1))

/** A new group like `model`, for the map's next epoch. It prefers its first member. `born`: member → current incarnation. */
export function dynamicGroup(
  { epoch, groups, ended }: ShardMap,
  model: GroupConfig,
  members: readonly [NodeId, ...NodeId[]],
  born: NonNullable<GroupConfig['born']>,
): GroupConfig {
  const family = familyOf(model.group)
  const taken = Object.keys(groups).filter(group => familyOf(group) === family)
  const group = `${family}.${1 + Math.max(ended?.number ?? 0, ...taken.map(numberOf))}`
  const { protocol } = model
  return { group, protocol, members, preferred: members[0], succession: 1, since: epoch + 1, born }
}

/** The dynamic groups that have no shards, and are not the target of a move. */
export function unusedGroups(map: ShardMap): readonly string[] {
  const parts = allShards(map).flatMap(({ group, source }) => [group, source?.group])
  const needed = new Set([...parts, ...(map.moves ?? []).map(({ group }) => group)])
  const dynamic = Object.values(map.groups).filter(({ since }) => since !== undefined)
  return dynamic
    .map(({ group }) => group)
    .filter(group => !needed.has(group) && map.phases?.[group] !== 'ends')
}

/** Returns `map` if the group is in use. A group that has not started has nothing to hand over. */
export function withEnding(map: ShardMap, group: string): ShardMap {
  if (!unusedGroups(map).includes(group)) return map
  return map.phases?.[group] === 'begins' ? withoutGroup(map, group, {}) : withPhase(map, group, 'ends')
}

/** The group has responded. Returns `map` if that ends no phase. */
export function afterPhase(map: ShardMap, group: string, tallies: Tallies | undefined): ShardMap {
  const phase = map.phases?.[group]
  if (phase === 'begins') return withPhase(map, group, undefined)
  return phase === 'ends' && tallies !== undefined ? withoutGroup(map, group, tallies) : map
}

function withPhase({ phases = {}, ...map }: ShardMap, group: string, phase: 'ends' | undefined): ShardMap {
  const { [group]: _, ...others } = phases
  const all = phase === undefined ? others : { ...others, [group]: phase }
  return { ...map, epoch: map.epoch + 1, ...(Object.keys(all).length > 0 && { phases: all }) }
}

function withoutGroup(map: ShardMap, group: string, tallies: Tallies): ShardMap {
  const { [group]: _, ...groups } = map.groups
  const number = Math.max(map.ended?.number ?? 0, numberOf(group))
  const ended = { number, tallies: sumOfTallies(map.ended?.tallies ?? {}, tallies) }
  return { ...withPhase(map, group, undefined), groups, ended }
}

export function sumOfTallies(one: Tallies, other: Tallies): Tallies {
  const sum = { ...one }
  for (const [name, tally] of Object.entries(other)) {
    const { in: inflow = 0, out: outflow = 0 } = one[name] ?? {}
    sum[name] = { in: plus(inflow, tally.in), out: plus(outflow, tally.out) }
  }
  return sum
}
