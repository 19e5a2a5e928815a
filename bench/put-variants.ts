/** `bench put --replication NAME` and `bench put --tls`: the same puts on two configurations, in interleaved rounds. */
import { quorums } from '@synod/actors'
import type { BenchReport, Figure } from './figures/figure.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'
import { inRounds, keyspaceSide, type Side, synodSide } from './put.ts'

const callerCounts = [1, 64, 512]
const tlsTarget = { callers: 64, ratio: 0.85 }

/** Both keyspaces belong to one cluster, so each line compares the same processes. */
export async function benchQuorums(options: BenchOptions): Promise<BenchReport> {
  const config = { shop: false, keyspaces: { kv: {}, presence: { replication: quorums } } }
  const figures: Figure[] = []
  for (const callers of options.callers ?? callerCounts) {
    const cluster = await startSynod({ config })
    try {
      const sides = ['presence', 'kv'].map(keyspace => async () => keyspaceSide(cluster, keyspace))
      figures.push(await compare(sides, 'Paxos', callers, options))
    } finally {
      await cluster.stop()
    }
  }
  const title = '100 B values on quorums (read 2, write 2), beside Paxos on the same nodes'
  return { bench: 'put', title, figures, notes: [] }
}

/** Two clusters that differ only in the log of `kv`, so both have the same shards and groups. */
export async function benchVr(options: BenchOptions): Promise<BenchReport> {
  const sides = ['vr', 'paxos'].map(
    replication => () => synodSide({ config: { shop: false, keyspaces: { kv: { replication } } } }),
  )
  const figures: Figure[] = []
  for (const callers of options.callers ?? callerCounts)
    figures.push(await compare(sides, 'Paxos', callers, options))
  const title = '100 B values, 3 nodes, Viewstamped Replication compared with Paxos'
  return { bench: 'put', title, figures, notes: [] }
}

export async function benchTls(options: BenchOptions): Promise<BenchReport> {
  const sides = [true, false].map(tls => () => synodSide({ config: { tls } }))
  const figures: Figure[] = []
  for (const callers of options.callers ?? callerCounts) {
    const figure = await compare(sides, 'plaintext', callers, options)
    figures.push(callers === tlsTarget.callers ? { ...figure, floor: { ratio: tlsTarget.ratio } } : figure)
  }
  const title = '100 B values, 3 nodes, TLS for clients and peers compared with plaintext'
  return { bench: 'put', title, figures, notes: [] }
}

/** `starts`: the variant, then its baseline. */
async function compare(
  starts: readonly (() => Promise<Side>)[],
  baseline: string,
  callers: number,
  { seconds, warmUp, progress }: BenchOptions,
): Promise<Figure> {
  progress(`put, compared with ${baseline}: ${callers} callers`)
  const sides: Side[] = []
  try {
    for (const start of starts) sides.push(await start())
    const [ours, peer] = await inRounds(sides, callers, seconds, warmUp)
    if (ours === undefined || peer === undefined) throw new Error('a comparison needs two sides')
    return { what: `${callers} callers`, ours, peer: { name: baseline, ...peer } }
  } finally {
    for (const side of sides) await side.stop()
  }
}
