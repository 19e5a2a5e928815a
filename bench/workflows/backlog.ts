/** The start delay of a job while many wait in another queue. */
import { count } from '../figures/figure.ts'
import { latencyRatio, percentile, type Value } from '../figures/value.ts'
import type { BenchOptions } from '../harness/options.ts'
import { type Processes, processCount } from '../harness/processes.ts'
import type { Member } from './member.ts'
import { withMembers } from './systems.ts'

const heapMb = 256
const warmUpSeconds = 8

/** The baseline runs first, so that background work for the backlog cannot slow it too. */
export function benchBacklog({
  waiting,
  seconds,
  warmUp = warmUpSeconds,
}: BenchOptions & { readonly waiting: number }): Promise<{ values: Value[] }> {
  return withMembers({ heapMb }, async members => {
    const measure = (): Promise<number[]> => probe(members, warmUp).then(() => probe(members, seconds))
    const baseline = await measure()
    const startMs = performance.now()
    await members.callAll('fillBacklog', waiting / processCount)
    const loadSeconds = (performance.now() - startMs) / 1_000
    const delays = await measure()
    const compare = (share: number, maxRatio?: number): Value =>
      latencyRatio(
        `start behind ${count(waiting)} jobs, p${100 * share}`,
        percentile(delays, share),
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

/** One job at a time, from each member in turn. */
async function probe(members: Processes<Member>, seconds: number): Promise<number[]> {
  const delays: number[] = []
  const untilMs = performance.now() + seconds * 1_000
  while (performance.now() < untilMs) delays.push(await members.call(delays.length, 'startDelayMs'))
  return delays
}
