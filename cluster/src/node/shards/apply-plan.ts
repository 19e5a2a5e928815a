/** What a shift of the balancer makes of the map, and how people are told of it. Pure. */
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
import type { Shift } from './plan.ts'

/** [BL4] A keyspace with more shards than this has its neighbours merged. */
const manyShards = 32

/** Makes shards of the parts, and lets them go to the group. */
export function movesOf(
  map: ShardMap,
  parts: readonly NamedShard[],
  group: string,
): Pick<Change, 'keyspaces' | 'moves'> {
  const keyspaces: Record<string, MapKeyspace> = {}
  for (const { keyspace: name, from, to } of parts) {
    const keyspace = keyspaces[name] ?? tidied(map.keyspaces[name] as MapKeyspace)
    keyspaces[name] = splitAt(name, splitAt(name, keyspace, from), to)
  }
  const going = allShards({ keyspaces }).filter(shard =>
    parts.some(({ keyspace, from, to }) => keyspace === shard.keyspace && from < shard.to && shard.from < to),
  )
  return { keyspaces, moves: [...new Set(going.map(({ shard }) => shard))].map(shard => ({ shard, group })) }
}

function tidied(keyspace: MapKeyspace): MapKeyspace {
  const { shards } = keyspace
  return shards.length > manyShards
    ? shards.reduce((all, { from }) => mergeAt(all, from), keyspace)
    : keyspace
}

/** `shard kv.1 moves to a new group on n4, n5 and n1` */
export function shiftText(map: ShardMap, shift: Shift): string {
  if (shift.type === 'lead') return `${shift.node} leads ${shift.group}`
  const { parts, to } = shift
  const isWhole = (part: NamedShard) =>
    allShards(map).some(
      ({ shard, from, to: end }) => shard === part.shard && from === part.from && end === part.to,
    )
  const what = listed(
    parts.map(part => (isWhole(part) ? `shard ${part.shard}` : `a part of shard ${part.shard}`)),
  )
  return `${what} ${parts.length === 1 ? 'moves' : 'move'} to ${typeof to === 'string' ? `group ${to}` : `a new group on ${listed(to)}`}`
}
