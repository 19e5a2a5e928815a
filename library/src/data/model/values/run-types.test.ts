/** The compiler checks this file. Each `@ts-expect-error` fails the type check if its line compiles. */
import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import type * as synod from '../../../index.ts'
import {
  type Application,
  actor,
  job,
  mutation,
  query,
  type RunHandle,
  saga,
  workflow,
} from '../../../index.ts'

interface Tree {
  children: Tree[]
  at: Date
  id: string & { readonly brand: unique symbol }
  owner: { name: string } & { readonly brand: unique symbol }
  cache?: Map<string, number>
  other: unknown
  clock: { getTime(): number }
  price: { toFixed(digits: number): string }
  tags: Iterable<string>
}
const undo = { call: () => {} }
const Ping = job({ type: 'pings', run: async () => new Response() })

test('[VL7] arguments and results that can never be stored or sent do not compile', () => {
  // @ts-expect-error
  job({ type: 'a', run: (_: { ids: Set<string> }) => {} })
  // @ts-expect-error
  job({ type: 'a', args: z.object({ ids: z.set(z.string()) }), run: () => {} })
  // @ts-expect-error
  workflow({ type: 'a', run: async (_ctx, _: { to: { url: URL } }) => {} })
  // @ts-expect-error
  workflow({ type: 'a', run: async ctx => ({ keys: new Set([ctx.key]) }) })
  // @ts-expect-error
  saga({ type: 'a', steps: { load: { change: async _tx => new Map() } } })
  // @ts-expect-error
  saga({ type: 'a', steps: { post: { call: async () => new Response(), undo } } })
  // @ts-expect-error
  query({ run: async _db => new Map<string, number>() })
  // @ts-expect-error
  query({ run: () => [{ byId: new Map() }] })
  // @ts-expect-error
  mutation({ args: z.set(z.string()), run: () => {} })
  // @ts-expect-error
  mutation({ run: async _tx => ({ close() {} }) })
})

test('[VL7] a job may return anything, unless a caller reads the result', () => {
  const use = async (app: Application, ctx: synod.WorkflowContext, tx: synod.Transaction) => {
    await tx.run(Ping, 'a')
    const handle = await app.start(Ping)
    // @ts-expect-error
    await handle.result()
    // @ts-expect-error
    await app.run(Ping, 'a')
    // @ts-expect-error
    await ctx.child('ping', Ping)
    await app.run(saga({ type: 'a', steps: { post: { call: async () => new Response() } } }), 'a')
    return handle
  }
  expectTypeOf(use).returns.resolves.toExtend<RunHandle>()
})

test('[VL7] a saga whose steps take arguments that can never be stored does not compile', () => {
  const Tagging = saga({ type: 'a', steps: { tag: { call: ({ ids }: { ids: string[] }) => ids.length } } })
  // @ts-expect-error
  saga({ type: 'a', steps: { tag: { call: ({ ids }: { ids: Set<string> }) => ids.size } } })
  expectTypeOf<synod.ArgsOf<typeof Tagging>>().toEqualTypeOf<{ ids: string[] }>()
})

test('[VL7] definitions that work compile, and keep their types', () => {
  const Copy = job({ type: 'a', run: (tree: Tree) => tree })
  const Parsed = job({
    type: 'a',
    args: z.object({ ids: z.array(z.string()).transform(ids => new Set(ids)) }),
    run: ({ ids }, { attempt }) => ids.size + attempt,
  })
  const Loose = workflow({
    type: 'a',
    run: async (_ctx, { value }: { value: unknown }) => JSON.parse(`${value}`),
  })
  const use = async (app: Application, tree: Tree) => {
    const { result } = await app.start(Parsed, { ids: [] })
    await app.run(Loose, 'a', { value: 1 })
    return { size: await result(), tree: await app.run(Copy, 'a', tree) }
  }
  expectTypeOf(use).returns.resolves.toEqualTypeOf<{ size: number; tree: Tree }>()
  const page = query({
    args: z.string(),
    run: (db, _, prefix) => db.list(actor({ type: 'a', state: () => ({ n: 0 }) }), prefix),
  })
  expectTypeOf(page).toExtend<synod.LiveApi[string]>()
})

