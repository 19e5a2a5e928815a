/** Sells a seat in a transaction: `node seats.ts a1 ann`. The README shows this program. */
import { actor, join } from 'synod'

const Seat = actor({
  type: 'seats',
  state: () => ({ user: '' }),
  on: {
    sell(seat, { user }: { user: string }) {
      if (seat.user !== '') throw new Error(`${seat.user} has this seat`)
      seat.user = user
    },
  },
})

const [seats = 'a1,a2', user = 'ann'] = process.argv.slice(2)
const app = await join({ actors: [Seat], data: '.synod/seats' })
await app.transaction(async tx => {
  for (const seat of seats.split(',')) await tx.get(Seat, seat).sell({ user }) // all seats, or none
})
console.log(`${user} has seat ${seats}`)
await app.leave()
