/** Jaeger's newer query API, `/api/v3`: OTLP in JSON. The Jaeger UI searches with it since 2.19. */
import { type Context, Hono } from 'hono'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { SearchTooSlow, type TraceQuery, wholeTraces } from '../search.ts'
import type { TraceStore } from '../store.ts'
import { summaryOf, type TraceSummary } from '../summary.ts'
import {
  BadParameter,
  duration_us,
  first,
  moment_ms,
  queryOf,
  searchLimit,
  tags,
  traceIdOf,
} from './parameters.ts'

export function routesV3(store: TraceStore): Hono {
  const app = new Hono()
  app.onError((error, context) => {
    if (error instanceof BadParameter) return failed(context, 400, error.message)
    if (error instanceof SearchTooSlow) return failed(context, 503, error.message)
    throw error
  })
  app.get('/services', context => context.json({ services: store.services() }))
  app.get('/operations', context => {
    const query = queryOf(context)
    const kind = first(query, 'spanKind', 'span_kind')
    const operations = store
      .operations(first(query, 'service') ?? '')
      .map(({ name, spanKind }) => ({ name, spanKind: spanKind || 'internal' }))
    return context.json({
      operations: operations.filter(each => kind === undefined || each.spanKind === kind),
    })
  })
  app.get('/trace-summaries', async context => {
    const summaries: TraceSummary[] = []
    for await (const trace of store.search(searchOf(queryOf(context)))) summaries.push(summaryOf(trace))
    return context.json({ summaries })
  })
  app.get('/traces', async context => {
    const traces = await wholeTraces(store.search(searchOf(queryOf(context))))
    if (traces.length === 0) return failed(context, 404, 'No traces found')
    return context.json({ result: { resourceSpans: traces.flatMap(trace => trace.resourceSpans) } })
  })
  app.get('/traces/:id', context => {
    const found = store.trace(traceIdOf(context.req.param('id')))
    if (found === undefined) return failed(context, 404, 'No traces found')
    return context.json({ result: { resourceSpans: found.resourceSpans } })
  })
  return app
}

/** Each parameter has an older name in snake case, which Grafana uses. */
function searchOf(query: URLSearchParams): TraceQuery {
  if (first(query, 'query.filter') !== undefined) {
    throw new BadParameter('query.filter is not supported: use query.attributes and the other parameters')
  }
  const from_ms = moment_ms(query, 'query.startTimeMin', 'query.start_time_min')
  const to_ms = moment_ms(query, 'query.startTimeMax', 'query.start_time_max')
  if (from_ms === undefined || to_ms === undefined) {
    throw new BadParameter('query.startTimeMin and query.startTimeMax are required')
  }
  if (from_ms >= to_ms) throw new BadParameter('query.startTimeMin must be before query.startTimeMax')
  return {
    service: first(query, 'query.serviceName', 'query.service_name'),
    operation: first(query, 'query.operationName', 'query.operation_name'),
    tags: tags(query, 'query.attributes'),
    from_us: from_ms * 1_000,
    to_us: to_ms * 1_000 + 999,
    shortest_us: duration_us(query, 'query.durationMin', 'query.duration_min'),
    longest_us: duration_us(query, 'query.durationMax', 'query.duration_max'),
    limit: searchLimit(query, 'query.searchDepth', 'query.search_depth', 'query.num_traces'),
  }
}

function failed(context: Context, httpCode: ContentfulStatusCode, message: string): Response {
  return context.json({ error: { httpCode, message } }, httpCode)
}
