/**
 * What more members bring an application with `replicas: 3`, beside three members, in turns. They share the cores of this
 * machine, so rates say little. The processor time of each process says what machines of their own could do.
 */
import { startApp } from './app-processes.ts'
import { type BenchReport, count, type Figure, type Measured } from './figures/figure.ts'
import type { BenchOptions } from './options.ts'
import { inRounds } from './put.ts'

const works = { call: 'method calls', spread: 'transfers, 10,000 accounts' } as const

export async function benchMembers(
  members: number,
  { seconds, progress, callers: [callers = 64] = [] }: BenchOptions,
): Promise<BenchReport> {
  const figures: Figure[] = []
  const notes = [
    `${callers} callers in each process; µs CPU: of one process, for each call of any process; the callers' own is part of it`,
  ]
  const apps: Awaited<ReturnType<typeof startApp>>[] = []
  const sizes = [members, 3]
  try {
    for (const size of sizes) apps.push(await startApp(size, size > 3 ? 3 : undefined))
    for (const work of ['call', 'spread'] as const) {
      progress(`app: ${works[work]}`)
      const sides = apps.map((app, at) => {
        const side = app.side(work)
        const own = { callers: callers * (sizes[at] as number) }
        return {
          ...side,
          measure: (load: Parameters<typeof side.measure>[0]) => side.measure({ ...load, ...own }),
        }
      })
      const [ours, three] = (await inRounds(sides, callers, seconds)) as [Measured, Measured]
      figures.push({
        what: works[work],
        ours: each(ours, members),
        peer: { name: '3 members', ...each(three, 3) },
      })
      if (work !== 'call') continue
      for (const [at, app] of apps.entries()) {
        notes.push(`rows in each of ${sizes[at]} processes: ${app.rows().map(count).join(' · ')}`)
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
