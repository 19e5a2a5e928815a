/** `pnpm bench actors`: the same counters on Synod and on other actor runtimes. Each responds only after a sync. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type BenchReport, count, type Figure } from '../figures/figure.ts'
import type { Value } from '../figures/value.ts'
import type { BenchOptions } from '../harness/options.ts'
import { residentBytes, stableResidentBytes } from '../harness/stable-memory.ts'
import { missingPackages } from '../peers/packages.ts'
import { restatePackages } from '../peers/restate.ts'
import { ServiceLoad } from '../service/load.ts'
import { failureNotes, figuresOf, measureRounds } from '../service/rounds.ts'
import { restateSystem, type Setup, type System, synodSystem } from '../service/systems.ts'
import { rivetSystem } from './rivet.ts'
import { workerdSystem } from './workerd.ts'
import { actorWorkloads, createActors, createReceivers } from './workloads.ts'

interface Runtime {
  readonly id: string
  /** Explains how to install it, unless it is installed. */
  missing?(): string | undefined
  start(setup: Setup): Promise<System>
  /** It runs on three nodes too, and its memory is measured. */
  readonly isReplicated?: true
}

const synod: Runtime = { id: 'synod', start: synodSystem, isReplicated: true }
const baselines: readonly Runtime[] = [
  {
    id: 'restate',
    missing: () => missingPackages('Restate', restatePackages),
    start: restateSystem,
    isReplicated: true,
  },
  {
    id: 'workerd',
    missing: () => missingPackages('workerd', ['workerd@1.20270101.1']),
    start: workerdSystem,
  },
  { id: 'rivet', missing: () => missingPackages('RivetKit', ['rivetkit@3.0.0']), start: rivetSystem },
]

const layouts = { single: { title: '1 node', processes: 1 }, replicated: { title: '3 nodes', processes: 3 } }

export const actorParts = Object.keys(layouts)
export const actorSystems = [synod, ...baselines].map(({ id }) => id)
export const actorWorkloadNames = [...Object.keys(actorWorkloads), 'memory']
/** `rows`: the actors of the rates. `actors`: those of the memory measurement. */
export const actorDefaults = { seconds: 8, rows: 10_000, actors: 100_000 } as const

/** As a multiple of Restate's memory. */
const memoryGoal = 0.8
const maxRestMs = 80_000
/** A message counts as received when its handler has run, which is shortly before its commit. */
const messageCommitMs = 1_000

interface Part {
  readonly title: string
  readonly setup: Setup
  /** Synod comes first. */
  readonly runtimes: readonly Runtime[]
}

type Findings = { readonly figures: Figure[]; readonly values: Value[]; readonly notes: string[] }

export async function benchActors(options: BenchOptions): Promise<BenchReport> {
  const { parts = actorParts, systems = actorSystems, workloads = actorWorkloadNames } = options
  const findings: Findings = { figures: [], values: [], notes: [] }
  const installed = [synod]
  for (const baseline of baselines.filter(({ id }) => systems.includes(id))) {
    const remedy = baseline.missing?.()
    if (remedy === undefined) installed.push(baseline)
    else findings.notes.push(remedy)
  }
  const replicated = installed.filter(({ isReplicated }) => isReplicated)
  for (const [name, { title, processes }] of Object.entries(layouts)) {
    if (!parts.includes(name)) continue
    const setup: Setup = { bench: 'actors', processes, hasIndexes: false }
    await compareRates(
      { title, setup, runtimes: processes === 1 ? installed : replicated },
      options,
      findings,
    )
    if (!workloads.includes('memory')) continue
    if (process.platform !== 'linux') findings.notes.push(`${title}: memory is measured only on Linux`)
    else findings.values.push(...(await compareMemory({ title, setup, runtimes: replicated }, options)))
  }
  const rows = count(options.rows ?? actorDefaults.rows)
  const title = `counters behind HTTP, ${rows} for add, read and message; every write synced; results checked`
  return { bench: 'actors', title, ...findings }
}

async function compareRates(part: Part, options: BenchOptions, { figures, notes }: Findings): Promise<void> {
  const { rows = actorDefaults.rows, progress } = options
  const selected = Object.entries(actorWorkloads).flatMap(([name, workload]) =>
    (options.workloads?.includes(name) ?? true) ? [workload] : [],
  )
  if (selected.length === 0) return
  const sides: { readonly id: string; readonly name: string; readonly load: ServiceLoad }[] = []
  try {
    for (const { id, start } of part.runtimes) {
      progress(`actors: starting ${id}`)
      const load = new ServiceLoad(await start(part.setup))
      sides.push({ id, name: load.system.name, load })
      if (selected.some(({ isHot }) => !isHot)) await load.sendAll(createActors(rows))
      if (selected.some(({ sendsMessages }) => sendsMessages)) await load.sendAll(createReceivers())
    }
    for (const { next, ...rest } of selected) {
      const what = `${part.title}: ${rest.title}`
      progress(`actors: ${what}`)
      const workload = { ...rest, next: () => next(rows) }
      const results = await measureRounds(
        sides.map(side => ({ ...side, workload })),
        options,
      )
      figures.push(...figuresOf(what, results, workload.otherTargets ?? {}))
      if (workload.sendsMessages) await sleep(messageCommitMs)
      for (const { load } of sides) await load.verify()
    }
    notes.push(...sides.flatMap(({ load }) => failureNotes(load)))
  } finally {
    for (const { load } of sides) await load.close().then(load.system.stop)
  }
}

async function compareMemory({ title, setup, runtimes }: Part, options: BenchOptions): Promise<Value[]> {
  const { actors = actorDefaults.actors, progress } = options
  const results: Memory[] = []
  for (const { id, start } of runtimes) {
    progress(`actors: ${title}: memory of ${id}`)
    results.push(await measureMemory(await start(setup), actors))
  }
  const [ours, other] = results as [Memory, Memory?]
  return (['peak', 'at rest'] as const).map(when => ({
    what: `${title}: RSS with ${count(actors)} actors, ${when}`,
    ours: ours[when],
    unit: 'MB',
    ...(other && {
      peer: { name: other.name, value: other[when] },
      goal: Math.round(memoryGoal * other[when]),
    }),
  }))
}

/** In megabytes, of all processes of a system. */
type Memory = { readonly name: string } & Readonly<Record<'peak' | 'at rest', number>>

/** Writes each actor once, and stops the system. */
async function measureMemory(system: System, actors: number): Promise<Memory> {
  const load = new ServiceLoad(system)
  const pids = [...system.pids, ...(system.serverPids ?? [])]
  const totalMb = (bytes: readonly number[]): number => bytes.reduce((total, one) => total + one, 0) / 1e6
  try {
    await load.sendAll(createActors(actors))
    const atRest = totalMb(await stableResidentBytes(pids, maxRestMs))
    const peak = totalMb(pids.map(pid => residentBytes(pid, 'VmHWM') ?? Number.NaN))
    await load.verify()
    return { name: system.name, peak, 'at rest': atRest }
  } finally {
    await load.close().then(system.stop)
  }
}
