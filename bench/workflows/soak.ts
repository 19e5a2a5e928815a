/** Single jobs with the default retention at the full rate, and the memory of each process over time. */
import { type BenchReport, count } from '../figures/figure.ts'
import { meetsGoal, percentile, type Value } from '../figures/value.ts'
import type { BenchOptions } from '../harness/options.ts'
import { handledBy, type Layout, type SynodSystem, sum, waitForHandlers } from './systems.ts'

const sampleCount = 15
const sliceSeconds = 1
const maxGrowth = 1.1

/** Compares the medians of the last two thirds. In the first, code is compiled and caches fill. */
export function heapGrowth(what: string, samplesMb: readonly number[]): Value {
  const third = Math.floor(samplesMb.length / 3)
  const before = percentile(samplesMb.slice(-2 * third, -third), 0.5)
  const ours = percentile(samplesMb.slice(-third), 0.5)
  return {
    what,
    ours,
    unit: 'MB',
    peer: { name: 'the middle third', value: before },
    goal: Math.ceil(maxGrowth * before),
  }
}

export async function soak(
  system: SynodSystem,
  { title, count: members }: Layout,
  { seconds, progress }: BenchOptions,
): Promise<Required<Pick<BenchReport, 'figures' | 'values' | 'notes'>>> {
  const samples: { readonly rate: number; readonly memory: readonly NodeJS.MemoryUsage[] }[] = []
  const first = await handledBy(system)
  const startMs = performance.now()
  let enqueued = first
  for (let sample = 1; sample <= sampleCount; sample++) {
    progress(`soak, ${title}: sample ${sample} of ${sampleCount}`)
    const [before, fromMs] = [await handledBy(system), performance.now()]
    do {
      const load = { workload: 'soak', seconds: Math.min(sliceSeconds, seconds / sampleCount) } as const
      const earlier = enqueued
      enqueued += sum(await system.processes.callAll('produce', load))
      // The workers stay busy, but never fall behind by more than two slices.
      await waitForHandlers(system, earlier)
    } while (performance.now() < startMs + (seconds * 1_000 * sample) / sampleCount)
    const rate = (((await handledBy(system)) - before) * 1_000) / (performance.now() - fromMs)
    samples.push({
      rate,
      memory: (await Promise.all(system.groups.map(group => group.callAll('memory')))).flat(),
    })
  }
  await waitForHandlers(system, enqueued)
  const rate = ((enqueued - first) * 1_000) / (performance.now() - startMs)
  const notes = [`soak, ${title}, jobs/s: ${samples.map(one => count(one.rate)).join(' ')}`]
  const values = system.pids.map((_, at) => {
    const name = at < members ? `member ${at + 1}` : `client ${at - members + 1}`
    const series = (field: 'heapUsed' | 'rss'): number[] =>
      samples.map(({ memory }) => (memory[at]?.[field] as number) / 1e6)
    const heap = heapGrowth(`heap of ${name} in the last third, ${title}`, series('heapUsed'))
    notes.push(
      `${name}, heap in MB: ${series('heapUsed').map(count).join(' ')} (${meetsGoal(heap) ? 'flat' : 'growing'})`,
      `${name}, RSS in MB: ${series('rss').map(count).join(' ')}`,
    )
    return heap
  })
  return { figures: [{ what: `soak of ${seconds} s, ${title}`, ours: { rate } }], values, notes }
}
