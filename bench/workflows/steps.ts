/** The duration of a late step of a workflow, compared with step 10. */
import { count } from '../figures/figure.ts'
import { latencyRatio, percentile, type Value } from '../figures/value.ts'
import { withMembers } from './systems.ts'

/** Steps 6 to 15 */
const shortRun = { steps: 15, last: 10 }
const samples = 300

/** The long run warms up the processes. The short runs follow its measured steps at once, from the same member. */
export function benchSteps({ steps }: { readonly steps: number }): Promise<{ values: Value[] }> {
  return withMembers({}, async members => {
    const late = await members.call(0, 'stepTimesMs', { steps: steps + samples, last: samples })
    const early: number[] = []
    while (early.length < samples) early.push(...(await members.call(0, 'stepTimesMs', shortRun)))
    const baseline = { name: 'step 10', ms: percentile(early, 0.5) }
    return { values: [latencyRatio(`step ${count(steps)}, p50`, percentile(late, 0.5), baseline, 1.5)] }
  })
}
