/** The actors of a ticket shop: seats with a ten-minute hold, customer balances, and the revenue of each show. */
import { type Application, actor, counter } from 'synod'

export const price = 40
export const holdMs = 10 * 60_000

/** The request violates a business rule. No changes were applied. */
export class Sorry extends Error {}

/** Key: `show/seat`, for example `abba/a1`. */
export const Seat = actor({
  type: 'seats',
  state: () => ({ heldBy: '', soldTo: '' }),
  timers: {
    expire: (_seat, { deleteActor }) => deleteActor(),
  },
  on: {
    look: seat => seat,
    hold(seat, { by }: { by: string }, { timer }) {
      if (seat.soldTo !== '') throw new Sorry('this seat is sold')
      if (seat.heldBy === by) return
      if (seat.heldBy !== '') throw new Sorry('somebody else holds this seat')
      seat.heldBy = by
      timer('expire', holdMs)
    },
    release(seat, { by }: { by: string }, { deleteActor }) {
      if (seat.heldBy === by && seat.soldTo === '') deleteActor()
    },
    /** Returns false if it was sold to this customer before. */
    sell(seat, { to }: { to: string }, { cancelTimer }) {
      if (seat.soldTo === to) return false
      if (seat.heldBy !== to) throw new Sorry('you do not hold this seat: the ten minutes may be over')
      seat.heldBy = ''
      seat.soldTo = to
      cancelTimer('expire')
      return true
    },
  },
})

export const Customer = actor({
  type: 'customers',
  state: () => ({ money: 0, lastDeposit: '' }),
  on: {
    look: customer => customer,
    /** Deposits are deduplicated by `id`. */
    deposit(customer, { id, amount }: { id: string; amount: number }) {
      if (customer.lastDeposit === id) return
      customer.money += amount
      customer.lastDeposit = id
    },
    pay(customer, { amount }: { amount: number }) {
      if (customer.money < amount) throw new Sorry(`a seat costs ${amount}, and you have ${customer.money}`)
      customer.money -= amount
    },
  },
})

export const Show = actor({
  type: 'shows',
  state: () => ({ takings: counter() }),
  on: {
    look: show => show,
    earn: (show, { amount }: { amount: number }) => show.takings.add(amount),
  },
})

export const actors = [Seat, Customer, Show]

/** Sells the seat and takes the payment in one transaction. */
export function buy(app: Application, show: string, seat: string, by: string): Promise<void> {
  return app.transaction(async tx => {
    if (!(await tx.get(Seat, `${show}/${seat}`).sell({ to: by }))) return
    await tx.get(Customer, by).pay({ amount: price })
    await tx.get(Show, show).earn({ amount: price })
  })
}
