/** One port serves the page, the sign-in, the files, the live queries, and the other members. */
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import { getRequestListener } from '@hono/node-server'
import { serveStatic } from '@hono/node-server/serve-static'
import { Hono } from 'hono'
import { join, optionsFromEnvironment, serve } from 'synod'
import { authActors } from 'synod/better-auth'
import { actors, Purge } from './actors.ts'
import { api } from './api.ts'
import { authOptions, createAuth } from './auth.ts'
import { fileRoutes } from './file-routes.ts'

const port = Number(process.env.PORT ?? 3000)
const server = createServer()
const app = await join({
  actors: [...actors, ...authActors(authOptions)],
  runs: [Purge],
  data: process.env.DATA ?? 'data/chat',
  server,
  ...optionsFromEnvironment(),
})
// `npm run cluster` sets this to the one address of its three processes.
const serviceUrl = process.env.SYNOD_SERVICE_URL
const baseURL = process.env.BETTER_AUTH_URL ?? serviceUrl ?? `http://127.0.0.1:${port}`
const trustedOrigins = [baseURL.replace('//127.0.0.1:', '//localhost:')]
const { auth, authenticate } = createAuth(app, { baseURL, trustedOrigins })
serve(app, { server, api, authenticate })

const routes = new Hono().all('/api/auth/*', c => auth.handler(c.req.raw))
routes.route('/api/files', fileRoutes(app, authenticate))
const respond = getRequestListener(routes.fetch)
// Several Vite servers cannot share an address, because each has its own module URLs and WebSocket token.
if (process.env.NODE_ENV === 'production' || serviceUrl !== undefined) {
  if (!existsSync('dist')) throw new Error('the page has not been built: run npm run build')
  routes.use(serveStatic({ root: 'dist' }))
  server.on('request', respond)
} else {
  const vite = await import('vite')
  const { middlewares } = await vite.createServer({
    // The default loader imports a temporary file and deletes it, which would restart `npm run dev`.
    configLoader: 'native',
    server: { middlewareMode: true, ws: { server } },
  })
  server.on('request', (request, response) =>
    (request.url?.startsWith('/api/') ? respond : middlewares)(request, response),
  )
}

async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)

server.listen(port, process.env.HOST ?? '127.0.0.1', () => console.log(baseURL))
