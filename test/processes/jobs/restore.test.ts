import { join } from 'node:path'
import { Undone } from '@synod/library'
import { expect, test } from 'vitest'
import { connectCaller, definitions, startJobCluster } from './cluster.fixture.ts'
import type { JobType } from './model.fixture.ts'

const { mails, charges, pings } = definitions

test.each([{ members: 3 }, { members: 3, replicas: 3 }])(
  '[JB5, JB8, QU10, QU11] jobs, queue settings and schedules continue after a restore: %j',
  async topology => {
    const cluster = await startJobCluster(topology)
    const { service } = cluster
    let app = await connectCaller(cluster)
    const start = (type: JobType, id: string, options: object = { key: id }) =>
      app.start(definitions[type], { id, tenant: id }, options)
    // [JB70] A chunk needs two jobs. The second one has the same queue key, so it begins later.
    const startChunk = (id: string) =>
      app.startMany(
        mails,
        [id, `after-${id}`].map(one => ({ args: { id: one, tenant: id } })),
      )
    const resultsOf = (runs: readonly { readonly key: string }[]) =>
      Promise.all(runs.map(({ key }) => app.handle(mails, key).result()))
    const receipt = await (await start('mails', 'completed')).result()
    const chunkedCompleted = await startChunk('chunked-completed')
    const chunkedReceipts = await resultsOf(chunkedCompleted)
    await Promise.all([service.hold('mails'), start('mails', 'running')])
    await Promise.all([service.hold('charges'), start('charges', 'in-doubt')])
    const [, chunkedRunning] = await Promise.all([service.hold('mails'), startChunk('chunked-running')])
    await app.queues.pause('outgoing')
    await app.queues.setLimits('outgoing', { concurrency: 1 })
    await start('charges', 'waiting')
    const chunkedWaiting = await startChunk('chunked-waiting')
    const delayed = await start('mails', 'delayed', { debounce: 'digest', delayMs: 86_400_000 })
    const args = { id: 'scheduled', tenant: 'acme' }
    await app.schedules.set(pings, { name: 'acme/ping', cron: '* * * * * *', overlap: 'wait', args })
    await service.hold('pings')

    const backup = join(cluster.folder, 'jobs.synod')
    await cluster.host('n1').request('backup', backup)
    await app.close()
    await cluster.killAll()
    const scheduledBefore = service.attemptsOf('scheduled')
    await cluster.bootstrap(backup)
    await cluster.startWorker('w1')
    app = await connectCaller(cluster)

    // The first of these calls repeats the interrupted run.
    await expect.poll(() => service.attemptsOf('scheduled')).toBeGreaterThan(scheduledBefore + 2)
    expect((await app.schedules.list()).schedules).toMatchObject([{ type: 'pings', name: 'acme/ping' }])
    expect((await app.queues.list())[1]).toMatchObject({ isPaused: true, limits: { concurrency: 1 } })
    expect(['waiting', 'chunked-waiting'].map(id => service.attemptsOf(id))).toEqual([0, 0])

    await app.queues.resume('outgoing')
    await expect(app.handle(charges, 'in-doubt').result()).rejects.toThrow(Undone)
    const debounced = await start('mails', 'debounced', { debounce: 'digest', delayMs: 1 })
    expect(debounced.key).toBe(delayed.key)
    await Promise.all(
      [debounced, app.handle(mails, 'running'), app.handle(charges, 'waiting')].map(run => run.result()),
    )
    expect(await (await start('mails', 'completed')).result()).toBe(receipt)
    await resultsOf([...chunkedRunning, ...chunkedWaiting])
    expect(await resultsOf(chunkedCompleted)).toEqual(chunkedReceipts)
    expect(['completed', 'running', 'waiting'].map(id => service.attemptsOf(`chunked-${id}`))).toEqual([
      1, 2, 1,
    ])
    expect(['in-doubt', 'waiting', 'delayed'].map(id => service.attemptsOf(id))).toEqual([1, 1, 0])

    // On a slow machine, the schedule would start runs faster than the erasure cancels them.
    await app.schedules.set(pings, { name: 'acme/ping', cron: '0 0 1 1 *', args })
    await app.erase('acme/', { cancelSagas: true })
    expect((await app.schedules.list()).schedules).toEqual([])
    expect(cluster.crashes).toEqual([])
  },
)
