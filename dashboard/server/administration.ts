/** The pages, the views that they show, and the requests that only a launcher can answer. */
import type { IncomingMessage } from 'node:http'
import { type Access, auditActions, callerOf, HttpProblem, type Log, problem } from '@synod/cli/edge'
import { Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { compress } from 'hono/compress'
import { actionPaths, actionRoutes } from './actions/routes.ts'
import { forward } from './cluster/launcher.ts'
import { ledBy } from './cluster/leaders.ts'
import { feedPath } from './feed/feed.ts'
import { clusterPage } from './page.ts'
import type { Pages } from './pages/pages.ts'
import { viewRoutes } from './views/routes.ts'
import type { Sources } from './views/view.ts'

const byLauncher: readonly string[] = ['/api/events', '/api/faults', '/api/recording']

/** All paths under `/api` that are not about traces. */
export const administered: readonly string[] = [
  '/api/access',
  '/api/cluster',
  '/api/views',
  feedPath,
  ...actionPaths,
  ...byLauncher,
]

/** The first part of a page's address (web/app/routes.tsx). The shop's own paths are not among them. */
const isPage =
  /^\/(nodes|score|incidents|functions|data|workflows|transactions|groups|actors|faults|traces|lab)?(\/|$)/

/** An order for a fault has some hundred bytes. */
const maxBytes = 64 * 1024

interface Env {
  readonly Bindings: { readonly incoming: IncomingMessage }
}

export function administration(sources: Sources, pages: Pages, access: Access, audit?: Log): Hono<Env> {
  const { cluster } = sources
  const app = new Hono<Env>()
  if (audit !== undefined) app.use(auditActions(audit))
  app.use(
    bodyLimit({
      maxSize: maxBytes,
      onError: c => problem(c, 413, 'too-large', `the request body exceeds the limit of ${maxBytes} bytes`),
    }),
  )
  const { launcher, adminToken } = cluster
  if (launcher === undefined) app.get('/api/cluster', async c => c.json(await cluster.view()))
  else
    for (const path of ['/api/cluster', ...byLauncher]) app.all(path, c => forward(c, launcher, adminToken))
  app.get('/api/access', c =>
    c.json({ role: cluster.saved === undefined ? access.role(callerOf(c.env.incoming)) : 'viewer' }),
  )
  app.route('/', viewRoutes(sources))
  app.route('/', actionRoutes(sources))
  app.get('/assets/*', compress(), c => pages.asset(c.req.path) ?? c.notFound())
  app.get('/*', async (c, next) => {
    if (!isPage.test(c.req.path)) return next()
    return pages.start(c.req.path) ?? c.html(clusterPage(await cluster.view(), await ledBy(cluster)))
  })
  app.notFound(c => {
    const why = administered.includes(c.req.path)
      ? 'these nodes are not managed by a launcher'
      : 'the key-value API is served by the nodes'
    return problem(c, 404, 'no-such-route', `no route for ${c.req.method} ${c.req.path}; ${why}`)
  })
  app.onError((error, c) =>
    error instanceof HttpProblem
      ? problem(c, error.status, error.type, error.message)
      : problem(c, 503, 'unavailable', error.message),
  )
  return app
}
