/** The operations that span several actors. All are idempotent, so a caller can retry after any failure. */
import { hash } from 'node:crypto'
import type { Application, Transaction } from 'synod'
import { Account, accountOf, Checkout, Order, Refund, Rejected, refund, UniqueId } from './actors.ts'
import type { Payment } from './provider.ts'

/** An account ID is never reused, so that a delayed request cannot revive a deleted account. */
const claimAccountId = (tx: Transaction, id: string): Promise<boolean> =>
  tx.get(UniqueId, `account:${hash('sha256', id)}`).claim()

const isOpen = async (tx: Transaction, key: string): Promise<boolean> =>
  (await tx.get(Account, accountOf(key)).get()).isOpen

export function openAccount(app: Application, id: string): Promise<void> {
  return app.transaction(async tx => {
    if (await claimAccountId(tx, id)) await tx.get(Account, id).open()
    if (!(await isOpen(tx, id))) throw new Rejected('the account was deleted')
  })
}

export function placeOrder(app: Application, order: string, cents: number): Promise<void> {
  const placedAt = Date.now()
  return app.transaction(async tx => {
    if (!(await isOpen(tx, order))) throw new Rejected('the account does not exist')
    if (await tx.get(Order, order).place({ cents, placedAt })) await tx.run(Checkout, order, { order, cents })
  })
}

/** Handles the provider's webhook. Each payment is either credited or refunded, exactly once. */
export function receivePayment(app: Application, order: string, payment: Payment): Promise<void> {
  return app.transaction(async tx => {
    if (!(await tx.get(UniqueId, `payment:${payment.id}`).claim())) return
    const { status, cents } = await tx.get(Order, order).get()
    const isExpected = status === 'pending' && cents === payment.cents && (await isOpen(tx, order))
    if (isExpected && (await tx.signal(Checkout, order, 'paid', payment)) === 'accepted') return
    await refund(tx, payment)
  })
}

/** Refunds the balance, and writes off unpaid invoices. After the transaction, no operation adds data to the tenant. */
export async function deleteAccount(app: Application, id: string): Promise<void> {
  await app.transaction(async tx => {
    await claimAccountId(tx, id)
    const balance = await tx.get(Account, id).close()
    if (balance.cents > 0) await tx.run(Refund, `balance:${balance.id}`, balance)
  })
  await app.erase(`${id}/`, { cancelSagas: true })
}
