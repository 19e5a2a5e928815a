/** Enqueueing and completing jobs, compared with pg-boss in interleaved rounds. */

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { treeCpuSeconds } from '../figures/cpu.ts'
import type { Figure, Measured } from '../figures/figure.ts'
import { waitFor } from '../harness/wait.ts'
import { missingPackages, packageVersion } from '../peers/packages.ts'
import { findPostgres, missingPostgres, startPostgres } from '../peers/postgres.ts'
import type { JobProcess } from './job-load.ts'
import { withMembers } from './members.ts'
import { Processes } from './processes.ts'

const enqueueSeconds = 1
const drainTimeoutMs = 120_000
const drainPollMs = 20

interface Side {
  readonly processes: Processes<JobProcess>
  readonly serverPids: readonly number[]
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)

/** Resolves to the number of jobs, once all have completed. */
async function round({ processes }: Side): Promise<number> {
  const before = sum(await processes.callAll('handled'))
  const jobs = sum(await processes.callAll('enqueue', enqueueSeconds))
  const isDone = async (): Promise<true | undefined> =>
    (sum(await processes.callAll('handled')) >= before + jobs && (await processes.call(0, 'isDrained'))) ||
    undefined
  await waitFor(`the completion of ${jobs} jobs`, drainTimeoutMs, isDone, drainPollMs)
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
  const compare = (peers: readonly Side[]): Promise<[Measured, Measured]> =>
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
      return measured as [Measured, Measured]
    })
  const figure = { what: 'enqueue and complete a job', floor: { ratio: 1 } }
  const missing = missingPackages('pg-boss', ['pg-boss']) ?? (findPostgres() ? undefined : missingPostgres)
  if (missing !== undefined)
    return { figures: [{ ...figure, ours: (await compare([]))[0] }], notes: [missing] }
  const database = await startPostgres({ schema: '', users: 90 })
  const processes = new Processes<JobProcess>('pg-boss.ts')
  try {
    await processes.start(() => database.url)
    const [ours, theirs] = await compare([{ processes, serverPids: database.pids }])
    const name = `pg-boss ${packageVersion('pg-boss')}, ${database.name}`
    return { figures: [{ ...figure, ours, peer: { name, ...theirs } }], notes: [] }
  } finally {
    await processes.stop()
    database.stop()
  }
}
