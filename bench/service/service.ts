/** `pnpm bench service`: the same HTTP service on Synod and on its baselines, in interleaved rounds. */

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import { withSlowdown } from '../../test/runner/slowdown.ts'
import { type BenchReport, count } from '../figures/figure.ts'
import { atExit } from '../harness/cleanup.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { DelayedNetwork } from '../harness/network.ts'
import type { BenchOptions } from '../harness/options.ts'
import { missingPackages } from '../peers/packages.ts'
import { findPostgres, missingPostgres } from '../peers/postgres.ts'
import { restatePackages } from '../peers/restate.ts'
import { compareAtRate, residentMemory } from './fixed-rate.ts'
import { MixedTotals, ServiceLoad } from './load.ts'
import { type Contender, failureNotes, figuresOf, measureRounds, type Result } from './rounds.ts'
import {
  connectSystem,
  dbosPackages,
  dbosSystem,
  interactivePostgresSystem,
  postgresSystem,
  restateSystem,
  type Setup,
  type System,
  synodSystem,
} from './systems.ts'
import { type Workload, workloads } from './workloads.ts'
import { prepareZones, zoneDelays } from './zones.ts'

export const serviceSeconds = 10
/** A fixed rate cannot show when the processes are warm. */
const fixedRateWarmUpSeconds = 30
const idleSettleMs = 30_000
/** Linux reports CPU time in units of 10 ms, so an idle system needs a longer measurement. */
const idleFactor = 3

interface Baseline {
  /** Explains how to install it, unless it is installed. */
  missing(): string | undefined
  start(setup: Setup): Promise<System>
  /** Whether it implements the query workloads. */
  readonly hasQueries?: true
}

const needsPostgres = (): string | undefined => (findPostgres() === undefined ? missingPostgres : undefined)
const baselines: Readonly<Record<string, Baseline>> = {
  connect: { missing: () => undefined, start: connectSystem, hasQueries: true },
  postgres: { missing: needsPostgres, start: postgresSystem, hasQueries: true },
  'postgres-interactive': { missing: needsPostgres, start: interactivePostgresSystem },
  restate: { missing: () => missingPackages('Restate', restatePackages), start: restateSystem },
  dbos: { missing: () => missingPackages('DBOS', dbosPackages) ?? needsPostgres(), start: dbosSystem },
}
export const systemNames = ['synod', ...Object.keys(baselines)]

interface Side {
  readonly id: string
  readonly load: ServiceLoad
  readonly network?: DelayedNetwork | undefined
}
type Comparison = Required<Pick<BenchReport, 'figures' | 'values' | 'notes'>>

export function benchService(options: BenchOptions): Promise<BenchReport> {
  const { fsyncDelayMs } = options.zones ? zoneDelays : options
  return withSlowdown({ fsyncDelayMs }, async env => {
    const { LD_PRELOAD = '' } = process.env
    // The web processes and the database servers inherit it.
    Object.assign(process.env, env)
    try {
      return await compareSystems(options)
    } finally {
      Object.assign(process.env, { LD_PRELOAD })
    }
  })
}

async function compareSystems(options: BenchOptions): Promise<BenchReport> {
  const { rate, progress } = options
  const { starts, notes } = await selectSystems(options)
  const hasIndexes =
    rate === undefined && selectWorkloads(options).some(([, one]) => one.isQuery ?? one.writesIndexedType)
  const zones = options.zones && (await prepareZones())
  const sides: Side[] = []
  let comparisons: Comparison[]
  try {
    for (const [id, start] of starts) {
      progress(`service: starting ${id}`)
      const network = zones?.createNetwork()
      sides.push({
        id,
        network,
        load: new ServiceLoad(await start({ bench: 'service', processes: 3, hasIndexes, network })),
      })
    }
    for (const { load } of sides) await load.createAccounts()
    comparisons =
      rate === undefined ? await runWorkloads(sides, options) : [await runAtRate(sides, rate, options)]
    comparisons.push({ figures: [], values: residentMemory((sides[0] as Side).load.system), notes: [] })
  } finally {
    for (const { load, network } of sides) {
      await load.close()
      await load.system.stop()
      const delaysUs = await network?.close()
      if (delaysUs === undefined) continue
      const delays = delaysUs.map(us => `${count(us)} µs`).join(', ')
      notes.push(`${load.system.name}, median added to a round trip during the run, by relay: ${delays}`)
    }
  }
  return {
    bench: 'service',
    title: titleOf(options),
    figures: comparisons.flatMap(one => one.figures),
    values: [...comparisons.flatMap(one => one.values), ...(zones?.values ?? [])],
    notes: [
      ...comparisons.flatMap(one => one.notes),
      ...sides.flatMap(({ load }) => failureNotes(load)),
      ...notes,
    ],
  }
}

function titleOf({ rate, fsyncDelayMs, zones }: BenchOptions): string {
  const parts = [
    '3 web processes',
    rate === undefined ? '64 HTTP callers' : `${rate} calls/s`,
    '10,000 accounts',
  ]
  if (fsyncDelayMs !== undefined) parts.push(`${fsyncDelayMs} ms added to each fsync`)
  if (zones)
    parts.push(
      `between zones (${zoneDelays.roundTripMs} ms added to each round trip, ${zoneDelays.fsyncDelayMs} ms to each fsync)`,
    )
  return `${parts.join(', ')}; final balances checked`
}

function selectWorkloads({ workloads: names }: BenchOptions): [name: string, workload: Workload][] {
  return Object.entries(workloads).filter(([name]) => names?.includes(name) ?? true)
}

