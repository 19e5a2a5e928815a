/**
 * Jaeger's v1 query API, `/api`. Grafana and the Jaeger UI before 2.19 search with it, and every Jaeger UI reads single
 * traces and the dependency graph from it.
 */
import { type Context, Hono } from 'hono'
import { prettyJSON } from 'hono/pretty-json'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { clean } from '../clean.ts'
import { limits } from '../limits.ts'
import { merge } from '../merge.ts'
import { batchesOf } from '../otlp/batch-decoder.ts'
import { UnservedRequest, withBody } from '../otlp/body.ts'
import { jsonFormat } from '../otlp/json-format.ts'
import type { FoundTrace } from '../read.ts'
import { SearchTooSlow, type TraceQuery, wholeTraces } from '../search.ts'
import type { TraceStore } from '../store.ts'
import { createYielder } from '../yield.ts'
import {
  BadParameter,
  duration_us,
  first,
  queryOf,
  searchLimit,
  tags,
  traceIdOf,
  wholeNumber,
} from './parameters.ts'
import { type TraceV1, traceV1 } from './trace-v1.ts'

const day_ms = 86_400_000

export function routesV1(store: TraceStore): Hono {
  const app = new Hono()
  app.onError((error, context) => {
    if (error instanceof BadParameter) return respondError(context, 400, error.message)
    if (error instanceof UnservedRequest) return respondError(context, error.status, error.message)
    if (error instanceof SearchTooSlow) return respondError(context, 503, error.message)
    throw error
  })
  app.use(prettyJSON({ query: 'prettyPrint' }))
  nameRoutes(app, store)
  traces(app, store)
  app.get('/dependencies', async context => {
    const query = queryOf(context)
    const to_ms = wholeNumber(query, 'endTs') ?? Date.now()
    const from_ms = to_ms - (wholeNumber(query, 'lookback') ?? day_ms)
    const service = first(query, 'service')
    const calls = await store.calls(from_ms * 1_000, to_ms * 1_000 + 999)
    return respond(
      context,
      calls.filter(({ parent, child }) => service === undefined || parent === service || child === service),
    )
  })
  // The UI's monitor tab needs a metrics store. Jaeger responds the same way without one.
  app.get('/metrics/*', context =>
    respondError(context, 501, 'metrics querying is not supported: see /metrics of the nodes'),
  )
  // A page with status 200 would look like a result to an API client.
  app.all('/*', context =>
    respondError(context, 404, `no route for ${context.req.method} ${context.req.path}`),
  )
  return app
}

function nameRoutes(app: Hono, store: TraceStore): void {
  app.get('/services', context => respond(context, store.services()))
  // A service's name may hold a slash, which Grafana does not encode.
  app.get('/services/:service{.+}/operations', context => {
    const operations = store.operations(context.req.param('service'))
    return respond(context, [...new Set(operations.map(({ name }) => name))])
  })
  app.get('/operations', context => {
    const query = queryOf(context)
    const kind = first(query, 'spanKind')
    const operations = store.operations(first(query, 'service') ?? '')
    return respond(
      context,
      operations.filter(({ spanKind }) => kind === undefined || spanKind === kind),
    )
  })
}

function traces(app: Hono, store: TraceStore): void {
  app.get('/traces', async context => {
    const query = queryOf(context)
    const ids = query.getAll('traceID')
    if (ids.length > 0) return tracesById(context, store, ids)
    return respond(context, toV1(await wholeTraces(store.search(searchOf(query)))))
  })
  // `start` and `end` are hints for stores that are sorted by time. Grafana sends them in a wrong unit.
  app.get('/traces/:id', context => {
    const found = store.trace(traceIdOf(context.req.param('id')))
    if (found === undefined) return respondError(context, 404, 'trace not found')
    return respond(context, toV1([found]))
  })
  app.post('/archive/:id', context => {
    const found = store.trace(traceIdOf(context.req.param('id')))
    return found === undefined ? respondError(context, 404, 'trace not found') : respond(context, [])
  })
  // The UI's file upload: converts an OTLP message to the v1 format.
  app.post('/transform', async context => {
    const given = await withBody(context.req.raw, limits.uploadBytes, body =>
      batchesOf(body, jsonFormat).flatMap(read => read()),
    )
    const { traces, drops } = clean(given)
    return respond(
      context,
      [...traces].map(([traceId, parts]) => traceV1(traceId, merge(parts))),
      [...drops].map(([reason, spans]) => ({ msg: `spans omitted: ${spans} (${reason})` })),
    )
  })
}

/** Lists omitted traces as errors: the UI waits for each trace, and identifies it by the ID as requested. */
async function tracesById(context: Context, store: TraceStore, ids: readonly string[]): Promise<Response> {
  const reasons = new Map(ids.map(id => [traceIdOf(id), 'the response would be too large']))
  const yieldIfDue = createYielder()
  async function* traces(): AsyncGenerator<FoundTrace> {
    for (const traceId of reasons.keys()) {
      const trace = store.trace(traceId)
      if (trace === undefined) reasons.set(traceId, 'trace not found')
      else yield trace
      await yieldIfDue()
    }
  }
  const found = await wholeTraces(traces())
  for (const { traceId } of found) reasons.delete(traceId)
  const errors = ids.flatMap(traceID => {
    const msg = reasons.get(traceIdOf(traceID))
    return msg === undefined ? [] : [{ msg, traceID }]
  })
  return respond(context, toV1(found), errors)
}

function toV1(traces: readonly FoundTrace[]): TraceV1[] {
  return traces.map(({ traceId, resourceSpans }) => traceV1(traceId, resourceSpans))
}

function searchOf(query: URLSearchParams): TraceQuery {
  return {
    service: first(query, 'service'),
    operation: first(query, 'operation'),
    tags: tags(query, 'tags', 'tag'),
    from_us: wholeNumber(query, 'start'),
    to_us: wholeNumber(query, 'end'),
    shortest_us: duration_us(query, 'minDuration'),
    longest_us: duration_us(query, 'maxDuration'),
    limit: searchLimit(query, 'limit'),
  }
}

function respond(context: Context, data: readonly unknown[], errors: readonly unknown[] = []): Response {
  return context.json({
    data,
    total: data.length,
    limit: 0,
    offset: 0,
    errors: errors.length > 0 ? errors : null,
  })
}

function respondError(context: Context, code: ContentfulStatusCode, msg: string): Response {
  return context.json({ data: null, total: 0, limit: 0, offset: 0, errors: [{ code, msg }] }, code)
}
