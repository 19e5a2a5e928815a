/** The groups of an application, as the node in this process has them. Real and simulated processes share this. */
import {
  type ChangeListener,
  type ReplicaData,
  replicaData,
  type Shard,
  type ShardMap,
  shardsOf,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import { withEarlierDefaults } from '../model/actors/earlier-defaults.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { ClusterTime } from '../model/environment.ts'
import { ChangeStream } from './change-stream.ts'
import { clusterTime } from './cluster-clock.ts'
import { PositionWaiters } from './position-waiters.ts'
import { RetainedChanges } from './retained-changes.ts'

export interface ReplicaPorts {
  readonly node: NodeId
  /** Of the actor that is the replica. Undefined while the node starts, or if it never had the group. */
  state(group: string): unknown
  /** By the latest map that the node knows. */
  members(group: string): readonly NodeId[]
  monotonicMs(): number
  /** The cluster's wall clock (WT2). */
  wallMs(): number
}

/** It is empty as long as this process is no member of the group. */
export class Replica {
  readonly group: string
  readonly node: NodeId
  /** They stay in their group. */
  readonly shards: readonly Shard[]
  readonly changeStream: ChangeStream
  readonly waiters = new PositionWaiters()
  readonly #ports: ReplicaPorts

  constructor(group: string, shards: readonly Shard[], ports: ReplicaPorts, history?: RetainedChanges) {
    this.changeStream = new ChangeStream(() => this.#data(), history)
    this.group = group
    this.node = ports.node
    this.shards = shards
    this.#ports = ports
  }

  get members(): readonly NodeId[] {
    return this.#ports.members(this.group)
  }

  get leads(): boolean {
    return this.#data()?.leads === true
  }

  /** Whether the group is available, as far as this replica can tell from the heartbeats of the other members. */
  get hasLeader(): boolean {
    return this.#data()?.hasLeader === true
  }

  /** By the clock of the group. Undefined until the other members have reported it. */
  get time(): ClusterTime | undefined {
    return clusterTime(this.#data(), this.#ports.monotonicMs(), this.#ports.wallMs)
  }

  #data(): ReplicaData | undefined {
    const state = this.#ports.state(this.group)
    return state === undefined ? undefined : replicaData(state)
  }
}

/** `map`: the first one. */
export function replicasOf(map: ShardMap, ports: ReplicaPorts): readonly Replica[] {
  const groups = Map.groupBy(shardsOf(map, keyspace) ?? [], ({ group }) => group)
  const history = new RetainedChanges()
  return Array.from(groups, ([group, shards]) => new Replica(group, shards, ports, history))
}

/** [AP54] A replica drops the stored indexes that are not defined when it starts. */
export function defineIndexes(
  replicas: readonly Replica[],
  actors: readonly Actor[],
  mayHaveHistory = false,
): void {
  for (const { changeStream } of replicas)
    for (const actor of actors)
      changeStream.definitions.define(withEarlierDefaults(actor, replicas, mayHaveHistory))
}

export function listenerFor(replicas: readonly Replica[], group: string): ChangeListener | undefined {
  return replicas.find(replica => replica.group === group)?.changeStream
}

/** For `withPositionListener`. Returns whether a wait has ended. */
export function wakeWaiters(replicas: readonly Replica[], group: string, index: number | undefined): boolean {
  for (const replica of replicas) if (replica.group === group) return replica.waiters.wake(index)
  return false
}
