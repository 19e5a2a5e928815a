/** `pnpm bench workflows`: the throughput of jobs, sagas and workflows, and the cost of a long queue and of a long history. */
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import type { BenchReport } from '../figures/figure.ts'
import { atExit } from '../harness/cleanup.ts'
import type { BenchOptions } from '../harness/options.ts'
import { benchBacklog } from './backlog.ts'
import { sharedWorkloads, variants } from './job-load.ts'
import { benchJobs, layouts } from './jobs.ts'
import { benchSteps } from './steps.ts'
import { baselines } from './systems.ts'

export const workflowParts: readonly string[] = [...Object.keys(layouts), 'backlog', 'steps']
export const workflowWorkloads: readonly string[] = [
  ...Object.keys({ ...sharedWorkloads, ...variants }),
  'soak',
]
export const workflowSystems: readonly string[] = Object.keys(baselines)
export const workflowDefaults = { seconds: 8, waiting: 1_000_000, steps: 10_000 } as const

export async function benchWorkflows(given: BenchOptions): Promise<BenchReport> {
  const checkout = given.against === undefined ? undefined : await checkOut(given.against)
  if (checkout !== undefined) atExit(() => removeFolder(checkout))
  const options = { ...workflowDefaults, ...given, checkout }
  const results: Partial<BenchReport>[] = []
  for (const part of given.parts ?? (given.workloads === undefined ? workflowParts : Object.keys(layouts))) {
    options.progress(`workflows: ${part}`)
    if (part === 'backlog') results.push(await benchBacklog(options))
    else if (part === 'steps') results.push(await benchSteps(options))
    else results.push(await benchJobs(part as keyof typeof layouts, options))
  }
  return {
    bench: 'workflows',
    title: 'jobs, sagas and workflows',
    figures: results.flatMap(one => one.figures ?? []),
    values: results.flatMap(one => one.values ?? []),
    notes: [...new Set(results.flatMap(one => one.notes ?? []))],
  }
}
