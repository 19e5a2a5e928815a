/** A process of an application, for the contended bench. It joins with its first message, and calls with each later one. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { actor, type Joined, type JoinOptions, join } from '../../library/src/index.ts'

export interface ContendedMember extends Pick<JoinOptions, 'data' | 'members' | 'secret'> {
  readonly name: string
  readonly port: number
}
export interface Calls {
  readonly seat: string
  readonly buyers: readonly string[]
}

const Seat = actor({
  type: 'seats',
  state: () => ({ user: '' }),
  on: {
    hold(seat, { user }: { user: string }) {
      if (seat.user === '') seat.user = user
      return seat.user
    },
  },
})

async function enter({ port, ...member }: ContendedMember): Promise<Joined> {
  const server = createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  const joined = await join({ ...member, server, actors: [Seat] })
  await joined.ready
  await joined.get(Seat, `warm-up/${member.name}`).hold({ user: member.name })
  return joined
}

let joined: Joined | undefined
process.on('message', async (message: ContendedMember | Calls) => {
  if ('port' in message) joined = await enter(message)
  const { seat, buyers } = 'port' in message ? { seat: '', buyers: [] } : message
  const owners = await Promise.all(buyers.map(user => joined?.get(Seat, seat).hold({ user })))
  process.send?.(owners)
})
