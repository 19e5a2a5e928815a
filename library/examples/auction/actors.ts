/** A lot takes bids until its timer closes it. A workflow then charges the winner. */
import { actor, PublicError, type Workflow, workflow } from 'synod'
import { mockCharge, mockRefund } from './mock-payments.ts'

export const closedStatuses = ['unsold', 'charging', 'paid', 'unpaid'] as const
type Status = 'open' | (typeof closedStatuses)[number]

interface Offer {
  readonly title: string
  readonly category: string
  readonly seller: string
  readonly sellerName: string
  readonly minutes: number
}

export const Lot = actor({
  type: 'lots',
  state: () => ({
    title: '',
    category: '',
    // `seller` and `leader` are the IDs of users, because names are not unique.
    seller: '',
    sellerName: '',
    offeredAt: 0,
    endsAt: 0,
    price: 0,
    bids: 0,
    leader: '',
    leaderName: '',
    status: 'unsold' as Status,
  }),
  index: {
    byEnd: lot => [lot.category, lot.status === 'open', lot.endsAt],
    prices: ['category', 'status', 'price'],
    offered: ['seller', 'offeredAt'],
    won: lot => (lot.status !== 'open' && lot.bids > 0 ? [lot.leader, lot.endsAt] : undefined),
  },
  search: { text: { fields: { title: 3, sellerName: 1 }, filters: ['category', 'status'] } },
  timers: {
    close(lot, { key, run }) {
      lot.status = lot.bids === 0 ? 'unsold' : 'charging'
      if (lot.bids > 0) run(Payment, key, { id: key, user: lot.leader, amount: lot.price })
    },
  },
  on: {
    open(lot, { minutes, ...offer }: Offer, { now, timer }) {
      Object.assign(lot, offer)
      lot.status = 'open'
      lot.offeredAt = now()
      lot.endsAt = now() + minutes * 60_000
      timer('close', { at: lot.endsAt })
    },
    bid(lot, { user, name, amount }: { user: string; name: string; amount: number }) {
      // A browser sees the message of a `PublicError`, and only an ID for any other error.
      if (lot.status !== 'open') throw new PublicError('This lot is closed.')
      if (user === lot.seller) throw new PublicError('You cannot bid on your own lot.')
      if (amount <= lot.price) throw new PublicError(`Bid more than $${lot.price}.`)
      lot.price = amount
      lot.leader = user
      lot.leaderName = name
      lot.bids += 1
    },
    settle(lot, { isPaid }: { isPaid: boolean }) {
      lot.status = isPaid ? 'paid' : 'unpaid'
    },
  },
})

interface Sale {
  readonly id: string
  readonly user: string
  readonly amount: number
}

export const Payment: Workflow<Sale, void> = workflow({
  type: 'payments',
  async run(ctx, { id, user, amount }: Sale): Promise<void> {
    try {
      // An error or a timeout is retried. All attempts have the same key, so the provider charges once.
      await ctx.step('charge', step => mockCharge(step.idempotencyKey, { user, amount }, step.signal), {
        timeoutMs: 10_000,
        undo: (_, step) => mockRefund(step.idempotencyKey),
      })
      await ctx.transaction('paid', tx => tx.get(Lot, id).settle({ isPaid: true }))
    } catch (error) {
      await ctx.transaction('unpaid', tx => tx.get(Lot, id).settle({ isPaid: false }))
      // The run must fail too, so that an operator finds it on the dashboard, with this cause.
      throw error
    }
  },
})
