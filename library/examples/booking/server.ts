/**
 * A ticket shop. Run `node server.ts` for a single process.
 * For a cluster on this machine, run `node server.ts NAME` for n1, n2 and n3.
 */
import { createServer } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import { join } from 'synod'
import { actors } from './actors.ts'
import { routes } from './routes.ts'

const [name] = process.argv.slice(2)
const members = { n1: '127.0.0.1:3001', n2: '127.0.0.1:3002', n3: '127.0.0.1:3003' }
const server = createServer()
const shared = name !== undefined && {
  name,
  members,
  secret: process.env.SECRET ?? 'only-for-this-machine',
  server,
}
const app = await join({ actors, data: `.synod/booking/${name ?? 'alone'}`, ...shared })
server.on('request', getRequestListener(routes(app).fetch))
server.listen(name === undefined ? Number(process.env.PORT ?? 3000) : Number(`300${name.slice(1)}`))
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
