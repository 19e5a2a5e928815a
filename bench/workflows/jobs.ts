/** The throughput of jobs, sagas and workflows, compared with the baselines in interleaved rounds. */

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { treeCpuSeconds } from '../figures/cpu.ts'
import type { BenchReport, Figure, Measured } from '../figures/figure.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { BenchOptions } from '../harness/options.ts'
import { programsOf } from '../harness/programs.ts'
import { waitFor } from '../harness/wait.ts'
import { warmUp } from '../harness/warm-up.ts'
import { sharedWorkloads, variants, type Workload } from './job-load.ts'
import { soak } from './soak.ts'
import {
  type BaselineName,
  baselines,
  type Defer,
  handledBy,
  type Layout,
  missingBaseline,
  type SynodSystem,
  type System,
  startBaseline,
  startSynod,
  sum,
  timeoutMs,
  waitForHandlers,
} from './systems.ts'

export const layouts = {
  single: { title: 'one process', count: 1 },
  replicated: { title: 'three members', count: 3 },
  connect: { title: 'three clients', count: 3, hasClients: true },
} as const satisfies Record<string, Layout>

/** The minimum ratios, by layout, workload and baseline. */
const floors: Readonly<Record<string, number>> = {
  'single job bullmq': 2,
  'single bulk graphile-worker': 1,
  'replicated job bullmq': 1.1,
  'replicated job pg-boss': 3,
  'replicated workflow dbos': 2.5,
  'replicated saga b9e0fc3f': 1.25,
}

/** `checkout`: the sources of `against`. */
type Options = BenchOptions & { readonly checkout: string | undefined }

interface Side {
  readonly system: System
  readonly workload: Workload
}

interface Peer {
  readonly id: string
  readonly system: System
  readonly workloads: readonly string[]
}

const titles = { ...sharedWorkloads, ...variants }
const namesOf = <Name extends string>(table: Record<Name, unknown>): Name[] => Object.keys(table) as Name[]

/** The rate counts until the last handler has returned. The CPU time also includes the deletion of the jobs. */
async function round({ system, workload }: Side, produceSeconds: number): Promise<Totals> {
  const before = await handledBy(system)
  const [cpuBefore, startMs] = [treeCpuSeconds(system.pids), performance.now()]
  const runs = sum(await system.processes.callAll('produce', { workload, seconds: produceSeconds }))
  if (workload !== 'workflow' && workload !== 'saga') await waitForHandlers(system, before + runs)
  const seconds = (performance.now() - startMs) / 1_000
  const isDrained = async (): Promise<true | undefined> =>
    (await system.processes.call(0, 'isDrained')) || undefined
  await waitFor(`the deletion of the jobs of ${system.name}`, timeoutMs, isDrained, 200)
  return { runs, seconds, cpuSeconds: treeCpuSeconds(system.pids) - cpuBefore }
}

type Totals = Readonly<Record<'runs' | 'seconds' | 'cpuSeconds', number>>

async function measure(sides: readonly Side[], options: BenchOptions): Promise<Measured[]> {
  // Producers can outrun the workers. They then stop early, so that the rounds of all sides are about equally long.
  const states = sides.map(side => ({ side, produceShare: 0.5, rounds: [] as Totals[] }))
  const run = async (state: (typeof states)[number], roundSeconds: number): Promise<Totals> => {
    const produceSeconds = state.produceShare * roundSeconds
    const totals = await round(state.side, produceSeconds)
    state.produceShare = Math.max(0.1, produceSeconds / totals.seconds)
    return totals
  }
  const rateOf = ({ runs, seconds }: Totals): number => runs / seconds
  const unsteady = await warmUp(states, options.warmUp, (state, seconds) => run(state, seconds).then(rateOf))
  await interleaveRounds(states, options.seconds, async (state, seconds) => {
    state.rounds.push(await run(state, seconds))
  })
  return states.map(state => {
    const { rounds } = state
    const total = (field: keyof Totals): number => sum(rounds.map(one => one[field]))
    return {
      rate: total('runs') / total('seconds'),
      serverCpuUs: (total('cpuSeconds') * 1e6) / total('runs') || undefined,
      roundRates: rounds.map(rateOf),
      isUnsteady: unsteady.has(state),
    }
  })
}

