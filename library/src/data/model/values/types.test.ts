/** The compiler checks this file. Each `@ts-expect-error` fails the type check if its line compiles. */
import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import type { WorkflowContext } from '../../../runs/workflows/model/definition.ts'
import { collection } from '../../collections/model/collection.ts'
import { counter } from '../actors/counter.ts'
import { type Actor, actor, type IndexValue, type Methods, type Ref } from '../actors/definition.ts'
import type { Schema } from '../actors/schema.ts'

type RefTo<Type> = Type extends Actor<infer On extends Methods> ? Ref<On> : never
interface Tree {
  children: Tree[]
  at: Date
  id: string & { readonly brand: unique symbol }
  cache?: Map<string, number>
  other: unknown
}

test('[VL7] a state or result that can never be stored does not compile', () => {
  // @ts-expect-error
  actor({ type: 'a', state: () => ({ seen: { ids: new Set<string>() } }), on: {} })
  const run = async (ctx: WorkflowContext, tree: Tree) => {
    // @ts-expect-error
    await ctx.step('fetch', async () => new Response())
    // @ts-expect-error
    await ctx.transaction('load', _ => [{ index: new Map() }])
    await ctx.step('nothing', async () => {})
    await ctx.step('any', () => JSON.parse('1'))
    await ctx.step('throws', () => Promise.reject(new Error()))
    return ctx.step('tree', async ({ attempt }) => ({ tree, attempt, cents: 1n, none: [] }), {
      undo: ({ cents }) => cents + 1n,
    })
  }
  expectTypeOf(run).returns.resolves.toHaveProperty('tree').toEqualTypeOf<Tree>()
})

test('[VL7] generic helpers compile', () => {
  const step = <Value>(ctx: WorkflowContext, load: () => Promise<Value>): Promise<Value> =>
    ctx.step('load', load)
  const wrapped = <Value>(ctx: WorkflowContext, value: Value) => ctx.step('wrap', () => ({ value }))
  const box = <Value>(initial: Value, schema: z.ZodType<Value>) =>
    actor({
      type: 'boxes',
      state: () => ({ value: initial, hits: counter(0), log: collection<Date>() }),
      schema: { args: { set: schema } },
      on: { set: (state, value: Value) => void Object.assign(state, { value }) },
    })
  const plain = <State extends object>(state: () => State) => actor({ type: 'plain', state, on: {} })
  expectTypeOf(step<Date>).returns.resolves.toEqualTypeOf<Date>()
  expectTypeOf(wrapped<1>).returns.resolves.toEqualTypeOf<{ value: 1 }>()
  expectTypeOf([box(1, z.number()), plain(() => ({}))]).toExtend<Actor[]>()
})

test('[AP123] loosely typed definitions compile', () => {
  type State = { count: number }
  const base = { type: 'counts', state: (): State => ({ count: 0 }) }
  const annotated: Actor<{ add(state: State, by: number): number }, State> = actor({
    ...base,
    schema: { args: { add: z.number().default(1) } },
    on: { add: (state: State, by: number) => state.count + by },
  })
  const args: Record<string, Schema> = {}
  const untyped = actor({ ...base, schema: { args }, on: { read: state => state.count } })
  const union = actor({
    ...base,
    schema: { args: { find: z.object({ id: z.string(), email: z.string() }).partial() } },
    on: { find: (_, query: { id: string } | { email: string }) => query },
  })
  const call = <Given extends Schema>(add: Given, get: <On extends Methods>(type: Actor<On>) => Ref<On>) =>
    get(actor({ ...base, schema: { args: { add } }, on: { add: (_, by: number) => by } })).add(1)
  const defaulted = actor({
    ...base,
    schema: { args: { add: z.number().default(1) } },
    on: { add: (_, by: number) => by },
  })
  const wrap: typeof actor = definition => actor({ ...definition })
  expectTypeOf(call).returns.resolves.toBeNumber()
  expectTypeOf<Parameters<RefTo<typeof defaulted>['add']>>().toEqualTypeOf<[number]>()
  expectTypeOf([wrap({ ...base, on: {} }), annotated, untyped, union]).toExtend<Actor[]>()
  expectTypeOf<IndexValue>().toEqualTypeOf<string | number | boolean>()
})

test('[AP123] a method gets the output of its schema, and a caller passes the input', () => {
  const Cart = actor({
    type: 'carts',
    state: () => ({ count: 0 }),
    timers: { expire() {} },
    on: {
      add(cart, { item, count }, context) {
        expectTypeOf({ item, count }).toEqualTypeOf<{ item: string; count: number }>()
        context.timer('expire', 1)
        return cart.count + count
      },
      narrow: (_, { size }: { size: 'S' | 'M' }) => size,
      clear: (_, __, context) => context.deleteActor(),
    },
    schema: {
      args: {
        add: z.object({ item: z.string(), count: z.int().default(1) }),
        narrow: z.object({ size: z.string() }),
      },
    },
  })
  const use = (cart: RefTo<typeof Cart>) => {
    // @ts-expect-error
    void cart.add({ count: 1 })
    // @ts-expect-error
    void cart.narrow({ size: 'XL' })
    void cart.clear()
    return cart.add({ item: 'book' })
  }
  expectTypeOf(use).returns.resolves.toBeNumber()
  actor({
    type: 'wrong',
    state: () => ({}),
    schema: { args: { add: z.object({ count: z.string() }) } },
    // @ts-expect-error
    on: { add: (_, { by }: { by: number }) => by },
  })
})
