/** `ClusterHistory.cuts`, which earlier releases export. The dashboard uses its own availability, which also knows real faults. */
import type { Json } from '@synod/runtime/protocol'
import type { Fault } from '../faults.ts'
import type { Open } from '../notes.ts'

export interface Isolation {
  readonly node: string
  readonly fromMs: number
  /** Absent while the node is isolated. */
  readonly toMs?: number
}

/** The periods in which partitions kept a node from receiving from a majority. */
export function isolationsOf(faults: readonly Fault[], nodes: readonly string[]): Isolation[] {
  const partitions = faults.filter(({ order }) => Array.isArray(order.sides))
  const times = partitions.flatMap(({ fromMs, toMs }) => (toMs === undefined ? [fromMs] : [fromMs, toMs]))
  const steps = [...new Set(times)].sort((one, other) => one - other)
  return nodes.flatMap(node => {
    const isolations: Open<Isolation>[] = []
    let isIsolated = false
    for (const atMs of steps) {
      const active = partitions.filter(({ fromMs, toMs = Number.POSITIVE_INFINITY }) => {
        return fromMs <= atMs && atMs < toMs
      })
      const blocked = new Set(active.flatMap(({ order }) => blockedSenders(node, order)))
      const last = isolations.at(-1)
      const wasIsolated = isIsolated
      isIsolated = 2 * (nodes.length - blocked.size) <= nodes.length
      if (isIsolated && !wasIsolated) isolations.push({ node, fromMs: atMs })
      else if (!isIsolated && wasIsolated && last !== undefined) last.toMs = atMs
    }
    return isolations
  })
}

/** The nodes from which `node` cannot receive. A one-way partition blocks only the messages of its first side. */
function blockedSenders(node: string, { sides, oneWay }: Fault['order']): Json[] {
  const all = (sides as readonly (readonly Json[])[]).map(side => [...side])
  const own = all.findIndex(side => side.includes(node))
  if (own < 0 || (oneWay === true && own === 0)) return []
  return oneWay === true ? (all[0] ?? []) : all.filter((_, at) => at !== own).flat()
}
