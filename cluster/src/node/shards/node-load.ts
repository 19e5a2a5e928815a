/** What each node has to do and to hold, and how unequal that is (SPEC.md, BL1). Pure. */
import { allShards, type GroupConfig, type NamedShard } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import type { Survey } from './survey.ts'

/** `work`: changes a second. */
export interface Burden {
  readonly work: number
  readonly bytes: number
}
export type Burdens = ReadonlyMap<NodeId, Burden>
export type Kind = keyof Burden

/** Who has some keys. */
export interface Holders {
  readonly members: readonly NodeId[]
  readonly leader: NodeId | undefined
}

/** A leader does about twice as much for a change as a follower. */
const leading = 2
const kinds = ['work', 'bytes'] as const

export function burdenOf(parts: readonly NamedShard[], { heat, bytes }: Survey): Burden {
  return { work: heat.sum(...parts), bytes: bytes.sum(...parts) }
}

export function holdersOf({ group, members }: GroupConfig, { leaders }: Survey): Holders {
  return { members, leader: leaders.get(group) }
}

export function burdensOf(nodes: readonly NodeId[], survey: Survey): Burdens {
  const shards = allShards(survey.map)
  return Object.values(survey.map.groups).reduce(
    (burdens, config) => {
      const own = shards.filter(({ group }) => group === config.group)
      return added(burdens, holdersOf(config, survey), burdenOf(own, survey))
    },
    new Map(nodes.map(node => [node, { work: 0, bytes: 0 }])) as Burdens,
  )
}

/** `sign`: -1 takes it away. */
export function added(burdens: Burdens, { members, leader }: Holders, more: Burden, sign = 1): Burdens {
  return new Map(
    Array.from(burdens, ([node, own]) => {
      if (!members.includes(node)) return [node, own]
      const work = own.work + sign * more.work * (node === leader ? leading : 1)
      return [node, { work, bytes: own.bytes + sign * more.bytes }]
    }),
  )
}

/** Compares burdens in units of the average node. */
export class Scale {
  /** Of the kinds that count. */
  readonly #averages: readonly (readonly [Kind, number])[]

  /** `least`: a kind counts if some node has more of it. */
  constructor(burdens: Burdens, least: Burden) {
    const all = [...burdens.values()]
    this.#averages = kinds
      .filter(kind => all.some(own => own[kind] > least[kind]))
      .map(kind => [kind, all.reduce((sum, own) => sum + own[kind], 0) / all.length])
  }

  get kinds(): readonly Kind[] {
    return this.#averages.map(([kind]) => kind)
  }

  weight(burden: Burden): number {
    return this.#averages.reduce((sum, [kind, average]) => sum + burden[kind] / average, 0)
  }

  /** The sum of squares: the least when all nodes are equal. */
  cost(burdens: Burdens): number {
    let cost = 0
    for (const own of burdens.values())
      for (const [kind, average] of this.#averages) cost += (own[kind] / average) ** 2
    return cost
  }

  /** The kinds in which two nodes differ by more than a third of the average. */
  unequal(burdens: Burdens): readonly Kind[] {
    return this.#averages.flatMap(([kind, average]) => {
      const all = Array.from(burdens.values(), own => own[kind])
      return Math.max(...all) - Math.min(...all) > average / 3 ? [kind] : []
    })
  }
}
