/** Everything of the trace store that is reached by HTTP. */
import { Hono } from 'hono'
import { routesV1 } from './jaeger/routes-v1.ts'
import { routesV3 } from './jaeger/routes-v3.ts'
import { limits } from './limits.ts'
import { intake } from './otlp/intake.ts'
import type { TraceStore } from './store.ts'

/**
 * The OTLP intake, and Jaeger's query API in both generations. Answers every request under `/api`, so routes of others
 * there must be registered before. `maxBytes`: of a request with traces.
 *
 * @example
 * app.route('/', traceRoutes(store))
 */
export function traceRoutes(store: TraceStore, maxBytes: number = limits.requestBytes): Hono {
  return new Hono()
    .route('/', intake(store, maxBytes))
    .route('/api/v3', routesV3(store))
    .route('/api', routesV1(store))
}
