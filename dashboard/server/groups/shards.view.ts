/** Where all keys are now: each shard with its group, its size and its changes. */
import { askAny, type Balance, Failure } from '@synod/cli'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'

export type ShardsView = Pick<Balance, 'shards' | 'says' | 'hot' | 'mode'> & { readonly next?: string }

export const shards = view({
  query: z.strictObject({}),
  everyMs: 1_000,
  async read(_, { cluster }): Promise<ShardsView> {
    const found = await cluster.running()
    const {
      nodes: _nodes,
      next,
      ...balance
    } = await askAny<Balance>(found, '/balance').catch((error: unknown) => {
      throw error instanceof Failure ? new Unreadable(503, 'Shard sizes are currently unavailable.') : error
    })
    return { ...balance, ...(next !== null && { next }) }
  },
})
