import { seededRandom } from '@synod/runtime/simulation'
import { expect, expectTypeOf, test, vi } from 'vitest'
import { saga } from '../journal/definition.ts'
import { RetryAfter, SagaCommandRejected, Undone } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { aborted, type Cluster, decline, flow, range, withCluster } from '../workflows/workflows.fixture.ts'
import { job } from './model/definition.ts'

const Single = queue({ name: 'single', concurrency: 1 })

function recorder(options = {}) {
  const seen: number[] = []
  return { seen, Job: job({ type: 'jobs', ...options, run: ({ n }: { n: number }) => seen.push(n) && n }) }
}

const rowsOf = (cluster: Cluster, type: string) =>
  cluster.app.wiring.groups.all[0].changeStream.snapshot().filter(({ row }) => row.includes(type))

test('[JB1, JB2] a job has one result, for a handle on any process, for run, and as a child', () =>
  withCluster(async cluster => {
    const Echo = job({ type: 'echoes', run: async ({ run }: { run: string }, { key }) => `${run} ${key}` })
    const Parent = flow(ctx => ctx.child('echo', Echo, { run: 'c' }))
    const Steps = saga({ type: 'steps', steps: { one: { call: () => 1 } } })
    cluster.deploy(Echo, Parent, Steps)
    const { app } = cluster
    const { key, result } = await app.start(Echo, { run: 'a' }, { delayMs: 300 })
    expectTypeOf(result).returns.resolves.toEqualTypeOf<string>()
    expect(await cluster.connect({ runs: [] }).handle(Echo, key).result()).toBe(`a echoes/${key}/run`)
    expect(await app.run(Echo, 'k', { run: 'b' })).toBe('b echoes/k/run')
    expect(await (await app.start(Parent)).result()).toMatch(/^c echoes\//)
    expect((await (await app.start(Steps)).result()).one).toBe(1)
    await expect(app.handle(Echo, 'other').result()).rejects.toThrow(SagaCommandRejected)
  }))

test('[JB2, JB3] a bulk starts whole or not at all, and runs by priority', () =>
  withCluster(async cluster => {
    const { seen, Job } = recorder({ queue: Single })
    cluster.deploy(Job)
    const start = (...priorities: number[]) =>
      cluster.app.startMany(
        Job,
        priorities.map(n => ({ args: { n }, priority: n })),
      )
    await expect(start(7, 101)).rejects.toThrow('priority is 101')
    expect(await Promise.all((await start(0, 5, -1, 9)).map(run => run.result()))).toEqual([0, 5, -1, 9])
    expect(seen).toEqual([9, 5, 0, -1])
  }))

test('[JB1] a job receives arguments of any shape as they are', () =>
  withCluster(async cluster => {
    const Echo = job({ type: 'echoes', run: (args: object) => args })
    cluster.deploy(Echo)
    for (const args of [[1, 2], new Date(5)])
      expect(await (await cluster.app.start(Echo, args)).result()).toEqual(args)
  }))

test('[JB2] the runs of a bulk enter their queue in order, however long their reads take', () =>
  withCluster(async cluster => {
    const { seen, Job } = recorder({ queue: Single })
    cluster.deploy(Job)
    const runs = range(8).map(n => ({ args: { n }, ...[{ dedupe: `${n}` }, { key: `${n}/a` }][n % 4] }))
    await cluster.app.queues.pause(Single)
    await cluster.connect().startMany(Job, runs)
    await cluster.app.queues.resume(Single)
    await cluster.until(() => seen.length === 8)
    expect(seen).toEqual(range(8))
  }))

test('[JB2] an invalid call names its mistake', () =>
  withCluster(async cluster => {
    const { Job } = recorder()
    cluster.deploy(Job)
    const { app } = cluster
    for (const entry of [1, null, { n: 1 }])
      await expect(app.startMany(Job, [entry as never])).rejects.toThrow(
        /^entry 0 of startMany(: use . args, key| has no option n:)/,
      )
    await expect(app.start(Job, { n: 1 }, { dedupe: 'x'.repeat(899) })).rejects.toThrow(
      'dedupe of start must have at most 800',
    )
    const name = 'jobs' as unknown as typeof Job
    await expect(app.start(name, { n: 1 })).rejects.toThrow('start needs the result of job()')
    await expect(app.schedules.remove(name)).rejects.toThrow('remove needs the result of job()')
    expect(() => app.handle(name, 'a')).toThrow('handle needs the result of job()')
  }))

test('[JB4] a handle reports the latest progress, and cancels the job', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'jobs',
      run(_, context) {
        for (const done of range(1_000)) context.progress({ done })
        return aborted(context)
      },
    })
    cluster.deploy(Job)
    const run = await cluster.follower.start(Job)
    await cluster.until(run.progress)
    expect(await run.progress()).toEqual({ done: 999 })
    await run.cancel('enough')
    await expect(run.result()).rejects.toThrow(Undone)
    expect((await cluster.settles('compensated', run.key)).progress).toBeUndefined()
  }))

