/** Feeds whose destination rejects some actors, or is down. All times are virtual. */
import { newestClusterVersion } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { ProcessOptions } from '../../hosts/simulation/process.ts'
import { RetryAfter } from '../../runs/journal/errors.ts'
import { hang } from '../../runs/worker/sagas.fixture.ts'
import { type Cluster, overrideLimits, range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import type { FeedStatus } from './control.ts'
import { feedMetrics } from './metrics.ts'
import { SetAside, setAsideLimits } from './set-aside.ts'
import { Destination, isCurrent, poison, rejectPoison, Ticket, writeTickets } from './tickets.fixture.ts'

interface Desk {
  readonly cluster: Cluster
  readonly destination: Destination
  status(): Promise<FeedStatus>
  /** Writes healthy states, and resolves to the time until the destination has them all. */
  deliveryMs(...keys: string[]): Promise<number>
}

const keysOf = (prefix: string, count: number): string[] => range(count).map(at => `${prefix}${at}`)

/** The members lack the feed, and have stored this many actors that the destination rejects. */
function withPoison(
  count: number,
  program: (desk: Desk) => Promise<void>,
  options: Partial<ProcessOptions> = {},
): Promise<void> {
  return withCluster(
    async cluster => {
      const destination = Object.assign(new Destination(200), { intercept: rejectPoison })
      cluster.deploy()
      await writeTickets(cluster.app, keysOf('bad', count), poison)
      await program({
        cluster,
        destination,
        status: async () => (await cluster.app.feeds.list())[0] as FeedStatus,
        async deliveryMs(...keys) {
          const startMs = cluster.nowMs()
          await writeTickets(cluster.app, keys, `${startMs}`)
          await cluster.until(() =>
            keys.every(key => destination.rows.get(key)?.state?.subject === `${startMs}`),
          )
          return cluster.nowMs() - startMs
        },
      })
    },
    { actors: [Ticket], ...options },
  )
}

test('[CF7, CF19] a change arrives within a second beside 1,000 rejected actors, and soon after their job has moved', () =>
  withPoison(1_000, async ({ cluster, destination, deliveryMs }) => {
    const first = cluster.startWorker({ runs: [destination.feed] })
    await cluster.sleep(3_000)
    for (const key of keysOf('good', 10)) expect(await deliveryMs(key)).toBeLessThan(1_000)
    first.kill()
    const during = deliveryMs('during the move')
    cluster.startWorker({ runs: [destination.feed] })
    expect(await during).toBeLessThan(8_000)
    for (const key of keysOf('good', 10)) expect(await deliveryMs(key)).toBeLessThan(1_000)
  }))

test('[CF20] a rejected actor is retried alone, with a delay that doubles while other calls succeed', () =>
  withPoison(1, async ({ cluster, destination, deliveryMs }) => {
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.until(() => destination.calls.length > 0)
    const endMs = cluster.nowMs() + 40_000
    while (cluster.nowMs() < endMs) await Promise.all([deliveryMs('good'), cluster.sleep(500)])
    expect(destination.calls.filter(keys => keys.includes('bad0'))).toEqual(Array(6).fill(['bad0']))
    expect(await deliveryMs('bad0')).toBeLessThan(1_000)
  }))

test('[CF20] the delay ends at a minute, and at 4 seconds while no call succeeds', () => {
  const actor = { mark: '', key: 'a', found: [] }
  const delays = (successes: number): number[] => {
    const aside = new SetAside()
    let nowMs = 0
    return range(8).map(() => {
      const failedMs = nowMs
      aside.successes += successes
      aside.reject(actor, nowMs)
      do {
        nowMs += 1_000
        aside.endPass(nowMs)
      } while (aside.classify(actor) !== 'retry')
      return (nowMs - failedMs) / 1_000
    })
  }
  expect(delays(1)).toEqual([1, 2, 4, 8, 16, 32, 60, 60])
  expect(delays(0)).toEqual([1, 2, 4, 4, 4, 4, 4, 4])
})

test('[CF20] rejected actors that keep changing delay neither a healthy change nor a correction', () =>
  withPoison(120, async ({ cluster, destination, deliveryMs }) => {
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.until(
      () => new Set(destination.calls.filter(keys => keys.length === 1).flat()).size === 120,
    )
    destination.intercept = async changes => {
      await writeTickets(cluster.app, keysOf('bad', 20), `${poison}${destination.calls.length}`)
      rejectPoison(changes)
    }
    await cluster.sleep(10_000)
    expect(await deliveryMs('good')).toBeLessThan(1_000)
    expect(await deliveryMs('bad77')).toBeLessThan(1_500)
  }))

test.each([0, 100])(
  '[CF20] an outage causes few calls, and its backlog arrives soon after it, beside %i rejected actors',
  count =>
    withPoison(count, async ({ cluster, destination }) => {
      cluster.startWorker({ runs: [destination.feed] })
      await cluster.sleep(20_000)
      destination.intercept = () => Promise.reject(new Error('down'))
      destination.calls.length = 0
      await writeTickets(cluster.app, keysOf('good', 700))
      await cluster.sleep(40_000)
      expect(destination.calls.length).toBeLessThan(420)
      destination.intercept = rejectPoison
      await cluster.sleep(8_000)
      expect(destination.rows.size).toBe(700)
    }),
)

test('[CF21] more rejected actors than a worker remembers starve no other', () => {
  overrideLimits(setAsideLimits, { actors: 5 })
  return withPoison(30, async ({ cluster, destination, deliveryMs }) => {
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.sleep(10_000)
    expect(destination.calls.slice(-60).some(keys => keys.length === 25)).toBe(true)
    // It is older than the others, so the search reaches it last.
    const delivery = deliveryMs('good')
    await writeTickets(cluster.app, keysOf('worse', 30), poison)
    expect(await delivery).toBeLessThan(15_000)
  })
})

test('[CF6, CF19] the search continues under a rate limit, beside an actor that keeps changing', () =>
  withPoison(2, async ({ cluster, destination }) => {
    await writeTickets(cluster.app, keysOf('good', 6))
    destination.intercept = async changes => {
      if (destination.calls.length % 2 === 0) throw new RetryAfter(200)
      await writeTickets(cluster.app, ['busy'], `${destination.calls.length}`)
      rejectPoison(changes)
    }
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.until(() => destination.rows.size === 7)
  }))

test('[CF6, CF19] under a rate limit, a long search does not starve new changes', () =>
  withPoison(100, async ({ cluster, destination, deliveryMs }) => {
    destination.intercept = changes => {
      if (destination.calls.length % 2 === 0) throw new RetryAfter(400)
      rejectPoison(changes)
    }
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.sleep(3_000)
    expect(await deliveryMs('good')).toBeLessThan(5_000)
  }))

test('[CF7] an actor whose call hangs is rejected at the timeout', () =>
  withPoison(1, async ({ cluster, destination, status, deliveryMs }) => {
    destination.intercept = changes => changes.some(({ key }) => key === 'bad0') && hang()
    cluster.startWorker({ runs: [destination.feed] })
    await deliveryMs('good')
    await cluster.until(async () => (await status())?.rejected)
    expect((await status()).rejected).toEqual([{ key: 'bad0', error: 'run timed out after 200 ms' }])
  }))

test('[CF11, CF22] the status names 10 rejected actors at all times, and the lag counts their age', () =>
  withPoison(12, async ({ cluster, destination, status, deliveryMs }) => {
    const first = cluster.startWorker({ runs: [destination.feed] })
    await cluster.sleep(5_000)
    const before = await status()
    const named = { key: expect.stringMatching(/^bad/), error: `invalid subject ${poison}` }
    expect(before).toMatchObject({ backlog: 12, rejected: Array(10).fill(named) })
    first.kill()
    cluster.startWorker({ runs: [destination.feed] })
    for (const _ of range(100)) {
      expect((await status()).rejected).toEqual(before.rejected)
      await cluster.sleep(250)
    }
    const lag = feedMetrics(cluster.app.wiring.groups.all, false).find(({ name }) => name.includes('lag'))
    expect(lag?.samples[0]?.value).toBeGreaterThan(28)
    expect(cluster.logs).toContainEqual(expect.stringContaining('feed search will retry a delivery: invalid'))
    await deliveryMs(...keysOf('bad', 11))
    await cluster.until(async () => (await status()).rejected?.map(({ key }) => key).join() === 'bad11')
    await cluster.app.get(Ticket, 'bad11').remove()
    await cluster.until(() => isCurrent(cluster.app))
  }))

const storedJobs = ({ app }: Cluster): string =>
  JSON.stringify(
    app.wiring.groups.all[0].changeStream.snapshot().filter(({ row }) => row.includes('feed.search')),
  )

test('[CF10, ER7] an erasure removes its actors from the report, and the others are named again', () =>
  withPoison(1, async ({ cluster, destination, status }) => {
    await writeTickets(cluster.app, ['acme', ...keysOf('acme/', 5)], `${poison}secret`)
    cluster.startWorker({ runs: [destination.feed] })
    await cluster.until(async () => (await status())?.rejected?.length === 7)
    expect(storedJobs(cluster)).toContain('secret')
    await cluster.app.erase('acme/')
    expect(storedJobs(cluster)).not.toMatch(/acme|secret/)
    await cluster.until(async () => (await status()).rejected?.length === 1)
    expect(storedJobs(cluster)).not.toMatch(/acme|secret/)
  }))

test('[CF22] before the upgrade is finalized, a job stores no key and no message', () => {
  let clusterVersion = newestClusterVersion - 1
  return withPoison(
    1,
    async ({ cluster, destination, status }) => {
      cluster.startWorker({ runs: [destination.feed] })
      await cluster.until(async () => (await status())?.error)
      expect(storedJobs(cluster)).not.toMatch(/bad0|invalid/)
      clusterVersion++
      await cluster.until(async () => (await status()).rejected)
    },
    { clusterVersion: () => clusterVersion },
  )
})
