/**
 * What more members bring an application with `replicas: 3`, beside three members, in turns. They share the cores of this
 * machine, so rates say little. The processor time of each process says what machines of their own could do.
 */

import { type BenchReport, count, type Figure, type Measured } from './figures/figure.ts'
import { startApp } from './harness/app-processes.ts'
import type { BenchOptions } from './harness/options.ts'
import { inRounds, type Side } from './put.ts'

const accounts = 100_000
const works = { call: 'method calls', spread: 'transfers' } as const
/** Each process compiles its code by itself, and five get fewer calls for that than three. */
const warmUp = { seconds: 120, callers: 256, lineSeconds: 10 }

export async function benchMembers(
  members: number,
  { seconds, progress, callers: counts = [64, 256] }: BenchOptions,
): Promise<BenchReport> {
  const figures: Figure[] = []
  const notes = [
    `${count(accounts)} accounts; callers: in each process; µs CPU: of one process, for each call of any process; the callers' own is part of it`,
  ]
  const apps: Awaited<ReturnType<typeof startApp>>[] = []
  const sizes = [members, 3]
  const sidesFor = (work: keyof typeof works) =>
    apps.map((app, at): Side => {
      const { measure, stop } = app.side(work, accounts)
      return { stop, measure: load => measure({ ...load, callers: load.callers * (sizes[at] as number) }) }
    })
  try {
    for (const size of sizes) apps.push(await startApp(size, size > 3 ? 3 : undefined))
    progress('app: warming up')
    const load = {
      seconds: warmUp.seconds,
      callers: warmUp.callers,
      warmUpSeconds: 0,
      keys: accounts,
      valueBytes: 0,
    }
    await Promise.all(sidesFor('call').map(side => side.measure(load)))
    for (const [at, app] of apps.entries()) {
      notes.push(`rows in each of ${sizes[at]} processes: ${app.rows().map(count).join(' · ')}`)
    }
    for (const work of ['call', 'spread'] as const) {
      for (const callers of counts) {
        const what = `${works[work]}, ${callers} callers`
        progress(`app: ${what}`)
        const measured = await inRounds(sidesFor(work), callers, seconds, warmUp.lineSeconds)
        const [ours, three] = measured as [Measured, Measured]
        figures.push({ what, ours: each(ours, members), peer: { name: '3 members', ...each(three, 3) } })
      }
    }
  } finally {
    for (const app of apps) await app.stop()
  }
  return { bench: 'app', title: `${members} members with three replicas of each actor`, figures, notes }
}

function each(all: Measured, processes: number): Measured {
  return { ...all, serverCpuUs: all.serverCpuUs && all.serverCpuUs / processes }
}
