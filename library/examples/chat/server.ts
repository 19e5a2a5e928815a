/**
 * A chat server. Run `node server.ts`, and open http://127.0.0.1:3000.
 * For a cluster on ports 3001 to 3003, run `node server.ts NAME` for n1, n2 and n3.
 */
import { createServer } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import { join } from 'synod'
import { Room, Visitor } from './actors.ts'
import { routes } from './routes.ts'

const [name] = process.argv.slice(2)
const members = { n1: '127.0.0.1:3001', n2: '127.0.0.1:3002', n3: '127.0.0.1:3003' }
const server = createServer()
const app = await join({
  actors: [Room, Visitor],
  data: `.synod/chat/${name ?? 'alone'}`,
  name,
  members: name === undefined ? undefined : members,
  secret: 'only for this machine',
  server,
})
server.on('request', getRequestListener(routes(app).fetch))
server.listen(name === undefined ? 3000 : Number(`300${name.slice(1)}`))
