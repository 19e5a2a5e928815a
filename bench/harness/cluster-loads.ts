/** Loads on a running cluster, turn by turn, each in a process of its own. */

import type { Measured } from '../figures/figure.ts'
import type { PutResult } from '../loads/put-load.ts'
import type { TurnLoad } from '../loads/turns-load.ts'
import { measuredPuts } from '../put.ts'
import { keepScript } from './children.ts'
import type { Load } from './interleave.ts'
import type { SynodCluster } from './synod-cluster.ts'

export function puts({ nodes }: SynodCluster, callers: number): Load {
  const generator = keepScript<PutResult>('./loads/put-load.ts')
  const load = { urls: nodes.map(node => node.url), callers, keys: 10_000, valueBytes: 100, warmUpSeconds: 0 }
  const pids = nodes.map(node => node.pid)
  return {
    run: seconds => measuredPuts(pids, () => generator.ask({ ...load, seconds }, 60_000)),
    stop: () => generator.stop(),
  }
}

/** More than two cores can pay. */
const ordersPerSecond = 8_000

/** `seconds`: of all turns. `beside`: processes whose time counts as that of the nodes. */
export function checkouts({ nodes }: SynodCluster, seconds: number, beside: readonly number[] = []): Load {
  return shopLoad({ nodes, users: 64, orders: ordersPerSecond * seconds, items: 10_000, beside })
}

/** Orders that are paid already, as when a client did not get the first answer. */
export function repeatedCheckouts({ nodes }: SynodCluster): Load {
  return shopLoad({ nodes, users: 64, orders: 1_000, items: 10_000, beside: [], again: true })
}

function shopLoad(load: Omit<TurnLoad, 'seconds'>): Load {
  const generator = keepScript<Measured>('./loads/turns-load.ts')
  return {
    run: seconds => generator.ask({ ...load, seconds } satisfies TurnLoad, 300_000),
    stop: () => generator.stop(),
  }
}
