/**
 * The cost of the flight recorder: the same cluster under the same load, with the recorder on and off in turns. The
 * processor time of one operation says more than the rate, which depends on who else uses the cores.
 */
import { answerOf, findCluster, request } from '../cli/src/admin-client/find-cluster.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { checkouts, puts } from './harness/cluster-loads.ts'
import { interleave, secondsOf } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, startSynod } from './harness/synod-cluster.ts'
import { recordedTells } from './tell.ts'

const off = 'the same, not recorded'

export async function benchRecorder({ seconds, progress, callers }: BenchOptions): Promise<BenchReport> {
  progress('recorder: tell')
  const { recorded, bare } = recordedTells(seconds)
  const figures: Figure[] = [
    { what: 'tell', ours: recorded, peer: { name: off, ...bare }, floor: { rate: 5_000_000 } },
  ]
  const cluster = await startSynod()
  const turns = { seconds, off, turn: (on: boolean) => record(cluster, on) }
  try {
    for (const count of callers ?? [512]) {
      progress(`recorder: puts of ${count} callers`)
      figures.push(await interleave({ ...turns, what: `put, ${count} callers`, load: puts(cluster, count) }))
    }
    progress('recorder: checkouts')
    figures.push(
      await interleave({ ...turns, what: 'checkout, 64 users', load: checkouts(cluster, secondsOf(turns)) }),
    )
  } finally {
    await cluster.stop()
  }
  return { bench: 'recorder', title: 'everything recorded, beside nothing recorded', figures, notes: [] }
}

async function record({ data }: SynodCluster, on: boolean): Promise<void> {
  const { nodes, token } = await findCluster({ data })
  for (const { url } of nodes) {
    const path = `${url}/admin/recording`
    await answerOf(await request(path, { method: 'PUT', body: { on }, token }), path)
  }
}
