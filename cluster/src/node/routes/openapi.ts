/** The OpenAPI 3.1 document, generated from the routes themselves. */
import type { Route } from '../edge/route.ts'

/** RFC 9457. Each route describes the meaning of its other members. */
const problemSchema = {
  type: 'object',
  required: ['type', 'title', 'status', 'detail'],
  properties: {
    type: { type: 'string', pattern: '^urn:synod:problem:[a-z-]+$' },
    title: { type: 'string', minLength: 1 },
    status: { type: 'integer', minimum: 400, maximum: 599 },
    detail: { type: 'string', minLength: 1 },
    reason: { type: 'string', description: 'the reason for the refusal, for programs' },
    operation: {
      type: 'integer',
      minimum: 0,
      description: 'the operation that was refused, counted from 0',
    },
    transaction: { type: 'string', description: 'the id for GET /tx/{id}' },
    id: { type: 'string', description: 'the id for GET /tx/{id}, of the refused transaction' },
    trace: {
      type: 'string',
      pattern: '^[0-9a-f]{32}$',
      description: 'the trace of this request: see `pnpm cluster trace`',
    },
  },
}

/** On these routes, access is open. On all others, it is checked before a route is looked up. */
const isPublic = (path: string) => path === '/healthz' || path === '/readyz' || path === '/'

/** Answers that any route of this kind may give, because the edge gives them. */
function edgeAnswers({ method, path, body }: Route): Readonly<Record<number, string>> {
  return {
    ...(path.includes('{') || method !== 'GET' ? { 400: 'malformed' } : {}),
    ...(isPublic(path) ? {} : { 401: 'the caller is on another machine and sent no token, or a wrong one' }),
    ...(method === 'GET'
      ? {}
      : {
          403: 'the request comes from a page of another site',
          408: 'the body did not arrive in time',
          410: 'the response for this Idempotency-Key is no longer stored: the request committed (result-expired) or may have (expired), and will not run again',
          413: 'the body is too large',
          422: 'this Idempotency-Key was used for another request',
          507: 'there is no room for more data; this request did nothing',
        }),
    ...(body === undefined ? {} : { 415: 'the body has a Content-Encoding' }),
    500: 'a bug in this node, whose log has the details; the request may or may not have happened',
    503: 'unavailable or overloaded; this request did nothing (an earlier one with the same key may have)',
  }
}

const idempotencyKey = {
  name: 'Idempotency-Key',
  in: 'header',
  description:
    'makes the request safe to repeat on any node for the retention period (24 hours by default): it runs at most once, and a retry gets the same response, or 410 if a large response has expired; quotes around it do not count',
  schema: { type: 'string', minLength: 1, maxLength: 255 },
}

const traceparent = '00-<trace id>-<span id>-<flags> (W3C Trace Context)'
const inTrace = {
  name: 'traceparent',
  in: 'header',
  description: `continues a trace; an invalid one is ignored: ${traceparent}`,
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
      description: 'Transactions over replicated shards. Any node answers.',
    },
    paths,
    components: { schemas: { Problem: problemSchema } },
  }
}

function operation(route: Route): object {
  const isTraced = route.tag !== 'operations'
  const inPath = [...route.path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    schema: route.parameters?.[name] ?? { type: 'string' },
  }))
  const inQuery = Object.entries(route.query ?? {}).map(([name, schema]) => ({ name, in: 'query', schema }))
  return {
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

const retryAfter = { 'Retry-After': { description: 'seconds', schema: { type: 'integer', minimum: 1 } } }

/** Missing where a request was refused without work. */
const traced = { traceparent: { description: `its trace: ${traceparent}`, schema: { type: 'string' } } }

function content(route: Route, status: string): object {
  if (status === '200') {
    return {
      [route.text === true ? 'text/plain' : 'application/json']: { schema: route.result ?? {} },
      ...(route.page === true ? { 'text/html': {} } : {}),
    }
  }
  return { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } }
}
