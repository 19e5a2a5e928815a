/** A board whose cards move between columns, and a log of its mutations. */
import { z } from 'zod'
import type { LiveClient } from '../browser/types.ts'
import { mutation, query, range } from '../index.ts'
import { auction, Lot } from './live.fixture.ts'

export const board = {
  ...auction,
  column: query({
    args: z.string(),
    run: (db, _, name) => db.find(Lot, 'byPrice', range({ prefix: [name] })),
  }),
  log: query({
    args: z.string(),
    run: async (db, _, key) => (await db.entries(Lot, key, 'bids')).entries.map(({ value }) => value),
  }),
  move: mutation({
    args: z.tuple([z.string(), z.string()]),
    run: (tx, _, [key, category]) => tx.get(Lot, key).set({ category }),
  }),
  append: mutation({
    args: z.tuple([z.string(), z.string()]),
    run: (tx, _, [key, text]) => tx.get(Lot, key).raise(text),
  }),
}

/** Collects the states of several queries whenever one of them changes, as a page would render them. */
export function renders<Name extends 'column' | 'price'>(
  client: LiveClient<typeof board>,
  name: Name,
  keys: readonly string[],
) {
  const seen: ReturnType<LiveClient<typeof board>[Name]['state']>[][] = []
  const render = () => {
    const states = keys.map(key => client[name].state(key))
    if (states.every(({ data }) => data !== undefined)) seen.push(states as never)
  }
  for (const key of keys) client[name].subscribe(key, render)
  return seen
}
