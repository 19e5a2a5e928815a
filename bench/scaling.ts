/**
 * `pnpm bench scaling`: puts and checkouts over nodes, shards and groups. All nodes share this machine's cores, so
 * more nodes cannot do more here. The processor time of one operation counts, and the estimate that follows from it.
 */

import type { CheckoutResult } from './checkouts.ts'
import type { BenchReport, Measured } from './figures/figure.ts'
import {
  type Curve,
  type ScalingLayout,
  type ScalingPoint,
  scalingFigures,
  whatItSays,
} from './figures/scaling-curves.ts'
import { runScript } from './harness/children.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, startSynod } from './harness/synod-cluster.ts'
import type { CheckoutLoad } from './loads/checkout-load.ts'
import type { PutResult } from './loads/put-load.ts'
import { measuredPuts } from './put.ts'

export const scalingSeconds = 4
const keyspaces = ['orders', 'stock', 'payment', 'kv']
const users = 64
const items = 10_000
/** More than can be paid within a second. */
const ordersPerSecond = 8_000
const maxOrders = 100_000
const barelyWarm =
  'these clusters are only seconds old: their times include compiling, on each node; `grow` measures warm ones'

/** The other points of each curve are compared with its first one. */
const layouts: readonly ScalingLayout[] = [
  ...[3, 1, 5].map(nodes => layout('nodes', plural(nodes, 'node'), nodes, {})),
  ...[1, 4, 16, 64].map(shards => layout('shards', plural(shards, 'shard'), 3, { shards })),
  ...[1, 3, 16].map(groups => layout('groups', plural(groups, 'group'), 3, { shards: 16, groups })),
]

function layout(curve: Curve, name: string, nodes: number, settings: object): ScalingLayout {
  const each = Object.fromEntries(keyspaces.map(keyspace => [keyspace, settings]))
  return { curve, name, nodes, config: { nodes, keyspaces: each } }
}

function plural(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`
}

export async function benchScaling(options: BenchOptions): Promise<BenchReport> {
  const points: ScalingPoint[] = []
  for (const one of layouts) {
    options.progress(`scaling: ${one.name}`)
    points.push({ ...one, ...(await measure(one, options)) })
  }
  return {
    bench: 'scaling',
    title:
      'each keyspace in 3 shards and 1 group (3 with 5 nodes), payment in those of orders, unless said; 16 shards for groups',
    figures: scalingFigures(points),
    notes: [...whatItSays(points), barelyWarm],
  }
}

/** One cluster for all three loads. The first load warms it up for the others. */
async function measure({ config }: ScalingLayout, { seconds, callers }: BenchOptions) {
  const cluster = await startSynod({ config })
  try {
    const [few = 64, many = 512] = callers ?? []
    const putFew = await puts(cluster, few, 4, seconds)
    const putMany = await puts(cluster, many, 2, seconds)
    return { putFew, putMany, checkout: await checkouts(cluster, seconds), callers: { few, many } }
  } finally {
    await cluster.stop()
  }
}

function puts(
  cluster: SynodCluster,
  callers: number,
  warmUpSeconds: number,
  seconds: number,
): Promise<Measured> {
  const urls = cluster.nodes.map(node => node.url)
  const load = { urls, callers, keys: 10_000, valueBytes: 100, warmUpSeconds, seconds }
  const timeoutMs = (warmUpSeconds + seconds + 30) * 1_000
  const pids = cluster.nodes.map(node => node.pid)
  return measuredPuts(pids, () => runScript<PutResult>('./loads/put-load.ts', load, timeoutMs))
}

async function checkouts({ nodes }: SynodCluster, seconds: number): Promise<Measured> {
  const orders = Math.min(ordersPerSecond * seconds, maxOrders)
  const load: CheckoutLoad = { nodes, users, warmUpSeconds: 0, seconds, orders, items }
  const { outcomes: _, ...found } = await runScript<CheckoutResult>('./loads/checkout-load.ts', load, 300_000)
  return found
}
