/**
 * The service on Synod, with default settings. For `--against`, items and products need only the API of
 * release 6908c58a, and the rest that of d7cd9f5c. Bookings do not run there.
 */

import { createServer } from 'node:http'
import { range } from '../../../library/src/data/model/indexes/range.ts'
import type * as Synod from '../../../library/src/index.ts'
import { type Booking, bookingMinutes } from '../bookings.ts'
import type { Item } from '../items.ts'
import { charge, type Product, serve } from '../routes.ts'

/** `library`: the URL of its entry module. `hasIndexes`: whether the model includes the indexed types. */
export type SynodSettings = { readonly library: string; readonly hasIndexes: boolean } & (
  | Member
  | { readonly urls: string[]; readonly token: string }
)

export interface Member {
  readonly name: string
  readonly members: Readonly<Record<string, string>>
  readonly peerPort: number
  readonly data: string
  readonly secret: string
}

interface Payment {
  from: string
  to: string
}

serve<SynodSettings>(async ({ library, hasIndexes, ...settings }) => {
  const { actor, saga, workflow, join, connect, DefiniteError } = (await import(library)) as typeof Synod
  const Account = actor({
    type: 'accounts',
    state: () => ({ balance: 0 }),
    on: {
      add(account, { amount }: { amount: number }) {
        if (account.balance + amount < 0) throw new Error('insufficient funds')
        account.balance += amount
        return account.balance
      },
      balance: account => account.balance,
    },
  })
  const Items = actor({
    type: 'items',
    state: () => ({ id: -1, position: -1, text: '' }),
    index: { position: item => item.position },
    on: {
      set(item, values: Item) {
        Object.assign(item, values)
      },
    },
  })
  const Products = actor({
    type: 'products',
    state: () => ({ name: '', category: -1, price: -1, views: 0 }),
    index: { name: product => product.name, price: product => [product.category, product.price] },
    on: {
      create(product, values: Product) {
        Object.assign(product, values)
      },
      view(product) {
        if (product.name === '') throw new Error('no such product')
        product.views += 1
      },
    },
  })
  const Bookings = actor({
    type: 'bookings',
    state: () => ({ room: -1, start: -1 }),
    index: { room: booking => [booking.room, booking.start] },
    on: {
      create(booking, values: Booking) {
        Object.assign(booking, values)
      },
    },
  })
  const Pay = saga({
    type: 'payments',
    steps: {
      debit: {
        change: (tx, { from }: Payment) => tx.get(Account, from).add({ amount: -1 }),
        undo: { change: (tx, { from }: Payment) => tx.get(Account, from).add({ amount: 1 }) },
      },
      charge: { call: charge },
      credit: { change: (tx, { to }: Payment) => tx.get(Account, to).add({ amount: 1 }) },
    },
  })
  const Calls = saga({
    type: 'calls',
    steps: { a: { call: charge }, b: { call: charge }, c: { call: charge } },
  })
  const PayWorkflow = workflow({
    type: 'payflows',
    async run(ctx, { from, to }: Payment) {
      await ctx.transaction('debit', tx => tx.get(Account, from).add({ amount: -1 }), {
        undo: tx => tx.get(Account, from).add({ amount: 1 }),
      })
      await ctx.step('charge', charge)
      await ctx.transaction('credit', tx => tx.get(Account, to).add({ amount: 1 }))
    },
  })
  const model = {
    actors: hasIndexes ? [Account, Items, Products, Bookings] : [Account],
    runs: [Pay, Calls, PayWorkflow],
  }
  const joinAs = async ({ peerPort, ...member }: Member): Promise<Synod.Application> => {
    const app = await join({ ...member, ...model, server: createServer().listen(peerPort, '127.0.0.1') })
    await app.ready
    return app
  }
  const app = 'urls' in settings ? await connect({ ...settings, ...model }) : await joinAs(settings)
  // Keys have the order of the IDs, like PostgreSQL's primary key.
  const keyOf = (id: number): string => String(id).padStart(10, '0')
  return {
    add: (account, amount) => app.get(Account, account).add({ amount }),
    read: account => app.get(Account, account).balance(),
    transfer: (from, to) =>
      app.transaction(async tx => {
        await tx.get(Account, from).add({ amount: -1 })
        await tx.get(Account, to).add({ amount: 1 })
      }),
    saga: (from, to, id) => app.run(Pay, id, { from, to }),
    calls: id => app.run(Calls, id),
    workflow: (from, to, id) => app.run(PayWorkflow, id, { from, to }),
    book: (id, { room, start }) =>
      (app as Synod.Application).transaction(async tx => {
        const overlapping = range({
          prefix: [room],
          gt: start - bookingMinutes,
          lt: start + bookingMinutes,
        })
        if ((await tx.count(Bookings, 'room', overlapping)) > 0) return false
        await tx.get(Bookings, id).create({ room, start })
        return true
      }),
    products: {
      create: (id, product) => app.get(Products, id).create(product),
      view: id => app.get(Products, id).view(),
    },
    items: {
      insert: items =>
        app.transaction(async tx => {
          await Promise.all(items.map(item => tx.get(Items, keyOf(item.id)).set(item)))
        }),
      find: async (gte, limit) =>
        (await app.find(Items, 'position', range({ gte }), { limit })).map(({ state }) => state),
      count: (gte, lt) => app.count(Items, 'position', range({ gte, lt })),
    },
    isRejection: error => error instanceof DefiniteError,
  }
})
