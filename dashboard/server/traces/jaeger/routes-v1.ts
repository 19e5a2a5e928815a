/**
 * Jaeger's first query API, `/api`. Grafana and the Jaeger UI before 2.19 search with it, and every Jaeger UI reads single
 * traces and the dependency graph from it.
 */
import { type Context, Hono } from 'hono'
import { prettyJSON } from 'hono/pretty-json'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { clean } from '../clean.ts'
import { limits } from '../limits.ts'
import { merge } from '../merge.ts'
import { portionsOf } from '../otlp/batch-decoder.ts'
import { UnservedRequest, withBody } from '../otlp/body.ts'
import { jsonFormat } from '../otlp/json-format.ts'
import type { FoundTrace } from '../read.ts'
import { SearchTooSlow, type TraceQuery, wholeTraces } from '../search.ts'
import type { TraceStore } from '../store.ts'
import { breather } from '../yield.ts'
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
import { type LegacyTrace, legacyTrace } from './trace-v1.ts'

const day_ms = 86_400_000

export function routesLegacy(store: TraceStore): Hono {
  const app = new Hono()
  app.onError((error, context) => {
    if (error instanceof BadParameter) return failed(context, 400, error.message)
    if (error instanceof UnservedRequest) return failed(context, error.status, error.message)
    if (error instanceof SearchTooSlow) return failed(context, 503, error.message)
    throw error
  })
  app.use(prettyJSON({ query: 'prettyPrint' }))
  names(app, store)
  traces(app, store)
  app.get('/dependencies', async context => {
    const query = queryOf(context)
    const to_ms = wholeNumber(query, 'endTs') ?? Date.now()
    const from_ms = to_ms - (wholeNumber(query, 'lookback') ?? day_ms)
    const service = first(query, 'service')
    const calls = await store.calls(from_ms * 1_000, to_ms * 1_000 + 999)
    return answered(
      context,
      calls.filter(({ parent, child }) => service === undefined || parent === service || child === service),
    )
  })
  // The UI's monitor tab needs a store of metrics. Jaeger without one answers the same.
  app.get('/metrics/*', context =>
    failed(context, 501, 'metrics querying is not supported: see /metrics of the nodes'),
  )
  app.all('/*', context => failed(context, 404, `no route for ${context.req.method} ${context.req.path}`))
  return app
}

function names(app: Hono, store: TraceStore): void {
  app.get('/services', context => answered(context, store.services()))
  // A service's name may hold a slash, which Grafana does not encode.
  app.get('/services/:service{.+}/operations', context => {
    const operations = store.operations(context.req.param('service'))
    return answered(context, [...new Set(operations.map(({ name }) => name))])
  })
  app.get('/operations', context => {
    const query = queryOf(context)
    const kind = first(query, 'spanKind')
    const operations = store.operations(first(query, 'service') ?? '')
    return answered(
      context,
      operations.filter(({ spanKind }) => kind === undefined || spanKind === kind),
    )
  })
}

function traces(app: Hono, store: TraceStore): void {
  app.get('/traces', async context => {
    const query = queryOf(context)
    const ids = query.getAll('traceID')
    if (ids.length > 0) return severalTraces(context, store, ids)
    return answered(context, drawn(await wholeTraces(store.search(searchOf(query)))))
  })
  // `start` and `end` are hints for stores that are sorted by time. Grafana sends them in a wrong unit.
  app.get('/traces/:id', context => {
    const found = store.trace(traceIdOf(context.req.param('id')))
    if (found === undefined) return failed(context, 404, 'trace not found')
    return answered(context, drawn([found]))
  })
  app.post('/archive/:id', context => {
    const found = store.trace(traceIdOf(context.req.param('id')))
    return found === undefined ? failed(context, 404, 'trace not found') : answered(context, [])
  })
  // The UI's upload of a file: an OTLP message comes back in the form that the UI draws.
  app.post('/transform', async context => {
    const given = await withBody(context.req.raw, limits.uploadBytes, body =>
      portionsOf(body, jsonFormat).flatMap(read => read()),
    )
    const { traces, drops } = clean(given)
    return answered(
      context,
      [...traces].map(([traceId, parts]) => legacyTrace(traceId, merge(parts))),
      [...drops].map(([reason, spans]) => ({ msg: `spans omitted: ${spans} (${reason})` })),
    )
  })
}

/** Names those that it does not send: the UI waits for each trace, and knows it by the id in the request. */
async function severalTraces(context: Context, store: TraceStore, ids: readonly string[]): Promise<Response> {
  const reasons = new Map(ids.map(id => [traceIdOf(id), 'the response would be too large']))
  const pause = breather()
  async function* traces(): AsyncGenerator<FoundTrace> {
    for (const traceId of reasons.keys()) {
      const trace = store.trace(traceId)
      if (trace === undefined) reasons.set(traceId, 'trace not found')
      else yield trace
      await pause()
    }
  }
  const found = await wholeTraces(traces())
  for (const { traceId } of found) reasons.delete(traceId)
  const errors = ids.flatMap(traceID => {
    const msg = reasons.get(traceIdOf(traceID))
    return msg === undefined ? [] : [{ msg, traceID }]
  })
  return answered(context, drawn(found), errors)
}

function drawn(traces: readonly FoundTrace[]): LegacyTrace[] {
  return traces.map(({ traceId, resourceSpans }) => legacyTrace(traceId, resourceSpans))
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

function answered(context: Context, data: readonly unknown[], errors: readonly unknown[] = []): Response {
  return context.json({
    data,
    total: data.length,
    limit: 0,
    offset: 0,
    errors: errors.length > 0 ? errors : null,
  })
}

function failed(context: Context, code: ContentfulStatusCode, msg: string): Response {
  return context.json({ data: null, total: 0, limit: 0, offset: 0, errors: [{ code, msg }] }, code)
}
