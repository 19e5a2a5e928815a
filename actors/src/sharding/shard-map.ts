/** The map from keys to groups. It is data with an epoch, replicated by the directory group; nodes cache it. */
import type { NodeId } from '@synod/runtime/protocol'
import type { BigInteger } from '../big-integer.ts'
import type { GroupConfig } from '../replicated/group.ts'

export interface Shard {
  /** For example `orders.0`. */
  readonly shard: string
  readonly group: string
  /** Hashes from `from` (included) to `to` (excluded), within [0, 2^32]. */
  readonly from: number
  readonly to: number
  /** [SH11] While it moves. */
  readonly source?: ShardSource
}
export interface ShardSource {
  /** The group that still has its rows. */
  readonly group: string
  /** The epoch with which the move began. It stands for this move. */
  readonly since: number
}
export interface MovingShard extends Shard {
  readonly keyspace: string
  readonly source: ShardSource
}
/** The whole range of the shard that is next to leave a group, including the pieces that have left. */
export type OutgoingShard = Pick<MovingShard, 'shard' | 'keyspace' | 'from' | 'to'>
export interface MapKeyspace {
  readonly partition: 'hash'
  readonly shards: readonly Shard[]
  /** The keyspace on whose groups it has begun, if that is in no configuration. */
  readonly home?: string
  /** Somebody removes it: it takes no more values. */
  readonly ends?: true
}
export interface ShardMap {
  /** Of the cluster. No other has it, and one that begins with a backup gets a new one. */
  readonly id?: string
  readonly epoch: number
  readonly keyspaces: Readonly<Record<string, MapKeyspace>>
  readonly groups: Readonly<Record<string, GroupConfig>>
  /** The nodes that have joined since the cluster began, and those that leave. */
  readonly nodes?: Readonly<Record<NodeId, MapNode>>
  /**
   * Whom a node asks after a restart: one list, or two while it changes. Missing as long as these are the nodes with
   * which the cluster began.
   */
  readonly witnesses?: readonly (readonly NodeId[])[]
  /** The keyspaces without a log, and the replica sets of each (../registers). Missing if there are none. */
  readonly registers?: Readonly<Record<string, readonly ReplicaSet[]>>
  /** [SH13] The shards that are yet to move, in order. */
  readonly moves?: readonly Move[]
  /** [SH15, SH16] The groups that begin or end at the moment. They have no shards. */
  readonly phases?: Readonly<Record<string, 'begins' | 'ends'>>
  /** [SH16] What is left of the groups that have ended: the highest number in their names, and the sum of their tallies. */
  readonly ended?: { readonly number: number; readonly tallies: Tallies }
  /** Whether the balancer rests, or acts without waiting. Missing: it acts when nodes have been unequal for long. */
  readonly balance?: 'off' | 'now'
}
/** A shard goes to another group. */
export interface Move {
  readonly shard: string
  readonly group: string
}
/** By `keyspace/measure`: the amounts that came from and went to the outside world. */
export type Tallies = Readonly<Record<string, { readonly in: BigInteger; readonly out: BigInteger }>>

/** The replicated group that holds the shard map. */
export const directoryGroup = 'directory'

