/** Enqueueing, completing and deleting jobs, compared with pg-boss and BullMQ in interleaved rounds. */

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { treeCpuSeconds } from '../figures/cpu.ts'
import type { Figure, Floor, Measured } from '../figures/figure.ts'
import { Processes } from '../harness/processes.ts'
import { waitFor } from '../harness/wait.ts'
import { missingPackages, packageVersion } from '../peers/packages.ts'
import { findPostgres, missingPostgres, startPostgres } from '../peers/postgres.ts'
import { missingRedis, redisVersion, startRedis } from '../peers/redis.ts'
import type { JobProcess } from './job-load.ts'
import { withMembers } from './members.ts'

/** A round ends with a mostly idle retention period, so it must be much longer than that. */
const enqueueSeconds = 6
const drainTimeoutMs = 120_000
const drainPollMs = 50

interface Side {
  readonly processes: Processes<JobProcess>
  readonly serverPids: readonly number[]
}

interface Database {
  readonly name: string
  readonly url: string
  readonly pids: readonly number[]
  stop(): unknown
}

interface Baseline {
  /** The name of its package and of its script. */
  readonly name: string
  readonly floor?: Floor
  /** Explains what to install, if anything is missing. */
  missing(): string | undefined
  start(): Promise<Database>
}

const baselines: readonly Baseline[] = [
  {
    name: 'pg-boss',
    floor: { ratio: 1 },
    missing: () => missingPackages('pg-boss', ['pg-boss']) ?? (findPostgres() ? undefined : missingPostgres),
    start: () => startPostgres({ schema: '', users: 90 }),
  },
  {
    name: 'bullmq',
    missing: () =>
      missingPackages('BullMQ', ['bullmq', 'ioredis']) ?? (redisVersion() ? undefined : missingRedis),
    start: startRedis,
  },
]

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)

/** Resolves to the number of jobs, once all have been deleted. */
async function round({ processes }: Side): Promise<number> {
  const before = sum(await processes.callAll('handled'))
  const jobs = sum(await processes.callAll('enqueue', enqueueSeconds))
  const isDone = async (): Promise<true | undefined> =>
    (sum(await processes.callAll('handled')) >= before + jobs && (await processes.call(0, 'isDrained'))) ||
    undefined
  await waitFor(`the deletion of ${jobs} jobs`, drainTimeoutMs, isDone, drainPollMs)
  return jobs
}

/** Rounds differ in length, so the side that has had the least time goes next. */
async function measure(sides: readonly Side[], seconds: number): Promise<Measured[]> {
  const totals = sides.map(side => ({ side, jobs: 0, seconds: 0, cpuSeconds: 0 }))
  while (totals.some(total => total.seconds < seconds)) {
    const total = totals.reduce((least, one) => (one.seconds < least.seconds ? one : least))
    const pids = [...total.side.processes.pids, ...total.side.serverPids]
    const [cpuBefore, startMs] = [treeCpuSeconds(pids), performance.now()]
    total.jobs += await round(total.side)
    total.seconds += (performance.now() - startMs) / 1_000
    total.cpuSeconds += treeCpuSeconds(pids) - cpuBefore
  }
  return totals.map(one => ({
    rate: one.jobs / one.seconds,
    serverCpuUs: (one.cpuSeconds * 1e6) / one.jobs || undefined,
  }))
}

export async function benchJobs({
  seconds,
  warmUp,
  profile,
}: Readonly<Record<'seconds' | 'warmUp', number> & { profile?: string | undefined }>): Promise<{
  figures: Figure[]
  notes: string[]
}> {
  const compare = (peers: readonly Side[]): Promise<[Measured, ...Measured[]]> =>
    withMembers({}, async processes => {
      const sides = [{ processes, serverPids: [] }, ...peers]
      await measure(sides, warmUp)
      const measured = await measure(sides, seconds)
      if (profile !== undefined) {
        mkdirSync(profile, { recursive: true })
        await processes.callAll('startProfile')
        await measure(sides.slice(0, 1), seconds)
        await processes.callAll('saveProfile', resolve(profile))
      }
      return measured as [Measured, ...Measured[]]
    })
  const peers: (Side & { readonly baseline: Baseline; readonly database: Database })[] = []
  try {
    for (const baseline of baselines.filter(one => one.missing() === undefined)) {
      const database = await baseline.start()
      const processes = new Processes<JobProcess>(`./workflows/${baseline.name}.ts`)
      peers.push({ baseline, database, processes, serverPids: database.pids })
      await processes.start(() => database.url)
    }
    const [ours, ...theirs] = await compare(peers)
    const alone: Figure = { what: 'enqueue, complete and delete a job', ours }
    const figures = peers.map(
      ({ baseline: { name, floor }, database }, at): Figure => ({
        ...alone,
        ...(floor && { floor }),
        peer: { name: `${name} ${packageVersion(name)}, ${database.name}`, ...(theirs[at] as Measured) },
      }),
    )
    return {
      figures: figures.length > 0 ? figures : [alone],
      notes: baselines.flatMap(one => one.missing() ?? []),
    }
  } finally {
    for (const { processes, database } of peers) {
      await processes.stop()
      await database.stop()
    }
  }
}
