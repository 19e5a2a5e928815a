/**
 * Decides whether a history of list-append transactions is strictly serializable. Every order between transactions
 * that it shows is an edge of a graph. A cycle proves that no serial order exists. Lists show so much that, without a
 * cycle, there is a serial order (Kingsbury and Alvaro, Elle, 2020). Cycles are named after Adya (1999).
 */
import { type Edge, type Graph, Reason } from './graph.ts'
import type { ListTransaction } from './history.ts'
import { dependencies } from './list-dependencies.ts'
import { listVersions, type ReadAnomaly, showList } from './list-versions.ts'

/** The edges of a cycle: only ww; also wr; one rw; several rw. */
export type CycleType = 'G0' | 'G1c' | 'G-single' | 'G2'

export interface CycleStep {
  readonly transaction: ListTransaction
  /** Why it comes before the next step's transaction. The last step is followed by the first. */
  readonly reason: 'ww' | 'wr' | 'rw' | 'real time'
  readonly because: string
}

export interface CycleAnomaly {
  readonly type: CycleType
  /** Whether the cycle needs real time. Then it only proves that the history is not strictly serializable. */
  readonly realTime: boolean
  readonly cycle: readonly CycleStep[]
  readonly message: string
}

export type Anomaly = ReadAnomaly | CycleAnomaly

export type Serializability =
  | { readonly verdict: 'ok'; readonly transactions: number }
  | { readonly verdict: 'violated'; readonly anomalies: readonly Anomaly[] }

/** How many tangled parts of the graph are examined. One proves an error, and a few show where it is. */
const maxParts = 20
/**
 * How many starting points the search for a shortest cycle tries in each part. In a larger tangle it can miss a
 * shorter one.
 */
const maxStarts = 2_000

export function checkSerializability(history: readonly ListTransaction[]): Serializability {
  const versions = listVersions(history)
  const anomalies: Anomaly[] = [...versions.anomalies]
  // If reads contradict each other, there is no order of versions to conclude from.
  if (versions.anomalies.every(({ type }) => type === 'G1a' || type === 'G1b')) {
    anomalies.push(...cycles(dependencies(history, versions), history))
  }
  return anomalies.length > 0
    ? { verdict: 'violated', anomalies }
    : { verdict: 'ok', transactions: history.length }
}

const everything = Reason.ww | Reason.wr | Reason.rw | Reason.realTime | Reason.none

function cycles(graph: Graph, history: readonly ListTransaction[]): CycleAnomaly[] {
  return graph
    .cyclicParts(everything)
    .slice(0, maxParts)
    .map(part => worstCycle(graph, new Set(part), history))
}

/** The first class in Adya's order that the part contains. Real time is used only if there is no cycle without it. */
function worstCycle(
  graph: Graph,
  part: ReadonlySet<number>,
  history: readonly ListTransaction[],
): CycleAnomaly {
  for (const time of [0, Reason.realTime]) {
    const writes = Reason.ww | Reason.none | time
    const known = writes | Reason.wr
    const kinds: [CycleType, Edge[] | undefined][] = [
      ['G0', shortestCycle(graph, part, writes)],
      ['G1c', shortestCycle(graph, part, known)],
      ['G-single', shortestWithOneRw(graph, part, known)],
      ['G2', shortestCycle(graph, part, known | Reason.rw)],
    ]
    for (const [type, edges] of kinds) {
      if (edges) return anomaly(type, time !== 0, edges, graph, history)
    }
  }
  throw new Error('unreachable: a strongly connected part has a cycle')
}

function shortestCycle(graph: Graph, part: ReadonlySet<number>, reasons: number): Edge[] | undefined {
  let shortest: Edge[] | undefined
  for (const cyclic of graph.cyclicParts(reasons, part)) {
    const within = new Set(cyclic)
    const starts = cyclic.filter(node => node < graph.real).slice(0, maxStarts)
    for (const start of starts) {
      const longest = shortest ? realLength(graph, shortest) - 1 : Infinity
      shortest = graph.shortestPath(start, start, reasons, within, longest) ?? shortest
    }
  }
  return shortest
}

function shortestWithOneRw(graph: Graph, part: ReadonlySet<number>, known: number): Edge[] | undefined {
  let shortest: Edge[] | undefined
  let starts = 0
  for (const node of part) {
    for (const edge of graph.out(node)) {
      if (edge.reason !== Reason.rw || !part.has(edge.to) || starts++ > maxStarts) continue
      const longest = shortest ? realLength(graph, shortest) - 1 : Infinity
      const back = graph.shortestPath(edge.to, node, known, part, longest)
      if (back && (!shortest || realLength(graph, [edge, ...back]) < realLength(graph, shortest))) {
        shortest = [edge, ...back]
      }
    }
  }
  return shortest
}

function realLength(graph: Graph, cycle: readonly Edge[]): number {
  return cycle.filter(edge => edge.from < graph.real).length
}

function anomaly(
  type: CycleType,
  realTime: boolean,
  edges: readonly Edge[],
  graph: Graph,
  history: readonly ListTransaction[],
): CycleAnomaly {
  const cycle: CycleStep[] = []
  for (const { from, reason, because = '' } of edges) {
    const transaction = from < graph.real ? history[from] : undefined
    if (transaction) cycle.push({ transaction, reason: reasonName(reason), because })
  }
  const steps = cycle.map(
    ({ transaction, reason, because }) => `${show(transaction)} (${reason}: ${because})`,
  )
  return { type, realTime, cycle, message: `${steps.join(' before ')} before the first` }
}

function reasonName(reason: number): CycleStep['reason'] {
  if (reason === Reason.ww) return 'ww'
  if (reason === Reason.wr) return 'wr'
  return reason === Reason.rw ? 'rw' : 'real time'
}

function show({ client, txn }: ListTransaction): string {
  const steps = txn.map(([what, key, argument]) =>
    what === 'append' ? `append ${key} ${argument}` : `read ${key} ${showList(argument ?? [])}`,
  )
  return `${client}: ${steps.join(', ')}`
}
