/** The time from the start of a job to the call of its handler at a low rate, compared in interleaved rounds. */
import type { BenchReport } from '../figures/figure.ts'
import { latencyRatio, percentile, type Value } from '../figures/value.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import { type ComparisonOptions, namesOf, profile, withComparison } from './comparison.ts'
import { singleJobWorkloads, type Workload } from './job-load.ts'
import { handledBy, layouts, type System, sum, waitForDeletion, waitForHandlers } from './systems.ts'

/** The jobs per second of all processes. */
const rate = 100
/** Fixed, because a fixed rate cannot show when a system is steady. */
export const warmUpSeconds = 8

/** The maximum ratios of the medians, by layout and baseline. */
const goals: Readonly<Record<string, number>> = { 'replicated b4058cae': 0.6 }

/** Resolves to the start latency of each job. */
export async function sampleLatenciesMs(
  system: System,
  workload: Workload,
  seconds: number,
): Promise<number[]> {
  const before = await handledBy(system)
  const jobs = sum(await system.processes.callAll('produce', { workload, seconds, rate }))
  await waitForHandlers(system, before + jobs)
  return (await system.processes.callAll('takeLatenciesMs')).flat()
}

async function measure(
  systems: readonly System[],
  workload: Workload,
  seconds: number,
): Promise<(readonly number[])[]> {
  const sides = systems.map(system => ({ system, latenciesMs: [] as number[] }))
  await interleaveRounds(sides, seconds, async ({ system, latenciesMs }, roundSeconds) => {
    latenciesMs.push(...(await sampleLatenciesMs(system, workload, roundSeconds)))
    // Otherwise the deletion would slow the round of the next system.
    await waitForDeletion(system)
  })
  return sides.map(side => side.latenciesMs)
}

export async function benchLatency(options: ComparisonOptions): Promise<Partial<BenchReport>> {
  const { layout, seconds, warmUp = warmUpSeconds, progress } = options
  const workloads = namesOf(singleJobWorkloads).filter(workload => options.workloads.includes(workload))
  if (workloads.length === 0) return {}
  return withComparison({ ...options, workloads }, 'latency', async ({ synod, peers }) => {
    const values: Value[] = []
    for (const workload of workloads) {
      const title = `start of ${singleJobWorkloads[workload]} at ${rate}/s, ${layouts[layout].title}`
      progress(title)
      const others = peers.filter(peer => peer.workloads.includes(workload))
      const systems = [synod, ...others.map(peer => peer.system)]
      await measure(systems, workload, warmUp)
      const [ours = [], ...theirs] = await measure(systems, workload, seconds)
      for (const share of [0.5, 0.99]) {
        const [what, ms] = [`${title}, p${100 * share}`, percentile(ours, share)]
        if (others.length === 0) values.push({ what, ours: ms * 1_000, unit: 'µs' })
        for (const [at, { id, system }] of others.entries()) {
          const baseline = { name: system.name, ms: percentile(theirs[at] ?? [], share) }
          values.push(latencyRatio(what, ms, baseline, share === 0.5 ? goals[`${layout} ${id}`] : undefined))
        }
      }
      if (options.profile !== undefined) {
        const prefix = `${layout}-latency-${workload}`
        await profile(synod, options.profile, prefix, () => measure([synod], workload, seconds))
      }
    }
    return { values }
  })
}
