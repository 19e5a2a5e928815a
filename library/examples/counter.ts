/** A durable request counter. Run `node counter.ts`, open http://127.0.0.1:3000, and reload the page. */
import { createServer } from 'node:http'
import { actor, join } from 'synod'

const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0 }),
  on: { add: counter => ++counter.count },
})
const app = await join({ actors: [Counter], data: '.synod/counter' })
const visits = app.get(Counter, 'visits')
createServer(async (request, response) => {
  if (request.url !== '/favicon.ico') response.end(`${await visits.add()}\n`)
  else response.writeHead(404).end()
}).listen(process.env.PORT ?? 3000)
