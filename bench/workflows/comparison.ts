/** The systems of one layout that the options select. The parts for throughput and for latency share this setup. */
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import type { BenchReport } from '../figures/figure.ts'
import type { BenchOptions } from '../harness/options.ts'
import { programsOf } from '../harness/programs.ts'
import { type PeerSettings, sharedWorkloads } from './job-load.ts'
import {
  type BaselineName,
  baselines,
  type Defer,
  type LayoutName,
  layouts,
  missingBaseline,
  type SynodSystem,
  type System,
  startBaseline,
  startSynod,
} from './systems.ts'

export interface ComparisonOptions extends BenchOptions {
  readonly layout: LayoutName
  readonly workloads: readonly string[]
  /** The sources of `against`. */
  readonly checkout: string | undefined
}

export interface Peer {
  /** The name of a baseline, or the commit. */
  readonly id: string
  readonly system: System
  readonly workloads: readonly string[]
}

export interface Comparison {
  readonly synod: SynodSystem
  readonly peers: readonly Peer[]
}

export const namesOf = <Name extends string>(table: Record<Name, unknown>): Name[] =>
  Object.keys(table) as Name[]

/** Adds a note to the report for each baseline that is not installed. */
export async function withComparison(
  { layout: name, workloads, systems = namesOf(baselines), against, checkout }: ComparisonOptions,
  tuning: PeerSettings['tuning'],
  use: (comparison: Comparison) => Promise<Partial<BenchReport>>,
): Promise<Partial<BenchReport>> {
  const layout = layouts[name]
  const stops: (() => unknown)[] = []
  const defer: Defer = stop => void stops.unshift(stop)
  const [notes, peers]: [string[], Peer[]] = [[], []]
  try {
    const synod = await startSynod(layout, defer)
    for (const id of systems as readonly BaselineName[]) {
      const shared = baselines[id].workloads.filter(workload => workloads.includes(workload))
      if (shared.length === 0) continue
      const missing = missingBaseline(id, layout)
      if (missing !== undefined) notes.push(missing)
      else peers.push({ id, system: await startBaseline(id, layout, tuning, defer), workloads: shared })
    }
    if (against !== undefined && checkout !== undefined) {
      const { library } = programsOf(checkout)
      const system = { ...(await startSynod(layout, defer, library)), name: `Synod ${against}` }
      peers.push({ id: against, system, workloads: namesOf(sharedWorkloads) })
    }
    const report = await use({ synod, peers })
    return { ...report, notes: [...notes, ...(report.notes ?? [])] }
  } finally {
    for (const stop of stops) await stop()
  }
}

/** Writes a CPU profile of each of Synod's processes during `run`. */
export async function profile(
  { groups }: SynodSystem,
  folder: string,
  prefix: string,
  run: () => Promise<unknown>,
): Promise<void> {
  mkdirSync(folder, { recursive: true })
  for (const group of groups) await group.callAll('startProfile')
  await run()
  for (const group of groups) await group.callAll('saveProfile', resolve(folder, prefix))
}
