import { expect, expectTypeOf, test, vi } from 'vitest'
import { z } from 'zod'
import { type QueryDatabase, query, type Saga, serve, simulate, type Workflow, workflow } from '../index.ts'
import { Store } from '../store/store.ts'
import { observe, sleep } from './live.fixture.ts'

const layouts = [{}, { clients: 1 }, { replicas: 3 }]
const retry = { backoff: { initialMs: 1_000, maxMs: 1_000 } }

function follow(Run: Workflow, layout: object, program: (context: Context) => Promise<void>) {
  const api = { output: query({ args: z.string(), run: (db, _, key) => db.emitted(Run, key) }) }
  return simulate({ actors: [], runs: [Run as Saga], faults: false, ...layout }, async app => {
    const client = serve(app, { api, authenticate: () => ({ user: 'u' }) }).client()
    const watched = observe(client.output, 'a')
    await sleep(100)
    const texts = () =>
      watched.states.flatMap(
        ({ data }) => data?.map(one => `${one.step}:${one.values.join('')}`).join(' ') ?? [],
      )
    const start = () => app.transaction(tx => tx.run(Run as Saga, 'a', {}))
    await program({ app, texts, start })
  })
}

interface Context {
  readonly app: Parameters<Parameters<typeof simulate>[1]>[0]
  texts(): string[]
  start(): Promise<unknown>
}

test.each(layouts)('[LQ60] a page sees only the latest attempt of each step, with %o', layout => {
  const Answer = workflow({
    type: 'answers',
    async run(ctx) {
      const attempts = [
        ['a', 'b'],
        ['c', 'd'],
      ]
      await ctx.step(
        'model',
        async ({ emit, attempt }) => {
          for (const token of attempts[attempt - 1] ?? []) await sleep(500).then(() => emit(token))
          await sleep(500)
          if (attempt === 1) throw new Error('lost')
        },
        retry,
      )
      // Its last attempt emits nothing, and ends.
      await ctx.step(
        'tool',
        async ({ emit, attempt }) => {
          if (attempt === 1)
            await emit('x').then(() => sleep(500).then(() => Promise.reject(new Error('lost'))))
        },
        retry,
      )
      // These move that attempt out of the journal.
      for (let n = 0; n < 40; n++) await ctx.step('filler', () => 'y'.repeat(1_000))
    },
  })
  return follow(Answer as never, layout, async ({ start, texts }) => {
    await start()
    await sleep(30_000)
    expect(texts()).toEqual([
      '',
      'model#1:a',
      'model#1:ab',
      '',
      'model#1:c',
      'model#1:cd',
      'model#1:cd tool#1:x',
      'model#1:cd',
    ])
  })
})

test('[LQ60] continueAs and a reused key start again', () => {
  let runs = 0
  const Chat = workflow({
    type: 'chats',
    async run(ctx, { turn = 0 }: { turn?: number }) {
      await ctx.step('model', ({ emit }) => emit(++runs))
      await ctx.sleep(1_000)
      if (turn === 0) await ctx.continueAs({ turn: 1 })
    },
  })
  return follow(Chat as never, {}, async ({ app, start, texts }) => {
    await start()
    await sleep(5_000)
    await app.sagas.delete(Chat, 'a')
    await start()
    await sleep(500)
    expect(texts().filter(Boolean)).toEqual(['model#1:1', 'model#1:2', 'model#1:3'])
  })
})

test('[LQ60] a process reads each value once', () => {
  const Long = workflow({
    type: 'longs',
    run: ctx =>
      ctx.step('model', async ({ emit }) => {
        for (let n = 0; n < 50; n++) await emit('t').then(() => sleep(200))
      }),
  })
  return follow(Long as never, {}, async ({ start, texts }) => {
    const read = vi.spyOn(Store.prototype, 'read')
    await start()
    await sleep(15_000)
    const keys = read.mock.calls.flatMap(([rows]) => rows).filter(({ key }) => key.includes('stream'))
    read.mockRestore()
    expect([texts().at(-1), keys.length]).toEqual([`model#1:${'t'.repeat(50)}`, 50])
  })
})

test('[LQ60] the schema types and validates the values, and a large output is rejected', () => {
  const Typed = workflow({
    type: 'typed',
    emits: z.object({ text: z.string().trim(), at: z.date().default(new Date(5)) }),
    run: (ctx, { count }: { count: number }) =>
      ctx.step('model', async ({ emit }) => {
        // @ts-expect-error The text is no number.
        expect(() => emit({ text: 1 })).toThrow('a value that step model#1 emits')
        for (let n = 0; n < count; n++) await emit({ text: n === 0 ? ' a ' : 'b'.repeat(30_000) })
      }),
  })
  expectTypeOf<Saga>().not.toExtend<Parameters<QueryDatabase['emitted']>[0]>()
  const errors: unknown[] = []
  const run = async (db: Parameters<Parameters<typeof query>[0]['run']>[0], key: string) => {
    const steps = await db.emitted(Typed, key).catch(error => void errors.push(error))
    expectTypeOf(steps?.[0]?.values[0]).toEqualTypeOf<{ text: string; at: Date } | undefined>()
    return steps
  }
  const api = { output: query({ args: z.string(), run: (db, _, key) => run(db, key) }) }
  return simulate({ actors: [], runs: [Typed], faults: false }, async app => {
    const client = serve(app, { api, authenticate: () => ({ user: 'u' }) }).client()
    await Promise.all([app.run(Typed, 'small', { count: 1 }), app.run(Typed, 'large', { count: 40 })])
    expect(await client.output.read('small')).toEqual([
      { step: 'model#1', values: [{ text: 'a', at: new Date(5) }] },
    ])
    await client.output.read('large')
    expect(errors).toMatchObject([{ name: 'RangeError', message: expect.stringContaining('use app.stream') }])
  })
})
