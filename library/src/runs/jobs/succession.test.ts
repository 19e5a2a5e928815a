import { expect, test, vi } from 'vitest'
import { saga } from '../journal/definition.ts'
import { ResultUnavailable, RetryAfter, Undone } from '../journal/errors.ts'
import { noEffects, startRun } from '../journal/transitions.ts'
import { queue } from '../queues/model/definition.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { decline, flow, overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { job } from './model/definition.ts'
import { failingStepOf, handoverLimits } from './model/handover.ts'
import { kinds, typeWith } from './succession.fixture.ts'

const Paused = queue({ name: 'paused', concurrency: 1 })
const debounce = { debounce: 'a' }
const reject = (): Promise<never> => Promise.reject(new Error('503'))

test.each([...kinds.map(kind => [kind, 'debounce'] as const), ['job', 'dedupe'] as const])(
  '[JB15, JB16] while a %s is retried, %s merges the requests into one successor',
  (kind, option) =>
    withCluster(async cluster => {
      const applied: number[] = []
      let isDown = true
      const Type = typeWith(kind, n => (isDown ? reject() : applied.push(n) && cluster.nowMs()))
      cluster.deploy(Type)
      const runs = []
      for (const n of range(4)) {
        runs.push(await cluster.follower.start(Type, { n }, { [option]: 'a', delayMs: 50 }))
        await cluster.sleep(400)
      }
      const [first, second] = runs
      expect(runs.map(({ key }) => key)).toEqual([first, second, second, second].map(run => run?.key))
      expect((await second?.status())?.waitingFor).toContain(`waiting for the earlier run ${first?.key}`)
      isDown = false
      await first?.result()
      const endedMs = cluster.nowMs()
      await second?.result()
      expect(applied).toEqual([0, option === 'dedupe' ? 1 : 3])
      // The timer of the ID would take seconds.
      expect(cluster.nowMs() - endedMs).toBeLessThan(500)
    }),
)

test('[JB15] with dedupe, a workflow does not wait for the previous run', () =>
  withCluster(async cluster => {
    const Flow = flow(async (ctx, { n }: { n: number }) => n || ctx.receive('go'))
    cluster.deploy(Flow)
    await cluster.settles('waiting', (await cluster.app.start(Flow, { n: 0 }, { dedupe: 'a' })).key)
    expect(await (await cluster.app.start(Flow, { n: 1 }, { dedupe: 'a' })).result()).toBe(1)
  }))

test.each(
  kinds.flatMap(kind =>
    ['polls', 'polls, and fails now and then', 'loses its worker'].map(how => [kind, how] as const),
  ),
)('[JB21] a %s that %s is not superseded', (kind, how) =>
  withCluster(async cluster => {
    overrideLimits(handoverLimits, { failingMs: 1_000 })
    let attempts = 0
    const Type = typeWith(
      kind,
      async n => {
        if (n > 0 || ++attempts > (how === 'loses its worker' ? 2 : 8)) return n
        if (how === 'loses its worker') return cluster.sleep(60_000)
        if (how !== 'polls' && attempts % 4 === 0) return reject()
        throw new RetryAfter(1_500)
      },
      how === 'loses its worker' ? Paused : undefined,
    )
    cluster.deploy(Type)
    const first = await cluster.app.start(Type, { n: 0 }, debounce)
    await cluster.until(() => attempts)
    const second = await cluster.app.start(Type, { n: 1 }, debounce)
    for (const lost of how === 'loses its worker' ? [1, 2] : []) {
      await cluster.until(() => attempts === lost)
      // The paused queue keeps the run idle after its lease has expired.
      await cluster.app.queues.pause(Paused)
      cluster.restart()
      await cluster.sleep(8_000)
      await cluster.app.queues.resume(Paused)
    }
    await cluster.settles('completed', second.key)
    expect((await cluster.status(first.key))?.state).toBe('completed')
  }),
)

test('[JB21] a job that keeps exceeding its timeout is superseded', () =>
  withCluster(async cluster => {
    overrideLimits(handoverLimits, { failingMs: 1_000 })
    const Job = job({
      type: 'runs',
      timeoutMs: 100,
      run: ({ n }: { n: number }) => n || cluster.sleep(200).then(reject),
    })
    cluster.deploy(Job)
    const first = await cluster.app.start(Job, { n: 0 }, debounce)
    await cluster.sleep(500)
    await cluster.app.start(Job, { n: 1 }, debounce)
    expect(await first.result()).toBe(1)
  }))

test('[JB21] a stored error without a date is a failure', () => {
  const journal = startRun({ args: {}, definition: typeWith('job', reject).specs }, noEffects)
  Object.assign(journal.steps[0] as object, { error: '503', times: [10, 20] })
  expect(failingStepOf(journal, 99)).toEqual({ id: 'run 0 forward', sinceMs: 20, isIdle: true })
})

