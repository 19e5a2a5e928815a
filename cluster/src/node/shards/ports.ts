/** What orders for shards need of their node, and what all of them check first. */
import {
  allShards,
  dynamicGroup,
  type GroupConfig,
  type NamedShard,
  partsOf,
  type ShardMap,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { notFound, refused, unavailable } from '../gateway/problem.ts'
import { awaitBootstrap } from '../members/await-bootstrap.ts'
import type { MembersPorts } from '../members/place.ts'
import type { Surveyor } from './survey.ts'

export interface ShardsPorts extends Pick<MembersPorts, 'node' | 'map' | 'clusterVersion'> {
  /** The nodes that take part. */
  readonly ids: () => readonly NodeId[]
  /** How many more bytes a node takes. Undefined if it does not tell. */
  readonly room: (node: NodeId) => number | undefined
  readonly surveyor: Surveyor
  readonly isApplication: boolean
}

/** Each operation looks through the shards of its group. */
export const maxShards = 512

/** Throws `HttpProblem` if the shards of this cluster stay as they are. */
export async function refuseFixed({ clusterVersion, isApplication }: ShardsPorts): Promise<void> {
  if (isApplication) throw refused('the shards of an application cannot be changed')
  await awaitBootstrap(clusterVersion)
}

/** Throws `HttpProblem` if there is no such shard, or if it is about to end. */
export function partsNamed(map: ShardMap, name: string): readonly [NamedShard, ...NamedShard[]] {
  const [first, ...others] = partsOf(map, name)
  if (first === undefined) {
    const known = [...new Set(allShards(map).map(({ shard }) => shard))].sort().join(', ')
    throw notFound(`there is no shard ${name}; known shards: ${known}`)
  }
  if (map.keyspaces[first.keyspace]?.ends) throw refused(`${first.keyspace} is being removed`)
  return [first, ...others]
}

/** Those that do not leave. */
export function stayingNodes({ nodes }: ShardMap, { ids }: Pick<ShardsPorts, 'ids'>): readonly NodeId[] {
  return ids().filter(id => nodes?.[id]?.leaves !== true && !nodes?.[id]?.readReplica)
}

/** For a change of this map. Throws `HttpProblem` if a member does not answer. */
export function newGroup(
  map: ShardMap,
  like: string,
  members: readonly NodeId[],
  { clusterVersion }: Pick<ShardsPorts, 'clusterVersion'>,
): GroupConfig {
  const born = [...clusterVersion.incarnations()].filter(([node]) => members.includes(node))
  const [first, ...others] = members
  if (first === undefined || born.length < members.length)
    throw unavailable(`a new group needs ${members.length} reachable nodes`)
  return dynamicGroup(map, map.groups[like] as GroupConfig, [first, ...others], Object.fromEntries(born))
}
