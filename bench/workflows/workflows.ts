/** `pnpm bench workflows`: throughput, the start latency of jobs, and the cost of a long queue and of a long history. */
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import type { BenchReport } from '../figures/figure.ts'
import { atExit } from '../harness/cleanup.ts'
import type { BenchOptions } from '../harness/options.ts'
import { benchBacklog } from './backlog.ts'
import { sharedWorkloads } from './job-load.ts'
import { benchJobs } from './jobs.ts'
import { benchLatency } from './latency.ts'
import { benchSteps } from './steps.ts'
import { baselines, type LayoutName, layouts } from './systems.ts'

const latencySuffix = '-latency'
const layoutParts = Object.keys(layouts).flatMap(layout => [layout, layout + latencySuffix])

export const workflowParts: readonly string[] = [...layoutParts, 'backlog', 'steps']
export const workflowWorkloads: readonly string[] = [...Object.keys(sharedWorkloads), 'soak']
export const workflowSystems: readonly string[] = Object.keys(baselines)
export const workflowDefaults = { seconds: 8, waiting: 1_000_000, steps: 10_000 } as const

export async function benchWorkflows(given: BenchOptions): Promise<BenchReport> {
  const checkout = given.against === undefined ? undefined : await checkOut(given.against)
  if (checkout !== undefined) atExit(() => removeFolder(checkout))
  const options = { ...workflowDefaults, workloads: Object.keys(sharedWorkloads), ...given, checkout }
  const results: Partial<BenchReport>[] = []
  for (const part of given.parts ?? (given.workloads === undefined ? workflowParts : layoutParts)) {
    options.progress(`workflows: ${part}`)
    if (part === 'backlog') results.push(await benchBacklog(options))
    else if (part === 'steps') results.push(await benchSteps(options))
    else {
      const bench = part.endsWith(latencySuffix) ? benchLatency : benchJobs
      results.push(await bench({ ...options, layout: part.replace(latencySuffix, '') as LayoutName }))
    }
  }
  return {
    bench: 'workflows',
    title: 'jobs, sagas and workflows',
    figures: results.flatMap(one => one.figures ?? []),
    values: results.flatMap(one => one.values ?? []),
    notes: [...new Set(results.flatMap(one => one.notes ?? []))],
  }
}
