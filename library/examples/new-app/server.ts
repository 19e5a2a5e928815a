import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { actor, join, optionsFromEnvironment } from 'synod'

const Counter = actor({
  type: 'counters',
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

const server = createServer((request, response) => {
  if (request.url === '/favicon.ico') {
    response.writeHead(404).end()
    return
  }
  const visits = app.get(Counter, 'visits')
  const counted = request.method === 'DELETE' ? visits.reset() : visits.add({ by: 1 })
  counted.then(
    count => response.end(`visit ${count}\n`),
    (error: Error) => response.writeHead(503).end(`${error.message}\n`),
  )
})

// With `npm run cluster` and in production, the environment adds the other members, TLS and backups.
const app = await join({
  actors: [Counter],
  data: process.env.DATA ?? 'data',
  server,
  ...optionsFromEnvironment(),
})
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)

await once(server.listen(Number(process.env.PORT ?? 3000), process.env.HOST), 'listening')
export const url = `http://localhost:${(server.address() as AddressInfo).port}`
console.log(url)
