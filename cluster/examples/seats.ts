/** Sells a seat, and remembers who has it: `node seats.ts a1 ann`. The README shows this program. */
import { actor, join } from 'synod'

const Seat = actor({
  type: 'seats',
  alwaysStore: true,
  state: () => ({ user: '', isSold: false }),
  timers: {
    release: (_seat, { deleteActor }) => deleteActor(),
  },
  on: {
    hold(seat, { user }: { user: string }, { timer }) {
      if (seat.user !== '') throw new Error(`${seat.user} has this seat`)
      seat.user = user
      timer('release', 10 * 60_000) // fires after ten minutes, whatever crashes or restarts meanwhile
    },
    sell(seat, { user }: { user: string }, { cancelTimer }) {
      if (seat.user !== user || seat.isSold) throw new Error('hold the seat first')
      seat.isSold = true
      cancelTimer('release')
    },
  },
})
const Account = actor({
  type: 'accounts',
  alwaysStore: true,
  state: () => ({ credit: 100 }),
  on: {
    pay(account, { amount }: { amount: number }) {
      account.credit -= amount
      if (account.credit < 0) throw new Error(`${-account.credit} more is needed`)
    },
  },
})

const [seat = 'a1', user = 'ann'] = process.argv.slice(2)
const app = await join({ actors: [Seat, Account], data: '.synod/seats' })
await app.get(Seat, seat).hold({ user })
await app.transaction(async tx => {
  await tx.get(Account, user).pay({ amount: 40 }) // the money and the seat, or neither
  await tx.get(Seat, seat).sell({ user })
})
console.log(`${user} has seat ${seat}`)
await app.leave()
