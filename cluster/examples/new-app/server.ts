import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { actor, join } from 'synod'

const Counter = actor({
  type: 'counters',
  alwaysStore: true,
  state: () => ({ count: 0 }),
  on: {
    add(counter, { by }: { by: number }) {
      counter.count += by
      return counter.count
    },
    reset(_counter, _args, { deleteActor }) {
      deleteActor()
      return 0
    },
  },
})

const app = await join({ actors: [Counter], data: process.env.DATA ?? 'data' })

const server = createServer((request, response) => {
  const visits = app.get(Counter, 'visits')
  const counted = request.method === 'DELETE' ? visits.reset() : visits.add({ by: 1 })
  counted.then(
    count => response.end(`visit ${count}\n`),
    (error: Error) => response.writeHead(503).end(`${error.message}\n`),
  )
})

await once(server.listen(process.env.PORT ?? 3000), 'listening')
export const url = `http://localhost:${(server.address() as AddressInfo).port}`
console.log(url)
