/** Converts a rebalancing step to a change of the shard map, and describes it. Pure. */
import {
  allShards,
  type Change,
  type MapKeyspace,
  mergeAt,
  type NamedShard,
  type ShardMap,
  splitAt,
} from '@synod/actors'
import { listed } from '../../text/format.ts'
import type { RebalanceStep } from './plan.ts'

/** [BL4] A keyspace with more shards than this has its neighbours merged. */
const mergeThreshold = 32

/** Splits the parts off as shards, and moves them to the group. */
export function movesOf(
  map: ShardMap,
  parts: readonly NamedShard[],
  group: string,
): Pick<Change, 'keyspaces' | 'moves'> {
  const keyspaces: Record<string, MapKeyspace> = {}
  for (const { keyspace: name, from, to } of parts) {
    const keyspace = keyspaces[name] ?? withMergedShards(map.keyspaces[name] as MapKeyspace)
    keyspaces[name] = splitAt(name, splitAt(name, keyspace, from), to)
  }
  const moving = allShards({ keyspaces }).filter(shard =>
    parts.some(({ keyspace, from, to }) => keyspace === shard.keyspace && from < shard.to && shard.from < to),
  )
  return { keyspaces, moves: [...new Set(moving.map(({ shard }) => shard))].map(shard => ({ shard, group })) }
}

function withMergedShards(keyspace: MapKeyspace): MapKeyspace {
  const { shards } = keyspace
  return shards.length > mergeThreshold
    ? shards.reduce((all, { from }) => mergeAt(all, from), keyspace)
    : keyspace
}

/** `shard kv.1 moves to a new group on n4, n5 and n1` */
export function rebalanceStepText(map: ShardMap, step: RebalanceStep): string {
  if (step.type === 'lead') return `${step.node} leads ${step.group}`
  const { parts, to } = step
  const isWhole = (part: NamedShard) =>
    allShards(map).some(
      ({ shard, from, to: end }) => shard === part.shard && from === part.from && end === part.to,
    )
  const what = listed(
    parts.map(part => (isWhole(part) ? `shard ${part.shard}` : `a part of shard ${part.shard}`)),
  )
  return `${what} ${parts.length === 1 ? 'moves' : 'move'} to ${typeof to === 'string' ? `group ${to}` : `a new group on ${listed(to)}`}`
}