test('[VL7] generic wrappers of definitions and runs compile', () => {
  const wrappers = <
    Args extends object,
    Result,
    Schema extends synod.Schema,
    Of extends synod.SagaDefinition['steps'],
  >(
    app: Application,
    ctx: synod.WorkflowContext,
    run: (args: Args) => Promise<Result>,
    args: Schema,
    given: {
      job: synod.JobDefinition<Args, Result>
      workflow: synod.WorkflowDefinition<Args, Result>
      query: synod.QueryDefinition<Schema, synod.LiveCaller, Result>
      mutation: synod.MutationDefinition<Schema, synod.LiveCaller, Result>
      steps: Parameters<typeof saga<Of>>[0]
      saga: synod.Saga<Of>
      input: synod.StartInput<Of>
      started: synod.Job<{ id: string }, Result>
      handle: RunHandle<Result>
      load: () => Result
    },
  ) => {
    job(given.job)
    job({ ...given.job, maxAttempts: 1 })
    job({ type: 'a', run })
    workflow(given.workflow)
    workflow({ type: 'a', run: (ctx, input: Args) => ctx.step('run', () => run(input)) })
    query(given.query)
    mutation(given.mutation)
    query({ args, run: async () => ({ value: given.load() }) })
    saga<Of>(given.steps)
    void app.start(given.saga, ...given.input).then(handle => handle.result())
    void app.run(given.started, 'a', { id: 'a' })
    void ctx.child('a', given.started, { id: 'a' })
    const widened: RunHandle<Result | null> = given.handle
    const mock: RunHandle<Result> = { ...given.handle, result: async () => given.load() }
    const part: Pick<RunHandle<Result>, 'result'> = mock
    void Promise.all([widened.result(), mock.result(), part.result()])
    return given.handle.result()
  }
  expectTypeOf(wrappers<object, 1, z.ZodString, never>).returns.resolves.toEqualTypeOf<1>()
})

test('[VL7] arguments may have an array or a record that is storable only while it is empty', () => {
  interface Mail {
    attachments: Uint8Array[]
    images: Record<string, Uint8Array>
  }
  const Send = job({ type: 'a', run: (mail: Mail) => mail.attachments.length })
  workflow({ type: 'a', run: async (_ctx, _: { mail: Mail }) => {} })
  saga({ type: 'a', steps: { send: { call: (_: Mail) => {} } } })
  const use = (app: Application) => app.run(Send, 'a', { attachments: [], images: {} })
  expectTypeOf(use).returns.resolves.toBeNumber()
})

test('[VL7] the method result of a mock can use this', () => {
  const mock: Pick<RunHandle<number>, 'key' | 'result'> = {
    key: 'a',
    async result() {
      return this.key.length
    },
  }
  expectTypeOf(mock.result).returns.resolves.toBeNumber()
})

test('[VL7] an actor cannot be started', () => {
  const defined = actor({ type: 'users', state: () => ({}) })
  // The published declarations lack the internal fields that would otherwise exclude an actor.
  const User = defined as typeof defined & Pick<synod.Saga, keyof synod.Saga & string>
  const use = async (app: Application, tx: synod.Transaction, ctx: synod.WorkflowContext) => {
    // @ts-expect-error
    await app.start(User)
    // @ts-expect-error
    await app.startMany(User, [])
    // @ts-expect-error
    await app.run(User, 'a')
    // @ts-expect-error
    await tx.start(User)
    // @ts-expect-error
    await tx.run(User, 'a')
    // @ts-expect-error
    await ctx.child('a', User)
  }
  expectTypeOf(use).returns.resolves.toBeVoid()
})
