/** Newly paid orders over HTTP, by the users of the `shop` workload. */
import { drive } from '../cli/src/workloads/drive.ts'
import { Shop } from '../cli/src/workloads/shop.ts'
import type { Workload } from '../cli/src/workloads/workload.ts'
import { treeCpuSeconds } from './figures/cpu.ts'
import type { Measured } from './figures/figure.ts'
import { percentilesOf } from './figures/latencies.ts'

export interface ShopSize {
  readonly nodes: readonly { readonly id: string; readonly url: string; readonly pid: number }[]
  readonly users: number
  /** Enough for the whole time: who is faster than they last measures nothing. */
  readonly orders: number
  readonly items: number
}

export interface CheckoutResult extends Measured {
  readonly outcomes: Readonly<Record<string, number>>
}

export async function prepareShop({ nodes, users, orders, items }: ShopSize): Promise<Shop> {
  const setup = { nodes, users, orders, keys: items, prefix: '', create: false }
  const shop = new Shop({ ...setup, history: undefined, admin: undefined })
  await shop.prepare()
  return shop
}

/** `servers`: the processes whose CPU time counts, with that of their descendants. Throws if no order was left. */
export async function measureCheckouts(
  shop: Pick<Workload, 'step'>,
  { users, seconds, servers }: { users: number; seconds: number; servers: readonly number[] },
): Promise<CheckoutResult> {
  const before = { servers: treeCpuSeconds(servers), own: process.cpuUsage() }
  const stop = new AbortController()
  const driven = await drive(shop, { users, seconds, rate: undefined }, () => undefined, stop.signal)
  const after = treeCpuSeconds(servers)
  const { user, system } = process.cpuUsage(before.own)
  const { latency, outcomes } = driven
  // Whoever runs out of orders ends early.
  if (outcomes.ok === 0 || driven.seconds < 0.9 * seconds) throw new Error('no order was left: prepare more')
  const each = (us: number) => us / outcomes.ok
  return {
    rate: outcomes.ok / driven.seconds,
    ...percentilesOf(latency),
    serverCpuUs: each((after - before.servers) * 1e6) || undefined,
    loadCpuUs: each(user + system),
    outcomes,
  }
}
