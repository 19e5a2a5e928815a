import { expect, expectTypeOf, test, vi } from 'vitest'
import { z } from 'zod'
import { entryKey, entryPrefix, type Head } from '../data/collections/model/format.ts'
import { keyspace, rowKey } from '../data/model/actors/keys.ts'
import type { TreeRow } from '../data/model/actors/row.ts'
import { readEmitted } from '../data/queries/emitted.ts'
import { Store } from '../data/store/store.ts'
import { type QueryDatabase, query, type Saga, serve, simulate, type Workflow, workflow } from '../index.ts'
import { decodeJournal } from '../runs/journal/journal-format.ts'
import { type Cluster, withCluster } from '../runs/workflows/workflows.fixture.ts'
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

/** Each signal makes it emit its value, or continue if that is null. */
const Echo = workflow({
  type: 'echoes',
  async run(ctx) {
    for (;;) {
      const value = await ctx.receive('next')
      if (value === null) await ctx.continueAs({})
      await ctx.step('echo', ({ emit }) => emit(value))
    }
  },
})

function withEcho(program: (echo: ReturnType<typeof echoIn>) => Promise<void>): Promise<void> {
  return withCluster(async cluster => {
    cluster.deploy(Echo)
    await cluster.start()
    await program(echoIn(cluster))
  })
}

function echoIn(cluster: Cluster) {
  const { store } = cluster.app.wiring
  const caller = () => ({ dueAt: cluster.nowMs() + 5_000 })
  const key = rowKey('echoes', 'a')
  const row = async () =>
    (await store.readRows([{ keyspace, key }], caller()))[0]?.value as unknown as TreeRow
  const put = (key: string, value: object) =>
    store.commit([{ op: 'put', keyspace, key, value: JSON.parse(JSON.stringify(value)) }], caller())
  return {
    cluster,
    store,
    row,
    put,
    async send(...values: unknown[]): Promise<void> {
      for (const value of values) await cluster.signal('next', value).then(() => cluster.sleep(500))
    },
    async values(): Promise<unknown[]> {
      const steps = await readEmitted(store, keys => store.readRows(keys, caller()), Echo, 'a')
      return steps.flatMap(({ values }) => values)
    },
    /** 0.7.0 preserves the fields that it does not know, but does not update them. */
    async continueAsOldRelease(): Promise<void> {
      const { epochStream } = decodeJournal((await row()).state as object)?.workflow ?? {}
      await this.send(null)
      const stored = await row()
      const journal = decodeJournal(stored.state as object)
      await put(key, {
        ...stored,
        state: { $saga: { ...journal, workflow: { ...journal?.workflow, epochStream } } },
      })
    },
  }
}

test('[LQ60] after a continueAs of 0.7.0, the result is an error unless the stream was empty', () =>
  withEcho(async echo => {
    await echo.continueAsOldRelease()
    await echo.send('a')
    expect(await echo.values()).toEqual(['a'])
    await echo.continueAsOldRelease()
    await echo.send('b')
    await expect(echo.values()).rejects.toThrow(
      /called continueAs under a release before 0.8.0.*use app.stream/,
    )
    await echo.send(null, 'c')
    expect(await echo.values()).toEqual(['c'])
  }))

test('[LQ60, BU73] a value that a salvaged backup lacks is a permanent error with a remedy', () =>
  withEcho(async ({ send, row, put, values }) => {
    await send('a', 'b')
    const head = (await row()).collections?.stream as Head
    await put(entryKey(entryPrefix('echoes', 'a', 'stream'), head, 0), { entries: [] })
    await expect(values()).rejects.toMatchObject({
      name: 'DefiniteError',
      message: expect.stringContaining('restore a backup'),
    })
  }))

test('[LQ60] values leave the cache when no query has read them for 30 seconds, as after an erasure', () =>
  withEcho(async ({ cluster, store, send, values }) => {
    await send('a')
    const read = vi.spyOn(store, 'read')
    const readsAfter = async (ms: number): Promise<number> => {
      await cluster.sleep(ms)
      read.mockClear()
      await values()
      return read.mock.calls.flatMap(([rows]) => rows).filter(({ key }) => key.includes('stream')).length
    }
    const reads: number[] = []
    for (const ms of [0, 20_000, 20_000, 31_000]) reads.push(await readsAfter(ms))
    expect(reads).toEqual([1, 0, 0, 1])
  }))
