/** The HTTP edge of a node: routes as data, and one place for 404, 405, oversized bodies and bugs. */
import { type Context, Hono } from 'hono'
import { boundBody } from '../gateway/body.ts'
import { brokenRequest } from '../gateway/broken-request.ts'
import { principalIn, recorded, requestOf } from '../gateway/http-request.ts'
import type { TransactingNode } from '../gateway/node.ts'
import { forbidden, HttpProblem, internalError, problem, responseOf } from '../gateway/problem.ts'
import { honoPath, methods, type Route } from '../gateway/route.ts'
import { validateUrl } from '../gateway/url.ts'
import type { Metric } from '../metrics/metric.ts'
import { type ActorRoutePorts, actorRoutes, actorTag } from './actors.ts'
import { type Health, healthRoutes } from './health.ts'
import { kvRoutes } from './kv.ts'
import { openapi } from './openapi.ts'
import { shopRoutes } from './shop.ts'
import { txRoutes } from './tx.ts'

export interface GatewayOptions extends Pick<Health, 'notReady' | 'restartReason'> {
  readonly node: TransactingNode
  /** Whether the node has the shop's services. */
  readonly shop: boolean
  /** Only for the node of an application. */
  readonly actors?: ActorRoutePorts | undefined
  /** How long the node retries a request internally, in milliseconds. */
  readonly deadlineMs: number
  readonly metrics: () => readonly Metric[]
  /** Reports a bug: an error that was not bad input. */
  readonly onDefect: (error: Error, path: string) => void
}

export function createGateway(options: GatewayOptions): Hono {
  const { node, shop, deadlineMs } = options
  const routes: Route[] = [
    ...(shop ? shopRoutes(node, deadlineMs) : []),
    ...kvRoutes(node, deadlineMs),
    ...txRoutes(node, deadlineMs),
    ...(options.actors ? actorRoutes(node, options.actors) : []),
    ...healthRoutes(options),
  ]
  const document: Route = {
    method: 'GET',
    path: '/openapi.json',
    tag: 'operations',
    operationId: 'getOpenApi',
    summary: 'Get this OpenAPI document',
    result: { type: 'object', additionalProperties: true },
    answers: { 200: 'An OpenAPI 3.1 document.' },
    handle: c => c.json(openapi([...routes, document])),
  }
  const app = new Hono()
  const failed = (error: unknown, c: Context) => problemOf(error, c, options.onDefect)
  // There is no global middleware, so that Hono calls the handler of a route directly.
  for (const route of [...routes, document]) {
    const query = Object.keys(route.query ?? {})
    // Clients of the shop's routes, and tools that look after nodes, may add their own query to a URL that takes
    // none. Nothing can be misread there.
    const takesQuery = route.tag === 'keys' || route.tag === 'transactions' || route.tag === actorTag
    const isMetrics = route.path === '/metrics'
    const handle = (c: Context) => {
      if (isMetrics) rejectClientToken(c)
      validateUrl(c.req.raw.url, takesQuery ? query : undefined)
      return boundBody(c, node.memory.bodies, () => route.handle(c))
    }
    const path = honoPath(route.path)
    const name = `${route.method} ${path}`
    if (route.middleware !== undefined) app.on(route.method, path, route.middleware)
    // Tools that look after nodes would crowd out the clients. An application records its own calls.
    if (route.tag !== 'operations' && route.tag !== actorTag) {
      app.on(route.method, path, c => recorded(c, node.edge, name, handle, failed))
    } else app.on(route.probe === true ? [route.method, 'OPTIONS'] : [route.method], path, handle)
  }
  app.notFound(c => withoutRoute(app, c))
  app.onError(failed)
  return app
}

/** The access check sees the path as it was sent, and other spellings reach this route too. */
function rejectClientToken(c: Context): void {
  const token = principalIn(c)?.token
  if (token?.role === 'client') throw forbidden(`token ${token.name} lacks the metrics role`)
}

function problemOf(error: unknown, c: Context, onDefect: GatewayOptions['onDefect']): Response {
  if (error instanceof HttpProblem) return problem(c, error.status, error.type, error.message)
  const known = error instanceof Error ? error : new Error(String(error))
  const broken = brokenRequest(known)
  if (broken !== undefined) return problem(c, broken.status, broken.type, broken.detail)
  onDefect(known, c.req.path)
  return responseOf(c, internalError(requestOf(c)))
}

/** The path has no route, or none for this method. */
function withoutRoute(app: Hono, c: Context): Response {
  const { method, path } = c.req
  const others = methods.filter(other => app.router.match(other, path)[0].length > 0)
  const hint = keyHint(path)
  if (others.length === 0) {
    return problem(c, 404, 'no-such-route', `there is no ${method} ${path}${hint}; see /openapi.json`)
  }
  const allow = [...others, ...(others.includes('GET') ? ['HEAD'] : []), 'OPTIONS'].join(', ')
  if (method === 'OPTIONS') return c.body(null, 204, { Allow: allow })
  const detail = `${path} supports ${others.join(', ')}, not ${method}${hint}`
  return problem(c, 405, 'method-not-allowed', detail, { headers: { Allow: allow } })
}

/** Keys that the path has lost: clients take `.` and `..` for steps between folders, also if they are encoded. */
function keyHint(path: string): string {
  if (/^\/kv\/[^/]*\/[^/]*\//.test(path)) return '; encode a / in a key as %2F'
  const isShort = /^\/kv(\/[^/]*)?(\/|\/cas)?$/.test(path)
  return isShort ? '; a key in a URL cannot be empty, "." or ".." (POST /tx accepts "." and "..")' : ''
}
