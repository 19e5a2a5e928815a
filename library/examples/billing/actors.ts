/**
 * The actors and sagas of a prepaid subscription service. A tenant's keys start with its account ID, so that `erase`
 * finds them. Keys that must outlive a tenant contain a colon, which no account ID does.
 */
import { actor, collection, saga, type Transaction } from 'synod'
import { type Payment, provider } from './provider.ts'

export const monthlyCents = 900
export const dayMs = 86_400_000

/** The request violates a business rule, and had no effect. */
export class Rejected extends Error {}

export const accountOf = (key: string): string => key.replace(/\/.*/, '')

interface Entry {
  readonly cents: number
  readonly reference: string
}

/** A tenant's subscription and wallet. Key: the account ID. */
export const Account = actor({
  type: 'accounts',
  state: () => ({ isOpen: false, cents: 0, lastPayment: '', ledger: collection<Entry>() }),
  timers: {
    renew(_account, { key, scheduledAtMs, run }): void {
      run(Renewal, `${key}/${scheduledAtMs}`, { dueAt: scheduledAtMs + 14 * dayMs })
    },
  },
  on: {
    get: account => account,
    open(account, _args, { timer }) {
      account.isOpen = true
      timer('renew', { cron: '0 0 1 * *', missed: 'all' })
    },
    /** Credits a payment, or debits an invoice. */
    post(account, entry: Entry) {
      if (!account.isOpen) throw new Rejected('the account does not exist')
      if (account.cents + entry.cents < 0) throw new Rejected('the balance is too low')
      if (entry.cents > 0) account.lastPayment = entry.reference
      account.cents += entry.cents
      account.ledger.append(entry)
    },
    /** Returns the balance to refund. */
    close({ lastPayment, cents }, _args, { deleteActor }): Payment {
      deleteActor()
      return { id: lastPayment, cents }
    },
  },
})

/** A purchase of credit. Key: `account/id`, with an ID that the client generates. */
export const Order = actor({
  type: 'orders',
  state: () => ({ status: 'new' as 'new' | 'pending' | 'paid' | 'expired', cents: 0, placedAt: 0 }),
  index: { byAccount: (order, key) => [accountOf(key), order.placedAt] },
  on: {
    get: order => order,
    /** Returns false for a repeated request. */
    place(order, { cents, placedAt }: { cents: number; placedAt: number }) {
      const isNew = order.status === 'new'
      if (isNew) Object.assign(order, { status: 'pending', cents, placedAt })
      if (order.cents !== cents) throw new Rejected('the order exists with another amount')
      return isNew
    },
    finish(order, { status }: { status: 'paid' | 'expired' }) {
      order.status = status
    },
  },
})

/** Key: `account/date`, with the renewal date in Unix milliseconds. */
export const Invoice = actor({
  type: 'invoices',
  state: () => ({ cents: 0, dueAt: 0, isPaid: false }),
  index: { unpaid: invoice => (invoice.isPaid ? undefined : invoice.dueAt) },
  on: {
    issue(invoice, terms: { cents: number; dueAt: number }) {
      Object.assign(invoice, terms)
    },
    /** Returns the amount that was outstanding. */
    pay(invoice) {
      if (invoice.cents === 0) throw new Rejected('the invoice does not exist')
      const cents = invoice.isPaid ? 0 : invoice.cents
      invoice.isPaid = true
      return cents
    },
  },
})

/** A uniqueness constraint. Unlike the key of `app.once`, it never expires. */
export const UniqueId = actor({
  type: 'ids',
  state: () => ({ isUsed: false }),
  on: {
    /** Returns true only the first time. */
    claim(id) {
      if (id.isUsed) return false
      id.isUsed = true
      return true
    },
  },
})

/** Its key and arguments name no tenant, so it continues after an account is erased. */
export const Refund = saga({
  type: 'refunds',
  steps: { send: { call: (payment: Payment, key, { signal }) => provider.refund(payment, key, signal) } },
})

/** Key: that of the order. */
export const Checkout = saga({
  type: 'checkouts',
  steps: {
    request: {
      call: (bill: { order: string; cents: number }, key, { signal }) => provider.request(bill, key, signal),
    },
    payment: {
      wait: 'paid',
      timeoutMs: 15 * 60_000,
      onTimeout: 'continue',
      // Runs if the account is deleted between the webhook and the next step.
      undo: { change: (tx, { payment }: { payment: Payment }) => refund(tx, payment) },
    },
    settle: {
      async change(tx, { payment }: { payment: Payment | undefined }, order) {
        await tx.get(Order, order).finish({ status: payment ? 'paid' : 'expired' })
        if (payment)
          await tx.get(Account, accountOf(order)).post({ cents: payment.cents, reference: payment.id })
      },
    },
  },
})

/** Key: that of the invoice. */
export const Renewal = saga({
  type: 'renewals',
  steps: {
    bill: {
      async change(tx, { dueAt }: { dueAt: number }, invoice): Promise<void> {
        const { isOpen, cents } = await tx.get(Account, accountOf(invoice)).get()
        if (!isOpen) return
        await tx.get(Invoice, invoice).issue({ cents: monthlyCents, dueAt })
        if (cents >= monthlyCents) await payInvoice(tx, invoice)
      },
    },
  },
})

export async function payInvoice(tx: Transaction, invoice: string): Promise<void> {
  const cents = await tx.get(Invoice, invoice).pay()
  if (cents > 0) await tx.get(Account, accountOf(invoice)).post({ cents: -cents, reference: invoice })
}

export async function refund(tx: Transaction, payment: Payment): Promise<void> {
  await tx.run(Refund, `payment:${payment.id}`, payment)
}

export const actors = [Account, Order, Invoice, UniqueId]
export const runs = [Checkout, Renewal, Refund]
