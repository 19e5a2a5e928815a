/** `pnpm bench service`: the same HTTP service on Synod and on its baselines, in interleaved rounds. */
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/places.ts'
import { checkOut } from '../../test/releases/released.ts'
import type { BenchReport } from '../figures/figure.ts'
import { atExit } from '../leftovers.ts'
import type { BenchOptions } from '../options.ts'
import { missingPackages } from '../peers/packages.ts'
import { findPostgres, missingPostgres } from '../peers/postgres.ts'
import { restatePackages } from '../peers/restate.ts'
import { ServiceLoad, Totals } from './load.ts'
import {
  dbosPackages,
  dbosSystem,
  interactivePostgresSystem,
  postgresSystem,
  restateSystem,
  type System,
  synodSystem,
} from './systems.ts'
import { type Workload, workloads } from './workloads.ts'

export const serviceSeconds = 10
export const serviceWarmUpSeconds = 10
/** New processes need a longer warm-up than a new workload does. */
const firstWarmUpFactor = 3
const maxRoundSeconds = 2

interface Baseline {
  /** Explains how to install it, unless it is installed. */
  missing(): string | undefined
  start(): Promise<System>
}

const needsPostgres = (): string | undefined => (findPostgres() === undefined ? missingPostgres : undefined)
const baselines: Readonly<Record<string, Baseline>> = {
  postgres: { missing: needsPostgres, start: postgresSystem },
  'postgres-interactive': { missing: needsPostgres, start: interactivePostgresSystem },
  restate: { missing: () => missingPackages('Restate', restatePackages), start: restateSystem },
  dbos: { missing: () => missingPackages('DBOS', dbosPackages) ?? needsPostgres(), start: dbosSystem },
}
export const systemNames = ['synod', ...Object.keys(baselines)]

interface Side {
  readonly id: string
  readonly load: ServiceLoad
}
type Result = Side & { readonly totals: Totals }
type Comparison = Required<Pick<BenchReport, 'figures' | 'values' | 'notes'>>

export async function benchService(options: BenchOptions): Promise<BenchReport> {
  const { seconds, warmUp = serviceWarmUpSeconds, profile, progress } = options
  const { starts, notes } = await selectSystems(options)
  const sides: Side[] = []
  const comparisons: Comparison[] = []
  try {
    for (const [id, start] of starts) {
      progress(`service: starting ${id}`)
      sides.push({ id, load: new ServiceLoad(await start()) })
    }
    for (const { load } of sides) await load.createAccounts()
    for (const [name, workload] of Object.entries(workloads)) {
      if (options.workloads?.includes(name) === false) continue
      progress(`service: ${workload.title}`)
      await interleave(sides, workload, comparisons.length === 0 ? firstWarmUpFactor * warmUp : warmUp)
      comparisons.push(compare(workload, await interleave(sides, workload, seconds)))
      for (const { id, load } of sides) {
        if (profile !== undefined && !(id in baselines)) {
          mkdirSync(profile, { recursive: true })
          await load.system.profile(resolve(profile, `${id}-${name}`), () => load.round(workload, seconds))
        }
        await load.verify()
      }
    }
  } finally {
    for (const { load } of sides) {
      await load.close()
      await load.system.stop()
    }
  }
  return {
    bench: 'service',
    title: '3 web processes, 64 HTTP callers, 10,000 accounts; final balances checked',
    figures: comparisons.flatMap(one => one.figures),
    values: comparisons.flatMap(one => one.values),
    notes: [...comparisons.flatMap(one => one.notes), ...sides.flatMap(failureNotes), ...notes],
  }
}

/** Synod always runs, and comes first. */
async function selectSystems({
  systems,
  against,
  progress,
}: BenchOptions): Promise<{ starts: Map<string, Baseline['start']>; notes: string[] }> {
  const starts = new Map<string, Baseline['start']>([['synod', synodSystem]])
  const notes: string[] = []
  for (const [id, { missing, start }] of Object.entries(baselines)) {
    if (!(systems?.includes(id) ?? against === undefined)) continue
    const remedy = missing()
    if (remedy === undefined) starts.set(id, start)
    else notes.push(remedy)
  }
  if (against !== undefined) {
    progress(`building ${against}`)
    const checkout = await checkOut(against)
    atExit(() => removeFolder(checkout))
    starts.set('against', () => synodSystem(`Synod ${against}`, checkout))
  }
  return { starts, notes }
}

/** Each side runs for `seconds` in total. The first side rotates, so that none always has the same position. */
async function interleave(sides: readonly Side[], workload: Workload, seconds: number): Promise<Result[]> {
  const results = sides.map(side => ({ ...side, totals: new Totals() }))
  const rounds = Math.ceil(seconds / maxRoundSeconds)
  for (let round = 0; round < rounds; round++) {
    const first = round % results.length
    for (const { load, totals } of [...results.slice(first), ...results.slice(0, first)])
      await load.round(workload, seconds / rounds, totals)
  }
  return results
}

function compare({ title: what, target, maxP99Ratio }: Workload, results: readonly Result[]): Comparison {
  const [synod, ...others] = results as [Result, ...Result[]]
  const ours = synod.totals.measured()
  if (others.length === 0) return { figures: [{ what, ours }], values: [], notes: [] }
  const figures = others.map(({ id, load, totals }) => ({
    what,
    ours,
    peer: { name: load.system.name, ...totals.measured() },
    ...(id === 'postgres' && { floor: { ratio: target } }),
  }))
  const values = figures.flatMap(({ floor, peer: { name, p99Ms = 0 } }) => {
    if (floor === undefined || maxP99Ratio === undefined) return []
    const goal = Math.round(maxP99Ratio * p99Ms)
    return [
      {
        what: `${what}, p99`,
        ours: ours.p99Ms ?? 0,
        unit: 'ms' as const,
        peer: { name, value: p99Ms },
        goal,
      },
    ]
  })
  const ranges = others.map(({ load, totals }) => {
    const ratios = totals.rates.map((rate, round) => (synod.totals.rates[round] as number) / rate)
    return `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)} × ${load.system.name}`
  })
  return { figures, values, notes: [`${what}, range of the rounds: ${ranges.join('; ')}`] }
}

function failureNotes({ load: { system, failures } }: Side): string[] {
  const { rejected, unknown, last } = failures
  if (rejected + unknown === 0) return []
  return [
    `${system.name}, including warm-ups: ${rejected} rejected, ${unknown} with unknown outcome; last: ${last}`,
  ]
}
