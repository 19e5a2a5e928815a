import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { RemoteClient } from '../../data/groups/remote/client.ts'
import { workflow } from '../../index.ts'
import { type Saga, type StepContext, saga } from '../journal/definition.ts'
import { RetryAfter } from '../journal/errors.ts'
import { hang } from '../worker/sagas.fixture.ts'
import type { Workflow } from '../workflows/model/definition.ts'
import {
  aborted,
  type Cluster,
  decline,
  flow,
  flows,
  overrideLimits,
  range,
  withCluster,
} from '../workflows/workflows.fixture.ts'
import type { QueueLimits } from './model/definition.ts'
import { queue } from './model/definition.ts'
import type { QueueStatus } from './queue-store.ts'
import { admissionLimits } from './selection.ts'

type Call = (name: string, context: StepContext) => unknown
/** The first letter of its name is its queue key. */
type Job = { readonly name: string; readonly priority?: number }

function sagaJobs(limits: QueueLimits, call: Call): Saga {
  const work = {
    queue: queue({ name: 'jobs', ...limits }),
    queueKey: ({ name }: Job) => name.charAt(0),
    priority: ({ priority = 0 }: Job) => priority,
    call: ({ name }: Job, _: string, context: StepContext) => call(name, context),
  }
  return saga({ ...flows, steps: { work } }) as Saga
}

function workflowJobs(limits: QueueLimits, call: Call): Workflow<Job> {
  const jobs = queue({ name: 'jobs', ...limits })
  return flow((ctx, { name, priority }: Job) =>
    ctx.step('work', context => call(name, context), { queue: jobs, queueKey: name.charAt(0), priority }),
  )
}

/** Each job has arrived in the queue before the next one starts. */
async function enqueue(cluster: Cluster, names: readonly string[], priority = 0): Promise<void> {
  for (const name of names) {
    await cluster.start(name, { name, priority })
    await cluster.until(async () => {
      const status = await cluster.status(name)
      return status?.state === 'completed' || status?.steps.some(step => step.queue?.since)
    })
  }
}

async function statusOf(cluster: Cluster): Promise<QueueStatus | undefined> {
  return (await cluster.app.sagas.queues()).find(({ name }) => name === 'jobs')
}

