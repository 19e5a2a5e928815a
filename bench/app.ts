/** Actors of an application beside the client library: three processes each, on the same machine, in turns. */

import { benchMembers } from './app-members.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { couriers, startApp } from './harness/app-processes.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'
import { besidePostgres, missingPostgres } from './peers/postgres.ts'
import { couriers as couriersTask } from './peers/postgres-tasks.ts'
import { inRounds, keyspaceSide } from './put.ts'

const processes = 3
/** In each process. */
const callers = 64
/** In all processes together. */
const takers = 50

/** For another kind of work in processes that are warm. */
const warmAgainSeconds = 10

export async function benchApp(options: BenchOptions): Promise<BenchReport> {
  const { seconds, members, progress } = options
  if (members !== undefined) return benchMembers(members, options)
  const figures: Figure[] = []
  const notes = [
    `${callers} callers in each of 3 processes; a call changes one actor, a transfer two`,
    `${takers} callers together take a courier in one transaction, and let him go in the next`,
  ]
  const app = await startApp(processes)
  const cluster = await startSynod()
  const library = keyspaceSide(cluster)
  try {
    progress('app: method calls')
    const [ours, peer] = await inRounds([app.side('call'), library], callers * processes, seconds)
    if (ours !== undefined && peer !== undefined) {
      const floor = { ratio: 0.7 }
      figures.push({
        what: 'method calls',
        ours,
        peer: { name: 'puts by the client library', ...peer },
        floor,
      })
    }
    for (const work of ['spread', 'contended'] as const) {
      progress(`app: transactions, ${work}`)
      const [measured] = await inRounds([app.side(work)], callers * processes, seconds, warmAgainSeconds)
      const what = work === 'spread' ? 'transfers, 10,000 accounts' : 'transfers, 6 accounts'
      if (measured !== undefined) figures.push({ what, ours: measured })
    }
    progress('app: one of many')
    const [taken] = await inRounds([app.side('take')], takers, seconds, warmAgainSeconds)
    const postgres = await besidePostgres(couriersTask({ users: takers, seconds, count: couriers }))
    if (postgres === undefined) notes.push(missingPostgres)
    if (taken !== undefined) {
      figures.push({
        what: `take one of ${couriers} couriers`,
        ours: taken,
        ...(postgres && { peer: postgres }),
      })
    }
  } finally {
    await library.stop()
    await cluster.stop()
    await app.stop()
  }
  return { bench: 'app', title: 'actors in the processes of an application', figures, notes }
}
