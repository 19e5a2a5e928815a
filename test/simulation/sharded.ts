/**
 * A simulated cluster with directory, shards and sessions: the actors of real nodes, observed, with the planted bug.
 */
import {
  directoryGroup,
  initialMap,
  laterActors,
  type NodeActorsConfig,
  nodeActors,
  replicaAddress,
  type ShardMap,
  type Tuning,
} from '@synod/actors'
import type { ActorId, NodeId, Placement } from '@synod/runtime/protocol'
import type { Simulation } from '@synod/runtime/simulation'
import type { ShardOptions } from '../../actors/src/transactions/machine.ts'
import { nothingIsLeft, replicasBecomeEqual } from './checks/replicated-checks.ts'
import { ShardWatch } from './checks/shard-watch.ts'
import { drawGroups, keyspacesOf } from './drawn-groups.ts'
import { watchPaxos } from './logs/paxos-watched.ts'
import { Observed } from './observed.ts'
import { plantActor, plantedShard } from './planted/transactions.ts'
import { nodesOf, type Run } from './suite.ts'

export interface DrawnCluster {
  readonly size: number
  /** The first map uses only this many nodes. Default: all. */
  readonly voters?: number
  readonly shards: number
  readonly tuning: Partial<Tuning>
  /** Of a shard that moves. */
  readonly portion?: ShardOptions['portion']
}

export interface Sharded {
  readonly sim: Simulation
  readonly map: ShardMap
  readonly observed: Observed
}

/** Draws how shards lie on groups, records all settings, and starts the nodes. */
export function startSharded(
  run: Run,
  keyspaces: readonly [first: string, ...others: string[]],
  drawn: DrawnCluster,
  logs?: Readonly<Record<string, string>>,
): Sharded {
  // This draw has its own random stream, so that the other draws stay the same.
  const groups =
    logs === undefined
      ? drawGroups(run.random.fork('groups'), drawn.shards)
      : { groups: drawn.shards, together: false }
  Object.assign(run.setup, drawn, groups)
  const nodes = nodesOf(drawn.size)
  const map = withLogs(
    initialMap({
      nodes: nodes.slice(0, drawn.voters),
      keyspaces: keyspacesOf(keyspaces, { ...drawn, ...groups }),
    }),
    logs,
  )
  const observed = new Observed(goal => run.reached(goal), watchPaxos)
  const watch = new ShardWatch(() => run.sim.now)
  const hosted = (node: NodeId): NodeActorsConfig => ({
    ...{ node, map, tuning: drawn.tuning },
    machine: ({ group }) =>
      group === directoryGroup
        ? undefined
        : watch.on(node, group, plantedShard(run, node, map, drawn.portion)),
  })
  const wrapped = ({ type, ...rest }: Placement): Placement => {
    return { type: observed.actor(plantActor(type, rest.name, run.planted), rest.name), ...rest }
  }
  const activate = (node: NodeId, id: ActorId, first?: unknown) => {
    const found = laterActors(hosted(node))(id, first)
    return found && wrapped(found)
  }
  const { sim } = run.simulate(drawn.size, { activate })
  sim.check(() => watch.check())
  for (const node of nodes) {
    for (const { type, name, config } of nodeActors(hosted(node)))
      sim.place(node, wrapped({ type, name, config }))
  }
  return { sim, map, observed }
}

function withLogs(map: ShardMap, logs: Readonly<Record<string, string>> = {}): ShardMap {
  const groups = Object.values(map.groups).map(one => ({ ...one, protocol: logs[one.group] ?? one.protocol }))
  return { ...map, groups: Object.fromEntries(groups.map(one => [one.group, one])) }
}

/** After the faults, no transaction may be left, and all replicas must hold the same state. */
export function settles({ sim, map }: Pick<Sharded, 'sim' | 'map'>): void {
  for (const { group, members } of Object.values(map.groups)) {
    const doors = members.map(node => replicaAddress(node, group))
    nothingIsLeft(sim, group, doors)
    replicasBecomeEqual(sim, doors)
  }
}