test('[JB15] a waiting successor has no ticket, so other runs of its queue key pass it', () =>
  withCluster(async cluster => {
    const applied: number[] = []
    const Job = job({
      type: 'runs',
      queue: queue({ name: 'q', perKey: { concurrency: 1 } }),
      queueKey: () => 'key',
      run: async ({ n }: { n: number }) => applied.push(n) && cluster.sleep(500),
    })
    cluster.deploy(Job)
    await cluster.app.start(Job, { n: 0 }, debounce)
    await cluster.until(() => applied.length)
    const successor = await cluster.app.start(Job, { n: 2 }, debounce)
    expect(await cluster.app.queues.list()).toMatchObject([{ depth: 0 }])
    await cluster.app.start(Job, { n: 1 })
    await successor.result()
    expect(applied).toEqual([0, 1, 2])
  }))

test.each(['job', 'workflow'])('[JB15] a %s can request its own ID', kind =>
  withCluster(async cluster => {
    const events: string[] = []
    const Job = job({
      type: 'runs',
      async run({ n }: { n: number }): Promise<void> {
        if (n < 2) await cluster.app.start(Job, { n: n + 1 }, debounce)
        await cluster.sleep(300 - 100 * n)
        events.push(`${n}`)
      },
    })
    const Flow = flow(async (ctx, { n }: { n: number }): Promise<void> => {
      if (n < 2) await ctx.transaction('again', tx => tx.start(Flow, { n: n + 1 }, debounce))
      await ctx.sleep(300 - 100 * n)
      await ctx.step('end', () => events.push(`${n}`))
    })
    cluster.deploy(Job, Flow)
    await cluster.app.start(kind === 'job' ? Job : Flow, { n: 0 }, debounce)
    await cluster.until(() => events.length === 3)
    expect(events).toEqual(['0', '1', '2'])
  }),
)

test('[JB16] a successor waits until the attempt of a cancelled job has returned, also if it replaces another', () =>
  withCluster(async cluster => {
    const events: string[] = []
    const Job = typeWith('job', async n => {
      events.push(`start ${n}`)
      await cluster.sleep(2_000)
      events.push(`end ${n}`)
    })
    cluster.deploy(Job)
    const first = await cluster.app.start(Job, { n: 0 }, debounce)
    await cluster.until(() => events.length)
    await (await cluster.app.start(Job, { n: 1 }, debounce)).cancel()
    const third = await cluster.app.start(Job, { n: 2 }, debounce)
    await first.cancel()
    await third.result()
    expect(events).toEqual(['start 0', 'end 0', 'start 2', 'end 2'])
  }))

test('[JB16] a successor starts when its predecessor is deleted, and is purged or erased with it', () =>
  withCluster(async cluster => {
    const Search = queue({ name: 'search', concurrency: 1 })
    const Job = typeWith('job', n => n || Promise.reject(new RetryAfter(60_000)), Search)
    cluster.deploy(Job)
    const { app } = cluster
    const startBoth = async () => {
      const active = await app.start(Job, { n: 0 }, { debounce: 'acme/a' })
      await cluster.sleep(500)
      return { active, successor: await app.start(Job, { n: 1 }, { debounce: 'acme/a' }) }
    }
    const { active, successor } = await startBoth()
    await app.sagas.delete(Job, active.key)
    await cluster.sleep(500)
    expect((await successor.status())?.state).toBe('completed')
    await startBoth()
    expect(await app.queues.purge(Search)).toEqual({ deleted: 2, skipped: 0 })
    await startBoth()
    await app.erase('acme/', { cancelSagas: true })
    await cluster.sleep(6_000)
    expect(app.wiring.groups.all[0].changeStream.snapshot('acme/')).toEqual([])
  }))

test('[JB15, JB16] a bulk of 300 successors starts, and outlasts a crash of every process', () =>
  withCluster(async cluster => {
    const applied = new Set<number>()
    const Job = job({
      type: 'runs',
      run: ({ n }: { n: number }, { attempt }) =>
        n < 300 && attempt === 1 ? Promise.reject(new RetryAfter(3_000)) : applied.add(n).size,
    })
    cluster.deploy(Job)
    const start = (from: number) =>
      cluster.app.startMany(
        Job,
        range(300).map(n => ({ args: { n: from + n }, debounce: `${n}` })),
      )
    await start(0)
    await cluster.sleep(1_000)
    await start(300)
    cluster.restart()
    await cluster.until(() => applied.size === 600)
    const order = [...applied]
    expect(range(300).filter(n => order.indexOf(n) > order.indexOf(300 + n))).toEqual([])
  }))

