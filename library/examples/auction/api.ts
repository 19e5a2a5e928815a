/** Everything that a browser can read or change. The page imports only the types of this file. */
import { mutation, query, range } from 'synod'
import { z } from 'zod'
import { closedStatuses, Lot } from './actors.ts'
import type { Caller } from './auth.ts'

const Category = z.enum(['Art', 'Books', 'Music'])
export type Category = z.infer<typeof Category>

// The page shows the messages of these schemas to its users.
const Amount = z.int('Bid whole dollars, from $1 to $1,000,000.').min(1).max(1_000_000)
const Title = z.string('Enter a title of up to 60 characters.').trim().min(1).max(60)
const Minutes = z.int('Enter 1 to 60 whole minutes.').min(1).max(60)

export const api = {
  lots: query({
    args: z.object({ category: Category, isOpen: z.boolean(), limit: z.int().min(1).max(1_000) }),
    run: (db, _caller, { category, isOpen, limit }) =>
      db.find(Lot, 'byEnd', range({ prefix: [category, isOpen] }), { limit, reverse: !isOpen }),
  }),
  total: query({
    args: z.object({ category: Category }),
    async run(db, _caller, { category }) {
      const [open] = await db.aggregate(Lot, 'prices', range({ prefix: [category, 'open'] }), {
        of: ['price'],
      })
      return { lots: open?.count ?? 0, dollars: open?.price.sum ?? 0 }
    },
  }),
  search: query({
    args: z.object({ text: z.string().max(100), category: Category, isOpen: z.boolean() }),
    async run(db, _caller, { text, category, isOpen }) {
      const where = { category, status: isOpen ? ('open' as const) : closedStatuses }
      const hits = await db.search(Lot, 'text', '', text, { where, limit: 12 })
      return { hits, total: hits.total }
    },
  }),
  myLots: query({
    args: z.object({ relation: z.enum(['offered', 'won']) }),
    run: (db, { user }, { relation }) =>
      db.find(Lot, relation, range({ prefix: [user] }), { limit: 5, reverse: true }),
  }),
  bid: mutation({
    args: z.object({ id: z.uuid(), amount: Amount }),
    run: (tx, { user, name }: Caller, { id, amount }) => tx.get(Lot, id).bid({ user, name, amount }),
  }),
  sell: mutation({
    args: z.object({ title: Title, category: Category, minutes: Minutes }),
    async run(tx, { user, name }: Caller, offer) {
      const id = crypto.randomUUID()
      await tx.get(Lot, id).open({ ...offer, seller: user, sellerName: name })
      return id
    },
  }),
}
