/** The start latency of a job while many wait in another queue. */
import { count } from '../figures/figure.ts'
import { latencyRatio, percentile, type Value } from '../figures/value.ts'
import type { BenchOptions } from '../harness/options.ts'
import { processCount } from '../harness/processes.ts'
import { sampleLatenciesMs, warmUpSeconds } from './latency.ts'
import { withMembers } from './systems.ts'

const heapMb = 256

/** The baseline runs first, so that background work for the backlog cannot slow it too. */
export function benchBacklog({
  waiting,
  seconds,
  warmUp = warmUpSeconds,
}: BenchOptions & { readonly waiting: number }): Promise<{ values: Value[] }> {
  return withMembers({ heapMb }, async members => {
    const system = { name: 'Synod', processes: members, pids: members.pids }
    const measure = async (): Promise<number[]> => {
      await sampleLatenciesMs(system, 'job', warmUp)
      return sampleLatenciesMs(system, 'job', seconds)
    }
    const baseline = await measure()
    const startMs = performance.now()
    await members.callAll('fillBacklog', waiting / processCount)
    const loadSeconds = (performance.now() - startMs) / 1_000
    const latencies = await measure()
    const compare = (share: number, maxRatio?: number): Value =>
      latencyRatio(
        `start behind ${count(waiting)} jobs, p${100 * share}`,
        percentile(latencies, share),
        { name: 'no waiting jobs', ms: percentile(baseline, share) },
        maxRatio,
      )
    const peakRssBytes = Math.max(...(await members.callAll('peakRssBytes')))
    const values: Value[] = [
      compare(0.5, 2),
      compare(0.99),
      { what: 'enqueueing the jobs', ours: loadSeconds, unit: 's' },
      { what: `peak RSS with a ${heapMb} MB heap`, ours: peakRssBytes / 1e6, unit: 'MB' },
    ]
    return { values }
  })
}
