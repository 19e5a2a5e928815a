/** The spans and metrics of an application's endpoints (SPEC.md, LQ15). */

import { SpanKind } from '@opentelemetry/api'
import type { LiveErrorCode } from '../../browser/protocol.ts'
import { isTracing, traceCall } from '../../client/tracing.ts'
import { Latencies } from '../../node/metrics/latencies.ts'
import { counter, gauge, type Metric } from '../../node/metrics/metric.ts'
import type { Wiring } from '../application/wiring.ts'
import { outcomeOf } from '../calls/call-log.ts'
import type { CallMeter } from '../calls/function-stats.ts'

export type Usage = Record<
  'connections' | 'subscriptions' | 'staleSubscriptions' | 'queries' | 'bytes',
  number
>

const byApplication = new WeakMap<Wiring, Telemetry>()

export function telemetryOf(wiring: Wiring): Telemetry {
  const telemetry = byApplication.get(wiring) ?? new Telemetry(wiring)
  byApplication.set(wiring, telemetry)
  return telemetry
}

export class Telemetry {
  readonly endpoints = new Set<{ usage(): Usage }>()
  sentResults = 0
  readonly #wiring: Wiring
  readonly #latencies = new Latencies()
  readonly #disconnects = new Map<LiveErrorCode, number>()

  constructor(wiring: Wiring) {
    this.#wiring = wiring
  }

  countDisconnect(code: LiveErrorCode): void {
    this.#disconnects.set(code, (this.#disconnects.get(code) ?? 0) + 1)
  }

  async measure<Result>(call: string, run: () => Promise<Result>, meter?: CallMeter): Promise<Result> {
    const { spanAttributes: attributes, store } = this.#wiring
    const startMs = store.environment.nowMs()
    try {
      const isTraced = attributes !== undefined && isTracing()
      const result = await (isTraced
        ? traceCall(call, { kind: SpanKind.SERVER, root: true, attributes }, run)
        : run())
      this.#latencies.record(call, 'ok', store.environment.nowMs() - startMs)
      return result
    } catch (error) {
      this.#latencies.record(call, outcomeOf(error), store.environment.nowMs() - startMs)
      meter?.fail(error)
      throw error
    } finally {
      meter?.end(store.environment.nowMs() - startMs)
    }
  }

  metrics(): Metric[] {
    const usages = Array.from(this.endpoints, endpoint => endpoint.usage())
    const total = (name: keyof Usage): number => usages.reduce((sum, usage) => sum + usage[name], 0)
    return [
      gauge('synod_live_connections', 'Open connections', total('connections')),
      gauge('synod_live_subscriptions', 'Subscriptions of all connections', total('subscriptions')),
      gauge(
        'synod_live_stale_subscriptions',
        'Subscriptions that are marked stale',
        total('staleSubscriptions'),
      ),
      gauge('synod_live_queries', 'Distinct queries that are kept current', total('queries')),
      gauge('synod_live_bytes', 'Estimated memory that counts against `maxBytes`', total('bytes')),
      counter('synod_live_results_total', 'Results sent to subscribers', this.sentResults),
      counter(
        'synod_live_disconnects_total',
        'Connections that the server closed or refused',
        Array.from(this.#disconnects, ([code, value]) => ({ labels: { code }, value })),
      ),
      this.#latencies.metric(
        'synod_live_call_duration_seconds',
        'Duration of query runs and mutations',
        call => ({ call }),
      ),
    ]
  }
}
