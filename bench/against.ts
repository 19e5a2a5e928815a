/**
 * Today's cluster beside that of a released commit, in turns under the same load of today's clients. The processor time of
 * one operation is what counts: small losses add up unseen, and rates depend on who else uses the cores.
 */

import { clusterProgram } from '../cli/src/cli-program.ts'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../test/releases/released.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { atExit } from './harness/cleanup.ts'
import { checkouts, puts, repeatedCheckouts } from './harness/cluster-loads.ts'
import { interleave, type Load } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { programsOf } from './harness/programs.ts'
import { type SynodCluster, startSynod } from './harness/synod-cluster.ts'

const callerCounts = [1, 64, 512]
/** Fixed, because the orders for the whole run are created beforehand. */
const warmUpSeconds = 30
const comparable: ReadonlySet<string> = new Set(['put', 'checkout', 'all'])

/** `name`: `put`, `checkout`, or `all` of both. */
export async function benchAgainst(
  commit: string,
  name: string,
  { seconds, warmUp = warmUpSeconds, callers = callerCounts, progress }: BenchOptions,
): Promise<BenchReport> {
  if (!comparable.has(name))
    throw new Error(
      `only service, size, table, workflows, ${[...comparable].join(', ')} can be measured with --against`,
    )
  progress(`building ${commit}`)
  const released = await checkOut(commit)
  atExit(() => removeFolder(released))
  const figures: Figure[] = []
  const compare = async (what: string, loadOn: (cluster: SynodCluster) => Load) => {
    progress(`${what}, beside ${commit}`)
    figures.push(await beside({ what, seconds, warmUp, commit, released, loadOn }))
  }
  try {
    if (name !== 'checkout') {
      for (const count of callers) await compare(`put, ${count} callers`, cluster => puts(cluster, count))
    }
    if (name !== 'put') {
      await compare('checkout, 64 users', cluster => checkouts(cluster, warmUp + seconds))
      await compare('checkout of a paid order', repeatedCheckouts)
    }
  } finally {
    removeFolder(released)
  }
  return { bench: 'against', title: `today's nodes beside those of ${commit}`, figures, notes: [] }
}

interface Comparison {
  readonly what: string
  readonly seconds: number
  readonly warmUp: number
  readonly commit: string
  /** The folder with its sources. */
  readonly released: string
  loadOn(cluster: SynodCluster): Load
}

async function beside({ what, seconds, warmUp, commit, released, loadOn }: Comparison): Promise<Figure> {
  const clusters: SynodCluster[] = []
  const start = async (program: string) => {
    const cluster = await startSynod({ program })
    clusters.push(cluster)
    return loadOn(cluster)
  }
  try {
    const ours = await start(clusterProgram)
    const theirs = await start(programsOf(released).cli)
    let current = ours
    const load: Load = {
      run: howLong => current.run(howLong),
      stop: async () => void (await Promise.all([ours.stop(), theirs.stop()])),
    }
    const turn = async (on: boolean) => {
      current = on ? ours : theirs
    }
    return await interleave({ what, seconds, warmUpSeconds: warmUp, off: commit, load, turn })
  } finally {
    for (const cluster of clusters) await cluster.stop()
  }
}