describe.each([
  ['sagas', sagaJobs],
  ['workflows', workflowJobs],
])('%s', (_, jobs) => {
  test.each([undefined, 3])('[QU1] concurrency applies to the whole cluster (replicas: %s)', replicas =>
    withCluster(
      async cluster => {
        const counts: number[] = []
        let running = 0
        cluster.deploy(
          jobs({ concurrency: 2 }, async () => {
            counts.push(++running)
            await cluster.sleep(500)
            running -= 1
          }),
        )
        const apps = [cluster.connect(), ...cluster.members]
        await Promise.all([...'abcd'].map((name, n) => cluster.run(name, { name }, apps[n % apps.length])))
        expect([counts.length, Math.max(...counts)]).toEqual([4, 2])
        expect(await statusOf(cluster)).toMatchObject({ depth: 0, running: 0, admitted: 4 })
      },
      { replicas },
    ),
  )

  test.each<[string, (context: StepContext) => unknown, (cluster: Cluster) => unknown]>([
    ['a failed attempt', () => Promise.reject(new RetryAfter(3_600_000)), () => undefined],
    ['a rejection', decline, () => undefined],
    ['a takeover', hang, cluster => cluster.restart()],
    ['a cancellation', aborted, cluster => cluster.app.sagas.cancel(flows, 'a')],
  ])('[QU2] %s frees the slot', (_name, first, act) =>
    withCluster(async cluster => {
      const call = vi.fn<Call>((name, context) => (name === 'a' ? first(context) : name))
      cluster.deploy(jobs({ concurrency: 1 }, call))
      await cluster.start('a', { name: 'a' })
      await cluster.until(() => call.mock.calls.length > 0)
      await enqueue(cluster, ['b'])
      await act(cluster)
      await cluster.until(() => call.mock.calls.length > 1)
      expect(call.mock.calls[1]?.[0]).toBe('b')
    }),
  )

  test('[QU3] no period has more attempts than the rate, even after a time without workers', () =>
    withCluster(async cluster => {
      const starts: number[] = []
      cluster.deploy(
        jobs({ rate: { count: 2, perMs: 500 } }, (name, { attempt }) => {
          starts.push(cluster.nowMs())
          if (name === 'a' && attempt === 1) throw new RetryAfter(0)
        }),
      )
      await Promise.all([...'abcdefg'].map(name => cluster.start(name, { name })))
      await cluster.until(() => starts.length >= 2 && cluster.activeWorkers === 0)
      cluster.restart({ worker: false })
      await cluster.sleep(2_000)
      expect(await statusOf(cluster)).toMatchObject({ ready: 0, running: 0 })
      cluster.connect()
      await cluster.until(() => starts.length === 8)
      // A call starts one response after its claim.
      const periodMs = 450
      expect(
        Math.max(...starts.map(from => starts.filter(ms => ms >= from && ms < from + periodMs).length)),
      ).toBe(2)
    }))

  test('[QU4] higher priorities go first, keys take turns, and each key keeps its order', () =>
    withCluster(async cluster => {
      const gate = Promise.withResolvers<void>()
      const order: string[] = []
      cluster.deploy(jobs({ concurrency: 1 }, name => gate.promise.then(() => order.push(name))))
      await enqueue(cluster, ['a9'])
      await cluster.until(async () => (await statusOf(cluster))?.running === 1)
      await enqueue(cluster, ['low'], -1)
      await enqueue(cluster, ['a3', 'a2', 'a1', 'b1', 'b2'])
      await enqueue(cluster, ['high'], 10)
      gate.resolve()
      await cluster.settles('completed', 'low')
      expect(order).toEqual(['a9', 'high', 'b1', 'a3', 'b2', 'a2', 'a1', 'low'])
    }))

  test('[QU5] a step that waits for a retry blocks its key, and no other', () =>
    withCluster(async cluster => {
      const order: string[] = []
      cluster.deploy(
        jobs({ concurrency: 1, perKey: { concurrency: 1 } }, name => {
          if (order.push(name) === 1) throw new RetryAfter(3_600_000)
        }),
      )
      await enqueue(cluster, ['a1', 'a2', 'b1'])
      await cluster.settles('completed', 'b1')
      expect(await statusOf(cluster)).toMatchObject({ depth: 1, paused: 1, running: 0 })
      await cluster.app.sagas.retry(flows, 'a1')
      await cluster.settles('completed', 'a2')
      expect(order).toEqual(['a1', 'b1', 'a1', 'a2'])
    }))

  test('[QU6] the limits of a deployment apply to the backlog once it uses the queue', () =>
    withCluster(async cluster => {
      const call = vi.fn()
      cluster.deploy(jobs({ rate: { count: 1, perMs: 3_600_000 } }, call))
      await enqueue(cluster, ['a', 'b'])
      await cluster.settles('completed')
      expect(call).toHaveBeenCalledOnce()
      cluster.deploy(jobs({ concurrency: 5 }, call))
      await enqueue(cluster, ['c'])
      await cluster.settles('completed', 'b')
      expect((await statusOf(cluster))?.limits).toEqual({ concurrency: 5 })
    }))
})

test('[QU2, QU5] a workflow that parks after its admission frees the slot, and keeps its place in its key', () =>
  withCluster(async cluster => {
    const limits = { concurrency: 1, perKey: { concurrency: 1 } }
    cluster.deploy(workflowJobs(limits, () => Promise.reject(new RetryAfter(3_600_000))))
    await enqueue(cluster, ['a1', 'a2'])
    await cluster.until(async () => (await statusOf(cluster))?.paused === 1)
    cluster.deploy(
      flow(ctx =>
        ctx.step('renamed', () => 'done', { queue: queue({ name: 'jobs', ...limits }), queueKey: 'b' }),
      ),
    )
    await cluster.app.sagas.retry(flows, 'a1')
    await cluster.settles('parked', 'a1')
    expect(await statusOf(cluster)).toMatchObject({ depth: 1, ready: 0, running: 0, paused: 1 })
    expect(await cluster.run('b')).toBe('done')
  }))

