/** Two versions of an order workflow. */
import { actor, Impossible, queue, type Workflow, workflow } from '@synod/library'
import type { Request } from '../contract/channel.ts'

export interface Order {
  readonly tenant: string
  readonly isDeliverable: boolean
  readonly needsApproval: boolean
}

export const limits = {
  concurrency: 3,
  perKey: { concurrency: 1 },
  rate: { count: 6, perMs: 2_000 },
} as const
const Payments = queue({ name: 'payments', ...limits })

export const Sales = actor({
  type: 'sales',
  state: () => ({ count: 0 }),
  on: { add: (sales, count: number) => (sales.count += count), count: sales => sales.count },
})

/** A run returns the version that started it. */
export function checkout(version: number, service: Request): Workflow<Order, number> {
  return workflow({
    type: 'checkouts',
    version,
    async run(ctx, { tenant, isDeliverable, needsApproval }: Order) {
      const order = ctx.key
      if (ctx.version >= 2 && version >= 2) await ctx.step('screen', () => service('screen', order))
      await ctx.transaction('sell', tx => tx.get(Sales, tenant).add(1), {
        undo: tx => tx.get(Sales, tenant).add(-1),
      })
      await ctx.step('charge', ({ key }) => service('charge', key, order, tenant), {
        queue: Payments,
        queueKey: tenant,
        undo: (_, { key }) => service('refund', key),
      })
      if (needsApproval) await ctx.receive('approved')
      await ctx.step('ship', () => {
        if (!isDeliverable) throw new Impossible('no such address')
      })
      return ctx.version
    },
  })
}
