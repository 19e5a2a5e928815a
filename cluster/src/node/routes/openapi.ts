/** The OpenAPI 3.1 document, generated from the routes themselves. */
import type { Route } from '../gateway/route.ts'
import { isShopPath } from '../http/shop-path.ts'
import { actorTag } from './actors.ts'

/** RFC 9457. Each route describes the meaning of its other members. */
const problemSchema = {
  type: 'object',
  required: ['type', 'title', 'status', 'detail'],
  properties: {
    type: { type: 'string', pattern: '^urn:synod:problem:[a-z-]+$' },
    title: { type: 'string', minLength: 1 },
    status: { type: 'integer', minimum: 400, maximum: 599 },
    detail: { type: 'string', minLength: 1 },
    reason: { type: 'string', description: 'A machine-readable reason for the rejection.' },
    operation: {
      type: 'integer',
      minimum: 0,
      description: 'The zero-based index of the rejected operation.',
    },
    transaction: { type: 'string', description: 'The ID with which `GET /tx/{id}` returns the outcome.' },
    id: { type: 'string', description: 'The ID of the rejected transaction, for `GET /tx/{id}`.' },
    trace: {
      type: 'string',
      pattern: '^[0-9a-f]{32}$',
      description: 'The trace ID of this request, for `synod trace`.',
    },
  },
}

/** On these routes, access is open. On all others, it is checked before a route is looked up. */
const isPublic = (path: string) => path === '/healthz' || path === '/readyz' || path === '/'

/** Answers that any route of this kind may give, because the edge gives them. */
function edgeAnswers({ method, path, body }: Route): Readonly<Record<number, string>> {
  return {
    ...(path.includes('{') || method !== 'GET' ? { 400: 'The request is malformed.' } : {}),
    ...(isPublic(path)
      ? {}
      : {
          401: 'A token is required, and it is missing or invalid.',
          403: 'The role, origin or host name is not allowed.',
        }),
    ...(method === 'GET'
      ? {}
      : {
          408: 'The request body timed out.',
          410: 'The response for this Idempotency-Key is no longer stored. The request committed (`result-expired`) or may have committed (`expired`), and will not run again.',
          413: 'The request body is too large.',
          422: 'This Idempotency-Key was used for a different request.',
          507: 'Memory, disk or idempotency capacity is exhausted. No changes were applied.',
        }),
    ...(body === undefined ? {} : { 415: 'Content-Encoding is not supported.' }),
    500: 'Internal error; see the node log. The outcome is unknown.',
    503: 'Unavailable or overloaded. This attempt applied no changes, but an earlier one with the same Idempotency-Key may have.',
  }
}

const bearer = {
  type: 'http',
  scheme: 'bearer',
  description:
    'The access token (`access.tokenFile`), or a token from `synod token`. Only the health checks need none, and the demo shop of a local cluster without access settings.',
}

const idempotencyKey = {
  name: 'Idempotency-Key',
  in: 'header',
  description:
    'Makes the request safe to retry on any node during the retention period (7 days by default). It runs at most once, and a retry receives the same response, or 410 if a large response has expired. Surrounding quotes are ignored. Quorum keyspaces reject this header.',
  schema: { type: 'string', minLength: 1, maxLength: 255 },
}

const traceparent = '`00-<trace id>-<span id>-<flags>` (W3C Trace Context)'
const inTrace = {
  name: 'traceparent',
  in: 'header',
  description: `Continues a trace: ${traceparent}. An invalid value is ignored.`,
  schema: { type: 'string' },
}

export function openapi(routes: readonly Route[]): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const route of routes) {
    paths[route.path] ??= {}
    const operations = paths[route.path] as Record<string, object>
    operations[route.method.toLowerCase()] = operation(route)
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Synod',
      version: '1',
      description:
        'Keys and transactions on replicated shards. Any node accepts any request. The /admin routes and the WebSocket endpoints are not described here.',
    },
    paths,
    components: { schemas: { Problem: problemSchema }, securitySchemes: { bearer } },
  }
}

function operation(route: Route): object {
  const isTraced = route.tag !== 'operations' && route.tag !== actorTag
  const inPath = [...route.path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    schema: route.parameters?.[name] ?? { type: 'string' },
  }))
  const inQuery = Object.entries(route.query ?? {}).map(([name, schema]) => ({ name, in: 'query', schema }))
  return {
    operationId: route.operationId,
    // The empty alternative makes the token optional.
    security: isPublic(route.path) ? [] : [{ bearer: [] }, ...(isShopPath(route.path) ? [{}] : [])],
    summary: route.summary,
    tags: [route.tag],
    parameters: [
      ...inPath,
      ...inQuery,
      ...(route.method === 'GET' ? [] : [idempotencyKey]),
      ...(isTraced ? [inTrace] : []),
    ],
    ...(route.body === undefined
      ? {}
      : { requestBody: { required: true, content: { 'application/json': { schema: route.body } } } }),
    responses: Object.fromEntries(
      Object.entries({ ...edgeAnswers(route), ...route.answers }).map(([status, description]) => [
        status,
        {
          description,
          headers: { ...(isTraced ? traced : {}), ...(status === '503' ? retryAfter : {}) },
          content: content(route, status),
        },
      ]),
    ),
  }
}

const retryAfter = {
  'Retry-After': { description: 'Seconds to wait before retrying.', schema: { type: 'integer', minimum: 1 } },
}

/** Missing where a request was refused without work. */
const traced = {
  traceparent: { description: `The trace of this request: ${traceparent}.`, schema: { type: 'string' } },
}

function content(route: Route, status: string): object {
  if (status === '200') {
    return {
      [route.text === true ? 'text/plain' : 'application/json']: { schema: route.result },
    }
  }
  return { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } }
}
