/** The large variant of the query workloads: more data than heap, and concurrent writes. */
import type { Value } from '../figures/value.ts'
import type { Totals } from './load.ts'
import type { Workload } from './workloads.ts'

export const largeVariant = { rows: 1_000_000, textBytes: 1_000, heapMb: 256, writesPerSecond: 200 } as const

interface Result {
  readonly name: string
  readonly totals: Totals
}

/** The first result is Synod's. */
export function compareUnderWrites({ title, maxStallMs }: Workload, results: readonly Result[]): Value[] {
  const [synod, ...others] = results as [Result, ...Result[]]
  const rows = (what: string, of: (totals: Totals) => number, goal?: number): Value[] => {
    const ours: Value = {
      what: `${title}, ${what}`,
      ours: of(synod.totals),
      unit: 'ms',
      ...(goal !== undefined && { goal }),
    }
    if (others.length === 0) return [ours]
    return others.map(({ name, totals }) => ({ ...ours, peer: { name, value: of(totals) } }))
  }
  return [
    ...rows('concurrent write, median', totals => totals.writeLatencies.measured(1).p50Ms ?? 0),
    ...(maxStallMs === undefined
      ? []
      : rows('longest event-loop stall', totals => totals.longestStallMs, maxStallMs)),
  ]
}