async function runWorkloads(sides: readonly Side[], options: BenchOptions): Promise<Comparison[]> {
  const { seconds, fsyncDelayMs, zones, progress } = options
  const comparisons: Comparison[] = []
  const selected = selectWorkloads(options)
  const firstQuery = selected.find(([, { isQuery }]) => isQuery)?.[1]
  for (const [name, workload] of selected) {
    if (workload === firstQuery) {
      progress('service: inserting the rows')
      await Promise.all(sidesOf(sides, workload).map(({ load }) => load.createItems()))
    }
    progress(`service: ${workload.title}`)
    await Promise.all(sidesOf(sides, workload).map(({ load }) => load.prepare(workload)))
    const results = await measureRounds(contendersOf(sides, workload), options)
    const target = fsyncDelayMs === undefined ? workload.target : workload.slowDiskTarget
    const targets = {
      ...workload.otherTargets,
      ...(zones ? workload.zonesTargets : { postgres: target }),
    }
    comparisons.push(compare(workload, targets, results))
    await profileAndVerify(sidesOf(sides, workload), name, options, load => load.round(workload, seconds))
  }
  if (options.workloads?.includes('idle') ?? true) comparisons.push(await measureIdle(sides, options))
  return comparisons
}

/** All systems are idle during the same period. The first part of it lets their checkpoints and compilers finish. */
async function measureIdle(sides: readonly Side[], { seconds, progress }: BenchOptions): Promise<Comparison> {
  progress('service: idle')
  await sleep(idleSettleMs)
  const before = sides.map(({ load }) => load.system.cpuSeconds())
  await sleep(idleFactor * seconds * 1_000)
  const [ours, ...peers] = sides.map(({ load: { system } }, at) => ({
    name: system.name,
    value: (1_000 * (system.cpuSeconds() - (before[at] as number))) / (idleFactor * seconds),
  }))
  const value = { what: 'idle, CPU time per second', ours: ours?.value as number, unit: 'ms' } as const
  return {
    figures: [],
    values: peers.length === 0 ? [value] : peers.map(peer => ({ ...value, peer })),
    notes: [],
  }
}

function sidesOf(
  sides: readonly Side[],
  { isSynodOnly, isQuery, baselines: only }: Workload,
): readonly Side[] {
  if (only !== undefined) return sides.filter(({ id }) => id === 'synod' || only.includes(id))
  if (isQuery) return sides.filter(({ id }) => !(id in baselines) || baselines[id]?.hasQueries)
  return isSynodOnly ? sides.filter(({ id }) => !(id in baselines)) : sides
}

function contendersOf(sides: readonly Side[], workload: Workload): Contender[] {
  const contenders = sidesOf(sides, workload).map(({ id, load }) => ({
    id,
    name: load.system.name,
    load,
    workload,
  }))
  const { reference: id } = workload
  if (id === undefined) return contenders
  const { load } = sides[0] as Side
  const name = `${load.system.name}, ${id}`
  return contenders.toSpliced(1, 0, { id, name, load, workload: workloads[id] as Workload })
}

async function runAtRate(sides: readonly Side[], rate: number, options: BenchOptions): Promise<Comparison> {
  const { seconds, warmUp = fixedRateWarmUpSeconds, fsyncDelayMs, progress } = options
  progress(`service: ${rate} calls/s`)
  const fresh = () => sides.map(side => ({ ...side, system: side.load.system, totals: new MixedTotals() }))
  const round = ({ load, totals }: Side & { totals: MixedTotals }, roundSeconds: number): Promise<void> =>
    load.roundAtRate(rate, roundSeconds, totals)
  await interleaveRounds(fresh(), warmUp, round)
  const values = compareAtRate(await interleaveRounds(fresh(), seconds, round), fsyncDelayMs !== undefined)
  await profileAndVerify(sides, 'rate', options, load => load.roundAtRate(rate, seconds, new MixedTotals()))
  return {
    figures: [],
    values: options.zones ? values.map(({ goal: _, ...value }) => value) : values,
    notes: [],
  }
}

async function profileAndVerify(
  sides: readonly Side[],
  name: string,
  { profile }: BenchOptions,
  round: (load: ServiceLoad) => Promise<void>,
): Promise<void> {
  for (const { id, load } of sides) {
    if (profile !== undefined && !(id in baselines)) {
      mkdirSync(profile, { recursive: true })
      await load.system.profile(resolve(profile, `${id}-${name}`), () => round(load))
    }
    await load.verify()
  }
}

/** Synod always runs, and comes first. */
async function selectSystems({
  systems,
  against,
  zones,
  progress,
}: BenchOptions): Promise<{ starts: Map<string, Baseline['start']>; notes: string[] }> {
  const starts = new Map<string, Baseline['start']>([['synod', synodSystem]])
  const notes: string[] = []
  for (const [id, { missing, start }] of Object.entries(baselines)) {
    if (!(systems?.includes(id) ?? against === undefined)) continue
    const remedy =
      zones && id === 'restate'
        ? 'Restate was not measured: --zones cannot delay the links between its nodes'
        : missing()
    if (remedy === undefined) starts.set(id, start)
    else notes.push(remedy)
  }
  if (against !== undefined) {
    progress(`building ${against}`)
    const checkout = await checkOut(against)
    atExit(() => removeFolder(checkout))
    starts.set('against', setup => synodSystem(setup, `Synod ${against}`, checkout))
  }
  return { starts, notes }
}

function compare(
  { title: what, maxP99Ratio }: Workload,
  targets: Readonly<Record<string, number | undefined>>,
  results: readonly Result[],
): Comparison {
  const figures = figuresOf(what, results, targets)
  const values = figures.flatMap(({ floor, ours, peer }) => {
    if (floor === undefined || peer === undefined || maxP99Ratio === undefined) return []
    const { name, p99Ms = 0 } = peer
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
  return { figures, values, notes: [] }
}
