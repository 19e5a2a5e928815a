/** The spans and metrics of an application's endpoints (SPEC.md, LQ15). */

import { SpanKind } from '@opentelemetry/api'
import { type CallSpan, isTracing, traceCall } from '@synod/cluster/client/tracing.ts'
import { Latencies, type RequestOutcome } from '@synod/cluster/node/metrics/latencies.ts'
import { counter, gauge, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import { originAttributes, originOf } from '@synod/cluster/recording/origin.ts'
import type { Wiring } from '../application/wiring.ts'
import type { LiveErrorCode } from '../browser/protocol.ts'
import { outcomeOf } from '../data/calls/call-log.ts'
import type { CallMeter } from '../data/calls/function-stats.ts'

export type Usage = Record<
  'connections' | 'subscriptions' | 'staleSubscriptions' | 'queries' | 'bytes',
  number
>

export type TelemetryPorts = Pick<Wiring, 'store' | 'spanAttributes' | 'callLog'>

const byApplication = new WeakMap<TelemetryPorts, Telemetry>()

export function telemetryOf(wiring: TelemetryPorts): Telemetry {
  const telemetry = byApplication.get(wiring) ?? new Telemetry(wiring)
  byApplication.set(wiring, telemetry)
  return telemetry
}

export class Telemetry {
  readonly endpoints = new Set<{ usage(): Usage }>()
  sentResults = 0
  readonly #wiring: TelemetryPorts
  readonly #latencies = new Latencies()
  readonly #disconnects = new Map<LiveErrorCode, number>()

  constructor(wiring: TelemetryPorts) {
    this.#wiring = wiring
  }

  countDisconnect(code: LiveErrorCode): void {
    this.#disconnects.set(code, (this.#disconnects.get(code) ?? 0) + 1)
  }

  async measure<Result>(call: string, run: () => Promise<Result>, meter?: CallMeter): Promise<Result> {
    const { spanAttributes: common, store, callLog } = this.#wiring
    const startMs = store.environment.nowMs()
    let outcome: RequestOutcome = 'ok'
    let span: CallSpan | undefined
    try {
      if (common === undefined || !isTracing()) return await run()
      const attributes = { ...common, ...originAttributes(originOf(call)) }
      return await traceCall(call, { kind: SpanKind.SERVER, root: true, attributes }, started => {
        span = started
        return run()
      })
    } catch (error) {
      meter?.fail(error)
      outcome = outcomeOf(error)
      throw error
    } finally {
      const tookMs = store.environment.nowMs() - startMs
      this.#latencies.record(call, outcome, tookMs)
      meter?.end(tookMs)
      // A mutation is recorded as its transaction.
      if (call.startsWith('query ')) callLog?.sample?.(call, tookMs, outcome, span)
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
