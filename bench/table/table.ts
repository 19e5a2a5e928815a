/** `pnpm bench table`: the same table of issues on Synod and on its baselines, in interleaved rounds. */
import { setTimeout as sleep } from 'node:timers/promises'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import { treeCpuSeconds } from '../figures/cpu.ts'
import { type BenchReport, count, type Figure, type Measured } from '../figures/figure.ts'
import { meanOf } from '../figures/mean.ts'
import type { Value } from '../figures/value.ts'
import { atExit } from '../harness/cleanup.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { BenchOptions } from '../harness/options.ts'
import { warmUp } from '../harness/warm-up.ts'
import { findPostgres, missingPostgres } from '../peers/postgres.ts'
import { heapMb, type Setup, type System, startPostgresTable, startSqlite, startSynod } from './systems.ts'
import { tableWorkloads, type WorkloadName } from './workloads.ts'

export const tableDefaults = { rows: 300_000, seconds: 4 } as const
export const tableParts = ['single', 'replicated'] as const
export const tableSystems = ['synod', 'sqlite', 'postgres'] as const
const againstTarget = 0.95
/** A system has settled when it uses less than this share of a core. */
const settled = { coreShare: 0.25, intervalMs: 200, maxIntervals: 25, maxIntervalsAfterLoading: 300 }

type Start = (setup: Setup) => Promise<System>
type Side = System & { readonly id: string }
type Sample = Measured & Readonly<Record<'done' | 'cpuSeconds' | 'stallMs', number>>
type Result = Side & { readonly samples: Sample[]; readonly isUnsteady: boolean }
type Findings = { readonly figures: Figure[]; readonly values: Value[]; readonly notes: string[] }

export async function benchTable(options: BenchOptions): Promise<BenchReport> {
  const { rows = tableDefaults.rows, parts = tableParts, progress } = options
  const hasFunctionIndexes = options.functionIndexes === true
  const findings: Findings = { figures: [], values: [], notes: [] }
  const workloads = (Object.keys(tableWorkloads) as WorkloadName[]).filter(
    name => options.workloads?.includes(name) ?? true,
  )
  const starts = await selectSystems(options, findings.notes)
  for (const part of tableParts.filter(one => parts.includes(one))) {
    progress(`table: loading ${count(rows)} rows`)
    const setup = { rows, hasFunctionIndexes, processes: part === 'single' ? 1 : 3 }
    const selected = [...starts].filter(([id]) => part === 'single' || id !== 'sqlite')
    const sides = await Promise.all(selected.map(async ([id, start]) => ({ id, ...(await start(setup)) })))
    for (const side of sides) await settle(side, settled.maxIntervalsAfterLoading)
    const hasTargets = part === 'single' && rows === tableDefaults.rows && !hasFunctionIndexes
    for (const workload of workloads) {
      const { title, target } = tableWorkloads[workload]
      const what = `${part === 'single' ? '1 process' : '3 processes'}: ${title}`
      progress(`table: ${what}`)
      const targets = { against: againstTarget, ...(hasTargets && { postgres: target }) }
      compare(what, await measure(sides, workload, options), targets, findings)
    }
    for (const side of sides) await side.stop()
  }
  const title = `${count(rows)} issues, ${hasFunctionIndexes ? 'function' : 'field'} indexes, ${heapMb} MB heap; results checked`
  return { bench: 'table', title, ...findings }
}

/** Synod always runs, and comes first. */
async function selectSystems(
  { systems, against, progress }: BenchOptions,
  notes: string[],
): Promise<Map<string, Start>> {
  const isSelected = (id: string): boolean => systems?.includes(id) ?? against === undefined
  const starts = new Map<string, Start>([['synod', startSynod]])
  if (isSelected('postgres')) {
    if (findPostgres() === undefined) notes.push(missingPostgres)
    else starts.set('postgres', startPostgresTable)
  }
  if (isSelected('sqlite')) starts.set('sqlite', startSqlite)
  if (against === undefined) return starts
  progress(`building ${against}`)
  const checkout = await checkOut(against)
  atExit(() => removeFolder(checkout))
  return starts.set('against', setup => startSynod(setup, `Synod ${against}`, checkout))
}

async function measure(
  sides: readonly Side[],
  workload: WorkloadName,
  options: BenchOptions,
): Promise<Result[]> {
  const unsteady = await warmUp(
    sides,
    options.warmUp,
    async (side, seconds) => (await sample(side, workload, seconds)).rate,
  )
  const results = sides.map((side): Result => ({ ...side, samples: [], isUnsteady: unsteady.has(side) }))
  await interleaveRounds(results, options.seconds, async (side, roundSeconds) => {
    side.samples.push(await sample(side, workload, roundSeconds))
  })
  for (const { callers } of sides) await callers.callAll('verify')
  return results
}

async function sample(system: System, workload: WorkloadName, seconds: number): Promise<Sample> {
  const { length } = system.callers.pids
  const cpuBefore = treeCpuSeconds(system.pids)
  const shares = Array.from({ length }, (_, at) =>
    Math.ceil((tableWorkloads[workload].callers - at) / length),
  )
  const rounds = await Promise.all(
    shares.flatMap((callers, at) =>
      callers > 0 ? [system.callers.call(at, 'round', { workload, callers, seconds })] : [],
    ),
  )
  await settle(system, settled.maxIntervals)
  return {
    ...meanOf(rounds),
    rate: sum(rounds.map(({ rate }) => rate)),
    done: sum(rounds.map(({ done }) => done)),
    stallMs: Math.max(...rounds.map(({ stallMs }) => stallMs)),
    cpuSeconds: treeCpuSeconds(system.pids) - cpuBefore,
  }
}

/** Waits for background work such as a checkpoint, which counts as this system's CPU time and must not slow the next one. */
async function settle({ pids }: System, maxIntervals: number): Promise<void> {
  for (let interval = 0; interval < maxIntervals; interval++) {
    const before = treeCpuSeconds(pids)
    await sleep(settled.intervalMs)
    if (1_000 * (treeCpuSeconds(pids) - before) < settled.coreShare * settled.intervalMs) return
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}

function compare(
  what: string,
  results: readonly Result[],
  targets: Readonly<Record<string, number>>,
  { figures, values }: Findings,
): void {
  const measured = ({ samples, isUnsteady }: Result): Measured => ({
    ...meanOf(samples),
    roundRates: samples.map(({ rate }) => rate),
    isUnsteady,
    serverCpuUs:
      (1e6 * sum(samples.map(one => one.cpuSeconds))) / sum(samples.map(one => one.done)) || undefined,
  })
  const stallMs = ({ samples }: Result): number => Math.max(...samples.map(one => one.stallMs))
  const [synod, ...others] = results as [Result, ...Result[]]
  const [ours, first] = [measured(synod), others[0]]
  const peer = first && { name: first.name, value: stallMs(first) }
  values.push({ what: `${what}, longest stall`, ours: stallMs(synod), unit: 'ms', ...(peer && { peer }) })
  if (others.length === 0) figures.push({ what, ours })
  for (const other of others) {
    const ratio = targets[other.id]
    const floor = ratio === undefined ? {} : { floor: { ratio } }
    figures.push({ what, ours, peer: { name: other.name, ...measured(other) }, ...floor })
  }
}
