/** The results of the service benchmark at a fixed rate: latencies, CPU time and memory. */
import { readFileSync } from 'node:fs'
import type { Value } from '../figures/value.ts'
import type { MixedTotals } from './load.ts'
import type { System } from './systems.ts'
import { mixedKinds } from './workloads.ts'

export interface MixedResult {
  readonly id: string
  readonly system: System
  readonly totals: MixedTotals
}

/** As multiples of PostgreSQL's figure. */
const slowDiskGoals: Readonly<Record<string, number>> = { write: 0.7, read: 2.5, ping: 1.2 }
const cpuGoal = 1.5
const maxRssMb = 250

/** The first result is Synod's. */
export function compareAtRate([synod, ...others]: readonly MixedResult[], isDiskSlow: boolean): Value[] {
  if (synod === undefined) return []
  const rows = (what: string, of: (totals: MixedTotals) => number, goal: number | undefined): Value[] => {
    const ours = { what, ours: of(synod.totals), unit: 'µs' } as const
    if (others.length === 0) return [ours]
    return others.map(({ id, system, totals }) => ({
      ...ours,
      peer: { name: system.name, value: of(totals) },
      ...(id === 'postgres' && goal !== undefined && { goal: Math.round(goal * of(totals)) }),
    }))
  }
  return [
    ...mixedKinds.flatMap(kind =>
      rows(
        `${kind}, median`,
        ({ latencies }) => 1_000 * (latencies[kind].measured(1).p50Ms ?? 0),
        isDiskSlow ? slowDiskGoals[kind] : undefined,
      ),
    ),
    ...rows(
      'CPU time per call',
      one => (1e6 * one.serverCpuSeconds) / one.calls,
      isDiskSlow ? undefined : cpuGoal,
    ),
  ]
}

/** Of the largest web process. Only on Linux. */
export function residentMemory({ pids }: System): Value[] {
  if (process.platform !== 'linux') return []
  const kilobytes = pids.map(pid =>
    Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]),
  )
  return [
    { what: 'RSS of a member at the end', ours: Math.max(...kilobytes) / 1_000, unit: 'MB', goal: maxRssMb },
  ]
}
