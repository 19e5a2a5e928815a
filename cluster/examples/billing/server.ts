/** `node server.ts` runs the whole service. `node server.ts NAME` runs one of three members, and needs `worker.ts`. */
import { createServer } from 'node:http'
import { join, optionsFromEnvironment } from 'synod/strict'
import { actors, runs } from './actors.ts'
import { serve } from './routes.ts'

const [name] = process.argv.slice(2)
const members: Record<string, string> = { n1: '127.0.0.1:3001', n2: '127.0.0.1:3002', n3: '127.0.0.1:3003' }
const port = Number(name === undefined ? (process.env.PORT ?? 3000) : members[name]?.split(':')[1])
const server = createServer()
const app = await join({
  actors,
  runs,
  server,
  data: `data/${name ?? 'alone'}`,
  recordValues: false,
  ...(name !== undefined && { name, members, secret: process.env.SECRET, worker: false }),
  ...optionsFromEnvironment(),
})
server.on('request', (request, response) => void serve(app, request, response))
server.listen(port, process.env.HOST ?? '127.0.0.1')
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
await app.ready
console.log(`listening on http://127.0.0.1:${port}`)
