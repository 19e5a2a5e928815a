import { expect, test } from 'vitest'
import { job, queue, RetryAfter } from '../../index.ts'
import { hang } from '../worker/sagas.fixture.ts'
import { withCluster } from '../workflows/workflows.fixture.ts'
import type { QueueLimits } from './model/definition.ts'
import { queueRow, slotsRow } from './model/queue-actor.ts'

const throttle = (): Promise<never> => Promise.reject(new RetryAfter(3_600_000, { pauseQueue: true }))

test.each<[string, QueueLimits, object]>([
  ['paused', {}, {}],
  ['throttled', {}, { run: throttle }],
  ['concurrency', { concurrency: 1 }, {}],
  ['rate', { rate: { count: 1, perMs: 3_600_000 } }, { run: () => 'sent' }],
  ['perKey', { concurrency: 5, perKey: { concurrency: 1 } }, {}],
  ['workersBusy', { concurrency: 5, perKey: { concurrency: 2 } }, { concurrency: 1 }],
])('[QU23] the status of a queue reports the cause %s', (cause, limits, options) =>
  withCluster(
    async cluster => {
      const Mail = queue({ name: 'mail', ...limits })
      cluster.deploy(job({ type: 'mails', queue: Mail, queueKey: () => 'a', run: hang, ...options }))
      const { queues } = cluster.connect({ worker: true })
      await cluster.start('first')
      await cluster.until(async () => (await queues.list())[0]?.admitted === 1)
      await cluster.sleep(100)
      expect((await queues.list())[0]).not.toHaveProperty('waitReasons')
      if (cause === 'paused') await queues.pause(Mail)
      await cluster.start('second')
      await cluster.sleep(100)
      expect(await queues.list()).toMatchObject([{ depth: 1, waitReasons: [{ cause }] }])
    },
    { worker: false },
  ),
)

test('[QU23] the status of a queue names an unavailable group', () =>
  withCluster(
    async cluster => {
      cluster.deploy()
      const { groups } = cluster.app.wiring
      const listing = groups.of(queueRow('')).replica.members
      const pairs = groups.all.map(group => ({ group, lost: group.replica.members.slice(0, 2) }))
      const { group, lost } = pairs.find(
        one => !one.lost.every(node => listing.includes(node)),
      ) as (typeof pairs)[0]
      const names = [...'abcdefghijklmnop']
      const stopped = names.find(name => groups.of(slotsRow(name)) === group) as string
      const other = names.find(name => groups.of(slotsRow(name)).replica.members === listing) as string
      const jobs = [stopped, other].map(name =>
        job({ type: name, queue: queue({ name }), run: () => 'sent' }),
      )
      cluster.deploy(...jobs)
      for (const Job of jobs) await cluster.app.run(Job, 'a')
      cluster.isolate(lost)
      const app = cluster.members.find(({ wiring }) => !lost.includes(wiring.groups.all[0].replica.node))
      const statuses = (await app?.queues.list()) ?? []
      const reasonOf = (name: string) =>
        statuses.find(one => one.name === name)?.waitReasons?.find(one => one.group === group.name)
      expect(reasonOf(stopped)).toMatchObject({
        cause: 'groupUnavailable',
        message: expect.stringContaining('the whole queue waits'),
      })
      expect(reasonOf(other)?.message).toContain('its steps wait')
    },
    { replicas: 3 },
  ))
