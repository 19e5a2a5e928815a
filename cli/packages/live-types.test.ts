/** The compiler checks these assertions, in the stage `types`. */
import { type Application, actor, type LiveCaller, mutation, query, serve } from 'synod'
import { createClient, type LiveClient, type QueryRef } from 'synod/browser'
import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'

interface Staff extends LiveCaller {
  readonly role: 'admin' | 'clerk'
}

const Lot = actor({
  type: 'typed-lots',
  alwaysStore: true,
  state: () => ({ price: 0 }),
  on: { price: lot => lot.price },
})
const api = {
  parsed: query({ args: z.string().transform(Number), run: async (_db, _caller, value) => value }),
  role: query({ run: (_db, { role }: Staff) => role }),
  page: query({ run: db => db.list(Lot, '') }),
  nested: query({ run: async db => ({ lots: await db.list(Lot, ''), at: new Date() }) }),
  price: mutation({
    args: z.object({ id: z.string() }),
    run: (tx, _caller, { id }) => tx.get(Lot, id).price(),
  }),
}
const client = createClient<typeof api>()

test("a client passes the schema's input, and receives the function's awaited result", () => {
  expectTypeOf(client.parsed).toEqualTypeOf<QueryRef<string, number>>()
  expectTypeOf(client.price).toEqualTypeOf<(args: { id: string }) => Promise<number>>()
  expectTypeOf(client.role.read).toBeCallableWith()
  expectTypeOf(client).not.toHaveProperty('missing')
})

test('a returned page has next, also within an object, but not unreadable', () => {
  type Page = Awaited<ReturnType<typeof client.page.read>>
  expectTypeOf<Page['next']>().toEqualTypeOf<string | undefined>()
  expectTypeOf<Page[number]['state']['price']>().toBeNumber()
  expectTypeOf<Page>().not.toHaveProperty('unreadable')
  expectTypeOf(client.nested.read).returns.resolves.toEqualTypeOf<{ lots: Page; at: Date }>()
})

test('authenticate must return the caller that the functions expect', () => {
  const start = (app: Application) => {
    // @ts-expect-error The role is missing.
    serve(app, { api, authenticate: () => ({ user: 'ann' }) })
    return serve(app, {
      api,
      authenticate: async (): Promise<Staff> => ({ user: 'ann', role: 'clerk' }),
    }).client()
  }
  expectTypeOf(start).returns.toEqualTypeOf<LiveClient<typeof api>>()
  expectTypeOf(client.role.read).returns.resolves.toEqualTypeOf<Staff['role']>()
})
