/** One port serves the API and the other members. */
import { createHmac, randomBytes } from 'node:crypto'
import { createServer } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import { join, optionsFromEnvironment } from 'synod'
import { model } from './data.ts'
import { routes } from './routes.ts'

const options = optionsFromEnvironment()
// The members of a cluster must accept each other's tokens, so the default is derived from the secret that they share.
const derived = options.secret && createHmac('sha256', options.secret).update('conduit tokens').digest('hex')
const shared = process.env.TOKEN_SECRET || derived
const secret = shared || randomBytes(32).toString('hex')
if (!shared) console.warn('TOKEN_SECRET is not set, so only this process accepts its tokens')

const server = createServer()
const app = await join({
  ...model,
  data: process.env.DATA ?? 'data/conduit',
  server,
  // Traces would otherwise contain password hashes.
  recordValues: false,
  ...options,
})
server.on('request', getRequestListener(routes(app, secret).fetch))

async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)

const port = Number(process.env.PORT ?? 3000)
server.listen(port, process.env.HOST ?? '127.0.0.1', () =>
  console.log(`http://127.0.0.1:${port}/api/articles`),
)
