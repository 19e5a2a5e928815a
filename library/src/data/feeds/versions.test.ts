/** Feeds across releases with migration steps. */
import { newestClusterVersion } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { ProcessOptions } from '../../hosts/simulation/process.ts'
import type { FallibleWorker } from '../../runs/worker/fallible-worker.fixture.ts'
import { hang } from '../../runs/worker/sagas.fixture.ts'
import { type Cluster, range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { codeOf, type OrderState, ordersOf, recordOf, setPrices } from './orders.fixture.ts'
import { updateRecords } from './records.ts'
import { Destination, isCurrent } from './tickets.fixture.ts'

interface Shop {
  readonly cluster: Cluster
  readonly destination: Destination<OrderState>
  startWorker(version: number): Promise<FallibleWorker>
  /** The distinct prices in the destination, once the feed is current. */
  prices(): Promise<number[]>
}

const pricesOf = (count: number, price: number, prefix = 'o'): Record<string, number> =>
  Object.fromEntries(range(count).map(at => [`${prefix}${at}`, price]))

/** The members lack the feed, and have stored orders of 5 dollars. */
function withShop(
  program: (shop: Shop) => Promise<void>,
  options: Partial<ProcessOptions> = {},
  orders = 10,
): Promise<void> {
  return withCluster(
    async cluster => {
      const destination = new Destination<OrderState>()
      cluster.deploy()
      await setPrices(cluster.app, pricesOf(orders, 5))
      await program({
        cluster,
        destination,
        async startWorker(version) {
          const worker = cluster.startWorker(codeOf(destination, version))
          await worker.app.wiring.feeds.declared
          return worker
        },
        async prices() {
          await cluster.until(() => isCurrent(cluster.app, 'orders'))
          return [...new Set(Object.values(destination.states).map(({ price }) => price))].sort(
            (a, b) => a - b,
          )
        },
      })
    },
    { actors: [ordersOf(1)], ...options },
  )
}

/** As `reload` of 0.8.0 leaves the record, or its worker after the first load. */
async function removeVersion({ app }: Cluster, more = {}): Promise<void> {
  await updateRecords(app.wiring.listPorts, 'search', { dueAt: Number.POSITIVE_INFINITY }, () => ({
    type: 'orders',
    loadedAtMs: 1,
    ...more,
  }))
}

test.each([undefined, 3])(
  '[CF14] a step and its rollback each reload the feed, and a restart does not (replicas: %s)',
  replicas =>
    withShop(
      async ({ cluster, destination, prices }) => {
        for (const [version, price, deliveries] of [
          [1, 5, 10],
          [2, 500, 20],
          [2, 500, 20],
          [1, 5, 30],
        ] as const) {
          cluster.restart(codeOf(destination, version))
          await cluster.app.wiring.feeds.declared
          expect(await prices()).toEqual([price])
          expect(destination.calls.flat()).toHaveLength(deliveries)
          await cluster.sleep(1_500)
        }
      },
      { replicas },
    ),
)

test('[CF14, CF11] only reload changes the time of the last load, and it keeps the version', () =>
  withShop(async ({ cluster, startWorker, prices }) => {
    await startWorker(1)
    const { loadedAtMs } = await recordOf(cluster)
    await prices()
    await startWorker(2)
    expect(await recordOf(cluster)).toMatchObject({ stateVersion: 2, loadedAtMs })
    await cluster.app.feeds.reload('search')
    expect(await recordOf(cluster)).toMatchObject({
      stateVersion: 2,
      loadedAtMs: expect.toSatisfy(ms => ms > loadedAtMs),
    })
  }))

test('[CF14] a hot reload takes the feed only if it changes the version', () =>
  withShop(async ({ destination, startWorker, prices }) => {
    const { wiring } = (await startWorker(1)).app
    await startWorker(2)
    for (const [version, price] of [
      [1, 500],
      [3, 50_000],
    ] as const) {
      const { actors, runs } = codeOf(destination, version)
      wiring.define(actors, runs)
      wiring.feeds.declare()
      await wiring.feeds.declared
      expect(await prices()).toEqual([price])
    }
  }))

test('[CF14] another worker finishes the load after a crash', () =>
  withShop(
    async ({ cluster, destination, startWorker, prices }) => {
      const old = await startWorker(1)
      await prices()
      old.kill()
      const first = await startWorker(2)
      destination.intercept = () => {
        destination.intercept = () => {
          first.kill()
          return hang()
        }
      }
      await cluster.until(() => first.isDead)
      expect(await cluster.app.feeds.list()).toMatchObject([{ backlog: 100 }])
      destination.intercept = () => undefined
      await startWorker(2)
      expect(await prices()).toEqual([500])
    },
    {},
    600,
  ))

test('[CF15] a delivery of old code that is in flight neither replaces a new one, nor deletes its mark', () =>
  withShop(async ({ cluster, destination, startWorker, prices }) => {
    const late = Promise.withResolvers<void>()
    destination.intercept = () => {
      destination.intercept = () => undefined
      return late.promise
    }
    await startWorker(1)
    await cluster.until(() => destination.calls.length > 0)
    await startWorker(2)
    late.resolve()
    expect(await prices()).toEqual([500])
  }))

test('[CF15] members with the old version leave the jobs to a worker, and resume after its rollback', () =>
  withShop(async ({ cluster, destination, startWorker, prices }) => {
    cluster.restart(codeOf(destination, 1))
    await cluster.until(() => destination.rows.size === 10)
    const worker = await startWorker(2)
    expect(await prices()).toEqual([500])
    await cluster.sleep(2_000)
    await setPrices(cluster.app, { later: 5 })
    expect(await prices()).toEqual([500])
    expect(cluster.logs.length).toBeLessThanOrEqual(cluster.members.length)
    expect(cluster.logs).toContainEqual(expect.stringContaining('it has version 1 of orders'))
    worker.kill()
    ;(await startWorker(1)).kill()
    expect(await prices()).toEqual([5])
  }))

test('[CF15, WK5] without a worker of the recorded version, the feed is reported until a worker restarts', () =>
  withShop(async ({ cluster, destination, startWorker, prices }) => {
    // Only a member that knows its process keeps a directory of workers.
    const code = { ...codeOf(destination, 2), process: { host: 'test', pid: 1 } }
    cluster.restart(code)
    await cluster.until(() => destination.rows.size === 10)
    await cluster.sleep(2_000)
    ;(await startWorker(1)).kill()
    await setPrices(cluster.app, { later: 500 }, 2)
    await cluster.sleep(70_000)
    expect(destination.calls).toHaveLength(1)
    expect(cluster.app.wiring.work.unserved?.metric.samples).toMatchObject([
      { labels: { type: 'feed.search' } },
    ])
    expect(await cluster.app.feeds.list()).toMatchObject([{ isLoading: true, backlog: 1 }])
    expect(cluster.logs).toContainEqual(expect.stringContaining('restart this process'))
    await startWorker(2)
    expect(await prices()).toEqual([500])
    expect(destination.rows.size).toBe(11)
  }))

test.each([
  [1, 5, 10],
  [2, 500, 20],
])(
  '[CF16] a record without a version counts as version 1 for a worker with version %i',
  (version, price, deliveries) =>
    withShop(async ({ cluster, destination, startWorker, prices }) => {
      const old = await startWorker(1)
      await prices()
      old.kill()
      await removeVersion(cluster)
      await startWorker(version)
      expect(await prices()).toEqual([price])
      expect(destination.calls.flat()).toHaveLength(deliveries)
    }),
)

test('[CF16] a running worker continues after a reload that has removed the version', () =>
  withShop(async ({ cluster, destination, startWorker, prices }) => {
    await startWorker(2)
    await prices()
    destination.rows.clear()
    await removeVersion(cluster, { loadFrom: '' })
    expect(await prices()).toEqual([500])
    expect(cluster.logs).toEqual([])
  }))

test('[CF17] the end of the upgrade repeats the load of a new version, once', () => {
  let clusterVersion = newestClusterVersion - 1
  return withShop(
    async ({ cluster, destination, startWorker, prices }) => {
      await startWorker(1)
      await Promise.all([startWorker(2), startWorker(2)])
      await prices()
      // What a worker of 0.8.0 with the old definition delivers.
      destination.store([
        { key: 'o1', state: { price: 5 }, version: 1 + (destination.rows.get('o1')?.version ?? 0) },
      ])
      destination.calls.length = 0
      clusterVersion++
      await cluster.sleep(15_000)
      expect(await prices()).toEqual([500])
      expect(destination.calls.flat()).toHaveLength(10)
    },
    { clusterVersion: () => clusterVersion },
  )
})

test('[CF7] after a rollback, any number of newer rows delays no other, and the error names one', () =>
  withShop(async ({ cluster, destination, startWorker, prices }) => {
    const next = await startWorker(2)
    await setPrices(next.app, pricesOf(1_200, 700, 'new'), 2)
    expect(await prices()).toEqual([500, 700])
    next.kill()
    await startWorker(1)
    await cluster.until(async () =>
      (await cluster.app.feeds.list())[0]?.error?.includes('cannot deliver orders "new'),
    )
    expect(await cluster.app.feeds.list()).toMatchObject([{ backlog: 1_200 }])
    expect(range(10).map(at => destination.states[`o${at}`]?.price)).toEqual(Array(10).fill(5))
    await startWorker(2)
    expect(await prices()).toEqual([500, 700])
  }))