test('[JB16] a successor keeps its own delay, and its place through a restart', () =>
  withCluster(async cluster => {
    const startedMs: number[] = []
    const Job = typeWith('job', () => startedMs.push(cluster.nowMs()) && cluster.sleep(2_000))
    cluster.deploy(Job)
    const { app } = cluster
    await app.start(Job, { n: 0 }, debounce)
    await cluster.until(() => startedMs.length)
    const second = await app.start(Job, { n: 1 }, debounce)
    await second.cancel()
    await cluster.sleep(300)
    await app.sagas.restart(Job, second.key)
    await cluster.until(() => startedMs.length === 2)
    await (await app.start(Job, { n: 2 }, { ...debounce, delayMs: 4_000 })).result()
    const [a, b, c] = startedMs as [number, number, number]
    expect([b - a >= 2_000, c - b >= 4_000]).toEqual([true, true])
  }))

test.each([
  ...kinds.map(kind => [kind, 'fails'] as const),
  ['parent', 'fails'] as const,
  ['job', 'is parked'] as const,
])('[JB17] a %s that %s for too long is superseded, and has the result of its successor', (kind, how) =>
  withCluster(async cluster => {
    overrideLimits(handoverLimits, { failingMs: 2_000 })
    const work = (n: number): unknown =>
      n > 0 ? n : how === 'fails' ? reject() : Promise.reject(new ResultUnavailable('parked'))
    const Child = typeWith(kind === 'parent' ? 'job' : kind, work)
    const Type =
      kind === 'parent' ? flow((ctx, args: { n: number }) => ctx.child('child', Child, args)) : Child
    cluster.deploy(...new Set([Type, Child]))
    const first = await cluster.app.start(Type, { n: 0 }, debounce)
    await cluster.sleep(500)
    const second = await cluster.app.start(Type, { n: 1 }, debounce)
    await cluster.sleep(500)
    expect((await second.status())?.state).toBe('waiting')
    const result = await second.result()
    expect(await cluster.connect().handle(Type, first.key).result()).toEqual(result)
    expect((await first.status())?.failure?.message).toBe(`it was superseded by ${second.key}`)
  }),
)

test('[JB17, JB19] with maxWaitMs, a failing job gives way by then, without a report', () =>
  withCluster(async cluster => {
    const onFailure = vi.fn()
    const Job = job({ type: 'runs', onFailure, run: ({ n }: { n: number }) => n || reject() })
    cluster.deploy(Job)
    const first = await cluster.app.start(Job, { n: 0 }, debounce)
    await cluster.sleep(500)
    await cluster.app.start(Job, { n: 1 }, { ...debounce, maxWaitMs: 1_000 })
    expect(await first.result()).toBe(1)
    await cluster.sleep(1_000)
    expect(onFailure).not.toHaveBeenCalled()
  }))

test('[JB17] a superseded saga is compensated first, and is parked if that keeps failing', () =>
  withCluster(async cluster => {
    overrideLimits(handoverLimits, { failingMs: 500, uncancellableMs: 3_000 })
    const Saga = saga({
      type: 'runs',
      steps: {
        book: {
          change: (tx, { n }: { n: number }) => tx.get(Ledger, 'a').append(`${n}`),
          undo: { change: (tx, { n }: { n: number }) => tx.get(Ledger, 'a').append(`-${n}`) },
        },
        send: { call: ({ n }: { n: number }) => n || reject(), undo: { call: () => undefined } },
      },
    })
    cluster.deploy(Saga)
    const first = await cluster.app.start(Saga, { n: 0 }, debounce)
    await cluster.sleep(300)
    await (await cluster.app.start(Saga, { n: 1 }, debounce)).result()
    expect([await cluster.ledger(), (await first.status())?.state]).toEqual([['0', '-0', '1'], 'parked'])
  }))

test('[JB18] a failed run can be restarted until a newer run has its ID, however much later', () =>
  withCluster(async cluster => {
    const Job = typeWith('job', n => n || decline())
    cluster.deploy(Job)
    const { app } = cluster
    const first = await app.start(Job, { n: 0 }, debounce)
    await cluster.settles('compensated', first.key)
    await app.sagas.restart(Job, first.key)
    await expect(first.result()).rejects.toThrow(Undone)
    await cluster.sleep(62_000)
    await (await app.start(Job, { n: 1 }, debounce)).result()
    await expect(app.sagas.restart(Job, first.key)).rejects.toThrow('a newer run has its debounce ID')
    expect(await app.sagas.restartAll(Job)).toEqual({ restarted: 0, skipped: 1 })
  }))

