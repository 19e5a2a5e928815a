import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import { expect, test } from 'vitest'
import { Impossible, RetryAfter } from '../../runs/journal/errors.ts'
import { hang } from '../../runs/worker/sagas.fixture.ts'
import { type Cluster, range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { keyspace } from '../model/actors/keys.ts'
import { feedMetrics } from './metrics.ts'
import { Destination, isCurrent, Ticket, writeTickets } from './tickets.fixture.ts'

const actors = [Ticket]
const keysUpTo = (count: number): string[] => range(count).map(at => `t${at % 7}/${at}`)
const errorOf = async ({ app }: Cluster): Promise<string | undefined> => (await app.feeds.list())[0]?.error

function metric({ app }: Cluster, name: string): number | undefined {
  return feedMetrics(app.wiring.groups.all, false).find(one => one.name === name)?.samples[0]?.value
}

test.each([undefined, 3])(
  '[CF3] existing actors arrive once, also across deployments (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        const destination = new Destination()
        const keys = keysUpTo(2_500)
        cluster.deploy()
        await writeTickets(cluster.app, keys)
        await cluster.app.get(Ticket, 'only a counter').vote()
        cluster.deploy(destination.feed)
        await cluster.until(() => isCurrent(cluster.app))
        cluster.deploy()
        await cluster.app.get(Ticket, 'during the pause').write('new')
        await cluster.sleep(5_000)
        cluster.deploy(destination.feed)
        await cluster.until(() => isCurrent(cluster.app))
        expect(destination.calls.flat().sort()).toEqual(
          [...keys, 'only a counter', 'during the pause'].sort(),
        )
      },
      { actors, replicas },
    ),
)

test('[CF4] a batch of large states ends after 2 MiB', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy()
      for (const key of keysUpTo(9)) await writeTickets(cluster.app, [key], 'x'.repeat(800_000))
      cluster.deploy(destination.feed)
      await cluster.until(() => isCurrent(cluster.app))
      expect(destination.calls.map(keys => keys.length)).toEqual([3, 3, 3])
    },
    { actors },
  ))

test('[CF5] actors that keep changing do not starve the others, although each job delivers only one batch', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      const keys = keysUpTo(1_100)
      destination.intercept = async changes => {
        await writeTickets(
          cluster.app,
          changes.map(({ key }) => key),
          `${cluster.nowMs()}`,
        )
        await cluster.sleep(10_000)
      }
      cluster.deploy()
      await writeTickets(cluster.app, keys)
      cluster.startWorker({ runs: [destination.feed] })
      await cluster.until(() => destination.calls.length === 3)
      expect(new Set(destination.calls.flat()).size).toBe(keys.length)
      expect(metric(cluster, 'synod_app_feed_lag_seconds')).toBeGreaterThan(20)
    },
    { actors },
  ))

test('[CF5] actors that keep changing do not starve the others, although a rate limit ends each attempt', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      const keys = keysUpTo(600)
      destination.intercept = async changes => {
        if (destination.calls.length % 2 === 0) throw new RetryAfter(100)
        const changed = changes.map(({ key }) => key)
        await writeTickets(cluster.app, changed, `${cluster.nowMs()}`)
      }
      cluster.deploy()
      await writeTickets(cluster.app, keys)
      cluster.startWorker({ runs: [destination.feed] })
      await cluster.until(() => destination.calls.length >= 4)
      expect(destination.rows.size).toBe(keys.length)
    },
    { actors },
  ))

test.each([
  ['throws', () => Promise.reject(new Impossible('down')), 'down'],
  ['hangs', hang, 'timed out after 100 ms'],
])(
  '[CF6, CF11] a run that %s is retried with backoff, and the lag grows meanwhile',
  (_, intercept, message) =>
    withCluster(
      async cluster => {
        const destination = Object.assign(new Destination(100), { intercept })
        cluster.deploy()
        await writeTickets(cluster.app, keysUpTo(100))
        cluster.deploy(destination.feed)
        await cluster.sleep(20_000)
        expect(await errorOf(cluster)).toContain(message)
        expect(destination.calls.length).toBeLessThan(220)
        expect(metric(cluster, 'synod_app_feed_backlog')).toBe(100)
        expect(metric(cluster, 'synod_app_feed_lag_seconds')).toBeGreaterThan(15)
        destination.intercept = (): never => undefined as never
        await cluster.until(() => isCurrent(cluster.app))
        await cluster.sleep(2_000)
        expect(destination.rows.size).toBe(100)
        expect(metric(cluster, 'synod_app_feed_lag_seconds')).toBe(0)
      },
      { actors },
    ),
)

test('[CF6] another worker takes over from one that blocks, whose late delivery has a lower version', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy(destination.feed)
      cluster.restart({ worker: false, actors: [], runs: [] })
      const blocked = cluster.startWorker({ runs: [destination.feed] })
      const app = cluster.connect({ worker: false })
      const late = Promise.withResolvers<void>()
      destination.intercept = () => {
        destination.intercept = () => undefined
        return blocked.block(20_000).then(late.resolve)
      }
      await writeTickets(app, ['a'], 'first')
      await cluster.until(() => destination.calls.length > 0)
      await writeTickets(app, ['a'], 'second')
      cluster.startWorker({ runs: [destination.feed] })
      await cluster.until(() => destination.rows.has('a'))
      expect(destination.states.a?.subject).toBe('second')
      await late.promise
      await cluster.sleep(1_000)
      expect(destination.states.a?.subject).toBe('second')
    },
    { actors },
  ))

test.each([
  ['rejected', { state: { subject: 'poison' } }],
  ['unreadable', 'no actor'],
  ['of the wrong type', { state: { subject: 7 } }],
])('[CF7] a state that is %s is named, and delays no other', (_, value) =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      destination.intercept = changes => {
        if (changes.some(({ state }) => state?.subject === 'poison')) throw new Error('invalid subject')
      }
      cluster.deploy()
      const { app } = cluster
      await writeTickets(app, keysUpTo(700))
      const write = (row: unknown) =>
        cluster.app.wiring.store.commit([{ op: 'put', keyspace, key: 't3/tickets/3', value: row as never }], {
          dueAt: cluster.nowMs() + 5_000,
        })
      await write(value)
      cluster.deploy(destination.feed)
      await cluster.until(async () => (await errorOf(cluster))?.includes('cannot deliver tickets "t3/3"'))
      await cluster.until(() => destination.rows.size === 699)
      await writeTickets(cluster.app, ['later'])
      await cluster.until(() => destination.rows.has('later'))
      await write({ state: { subject: 'repaired' } })
      await cluster.until(() => isCurrent(cluster.app))
      expect(destination.states['t3/3']?.subject).toBe('repaired')
    },
    { actors },
  ),
)

test('[CF12] a backlog is delivered while storage rejects new data', async () => {
  let isFull = false
  await withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy(destination.feed)
      await writeTickets(cluster.app, ['a'])
      await cluster.until(() => isCurrent(cluster.app))
      await cluster.sleep(2_000)
      isFull = true
      await expect(writeTickets(cluster.app, ['b'])).rejects.toThrow('full')
      await cluster.app.get(Ticket, 'a').remove()
      await cluster.until(() => isCurrent(cluster.app))
      expect(destination.states).toEqual({})
    },
    {
      actors,
      capacityError: growth => (isFull && growth >= storageGrowth.answer ? 'the disk is full' : undefined),
    },
  )
})
