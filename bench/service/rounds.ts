/** Measures a workload on several HTTP services in interleaved rounds, and compares their rates. */
import type { Figure, Measured } from '../figures/figure.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { BenchOptions } from '../harness/options.ts'
import { warmUp } from '../harness/warm-up.ts'
import { type ServiceLoad, Totals } from './load.ts'
import type { Workload } from './workloads.ts'

export interface Contender {
  readonly id: string
  readonly name: string
  readonly load: ServiceLoad
  readonly workload: Workload
}

export type Result = Contender & { readonly measured: Measured }

export async function measureRounds(
  contenders: readonly Contender[],
  options: BenchOptions,
): Promise<Result[]> {
  const unsteady = await warmUp(contenders, options.warmUp, async ({ load, workload }, seconds) => {
    const totals = new Totals()
    await load.round(workload, seconds, totals)
    return totals.measured().rate
  })
  const sides = await interleaveRounds(
    contenders.map(contender => ({ contender, totals: new Totals() })),
    options.seconds,
    ({ contender: { load, workload }, totals }, seconds) => load.round(workload, seconds, totals),
  )
  return sides.map(({ contender, totals }) => ({
    ...contender,
    measured: { ...totals.measured(), isUnsteady: unsteady.has(contender) },
  }))
}

/** The first result is Synod's. `targets`: the minimum ratios, by the ID of the baseline. */
export function figuresOf(
  what: string,
  results: readonly Result[],
  targets: Readonly<Record<string, number | undefined>>,
): Figure[] {
  const [{ measured: ours }, ...others] = results as [Result, ...Result[]]
  if (others.length === 0) return [{ what, ours }]
  return others.map(({ id, name, measured }) => {
    const ratio = targets[id]
    return { what, ours, peer: { name, ...measured }, ...(ratio !== undefined && { floor: { ratio } }) }
  })
}

export function failureNotes({ system, failures }: ServiceLoad): string[] {
  const { rejected, unknown, last } = failures
  if (rejected + unknown === 0) return []
  return [
    `${system.name}, including warm-ups: ${rejected} rejected, ${unknown} with unknown outcome; last: ${last}`,
  ]
}
