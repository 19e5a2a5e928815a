/** Everything that a browser can read or change. The page imports only the types of this file. */
import { mutation, query, range } from 'synod'
import { z } from 'zod'
import { Lot } from './actors.ts'
import type { Caller } from './auth.ts'

const Category = z.enum(['Art', 'Books', 'Music'])
export type Category = z.infer<typeof Category>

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
    args: z.object({ text: z.string().max(100) }),
    run: (db, _caller, { text }) => db.search(Lot, 'text', '', text, { limit: 12 }),
  }),
  bid: mutation({
    args: z.object({ id: z.uuid(), amount: z.int().min(1).max(1_000_000) }),
    run: (tx, { user, name }: Caller, { id, amount }) => tx.get(Lot, id).bid({ user, name, amount }),
  }),
  sell: mutation({
    args: z.object({
      title: z.string().trim().min(1).max(60),
      category: Category,
      minutes: z.int().min(1).max(60),
    }),
    async run(tx, { user, name }: Caller, offer) {
      const id = crypto.randomUUID()
      await tx.get(Lot, id).open({ ...offer, seller: user, sellerName: name })
      return id
    },
  }),
}
