/** Jobs with short journals, as an application uses them. chunks-random.test.ts compares them with the other forms. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { KeyErased } from '../../data/erasure/model/errors.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import type { ProcessOptions } from '../../hosts/simulation/process.ts'
import type { Saga } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'
import { jobTask } from '../journal/short-journal.ts'
import { queue } from '../queues/model/definition.ts'
import { poolOf } from '../worker/concurrency.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { aborted, type Cluster, range, withCluster } from '../workflows/workflows.fixture.ts'
import { beforeShortJournals, type Form, followForms } from './forms.fixture.ts'
import { type Job, type JobContext, type JobDefinition, job, type StartOptions } from './model/definition.ts'

interface Args {
  readonly n?: number
  readonly text?: string
}

type Run = (args: Args, context: JobContext) => unknown
type Options = Partial<Omit<JobDefinition<Args>, 'args' | 'run'>>

interface Deployment {
  /** The only worker. */
  readonly app: Application
  readonly Job: Job<Args>
  /** The form of each write of a job's row so far. */
  writesOf(key: string): Promise<Form[]>
  freeSlots(): number
}

const Mail = queue({ name: 'mail', concurrency: 2 })
const queues: [string, Options][] = [
  ['without a queue', {}],
  ['in a queue', { queue: Mail }],
]
const echo: Run = ({ n }) => n
const define = (run: Run, options: Options = {}): Job<Args> => job({ type: 'jobs', ...options, run }) as never

