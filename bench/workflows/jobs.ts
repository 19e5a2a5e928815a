/** The throughput of jobs, sagas and workflows, compared with the baselines in interleaved rounds. */
import { treeCpuSeconds } from '../figures/cpu.ts'
import type { BenchReport, Figure, Measured } from '../figures/figure.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { BenchOptions } from '../harness/options.ts'
import { warmUp } from '../harness/warm-up.ts'
import { type ComparisonOptions, namesOf, profile, withComparison } from './comparison.ts'
import { sharedWorkloads, type Workload } from './job-load.ts'
import { soak } from './soak.ts'
import { handledBy, layouts, type System, sum, waitForDeletion, waitForHandlers } from './systems.ts'

/** The minimum ratios, by layout, workload and baseline. */
const floors: Readonly<Record<string, number>> = {
  'single job bullmq': 2,
  'single bulk graphile-worker': 1,
  'replicated job bullmq': 1.1,
  'replicated job pg-boss': 3,
  'replicated workflow dbos': 2.5,
  'replicated saga b9e0fc3f': 1.25,
  'replicated job b4058cae': 1,
  'replicated key b4058cae': 2.5,
  'replicated delay b4058cae': 2.5,
  'replicated no-queue b4058cae': 3.5,
  'replicated no-options b4058cae': 1.7,
  'replicated transaction b4058cae': 1.8,
}

interface Side {
  readonly system: System
  readonly workload: Workload
}

/** The rate counts until the last handler has returned. The CPU time also includes the deletion of the jobs. */
async function round({ system, workload }: Side, produceSeconds: number): Promise<Totals> {
  const before = await handledBy(system)
  const [cpuBefore, startMs] = [treeCpuSeconds(system.pids), performance.now()]
  const runs = sum(await system.processes.callAll('produce', { workload, seconds: produceSeconds }))
  if (workload !== 'workflow' && workload !== 'saga') await waitForHandlers(system, before + runs)
  const seconds = (performance.now() - startMs) / 1_000
  await waitForDeletion(system)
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

export function benchJobs(options: ComparisonOptions): Promise<Partial<BenchReport>> {
  const { layout, workloads, seconds, progress } = options
  return withComparison(options, 'throughput', async ({ synod, peers }) => {
    const figures: Figure[] = []
    const selected = namesOf(sharedWorkloads).filter(workload => workloads.includes(workload))
    for (const workload of selected) {
      const what = `${sharedWorkloads[workload]}, ${layouts[layout].title}`
      progress(what)
      const others = peers.filter(peer => peer.workloads.includes(workload))
      const sides = [synod, ...others.map(peer => peer.system)].map(system => ({ system, workload }))
      const [ours, ...theirs] = (await measure(sides, options)) as [Measured, ...Measured[]]
      if (others.length === 0) figures.push({ what, ours })
      for (const [at, { id, system }] of others.entries()) {
        const ratio = floors[`${layout} ${workload} ${id}`]
        const peer = { name: system.name, ...(theirs[at] as Measured) }
        figures.push({ what, ours, peer, ...(ratio !== undefined && { floor: { ratio } }) })
      }
    }
    if (options.profile !== undefined) {
      for (const workload of selected) {
        const run = (): Promise<Totals> => round({ system: synod, workload }, seconds)
        await profile(synod, options.profile, `${layout}-${workload}`, run)
      }
    }
    if (!workloads.includes('soak')) return { figures }
    const soaked = await soak(synod, layouts[layout], options)
    return { ...soaked, figures: [...figures, ...soaked.figures] }
  })
}