/** Whether shards may move to this group now. */
export function takesShards({ groups, phases }: ShardMap, group: string): boolean {
  return Object.hasOwn(groups, group) && group !== directoryGroup && phases?.[group] === undefined
}
/** The groups that have data, or may have. */
export function dataGroups({ groups, phases }: ShardMap): readonly GroupConfig[] {
  return Object.values(groups).filter(({ group }) => group !== directoryGroup && phases?.[group] !== 'begins')
}
export interface NodeAddress {
  readonly host: string
  readonly port: number
  /** If the node shares its server with others: where its paths begin, for example `/_synod`. */
  readonly path?: string
  /** Whether its server speaks TLS. */
  readonly isSecure?: boolean
}
export interface MapNode {
  /** Where the others reach it. Missing: in their configuration. */
  readonly at?: NodeAddress
  /** Set on a founding member that has `at` because it has changed its address. */
  readonly isFounder?: true
  /** It gives its groups away. */
  readonly leaves?: boolean
  /** It leaves because an operator has replaced it. */
  readonly isReplaced?: true
  /** It replicates every group, and votes in none. */
  readonly readReplica?: true
}
/** False once the node is promoted or drained. */
export function isReadReplica({ nodes }: Pick<ShardMap, 'nodes'>, node: NodeId): boolean {
  return nodes?.[node]?.readReplica === true && nodes[node].leaves !== true
}
export function readReplicasIn(map: Pick<ShardMap, 'nodes'>): readonly NodeId[] {
  return (Object.keys(map.nodes ?? {}) as NodeId[]).filter(node => isReadReplica(map, node))
}
/** Whether the node is a voter or a read replica of the group. */
export function hostsReplica(map: Pick<ShardMap, 'nodes' | 'groups'>, node: NodeId, group: string): boolean {
  const members = map.groups[group]?.members
  return members !== undefined && (members.includes(node) || isReadReplica(map, node))
}
/** Whether a node has given all its groups away, and nobody counts on it any more. */
export function hasLeft(
  { nodes, groups, witnesses, registers }: Omit<ShardMap, 'epoch' | 'keyspaces'>,
  node: NodeId,
) {
  const known = nodes?.[node]
  // Those with which the cluster began are asked at restarts until there are lists of others.
  const isFounder = known?.at === undefined || known.isFounder === true
  if (known?.leaves !== true || (isFounder && witnesses === undefined)) return false
  const needed = [...Object.values(groups).map(({ members }) => members), ...(witnesses ?? [])]
  return votesFor({ registers }, node).length === 0 && !needed.some(list => list.includes(node))
}
/** The keyspaces whose replica sets need the node. They stay where they are. */
export function votesFor(
  { registers = {} }: { readonly registers?: ShardMap['registers'] | undefined },
  node: NodeId,
): readonly string[] {
  return Object.keys(registers).filter(name => registers[name]?.some(({ votes }) => (votes[node] ?? 0) > 0))
}
/** The replicas that keep the keys of a range by their votes. */
export interface ReplicaSet {
  /** For example `presence.0`. */
  readonly set: string
  /** Hashes as in `Shard`. */
  readonly from: number
  readonly to: number
  /** Member → its votes. */
  readonly votes: Readonly<Record<NodeId, number>>
  /** The votes that a read and a write need. */
  readonly read: number
  readonly write: number
}
/** The part of the map for one group: its own hash ranges in each keyspace, and the addresses of the other groups. */
export interface Assignment {
  readonly epoch: number
  readonly shards: readonly (Shard & { readonly keyspace: string })[]
  /** All groups, so that a coordinator finds its participants, and a participant in doubt its coordinator. */
  readonly groups: Readonly<Record<string, GroupConfig>>
  /** All of them, so that a leader can plan (TX34). Missing in old stored assignments. */
  readonly keyspaces?: ShardMap['keyspaces']
  /** [SH11] A shard that comes or goes. It is none of `shards`. */
  readonly moving?: MovingShard
  /** [TX41] A hint, which `apply` ignores. */
  readonly outgoing?: OutgoingShard
  /** [SH16] The group is to end. */
  readonly ends?: true
}

const prefixed = /^([0-9a-f]{8})~/

/**
 * The position of a key in [0, 2^32). If a key starts with eight hex digits and `~`, these are its position: so a new
 * order lies with its user. Otherwise the part before the first `/` is hashed, so that `7/price` and `7/count` lie
 * together.
 */
export function placement(key: string): number {
  const own = key[8] === '~' ? prefixed.exec(key) : null
  if (own?.[1] !== undefined) return Number.parseInt(own[1], 16)
  const slash = key.indexOf('/')
  return hash32(slash < 0 ? key : key.slice(0, slash))
}

/** The position of all keys with this prefix. Undefined if they may have several. */
export function placementOfAll(prefix: string): number | undefined {
  return prefixed.test(prefix) || prefix.includes('/') ? placement(prefix) : undefined
}

/** FNV-1a over UTF-16 code units. The mixer of murmur3 finishes it, so that short numeric keys spread. */
export function hash32(text: string): number {
  let h = 0x811c9dc5
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193)
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}

/** Undefined if there is no such keyspace. Names come from outside, so `constructor` must not find anything. */
export function shardsOf(map: ShardMap, keyspace: string): readonly Shard[] | undefined {
  return Object.hasOwn(map.keyspaces, keyspace) ? map.keyspaces[keyspace]?.shards : undefined
}

/** Undefined if no such keyspace is kept by quorums. */
export function replicaSetsOf(map: ShardMap, keyspace: string): readonly ReplicaSet[] | undefined {
  const { registers = {} } = map
  return Object.hasOwn(registers, keyspace) ? registers[keyspace] : undefined
}

/** Undefined if there is no such keyspace. */
export function locate(map: ShardMap, keyspace: string, key: string): Shard | undefined {
  const at = placement(key)
  return shardsOf(map, keyspace)?.find(shard => at >= shard.from && at < shard.to)
}