describe.each(['member', 'client'])('on a %s', host => {
  function deploy(cluster: Cluster, run: Run, options?: Options, role = 'leader'): Deployment {
    const Job = define(run, options)
    cluster.deploy(Job)
    const at = cluster.members.indexOf(role === 'leader' ? cluster.app : cluster.follower)
    let members = 0
    cluster.restart({
      get worker() {
        return host === 'member' && members++ === at
      },
    })
    const app = host === 'member' ? (cluster.members[at] as Application) : cluster.connect({ worker: true })
    const writes: [Form, string][] = []
    followForms(cluster.app, (form, row) => writes.push([form, row]))
    return {
      app,
      Job,
      async writesOf(key) {
        // The replica has then applied all earlier commits.
        await cluster.app.get(Ledger, 'barrier').append(key)
        return writes.flatMap(([form, row]) => (row === rowKey('jobs', key) ? [form] : []))
      },
      freeSlots: () => app.wiring.engine.limiter.freeSlots(poolOf(Job as Saga, jobTask)),
    }
  }

  /** No lease expires in these tests, so a job that is left behind fails them. */
  const withJobs = (program: (cluster: Cluster) => Promise<void>, options?: Partial<ProcessOptions>) =>
    withCluster(program, { leaseMs: 600_000, ...options })

  async function runEachKind(cluster: Cluster, options: Options): Promise<Form[][]> {
    const { app, Job, writesOf } = deploy(cluster, echo, options)
    const kinds: StartOptions[] = [
      {},
      { key: 'acme/a' },
      { priority: -5 },
      { withinMs: 60_000 },
      { delayMs: 0 },
      { delayMs: 300 },
      { at: new Date(5) },
    ]
    const starts = [
      ...kinds.map(kind => async (n: number) => (await app.start(Job, { n }, kind)).key),
      (n: number) => app.transaction(tx => tx.start(Job, { n })),
      (n: number) => app.transaction(tx => tx.run(Job, 'b', { n })).then(() => 'b'),
      (n: number) => app.run(Job, 'c', { n }).then(() => 'c'),
    ]
    const writes: Form[][] = []
    for (const [n, start] of starts.entries()) {
      const key = await start(n)
      expect(await app.handle(Job, key).result()).toBe(n)
      writes.push(await writesOf(key))
    }
    return writes
  }

  test.each(queues)('[JB80, JB84] a job %s stays short until it has completed', (_, options) =>
    withJobs(async cluster => {
      const writes = await runEachKind(cluster, options)
      expect(writes.map(forms => [...new Set(forms)].join())).toEqual(writes.map(() => 'short'))
      // The start, the end of a delay, the claim and the completion.
      const due = options.queue ? 3 : 2
      expect(writes.map(({ length }) => length)).toEqual([due, due, due, due, 4, 4, 4, due, due, due])
    }),
  )

  test.each(queues)('[JB80] at cluster version 8, a job %s has only a full journal', (_, options) =>
    withJobs(async cluster => {
      expect(new Set((await runEachKind(cluster, options)).flat())).toEqual(new Set(['full']))
    }, beforeShortJournals),
  )

  const large = 'x'.repeat(7_000)
  const events: [string, (cluster: Cluster, context: JobContext) => unknown, attempts: number][] = [
    ['a failure', () => Promise.reject(new Error('busy')), 2],
    ['a timeout', (_, context) => aborted(context), 2],
    ['progress', (_, { progress }) => progress(1), 1],
    ['a transaction', (_, { transaction }) => transaction('book', tx => tx.get(Ledger, 'a').append('x')), 1],
    ['a renewal', cluster => cluster.sleep(1_500), 1],
    ['a large result', () => large, 1],
  ]

  describe.each(queues)('%s', (_, options) => {
    test.each(events)('[JB80, JB85] after %s, a job continues with a full journal', (name, event, attempts) =>
      withJobs(
        async cluster => {
          const keys: string[] = []
          const run: Run = async (_args, context) => {
            keys.push(context.idempotencyKey)
            return (context.attempt === 1 && (await event(cluster, context)) === large && large) || 'sent'
          }
          const timeoutMs = name === 'a timeout' ? 100 : undefined
          const { app, Job, writesOf, freeSlots } = deploy(cluster, run, {
            ...options,
            timeoutMs,
            concurrency: 1,
          })
          const handle = await app.start(Job, {})
          expect(await handle.result()).toBe(name === 'a large result' ? large : 'sent')
          expect((await writesOf(handle.key)).join(' ')).toMatch(/^(short )+full( full)*$/)
          expect([keys.length, new Set(keys).size, freeSlots()]).toEqual([attempts, 1, 1])
          expect(await cluster.ledger()).toEqual(name === 'a transaction' ? ['x'] : [])
          expect(app.wiring.engine.counters.get('jobs')).toMatchObject({
            completed: 1,
            failedAttempt: attempts - 1,
          })
        },
        name === 'a renewal' ? { leaseMs: 1_000 } : {},
      ),
    )

    test('[JB83, JB85] a cancellation aborts a running job, which cannot be deleted before', () =>
      withJobs(
        async cluster => {
          const run = vi.fn<Run>((_args, context) => aborted(context))
          const { app, Job, writesOf, freeSlots } = deploy(cluster, run, { ...options, concurrency: 1 })
          const { key } = await app.start(Job, {})
          await cluster.until(() => run.mock.calls.length === 1)
          await expect(app.sagas.delete(Job, key)).rejects.toThrow('an attempt may be running')
          await cluster.app.sagas.cancel(Job, key, 'not needed')
          await expect(app.handle(Job, key).result()).rejects.toThrow('not needed')
          await cluster.settles('compensated', key)
          await cluster.until(() => run.mock.calls[0]?.[1].signal.aborted)
          expect(run.mock.calls.map(([, { signal }]) => signal.reason.message)).toEqual(['not needed'])
          expect((await writesOf(key)).join(' ')).toMatch(/^(short )+full( full)*$/)
          expect(freeSlots()).toBe(1)
        },
        { leaseMs: 30_000 },
      ))

    test('[JB85] the deadline of an awaited job aborts it before the renewal of its lease', () =>
      withJobs(async cluster => {
        const run = vi.fn<Run>((_args, context) => aborted(context))
        const { app, Job } = deploy(cluster, run, options)
        await expect(app.run(Job, 'a', {}, { withinMs: 2_000 })).rejects.toThrow()
        await cluster.sleep(500)
        expect(run.mock.calls.map(([, { signal }]) => signal.aborted)).toEqual([true])
      }))

    test('[JB80] a job can be retained for the largest number of milliseconds', () =>
      withJobs(async cluster => {
        const { app, Job } = deploy(cluster, echo, {
          ...options,
          retention: { completedMs: Number.MAX_VALUE },
        })
        const handle = await app.start(Job, { n: 1 }, { key: 'a' })
        const { key } = await app.start(Job, { n: 2 }, { delayMs: 1e21 })
        expect([await handle.result(), (await app.sagas.status(Job, key))?.key]).toEqual([1, key])
      }))

    test('[JB83] a job that is cancelled, or passes its deadline, during its delay never runs', () =>
      withJobs(async cluster => {
        const run = vi.fn(echo)
        const { app, Job } = deploy(cluster, run, options)
        const cancelled = await app.start(Job, {}, { delayMs: 500 })
        await cancelled.cancel('not needed')
        const late = await app.start(Job, {}, { delayMs: 500, withinMs: 200 })
        await expect(cancelled.result()).rejects.toThrow('not needed')
        await expect(late.result()).rejects.toThrow()
        await (await app.start(Job, { n: 1 }, { delayMs: 1_000 })).result()
        expect(run.mock.calls.map(([args]) => args)).toEqual([{ n: 1 }])
      }))

    test('[JB83] a repeated key starts nothing, and other arguments are rejected', () =>
      withJobs(async cluster => {
        const run = vi.fn<Run>(({ n }) => cluster.sleep(200).then(() => n))
        const { app, Job, freeSlots } = deploy(cluster, run, { ...options, concurrency: 5 })
        const start = (n: number, from = app) => from.start(Job, { n }, { key: 'a' })
        await Promise.all([start(1), start(1), start(1, cluster.follower)])
        for (const _phase of ['running', 'completed']) {
          await expect(start(2)).rejects.toMatchObject({ code: 'SYNOD_KEY_REUSED' })
          expect(await (await start(1)).result()).toBe(1)
        }
        expect([await app.run(Job, 'a', { n: 1 }), run.mock.calls.length, freeSlots()]).toEqual([1, 1, 5])
      }))

    test('[JB83] equal keys in one startMany start one job, or none if their arguments differ', () =>
      withJobs(async cluster => {
        const run = vi.fn(echo)
        const { app, Job, freeSlots } = deploy(cluster, run, { ...options, concurrency: 5 })
        const startMany = (...runs: [string, number][]) =>
          app.startMany(
            Job,
            runs.map(([key, n]) => ({ key, args: { n } })),
          )
        await expect(startMany(['x', 1], ['y', 2], ['x', 3])).rejects.toMatchObject({
          code: 'SYNOD_KEY_REUSED',
        })
        const handles = await startMany(['a', 4], ['b', 5], ['a', 4])
        expect(await Promise.all(handles.map(handle => handle.result()))).toEqual([4, 5, 4])
        expect(run.mock.calls.map(([{ n }]) => n).sort()).toEqual([4, 5])
        expect([(await app.sagas.list()).runs.length, freeSlots()]).toEqual([2, 5])
      }))

    test('[JB83] the key of an erased tenant starts nothing', () =>
      withJobs(async cluster => {
        const run = vi.fn(echo)
        const { app, Job, freeSlots } = deploy(cluster, run, { ...options, concurrency: 5 })
        const start = () => app.start(Job, { n: 1 }, { key: 'acme/a' })
        await (await start()).result()
        expect(await app.erase('acme/')).toEqual({ rows: 1 })
        await expect(start()).rejects.toThrow(KeyErased)
        expect([run.mock.calls.length, freeSlots()]).toEqual([1, 5])
      }))

    test('[JB84, SG9] all kinds of start together stay within `concurrency`, and each job runs and counts once', () =>
      withJobs(async cluster => {
        let [running, maxRunning] = [0, 0]
        const run = vi.fn<Run>(async ({ n }) => {
          maxRunning = Math.max(maxRunning, ++running)
          await cluster.sleep(40 * cluster.random())
          running -= 1
          return n
        })
        const wide = options.queue && queue({ name: 'wide', concurrency: 10 })
        const { app, Job, freeSlots } = deploy(cluster, run, { queue: wide, concurrency: 3 })
        const starts = [
          (key: string) => app.start(Job, {}, { key }),
          (key: string) => app.transaction(tx => tx.start(Job, {}, { key })),
          (key: string) => app.startMany(Job, [{ key }, { key: `${key}-2` }]),
          (key: string) => app.run(Job, key, {}),
        ]
        for (const round of range(4)) {
          const burst = [...starts, ...starts, ...starts].slice(round, round + 8)
          await Promise.all(burst.map((start, at) => start(`${round}-${at}`)))
          if (round % 2 === 1) await cluster.until(() => running === 0)
        }
        const isIdle = async () => (await app.sagas.list({ state: 'completed' })).runs.length === 40
        await cluster.until(async () => (await isIdle()) && app.wiring.engine.activeCount === 0)
        expect([maxRunning, run.mock.calls.length, freeSlots()]).toEqual([3, 40, 3])
        expect(app.wiring.engine.counters.get('jobs')).toMatchObject({ completed: 40, failedAttempt: 0 })
      }))

    test('[JB85, SG34] a job does not inherit the async context of its start', () =>
      withJobs(async cluster => {
        const user = new AsyncLocalStorage<string>()
        const { app, Job } = deploy(cluster, () => user.getStore() ?? 'none', options)
        const users = await user.run('ann', async () => [
          await (await app.start(Job, {})).result(),
          await app.handle(Job, await app.transaction(tx => tx.start(Job, {}))).result(),
          await (await app.start(Job, {}, { delayMs: 10 })).result(),
          await app.run(Job, 'a', {}),
        ])
        // A caller that waits lends its context to a job that runs in its process.
        expect(users).toEqual(['none', 'none', 'none', 'ann'])
      }))

    test('[JB84, SG5] a worker with other options uses its own', () =>
      withJobs(async cluster => {
        const run = vi.fn<Run>(() => Promise.reject(new Error('busy')))
        const backoff = { initialMs: 10, maxMs: 10 }
        deploy(cluster, run, { ...options, backoff, maxAttempts: 2 })
        const Older = define(echo, { ...options, backoff, maxAttempts: 5 })
        const handle = await cluster.connect({ worker: false, runs: [Older] }).start(Older, {})
        await expect(handle.result()).rejects.toThrow('busy')
        expect(run).toHaveBeenCalledTimes(2)
      }))

    test('[JB85] a context that is used after its job has completed changes nothing', () =>
      withJobs(async cluster => {
        const run = vi.fn(echo)
        const { app, Job, writesOf, freeSlots } = deploy(cluster, run, { ...options, concurrency: 1 })
        const handle = await app.start(Job, { n: 1 })
        await handle.result()
        const [before, context] = [await writesOf(handle.key), run.mock.calls[0]?.[1] as JobContext]
        context.progress(1)
        await expect(context.transaction('book', tx => tx.get(Ledger, 'a').append('late'))).rejects.toThrow()
        await cluster.until(() => app.wiring.engine.activeCount === 0)
        expect([await writesOf(handle.key), await cluster.ledger(), freeSlots()]).toEqual([before, [], 1])
        expect([run.mock.calls.length, app.wiring.engine.counters.get('jobs')?.completed]).toEqual([1, 1])
      }))

    test('[JB85, SG10] a shutdown waits for a short job, and passes a long one to another worker', () =>
      withJobs(async cluster => {
        const run = vi.fn<Run>(({ n }, context) =>
          n === 0 ? cluster.sleep(500).then(() => 'first') : aborted(context),
        )
        // A simulated node keeps its leadership when its application ends, and would fire no timers.
        const { app, Job } = deploy(cluster, run, options, 'follower')
        const keys = [(await app.start(Job, { n: 0 })).key, (await app.start(Job, { n: 1 })).key]
        await cluster.until(() => run.mock.calls.length === 2)
        await app.wiring.end()
        const Next = define(() => 'second', options)
        const next = cluster.connect({ worker: true, runs: [Next] })
        expect(await Promise.all(keys.map(key => next.handle(Next, key).result()))).toEqual([
          'first',
          'second',
        ])
        expect((await next.sagas.status(Next, keys[1] as string))?.steps[0]?.failedAttempts).toBe(0)
      }))
  })

  test.each([
    ['its start', undefined],
    ['its delay', 20],
  ])('[JB84, SG71] a shutdown at any time after %s neither loses nor repeats a job', async (_, delayMs) => {
    for (const afterMs of [0, 2, 5, 21, 24, 28])
      await withJobs(async cluster => {
        const run = vi.fn(echo)
        const { app, Job } = deploy(cluster, run, {}, 'follower')
        await app.run(Job, 'warm-up', {})
        const started = app.start(Job, { n: 1 }, { key: 'a', delayMs })
        await cluster.sleep(afterMs)
        await Promise.all([started, app.wiring.end()])
        const next = cluster.connect({ worker: true })
        expect([await next.handle(Job, 'a').result(), run.mock.calls.length]).toEqual([1, 2])
      })
  })

  test.each([
    ['throws', () => Promise.reject(new Impossible('declined'))],
    ['times out', hang],
  ])('[JB84] a transaction that %s holds no slot, and its job never runs', (_, end) =>
    withJobs(
      async cluster => {
        const run = vi.fn(echo)
        const { app, Job, writesOf, freeSlots } = deploy(cluster, run, { concurrency: 1 })
        let freeMeanwhile: number | undefined
        const transaction = app.transaction(async tx => {
          await tx.start(Job, { n: 1 }, { key: 'a' })
          freeMeanwhile = freeSlots()
          await end()
        })
        await expect(transaction).rejects.toThrow()
        expect([freeMeanwhile, freeSlots()]).toEqual([1, 1])
        expect([await app.run(Job, 'b', { n: 2 }), run.mock.calls.length, await writesOf('a')]).toEqual([
          2,
          1,
          [],
        ])
      },
      { deadlineMs: 2_000 },
    ),
  )

  test('[JB84] a transaction that starts a job after its deadline keeps no slot', () =>
    withJobs(
      async cluster => {
        const run = vi.fn(echo)
        const { app, Job, freeSlots } = deploy(cluster, run, { concurrency: 1 })
        const [expired, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()]
        const transaction = app.transaction(async tx => {
          await expired.promise
          const start = async () => tx.start(Job, { n: 1 })
          await start().then(ended.resolve, ended.resolve)
        })
        await expect(transaction).rejects.toThrow()
        expired.resolve()
        expect(await ended.promise).toBeInstanceOf(Error)
        expect([freeSlots(), await app.run(Job, 'b', { n: 2 }), run.mock.calls.length]).toEqual([1, 2, 1])
      },
      { deadlineMs: 2_000 },
    ))

  test('[JB84] a transaction that repeats after a conflict gets the slot of its earlier attempt', () =>
    withJobs(async cluster => {
      const run = vi.fn(echo)
      const { app, Job, writesOf, freeSlots } = deploy(cluster, run, { concurrency: 1 })
      let attempts = 0
      const opened = Promise.withResolvers<void>()
      const conflict = opened.promise.then(() => cluster.follower.get(Ledger, 'a').append('other'))
      const key = await app.transaction(async tx => {
        await tx.get(Ledger, 'a').append('own')
        const own = await tx.start(Job, { n: ++attempts })
        opened.resolve()
        await conflict
        return own
      })
      expect(await app.handle(Job, key).result()).toBe(2)
      expect([run.mock.calls.length, freeSlots(), await writesOf(key)]).toEqual([1, 1, ['short', 'short']])
    }))

  test('[JB84] a job with one attempt is not claimed by its start, whose outcome may be unknown', () =>
    withJobs(async cluster => {
      const { app, Job, writesOf } = deploy(cluster, echo, { maxAttempts: 1 })
      const { key, result } = await app.start(Job, { n: 1 })
      expect([await result(), await writesOf(key)]).toEqual([1, ['short', 'short', 'short']])
    }))

  test('[JB80] a job with large arguments starts with a full journal, also among short ones', () =>
    withJobs(async cluster => {
      const { app, Job, writesOf, freeSlots } = deploy(cluster, echo, { concurrency: 2 })
      const handles = await app.startMany(Job, [{ args: { n: 0 } }, { args: { n: 1, text: large } }])
      expect(await Promise.all(handles.map(handle => handle.result()))).toEqual([0, 1])
      const writes = await Promise.all(handles.map(({ key }) => writesOf(key)))
      expect([...writes.map(([first]) => first), freeSlots()]).toEqual(['short', 'full', 2])
    }))
})
