/** The write and storage load of each node, and its imbalance (SPEC.md, BL1). Pure. */
import { allShards, type GroupConfig, type NamedShard } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Survey } from './survey.ts'

/** `work`: changes per second. */
export interface NodeLoad {
  readonly work: number
  readonly bytes: number
}
export type NodeLoads = ReadonlyMap<NodeId, NodeLoad>
export type LoadKind = keyof NodeLoad

/** The nodes that replicate a key range. */
export interface Holders {
  readonly members: readonly NodeId[]
  readonly leader: NodeId | undefined
}

/** A leader does about twice as much for a change as a follower. */
const leaderFactor = 2
const kinds = ['work', 'bytes'] as const

export function loadOfShards(parts: readonly NamedShard[], { heat, bytes }: Survey): NodeLoad {
  return { work: heat.sum(...parts), bytes: bytes.sum(...parts) }
}

export function holdersOf({ group, members }: GroupConfig, { leaders }: Survey): Holders {
  return { members, leader: leaders.get(group) }
}

export function loadsOfNodes(nodes: readonly NodeId[], survey: Survey): NodeLoads {
  const shards = allShards(survey.map)
  return Object.values(survey.map.groups).reduce(
    (loads, config) => {
      const own = shards.filter(({ group }) => group === config.group)
      return addLoad(loads, holdersOf(config, survey), loadOfShards(own, survey))
    },
    new Map(nodes.map(node => [node, { work: 0, bytes: 0 }])) as NodeLoads,
  )
}

/** A `sign` of -1 subtracts the load. */
export function addLoad(loads: NodeLoads, { members, leader }: Holders, more: NodeLoad, sign = 1): NodeLoads {
  return new Map(
    Array.from(loads, ([node, own]) => {
      if (!members.includes(node)) return [node, own]
      const work = own.work + sign * more.work * (node === leader ? leaderFactor : 1)
      return [node, { work, bytes: own.bytes + sign * more.bytes }]
    }),
  )
}

/** Compares loads in units of the average node. */
export class LoadScale {
  /** Only for the relevant kinds of load. */
  readonly #averages: readonly (readonly [LoadKind, number])[]

  /** A kind of load is relevant if a node exceeds its `threshold`. */
  constructor(loads: NodeLoads, threshold: NodeLoad) {
    const all = [...loads.values()]
    this.#averages = kinds
      .filter(kind => all.some(own => own[kind] > threshold[kind]))
      .map(kind => [kind, all.reduce((sum, own) => sum + own[kind], 0) / all.length])
  }

  get kinds(): readonly LoadKind[] {
    return this.#averages.map(([kind]) => kind)
  }

  weight(load: NodeLoad): number {
    return this.#averages.reduce((sum, [kind, average]) => sum + load[kind] / average, 0)
  }

  /** The sum of squares, which is minimal when all loads are equal. */
  cost(loads: NodeLoads): number {
    let cost = 0
    for (const own of loads.values())
      for (const [kind, average] of this.#averages) cost += (own[kind] / average) ** 2
    return cost
  }

  /** The kinds in which two nodes differ by more than a third of the average. */
  unequal(loads: NodeLoads): readonly LoadKind[] {
    return this.#averages.flatMap(([kind, average]) => {
      const all = Array.from(loads.values(), own => own[kind])
      return Math.max(...all) - Math.min(...all) > average / 3 ? [kind] : []
    })
  }
}
