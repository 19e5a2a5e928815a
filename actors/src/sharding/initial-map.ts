/**
 * Computes the first shard map of a cluster from its configuration: a pure function, with the same result on every
 * node.
 */
import type { NodeId } from '@synod/runtime/protocol'
import { defaultReplication, type GroupConfig, majority } from '../replicated/group.ts'
import { directoryGroup } from './messages.ts'
import { movingShard, outgoingShard } from './moves.ts'
import type { Assignment, ReplicaSet, Shard, ShardMap } from './shard-map.ts'

export interface KeyspaceLayout {
  readonly shards: number
  /**
   * The number of groups for the shards, where neighbouring shards go together; or the keyspace whose groups they
   * share. Default: one group for each shard (but a configuration always sets it).
   */
  readonly groups?: number | string
  /** The members of each group. A cluster with fewer nodes uses all it has. */
  readonly replicas: number
  /** The log that replicates its groups, or `registers` for quorums without a log. Default: `defaultReplication`. */
  readonly replication?: string
  /** For registers: the votes that a read and a write need. Default: a majority. */
  readonly read?: number
  readonly write?: number
  /** For registers: nodes that have more than one vote, or none. */
  readonly weights?: Readonly<Record<string, number>>
}
/** The `replication` of keyspaces that are kept by quorums. */
export const quorums = 'registers'
export interface Layout {
  readonly nodes: readonly NodeId[]
  readonly keyspaces: Readonly<Record<string, KeyspaceLayout>>
  /** The members of the directory; default 3. */
  readonly directoryReplicas?: number
}

const hashes = 2 ** 32

/** Throws a `RangeError` if the layout has no nodes, shards or replicas. */
export function initialMap(layout: Layout): ShardMap {
  requireLayout(layout)
  const groups: Record<string, GroupConfig> = {}
  const keyspaces: Record<string, { partition: 'hash'; shards: Shard[] }> = {}
  const registers: Record<string, readonly ReplicaSet[]> = {}
  let turn = 0
  const addGroup = (group: string, replicas: number, protocol = defaultReplication) => {
    groups[group] = { group, protocol, ...membersOf(group, layout.nodes, replicas, turn) }
    turn += 1
  }
  for (const [keyspace, own] of Object.entries(layout.keyspaces)) {
    const { shards, replicas, replication } = own
    if (replication === quorums) {
      registers[keyspace] = replicaSets(keyspace, own, layout.nodes)
      continue
    }
    const home = homeOf(layout, keyspace)
    keyspaces[keyspace] = { partition: 'hash', shards: evenShards(keyspace, shards, home) }
    if (home.keyspace !== keyspace) continue
    for (let index = 0; index < home.groups; index++) addGroup(`${keyspace}.${index}`, replicas, replication)
  }
  addGroup(directoryGroup, layout.directoryReplicas ?? 3)
  return { epoch: 1, keyspaces, groups, ...(Object.keys(registers).length > 0 && { registers }) }
}

/**
 * The fewest groups for a keyspace with which every node holds the same number of replicas. If each node holds a
 * replica anyway, that is one group. More groups on the same nodes would split the same work into smaller batches.
 */
export function fewestGroups(nodes: number, replicas: number): number {
  return replicas >= nodes ? 1 : nodes
}

/** The assignment of each group, taken from the map. The directory itself owns no keys and is left out. */
export function assignments(map: ShardMap): Map<string, Assignment> {
  const shards = new Map<string, Assignment['shards'][number][]>()
  for (const group of Object.keys(map.groups)) if (group !== directoryGroup) shards.set(group, [])
  for (const [keyspace, { shards: all }] of Object.entries(map.keyspaces)) {
    for (const shard of all) {
      if (shard.source === undefined) shards.get(shard.group)?.push({ ...shard, keyspace })
    }
  }
  const moving = movingShard(map)
  return new Map(
    [...shards].map(([group, own]) => {
      const { epoch, groups, keyspaces } = map
      const ends = map.phases?.[group] === 'ends'
      const outgoing = outgoingShard(map, group)
      const assignment = {
        epoch,
        shards: own,
        groups,
        keyspaces,
        ...(ends && { ends }),
        ...(outgoing && { outgoing }),
      }
      const takesPart = moving?.group === group || moving?.source.group === group
      return [group, takesPart ? { ...assignment, moving } : assignment]
    }),
  )
}