test.each(kinds)('[JB19] a stream of requests does not postpone a %s beyond maxWaitMs', kind =>
  withCluster(async cluster => {
    const startedMs: number[] = []
    const Type = typeWith(kind, () => startedMs.push(cluster.nowMs()))
    cluster.deploy(Type)
    await expect(cluster.app.start(Type, { n: 0 }, { maxWaitMs: 1 })).rejects.toThrow(
      'needs the option debounce',
    )
    const fromMs = cluster.nowMs()
    while (cluster.nowMs() < fromMs + 3_800) {
      await cluster.app.start(Type, { n: 0 }, { ...debounce, delayMs: 1_000, maxWaitMs: 1_500 })
      await cluster.sleep(100)
    }
    expect(startedMs.map(ms => Math.floor((ms - fromMs) / 1_500))).toEqual([1, 2])
  }),
)

test('[JB19] an overdue run keeps its place in its queue', () =>
  withCluster(async cluster => {
    const applied: number[] = []
    const Single = queue({ name: 'single', concurrency: 1 })
    const Job = job({ type: 'runs', queue: Single, run: ({ n }: { n: number }) => applied.push(n) })
    cluster.deploy(Job)
    const { app } = cluster
    const options = { ...debounce, delayMs: 1_000, maxWaitMs: 200 }
    await app.queues.pause(Single)
    await app.start(Job, { n: 0 }, options)
    await cluster.sleep(500)
    const other = await app.start(Job, { n: 2 })
    await app.start(Job, { n: 1 }, options)
    await app.queues.resume(Single)
    await other.result()
    expect(applied).toEqual([1, 2])
  }))

test.each(kinds.flatMap(kind => [[kind, 'at'] as const, [kind, 'delayMs'] as const]))(
  '[JB20] a %s that was cancelled before its start waits for its %s after a restart',
  (kind, option) =>
    withCluster(async cluster => {
      const startedMs: number[] = []
      const Type = typeWith(kind, () => (startedMs.push(cluster.nowMs()) === 1 ? decline() : 1))
      cluster.deploy(Type)
      const { app } = cluster
      await app.get(Ledger, 'a').append('starts the clock')
      const fromMs = cluster.nowMs()
      const at = Number(app.wiring.journals.wallMs({ type: 'runs', key: 'a' })) + 3_000
      const run = await app.start(Type, { n: 0 }, option === 'at' ? { at } : { delayMs: 3_000 })
      await run.cancel()
      await cluster.settles('compensated', run.key)
      await cluster.sleep(1_000)
      expect((await app.sagas.restart(Type, run.key)).phase).toBe('delayed')
      await cluster.settles('compensated', run.key)
      await app.sagas.restart(Type, run.key)
      await run.result()
      expect(startedMs.map(ms => Math.round((ms - fromMs) / 3_000))).toEqual([1, 1])
    }),
)

test('[JB20] a restart waits for a date that was moved', () =>
  withCluster(async cluster => {
    const Saga = typeWith('saga', () => 1)
    cluster.deploy(Saga)
    const { app } = cluster
    const at = Date.parse('2100-01-01')
    await app.transaction(tx => tx.run(Saga, 'a', { n: 0 }, { at: at + 1 }))
    await app.transaction(tx => tx.reschedule(Saga, 'a', { at }))
    await app.sagas.cancel(Saga, 'a')
    await cluster.until(
      async () => (await app.wiring.journals.read({ type: 'runs', key: 'a' }))?.reportAttemptsLeft === 0,
    )
    expect(await app.sagas.restart(Saga, 'a')).toMatchObject({ state: 'waiting', at })
  }))

test.each([
  ['dedupe', 'running'],
  ['debounce', 'parked'],
] as const)(
  '[JB17] with %s, a failing job that has committed a transaction is not cancelled',
  (option, state) =>
    withCluster(async cluster => {
      overrideLimits(handoverLimits, { failingMs: 500, uncancellableMs: 2_000 })
      let isDown = true
      const Job = job({
        type: 'runs',
        async run({ n }: { n: number }, context) {
          await context.transaction('debit', tx => tx.get(Ledger, 'a').append(`${n}`))
          return n === 0 && isDown ? reject() : n
        },
      })
      cluster.deploy(Job)
      const first = await cluster.app.start(Job, { n: 0 }, { [option]: 'a' })
      await cluster.sleep(300)
      const options = option === 'dedupe' ? { dedupe: 'a' } : { debounce: 'a', maxWaitMs: 100 }
      const second = await cluster.app.start(Job, { n: 1 }, options)
      await cluster.sleep(1_000)
      expect((await first.status())?.state).toBe('running')
      expect(await second.result()).toBe(1)
      expect((await first.status())?.state).toBe(state)
      isDown = false
      if (state === 'parked') await cluster.app.sagas.retry(Job, first.key)
      expect(await first.result()).toBe(0)
      expect(await cluster.ledger()).toEqual(['0', '1'])
    }),
)