async function profile(
  system: SynodSystem,
  workload: Workload,
  prefix: string,
  seconds: number,
): Promise<void> {
  for (const group of system.groups) await group.callAll('startProfile')
  await round({ system, workload }, seconds)
  for (const group of system.groups) await group.callAll('saveProfile', prefix)
}

export async function benchJobs(part: keyof typeof layouts, options: Options): Promise<Partial<BenchReport>> {
  const stops: (() => unknown)[] = []
  try {
    return await compare(part, options, stop => void stops.unshift(stop))
  } finally {
    for (const stop of stops) await stop()
  }
}

async function compare(
  part: keyof typeof layouts,
  options: Options,
  defer: Defer,
): Promise<Partial<BenchReport>> {
  const { workloads = namesOf(titles), systems = namesOf(baselines), against, checkout, progress } = options
  const layout: Layout = layouts[part]
  const isSelected = (workload: string): boolean => workloads.includes(workload)
  const [figures, notes, peers]: [Figure[], string[], Peer[]] = [[], [], []]
  const synod = await startSynod(layout, defer)
  for (const id of systems as readonly BaselineName[]) {
    if (!baselines[id].workloads.some(isSelected)) continue
    const missing = missingBaseline(id, layout)
    if (missing !== undefined) notes.push(missing)
    else
      peers.push({ id, system: await startBaseline(id, layout, defer), workloads: baselines[id].workloads })
  }
  if (against !== undefined && checkout !== undefined) {
    const { library } = programsOf(checkout)
    const system = { ...(await startSynod(layout, defer, library)), name: `Synod ${against}` }
    peers.push({ id: against, system, workloads: namesOf(sharedWorkloads) })
  }
  for (const workload of namesOf(sharedWorkloads).filter(isSelected)) {
    const what = `${titles[workload]}, ${layout.title}`
    progress(what)
    const others = peers.filter(peer => peer.workloads.includes(workload))
    const sides = [synod, ...others.map(peer => peer.system)].map(system => ({ system, workload }))
    const [ours, ...theirs] = (await measure(sides, options)) as [Measured, ...Measured[]]
    if (others.length === 0) figures.push({ what, ours })
    for (const [at, { id, system }] of others.entries()) {
      const ratio = floors[`${part} ${workload} ${id}`]
      const peer = { name: system.name, ...(theirs[at] as Measured) }
      figures.push({ what, ours, peer, ...(ratio !== undefined && { floor: { ratio } }) })
    }
  }
  const selected = namesOf(variants).filter(isSelected)
  if (selected.length > 0) {
    progress(`variants of a job, ${layout.title}`)
    const sides = (['job', ...selected] as const).map(workload => ({ system: synod, workload }))
    const [plain, ...measured] = (await measure(sides, options)) as [Measured, ...Measured[]]
    const peer = { name: `Synod, ${titles.job}`, ...plain }
    for (const [at, workload] of selected.entries())
      figures.push({ what: `${titles[workload]}, ${layout.title}`, ours: measured[at] as Measured, peer })
  }
  if (options.profile !== undefined) {
    mkdirSync(options.profile, { recursive: true })
    for (const workload of namesOf(titles).filter(isSelected))
      await profile(synod, workload, resolve(options.profile, `${part}-${workload}`), options.seconds)
  }
  if (!isSelected('soak')) return { figures, notes }
  const soaked = await soak(synod, layout, options)
  return { ...soaked, figures: [...figures, ...soaked.figures], notes: [...notes, ...soaked.notes] }
}