/** One set for each group that a log would have. */
function replicaSets(keyspace: string, layout: KeyspaceLayout, nodes: readonly NodeId[]): ReplicaSet[] {
  const { groups, replicas, weights = {} } = layout
  const count = typeof groups === 'number' ? groups : fewestGroups(nodes.length, replicas)
  return evenShards(keyspace, count, { keyspace, groups: count }).map(({ shard: set, from, to }, turn) => {
    const { members } = membersOf(set, nodes, replicas, turn)
    const votes = Object.fromEntries(members.map(node => [node, weights[node] ?? 1]))
    const all = Object.values(votes).reduce((sum, own) => sum + own, 0)
    const { read = majority(all), write = majority(all) } = layout
    return { set, from, to, votes, read, write }
  })
}

/** Members are consecutive nodes. The start moves on with each group, so that leaders spread evenly. */
function membersOf(
  group: string,
  nodes: readonly NodeId[],
  replicas: number,
  turn: number,
): Pick<GroupConfig, 'members' | 'preferred'> {
  const members: NodeId[] = []
  for (let offset = 0; offset < Math.min(replicas, nodes.length); offset++) {
    const node = nodes[(turn + offset) % nodes.length]
    if (node !== undefined) members.push(node)
  }
  const preferred = members[0]
  if (preferred === undefined) throw new RangeError(`group ${group} has no members`)
  return { members, preferred }
}

/** The keyspace whose groups another keyspace lies on, and the number of these groups. */
interface Home {
  readonly keyspace: string
  readonly groups: number
}

function homeOf({ keyspaces }: Layout, keyspace: string): Home {
  const { groups: own, shards = 0, replication } = keyspaces[keyspace] ?? {}
  if (typeof own !== 'string') return { keyspace, groups: own ?? shards }
  const other = keyspaces[own]
  if (other === undefined || typeof other.groups === 'string') {
    throw new RangeError(`${keyspace}: ${own} has no groups of its own to share`)
  }
  const { replication: theirs = defaultReplication } = other
  if ((replication ?? theirs) !== theirs) {
    throw new RangeError(
      `${keyspace}: the groups of ${own} are replicated by ${theirs}, not by ${replication}`,
    )
  }
  return { keyspace: own, groups: other.groups ?? other.shards }
}

function evenShards(keyspace: string, count: number, home: Home): Shard[] {
  const bound = (index: number) => Math.floor((index * hashes) / count)
  return Array.from({ length: count }, (_, index) => ({
    shard: `${keyspace}.${index}`,
    group: `${home.keyspace}.${Math.floor((index * home.groups) / count)}`,
    from: bound(index),
    to: bound(index + 1),
  }))
}

function requireLayout(layout: Layout): void {
  if (layout.nodes.length === 0) throw new RangeError('a cluster needs at least one node')
  if (new Set(layout.nodes).size !== layout.nodes.length) throw new RangeError('node ids must be unique')
  for (const [keyspace, { shards, groups = shards, replicas }] of Object.entries(layout.keyspaces)) {
    if (!(Number.isInteger(shards) && shards >= 1)) throw new RangeError(`${keyspace}: at least one shard`)
    if (typeof groups === 'number' && !(Number.isInteger(groups) && groups >= 1 && groups <= shards)) {
      throw new RangeError(`${keyspace}: at least one group, and no more groups than shards`)
    }
    if (!(Number.isInteger(replicas) && replicas >= 1)) {
      throw new RangeError(`${keyspace}: at least one replica`)
    }
  }
}
