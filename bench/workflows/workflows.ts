/** `pnpm bench workflows`: the throughput of a queue, and the cost of a long queue and of a long history. */
import type { BenchReport } from '../figures/figure.ts'
import type { BenchOptions } from '../harness/options.ts'
import { benchBacklog } from './backlog.ts'
import { benchJobs } from './jobs.ts'
import { benchSteps } from './steps.ts'

const parts = { jobs: benchJobs, backlog: benchBacklog, steps: benchSteps }
export const workflowParts: readonly string[] = Object.keys(parts)
export const workflowDefaults = { seconds: 20, warmUp: 30, waiting: 1_000_000, steps: 10_000 } as const

export async function benchWorkflows(options: BenchOptions): Promise<BenchReport> {
  const results: Partial<BenchReport>[] = []
  for (const [name, measure] of Object.entries(parts)) {
    if (options.parts?.includes(name) === false) continue
    options.progress(`workflows: ${name}`)
    results.push(await measure({ ...workflowDefaults, ...options }))
  }
  return {
    bench: 'workflows',
    title: 'queues and workflows on 3 library processes',
    figures: results.flatMap(one => one.figures ?? []),
    values: results.flatMap(one => one.values ?? []),
    notes: results.flatMap(one => one.notes ?? []),
  }
}
