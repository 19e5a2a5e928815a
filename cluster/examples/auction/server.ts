/** One port serves the page, the live queries, and the other members. */
import { createServer } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import { serveStatic } from '@hono/node-server/serve-static'
import { Hono } from 'hono'
import { join, optionsFromEnvironment, serve } from 'synod/strict'
import { Lot, Payment } from './actors.ts'
import { api } from './api.ts'
import { mockAuthenticate, mockToken } from './mock-sign-in.ts'

const server = createServer()
const app = await join({
  actors: [Lot],
  runs: [Payment],
  data: process.env.DATA ?? 'data/auction',
  server,
  ...optionsFromEnvironment(),
})
serve(app, { server, api, authenticate: mockAuthenticate })

const routes = new Hono().post('/mock-sign-in/:user{\\w+}', c => c.text(mockToken(c.req.param('user'))))
const respond = getRequestListener(routes.fetch)
if (process.env.NODE_ENV === 'production') {
  routes.use(serveStatic({ root: 'dist' }))
  server.on('request', respond)
} else {
  const vite = await import('vite')
  const { middlewares } = await vite.createServer({ server: { middlewareMode: true, ws: { server } } })
  server.on('request', (request, response) =>
    (request.method === 'POST' ? respond : middlewares)(request, response),
  )
}

async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)

const port = Number(process.env.PORT ?? 3000)
server.listen(port, process.env.HOST ?? '127.0.0.1', () => console.log(`http://127.0.0.1:${port}`))
