/** The counters on Synod, with default settings. A message commits with its sender, and is applied once. */
import { createServer } from 'node:http'
import { actor, DefiniteError, join } from '../../../library/src/index.ts'
import { serve } from '../../service/routes.ts'
import type { Member } from '../../service/servers/synod.ts'

let received = 0

const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0 }),
  on: {
    add(counter, { amount }: { amount: number }) {
      counter.count += amount
      return counter.count
    },
    read: counter => counter.count,
    notify(counter, { to }: { to: string }, { send }): void {
      counter.count += 1
      send(Counter, to).receive()
    },
    receive(counter) {
      counter.count += 1
      received++
    },
  },
})

serve<Member>(async ({ name, members, secret, data, peerPort }) => {
  const server = createServer().listen(peerPort, '127.0.0.1')
  const app = await join({ name, members, secret, data, server, actors: [Counter] })
  await app.ready
  return {
    add: (key, amount) => app.get(Counter, key).add({ amount }),
    read: key => app.get(Counter, key).read(),
    messages: { send: (from, to) => app.get(Counter, from).notify({ to }), received: () => received },
    isRejection: error => error instanceof DefiniteError,
  }
})
