/**
 * The actors that a node hosts: its members of the replicated groups, and the session and services, which run on every
 * node.
 */
import { type ActorId, address, assert, type NodeId, type Placement } from '@synod/runtime/protocol'
import type { PaxosTuning } from './paxos/config.ts'
import { coordinator } from './registers/coordinator.ts'
import { quorumReplica } from './registers/quorum-replica.ts'
import { relay } from './relay/relay.ts'
import type { ReplicaTuning } from './replica/config.ts'
import { type GroupConfig, replicaAddress } from './replicated/group.ts'
import type { LogConfig } from './replicated/log.ts'
import type { StateMachine } from './replicated/state-machine.ts'
import { endorsingLogs, groupActors, laterActor, type Replications } from './replications.ts'
import type { ServiceConfig } from './services/state.ts'
import { session } from './sessions/session.ts'
import type { SessionConfig } from './sessions/state.ts'
import { directoryMachine } from './sharding/directory.ts'
import { familyOf } from './sharding/dynamic-groups.ts'
import { directoryGroup } from './sharding/messages.ts'
import type { ShardMap } from './sharding/shard-map.ts'
import { ordersKeyspace, shopKeyspaces } from './shop/keyspaces.ts'
import { measures } from './shop/measures.ts'
import { plans } from './shop/plans.ts'
import { orders, payment, stock } from './shop/shop.ts'
import { type ChangeListener, withChangeListener } from './transactions/change-listener.ts'
import { type ShardMachine, type ShardOptions, shardMachine } from './transactions/machine.ts'

/** Settings for the log of a group and for its replicas. */
export type Tuning = PaxosTuning & ReplicaTuning

export interface NodeActorsConfig {
  readonly node: NodeId
  /** The first map of the cluster, the same on every node: see `initialMap`. */
  readonly map: ShardMap
  /** The latest map that the node knows. Default: the first one. */
  readonly present?: ShardMap | undefined
  /** Default: the replica sets in the map. */
  readonly registers?: ShardMap['registers'] | undefined
  readonly tuning?: Partial<Tuning>
  readonly services?: Omit<ServiceConfig, 'anchors'>
  /** For tests: the state machine of a group, instead of the directory or a shard of transactions. */
  readonly machine?: ((group: GroupConfig) => StateMachine | undefined) | undefined
  /** The logs that exist. For tests, which have others. */
  readonly replications?: Replications
}

export function nodeActors(config: NodeActorsConfig): Placement[] {
  const { node, map } = config
  const hosted = Object.values(map.groups).filter(group => group.members.includes(node))
  const groups = hosted.flatMap(group => actorsOf(config, group))
  const sessionConfig: SessionConfig = {
    map: config.present ?? map,
    endorsingLogs: endorsingLogs(config.replications),
  }
  const own = { type: session, name: 'main', config: sessionConfig }
  return [...groups, ...registerActors(config), own, relayFor(config, hosted), ...shopActors(config)]
}

/** Finds the actors of groups that this node hosts since other members succeeded the first ones, or since they began. */
export function laterActors(
  config: NodeActorsConfig,
): (id: ActorId, first?: unknown) => Placement | undefined {
  const { node, map, replications } = config
  return (id, first) => {
    const name = id.slice(id.indexOf('/') + 1).replace(/~\d+$/, '')
    const group = Object.hasOwn(map.groups, name) ? map.groups[name] : likeFirst(map, name)
    return group && laterActor(node, id, first, logOf(config, group), machineIn(config, group), replications)
  }
}

/** [SH15] A group that began later has the log of the first one with its name. Its members come by message. */
function likeFirst({ groups }: ShardMap, group: string): GroupConfig | undefined {
  const first = groups[`${familyOf(group)}.0`]
  return first && { ...first, group, members: [] }
}

function relayFor({ node, map }: NodeActorsConfig, hosted: readonly GroupConfig[]): Placement {
  const nodes = [...new Set(Object.values(map.groups).flatMap(({ members }) => members))]
  const users = [
    address(node, session.type, 'main'),
    ...hosted.map(({ group }) => replicaAddress(node, group)),
  ]
  return { type: relay, name: 'main', config: { nodes, users } }
}

/** The node's replicas of keyspaces that are kept by quorums, and their coordinator, which every node has. */
function registerActors({ node, map, registers = map.registers }: NodeActorsConfig): Placement[] {
  if (registers === undefined) return []
  const sets = Object.values(registers).flat()
  const replicas = sets
    .filter(({ votes }) => Object.hasOwn(votes, node))
    .map(config => ({ type: quorumReplica, name: config.set, config, group: config.set }))
  return [...replicas, { type: coordinator, name: 'main', config: { registers } }]
}

function shopActors({ map, services }: NodeActorsConfig): Placement[] {
  if (!hasShop(map)) return []
  const config: ServiceConfig = { ...services, anchors: anchorsOf(map) }
  return [orders, stock, payment].map(type => ({ type, name: 'main', config }))
}

/** A node runs the shop's services if the shop's keyspaces exist. */
export function hasShop({ keyspaces }: ShardMap): boolean {
  return shopKeyspaces.every(name => keyspaces[name] !== undefined)
}

/**
 * The keyspace whose shards coordinate requests with an `Idempotency-Key`. It must never change, so that a retry finds
 * its record even after an upgrade. With the shop it is the keyspace of orders.
 */
export function anchorsOf(map: ShardMap): string {
  const [first] = Object.keys(map.keyspaces).sort()
  assert(first !== undefined, 'a cluster has a keyspace')
  return hasShop(map) ? ordersKeyspace : first
}

function actorsOf(config: NodeActorsConfig, group: GroupConfig): Placement[] {
  return groupActors(logOf(config, group), machineIn(config, group), config.replications)
}

function logOf({ tuning }: NodeActorsConfig, group: GroupConfig): LogConfig {
  return { group, ...(tuning && { tuning }) }
}

function machineIn({ machine, map }: NodeActorsConfig, group: GroupConfig): StateMachine {
  return machine?.(group) ?? machineOf(map, group)
}

/** The state machine of a group that holds data. */
export function shardOf(map: ShardMap, options: Pick<ShardOptions, 'portion'> = {}): ShardMachine {
  return shardMachine({ measures, planner: { map, plans }, ...options })
}

export function machineOf(
  map: ShardMap,
  group: Pick<GroupConfig, 'group'> & Partial<GroupConfig>,
): StateMachine {
  const machine = group.group === directoryGroup ? directoryMachine(map) : shardOf(map)
  // A host passes back to a machine only what the machine itself proposed or was sent.
  return machine as unknown as StateMachine
}

/** Tells a listener what groups with data change. The directory has no values, and counts its commands apart. */
export function machinesWithListener(
  map: ShardMap,
  listener: ChangeListener,
): (group: GroupConfig) => StateMachine | undefined {
  return group =>
    group.group === directoryGroup ? undefined : withChangeListener(machineOf(map, group), listener)
}
