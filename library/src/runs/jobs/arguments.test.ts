import { expect, expectTypeOf, test, vi } from 'vitest'
import { z } from 'zod'
import { actor } from '../../data/model/actors/definition.ts'
import { Invalid } from '../../data/model/actors/schema.ts'
import type { ArgsOf } from '../journal/definition.ts'
import { SagaParked, Undone } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { workflow } from '../workflows/model/definition.ts'
import { flow, withCluster } from '../workflows/workflows.fixture.ts'
import { type Job, job } from './model/definition.ts'

/** A second application of its transform would give another result. */
const args = z.object({ n: z.number().transform(n => `${2 * n}`), tenant: z.string().default('acme') })
const Fair = queue({ name: 'fair', perKey: { concurrency: 1 } })
const invalid = { n: 'one' } as never

const types = {
  job: () => job({ type: 'runs', args, queue: Fair, queueKey: ({ tenant }) => tenant, run: ({ n }) => n }),
  workflow: () =>
    workflow({
      type: 'runs',
      args,
      async run(ctx, { n }) {
        await ctx.sleep(100)
        return n
      },
    }),
}

test('[JB13] a start has the input type of the schema, and the function its output type', () => {
  type Input = { n: number; tenant?: string | undefined }
  expectTypeOf<ArgsOf<ReturnType<typeof types.job>>>().toEqualTypeOf<Input>()
  expectTypeOf<ArgsOf<ReturnType<typeof types.workflow>>>().toEqualTypeOf<Input>()
  job({
    type: 'runs',
    args,
    run: parsed => expectTypeOf(parsed).toEqualTypeOf<{ n: string; tenant: string }>(),
  })
  // @ts-expect-error The function receives a string.
  job({ type: 'runs', args, run: ({ n }: { n: number }) => n })
  const Annotated: Job<{ n: number }, number> = job({ type: 'runs', run: ({ n }) => n })
  expect(Annotated.argsSchema).toBeUndefined()
  expect(() => job({ type: 'runs', args: {} as never, run() {} })).toThrow(
    'args is {} (an object): use a Standard Schema',
  )
})

test.each(['job', 'workflow'] as const)('[JB13] every start of a %s validates its arguments', kind => {
  const Type = types[kind]() as ReturnType<typeof types.job>
  const Starter = actor({
    type: 'starters',
    state: () => ({}),
    on: { start: (_, given: { n: number }, { run }) => run(Type, 'outbox', given) },
  })
  return withCluster(
    async cluster => {
      cluster.deploy(Type)
      const app = cluster.connect({ actors: [Starter] })
      const starts = [
        () => app.start(Type, invalid),
        () => app.start(Type, invalid, { debounce: 'a' }),
        () => app.startMany(Type, [{ args: { n: 1 } }, { args: invalid }]),
        () => app.run(Type, 'a', invalid),
        () => app.transaction(tx => tx.start(Type, invalid)),
        () => app.transaction(tx => tx.run(Type, 'a', invalid)),
        () => app.schedules.set(Type, { cron: '* * * * * *', args: invalid }),
        () => app.get(Starter, 'a').start(invalid),
      ]
      for (const start of starts) await expect(start()).rejects.toThrow(Invalid)
      expect([(await app.sagas.list()).runs, (await app.schedules.list()).schedules]).toEqual([[], []])
      await app.start(Type, { n: 1 }, { debounce: 'a', delayMs: 500 })
      const run = await app.start(Type, { n: 2 }, { debounce: 'a' })
      expect([await run.result(), (await run.status())?.args]).toEqual(['4', { n: 2 }])
    },
    { actors: [Starter] },
  )
})

test('[JB13] invalid arguments for a child or for continueAs park the run that passes them', () =>
  withCluster(async cluster => {
    const Child = types.job()
    const Parent = flow((ctx, { n }: { n: number }) => ctx.child('child', Child, { n }))
    const Loop = workflow({ type: 'loops', args, run: ctx => ctx.continueAs(invalid) })
    cluster.deploy(Parent, Child, Loop)
    const { app } = cluster
    await expect(app.run(Parent, 'a', invalid)).rejects.toThrow(/parked.*the argument of runs/)
    expect((await app.sagas.list({ type: 'runs' })).runs).toEqual([])
    expect(await app.run(Parent, 'b', { n: 3 })).toBe('6')
    await expect(app.run(Loop, 'a', { n: 1 })).rejects.toThrow(/parked.*the argument of loops/)
    expect((await app.sagas.status(Loop, 'a'))?.args).toEqual({ n: 1 })
  }))

test.each(['job', 'workflow'] as const)('[JB14] a %s with invalid stored arguments is reported once', kind =>
  withCluster(async cluster => {
    const [onFailure, run] = [vi.fn(), vi.fn(async () => 1)]
    const define = kind === 'job' ? job : (workflow as typeof job)
    const Earlier = define({ type: 'runs', run })
    cluster.deploy(define({ type: 'runs', args, run, onFailure }))
    const started = await cluster.connect({ runs: [Earlier], worker: false }).start(Earlier, invalid)
    await expect(started.result()).rejects.toThrow(kind === 'job' ? Undone : SagaParked)
    await cluster.sleep(15_000)
    expect(JSON.stringify(await started.status())).toContain('the argument of runs')
    expect([onFailure.mock.calls.length, run.mock.calls.length]).toEqual([1, 0])
  }),
)

test('[JB14] a schedule with invalid stored arguments starts runs that fail', () =>
  withCluster(async cluster => {
    const Earlier = job({ type: 'runs', run() {} })
    cluster.deploy(Earlier)
    await cluster.app.schedules.set(Earlier, { cron: '*/2 * * * * *', args: invalid })
    cluster.deploy(types.job())
    const failed = async () => (await cluster.app.sagas.list({ state: 'compensated' })).runs
    await cluster.until(async () => (await failed()).length > 0)
    expect((await failed())[0]?.failure?.message).toContain('the argument of runs')
  }))
