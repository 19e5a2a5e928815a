/** `pnpm bench feeds`: updates that reach a consumer, through a feed and through a trigger with a polled table. */
import { treeCpuSeconds } from '../figures/cpu.ts'
import { type BenchReport, count, type Figure, type Measured } from '../figures/figure.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import { startMembers } from '../harness/members.ts'
import type { BenchOptions } from '../harness/options.ts'
import { Processes, timeoutMs } from '../harness/processes.ts'
import { waitFor } from '../harness/wait.ts'
import { findPostgres, missingPostgres, startPostgres } from '../peers/postgres.ts'
import { schema, ticketCount } from './sources.ts'
import type { Writer, WriterSettings } from './writer.ts'

export const feedParts = ['single', 'replicated'] as const
const script = './feeds/writer.ts'
const callers = 60
const warmUpSeconds = 4
const floor = { ratio: 0.5 }

interface System {
  readonly name: string
  readonly writers: Processes<Writer>
  readonly pids: readonly number[]
  stop(): Promise<void>
}

export async function benchFeeds(options: BenchOptions): Promise<BenchReport> {
  const { parts = feedParts, seconds, warmUp = warmUpSeconds, progress } = options
  const hasPostgres = findPostgres() !== undefined
  const figures: Figure[] = []
  for (const part of feedParts.filter(one => parts.includes(one))) {
    const processes = part === 'single' ? 1 : 3
    const what = part === 'single' ? '1 process' : '3 processes'
    progress(`feeds: ${what}`)
    const systems = [await startSynod(processes), ...(hasPostgres ? [await startTrigger(processes)] : [])]
    for (const { writers } of systems) await writers.call(0, 'fill')
    await measure(systems, warmUp)
    const [ours, peer] = await measure(systems, seconds)
    for (const system of systems) await verify(system).finally(system.stop)
    figures.push({ what, ours: ours as Measured, ...(peer && { peer }), floor })
  }
  return {
    bench: 'feeds',
    title: `${callers} callers update ${count(ticketCount)} rows; each round ends when the consumer has all changes; results checked`,
    figures,
    notes: hasPostgres ? [] : [missingPostgres],
  }
}

async function startSynod(count: number): Promise<System> {
  const { processes, stop } = await startMembers<Writer>(script, { count })
  return { name: 'Synod', writers: processes, pids: processes.pids, stop }
}

async function startTrigger(count: number): Promise<System> {
  const database = await startPostgres({ schema, users: 40, isAlone: count === 1 })
  const writers = new Processes<Writer>(script, [], count)
  await writers.start<WriterSettings>(at => ({ postgresUrl: database.url, polls: at === 0 }))
  const pids = [...database.pids, ...writers.pids]
  return { name: database.name, writers, pids, stop: () => writers.stop().then(database.stop) }
}

async function measure(
  systems: readonly System[],
  duration: number,
): Promise<(Measured & { name: string })[]> {
  const sides = systems.map(system => ({ ...system, updates: 0, seconds: 0, cpuSeconds: 0 }))
  await interleaveRounds(sides, duration, async (side, seconds) => {
    const { name, writers, pids } = side
    const [cpuBefore, startMs] = [treeCpuSeconds(pids), performance.now()]
    const done = await writers.callAll('update', { seconds, callers: callers / writers.pids.length })
    const isDrained = async (): Promise<true | undefined> => (await writers.call(0, 'isDrained')) || undefined
    await waitFor(`the consumer of ${name}`, timeoutMs, isDrained, 10)
    side.updates += sum(done)
    side.seconds += (performance.now() - startMs) / 1_000
    side.cpuSeconds += treeCpuSeconds(pids) - cpuBefore
  })
  return sides.map(({ name, updates, seconds, cpuSeconds }) => ({
    name,
    rate: updates / seconds,
    serverCpuUs: (1e6 * cpuSeconds) / updates || undefined,
  }))
}

/** Each update adds 1 to a row, so the latest delivered states add up to the number of updates. */
async function verify({ name, writers }: System): Promise<void> {
  const reports = await writers.callAll('report')
  const latest = Array.from({ length: ticketCount }, (_, id) =>
    Math.max(...reports.map(({ edits }) => edits[id] ?? 0)),
  )
  const updates = sum(reports.map(report => report.updates))
  if (sum(latest) !== updates) throw new Error(`${name} delivered ${sum(latest)} of ${updates} updates`)
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