test.each([
  ['dedupe', 1],
  ['debounce', 4],
])('[JB5, JB6] %s merges requests only while their run waits', (option, expected) =>
  withCluster(async cluster => {
    const { seen, Job } = recorder()
    cluster.deploy(Job)
    const options = { [option]: 'x', delayMs: 1_000 }
    const runs = await cluster.app.startMany(
      Job,
      [1, 2, 3].map(n => ({ args: { n }, ...options })),
    )
    await cluster.sleep(700)
    const last = await cluster.follower.start(Job, { n: 4 }, options)
    expect(runs.map(({ key }) => key)).toEqual(Array(3).fill(last.key))
    await cluster.sleep(700)
    expect(seen).toEqual(option === 'dedupe' ? [1] : [])
    await last.result()
    await (await cluster.app.start(Job, { n: 5 }, { [option]: 'x' })).result()
    expect(seen).toEqual([expected, 5])
  }),
)

test.each([1, 2, 3])('[JB5, JB6] no request joins a run that has begun (seed %d)', seed =>
  withCluster(async cluster => {
    const random = seededRandom(seed)
    let requests = 0
    const run = vi.fn(async ({ n }: { n: number }) => {
      const began = { n, requests }
      await cluster.sleep(random.integer(0, 60))
      return began
    })
    const Job = job({ type: 'jobs', run, ...(seed > 1 && { queue: Single }) })
    cluster.deploy(Job)
    const apps = [...cluster.members, cluster.connect()]
    const started = []
    while (requests < 40) {
      const [n, option] = [++requests, random.pick(['dedupe', 'debounce'])]
      const options = { [option]: random.pick(['a', 'a/b']), delayMs: random.pick([0, 1, 30]) || undefined }
      started.push({ n, option, key: (await random.pick(apps).start(Job, { n }, options)).key })
      await cluster.sleep(random.integer(0, 20))
    }
    const byRun = Map.groupBy(started, ({ key }) => key)
    for (const [key, merged] of byRun) {
      const began = await cluster.app.handle(Job, key).result()
      expect(began.n).toBe((merged.findLast(({ option }) => option === 'debounce') ?? merged[0])?.n)
      expect(began.requests).toBeGreaterThanOrEqual(merged.at(-1)?.n as number)
    }
    expect([run.mock.calls.length, byRun.size < 40, byRun.size > 4]).toEqual([byRun.size, true, true])
  }),
)

test('[JB6] a debounced workflow keeps its signals', () =>
  withCluster(async cluster => {
    const Flow = flow(async (ctx, { n }: { n: number }) => [n, await ctx.receive('go')])
    cluster.deploy(Flow)
    const start = (n: number) => cluster.app.start(Flow, { n }, { debounce: 'a', delayMs: 300 })
    const { key, result } = await start(1)
    await cluster.signal('go', 'early', { key })
    await start(2)
    expect(await result()).toEqual([2, 'early'])
  }))

test('[JB7] the row of an ID lasts as long as its run waits, and is erased with its tenant', () =>
  withCluster(async cluster => {
    const { Job } = recorder()
    cluster.deploy(Job)
    await cluster.app.start(Job, { n: 1 }, { dedupe: 'done' })
    await cluster.app.start(Job, { n: 2 }, { dedupe: 'acme/later', delayMs: 600_000 })
    await cluster.sleep(62_000)
    expect(rowsOf(cluster, 'synod.dedupe')).toMatchObject([{ row: 'acme/synod.dedupe/later/jobs' }])
    await cluster.app.erase('acme/', { cancelSagas: true })
    expect(rowsOf(cluster, 'synod.dedupe')).toEqual([])
  }))

test.each([
  ['allow', [0, 2, 4]],
  ['skip', [0, 4]],
  ['wait', [0, 2]],
] as const)(
  '[JB8, JB9] a schedule with the overlap %s runs on the process that has its code',
  (overlap, seconds) =>
    withCluster(async cluster => {
      const dates: number[] = []
      const Job = job({
        type: 'jobs',
        run: (_, { key }) => dates.push(Date.parse(key.slice(14, -4))) && cluster.sleep(2_500),
      })
      cluster.deploy()
      const { schedules } = cluster.connect({ runs: [Job] })
      await schedules.set(Job, { cron: '*/2 * * * * *', overlap })
      await cluster.until(() => dates.length === seconds.length)
      expect((await cluster.app.schedules.list()).schedules).toMatchObject([
        { type: 'jobs', overlap, nextAt: Math.max(...dates) + 2_000 },
      ])
      expect([await schedules.remove(Job), await schedules.remove(Job)]).toEqual([true, false])
      await cluster.sleep(4_500)
      expect(dates.map(ms => (ms - Math.min(...dates)) / 1_000)).toEqual(seconds)
      expect(cluster.logs.some(line => line.includes('was skipped'))).toBe(overlap === 'skip')
    }),
)