test('[QU7] a backlog has no workers, delays no other queue, and is not read by an admission', () =>
  withCluster(async cluster => {
    const gate = Promise.withResolvers<void>()
    const call = vi.fn<Call>(hang).mockImplementationOnce(() => gate.promise)
    const Jobs = sagaJobs({ concurrency: 1 }, call)
    const Mail = saga({
      type: 'mails',
      steps: { send: { queue: queue({ name: 'mail' }), call: () => 'sent' } },
    })
    cluster.deploy(Jobs, Mail)
    await cluster.app.transaction(tx =>
      Promise.all(range(100).map(n => tx.run(Jobs, `k${n}`, { name: `${n % 10}` } as never))),
    )
    expect(await cluster.app.run(Mail, 'a')).toEqual({ send: 'sent' })
    await cluster.until(() => cluster.activeWorkers === 1 && call.mock.calls.length === 1)
    const status = await statusOf(cluster)
    expect(status).toMatchObject({ depth: 99, running: 1 })
    expect(status?.oldestAgeMs).toBeGreaterThan(0)
    const ask = vi.spyOn(RemoteClient.prototype, 'ask')
    onTestFinished(() => ask.mockRestore())
    gate.resolve()
    await cluster.until(() => call.mock.calls.length === 2)
    const queries = ask.mock.calls
      .map(([, query]) => query)
      .filter(({ type }) => type === 'queueFlows' || type === 'queueHeads')
    expect(queries).toMatchObject([{ limit: 1 }, { flows: [expect.any(String)], depth: 1 }])
  }))

test.each([
  [{ name: 'a b' }, 'the name of a queue'],
  [{ name: 'a', concurrency: 0 }, 'concurrency is 0'],
  [{ name: 'a', rate: { count: 1 } }, 'rate.perMs is undefined'],
  [{ name: 'a', perKey: 1 }, 'use { concurrency, rate }'],
  [{ name: 'a', limit: 1 }, 'no option limit'],
])('queue rejects %o', (definition, message) => expect(() => queue(definition as never)).toThrow(message))

test('[QU7] a free key is found behind more blocked keys than one admission skips', () =>
  withCluster(async cluster => {
    overrideLimits(admissionLimits, { flowsPerPage: 1, pages: 1 })
    const ordered = queue({ name: 'ordered', perKey: { concurrency: 1 } })
    const call = ({ tenant }: { tenant: string }) => (tenant === 'free' ? 'sent' : cluster.sleep(60_000))
    cluster.deploy(
      saga({
        type: 'jobs',
        steps: { send: { queue: ordered, queueKey: ({ tenant }: { tenant: string }) => tenant, call } },
      }),
    )
    for (let at = 0; at < 16; at++) await cluster.start(`k${at}`, { tenant: `t${at % 8}` })
    expect(await cluster.run('free', { tenant: 'free' })).toEqual({ send: 'sent' })
    expect(cluster.nowMs()).toBeLessThan(60_000)
  }))

test('[SG10] a leader keeps admitting steps during a long drain', () =>
  withCluster(
    async cluster => {
      const call = ({ ms }: { ms: number }) => cluster.sleep(ms)
      cluster.deploy(
        saga({ type: 'jobs', steps: { work: { queue: queue({ name: 'jobs' }), concurrency: 1, call } } }),
      )
      for (const key of 'abc') await cluster.start(key, { ms: 20_000 })
      await cluster.until(async () => (await cluster.app.sagas.queues())[0]?.running === 3)
      const client = cluster.connect()
      void cluster.members.find(app => app.wiring.groups.all[0].replica.leads)?.wiring.end()
      await cluster.run('d', { ms: 1 }, client)
      expect(cluster.nowMs()).toBeLessThan(20_000)
    },
    { drainMs: 60_000 },
  ))

test('[QU6] a deployment raises the limits of a queue in which all workflows wait', () =>
  withCluster(async cluster => {
    const deploy = (count: number) => {
      const hourly = queue({ name: 'hourly', rate: { count, perMs: 3_600_000 } })
      cluster.deploy(
        workflow({
          type: 'flows',
          queues: [hourly],
          run: ctx => ctx.step('send', () => 1, { queue: hourly }),
        }),
      )
    }
    deploy(1)
    await cluster.run('first')
    await cluster.start()
    await cluster.settles('waiting')
    deploy(2)
    await cluster.settles('completed')
    expect(await cluster.app.sagas.queues()).toMatchObject([{ admitted: 2 }])
  }))