test('[JB10] successes can expire before failures', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'jobs',
      retention: { completedMs: 1_000, failedMs: 4_000 },
      run: ({ ok }: { ok: boolean }) => ok || decline(),
    })
    cluster.deploy(Job)
    const runs = await cluster.app.startMany(Job, [{ args: { ok: true } }, { args: { ok: false } }])
    for (const states of [
      [undefined, 'compensated'],
      [undefined, undefined],
    ]) {
      await cluster.sleep(2_500)
      expect(await Promise.all(runs.map(async run => (await run.status())?.state))).toEqual(states)
    }
  }))

test.each(['member', 'client'])('[JB10] a %s stops waiting for a run that has expired unseen', kind =>
  withCluster(async cluster => {
    const { Job } = recorder({ retention: { completedMs: 1_000 } })
    cluster.deploy(Job)
    const app = kind === 'member' ? cluster.follower : cluster.connect({ worker: false })
    const run = await app.start(Job, { n: 1 }, { delayMs: 200 })
    const { journals } = app.wiring
    const waiting = await journals.read(run)
    vi.spyOn(journals, 'read').mockImplementationOnce(() => cluster.sleep(2_500).then(() => waiting))
    await expect(run.result()).rejects.toThrow('its key expired before the outcome was read')
  }),
)

test('[QU10, QU13] the end of a rate limit does not resume a paused queue', () =>
  withCluster(async cluster => {
    const run = vi.fn(async () => {
      await cluster.sleep(300)
      throw new RetryAfter(0, { pauseQueue: true })
    })
    const Job = job({ type: 'jobs', queue: Single, run })
    cluster.deploy(Job)
    await cluster.app.start(Job)
    await cluster.until(() => run.mock.calls.length)
    await cluster.app.queues.pause(Single)
    await cluster.sleep(1_500)
    expect([run.mock.calls.length, await cluster.app.queues.drain(Single)]).toEqual([1, { cancelled: 1 }])
  }))

test('[QU10, QU12] a paused queue outlasts a deployment, and a drain cancels only what waits', () =>
  withCluster(async cluster => {
    const { seen, Job } = recorder({ queue: Single })
    cluster.deploy(Job)
    await expect(cluster.app.queues.pause('single')).rejects.toThrow('there is no queue single')
    await cluster.app.queues.pause(Single)
    const [first] = await cluster.app.startMany(
      Job,
      range(70).map(n => ({ args: { n } })),
    )
    cluster.restart()
    const { queues } = cluster.connect({ runs: [] })
    const delayed = await cluster.app.start(Job, { n: -1 }, { delayMs: 4_000 })
    await cluster.sleep(1_500)
    expect(await queues.list()).toMatchObject([{ isPaused: true, depth: 70 }])
    expect(await queues.drain('single')).toEqual({ cancelled: 70 })
    await expect(cluster.app.handle(Job, first?.key as string).result()).rejects.toThrow(
      'queue single was drained',
    )
    await queues.resume('single')
    await delayed.result()
    expect(seen).toEqual([-1])
  }))

test("[QU11] an operator's limit holds against the limits of any code", () =>
  withCluster(async cluster => {
    let [running, peak] = [0, 0]
    const run = async () => {
      peak = Math.max(peak, ++running)
      await cluster.sleep(300)
      running--
    }
    const peakWith = async (concurrency: number) => {
      const Job = job({ type: 'jobs', queue: queue({ name: 'q', concurrency }), run })
      cluster.deploy(Job)
      peak = 0
      await Promise.all((await cluster.app.startMany(Job, Array(6).fill({}))).map(one => one.result()))
      return peak
    }
    expect(await peakWith(3)).toBe(3)
    await cluster.app.queues.setLimits('q', { concurrency: 2 })
    expect(await peakWith(20)).toBe(2)
    await cluster.app.queues.setLimits('q', null)
    expect(await peakWith(4)).toBe(4)
  }))

test.each(['job', 'workflow'])(
  '[QU13] the throttled call of a %s pauses its queue, and uses no attempt',
  kind =>
    withCluster(async cluster => {
      const times: number[] = []
      const run = () => {
        if (times.push(cluster.nowMs()) <= 2) throw new RetryAfter(700, { pauseQueue: true })
      }
      const options = { queue: Single, maxAttempts: 1 }
      const Type =
        kind === 'job' ? job({ type: 'jobs', ...options, run }) : flow(ctx => ctx.step('call', run, options))
      cluster.deploy(Type)
      await Promise.all((await cluster.app.startMany(Type, [{}, {}, {}])).map(one => one.result()))
      expect(times.slice(1).map((ms, at) => ms - (times[at] as number) >= 700)).toEqual([
        true,
        true,
        false,
        false,
      ])
    }),
)
