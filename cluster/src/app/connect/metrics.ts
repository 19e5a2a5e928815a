/** The metrics of a client's own calls and workers (CN36). */

import { type CallSpan, callerTrace } from '../../client/tracing.ts'
import { type OpenRequest, RequestRecorder } from '../../node/gateway/request-recorder.ts'
import { redact } from '../../node/logging/recent-lines.ts'
import { type FunctionCounts, FunctionTable } from '../../node/metrics/function-counts.ts'
import { Latencies, type RequestOutcome } from '../../node/metrics/latencies.ts'
import { gauge, type Metric, prometheus } from '../../node/metrics/metric.ts'
import type { Wiring } from '../application/wiring.ts'
import { outcomeOf, recordEnded, recordedOutcome } from '../calls/call-log.ts'
import type { CallMeter } from '../calls/function-stats.ts'
import { workerMetrics } from '../join/metrics.ts'
import { telemetryOf } from '../live/telemetry.ts'
import type { Environment } from '../model/environment.ts'
import type { MemberPool } from './member-pool.ts'

/** Takes the place of a member's `CallLog`. `ended` receives each call, because a client has no recording. */
export class CallTimer {
  readonly #latencies = new Latencies()
  readonly #edge: RequestRecorder

  constructor(clock: Pick<Environment, 'nowMs'>, ended: (call: OpenRequest) => void = () => undefined) {
    this.#edge = new RequestRecorder({ event: 0, number: () => 0, clock: () => clock.nowMs() }, ended)
  }

  async run<Result>(
    name: string,
    key: string,
    call: (open: OpenRequest) => Promise<Result>,
    span?: CallSpan,
    meter?: CallMeter,
    label?: string,
  ): Promise<Result> {
    const open = this.#edge.begin(name, '', callerTrace(span))
    open.path = key
    open.label = label
    let outcome: RequestOutcome = 'ok'
    let result: Result | undefined
    try {
      result = await call(open)
      return result
    } catch (error) {
      meter?.fail(error)
      outcome = outcomeOf(error)
      throw error
    } finally {
      open.outcome = recordedOutcome(outcome)
      this.#edge.end(open)
      this.#latencies.record(name, outcome, open.endedMs - open.beganMs)
      meter?.end(open.endedMs - open.beganMs, result)
    }
  }

  /** [FN6] For a run of a live query, which has ended. */
  sample(label: string, tookMs: number, outcome: RequestOutcome, span?: CallSpan): void {
    recordEnded(this.#edge, label, tookMs, outcome, span)
  }

  get metric(): Metric {
    return this.#latencies.metric('synod_call_duration_seconds', 'Application call latency', call => ({
      call,
    }))
  }
}

const reportTimeoutMs = 1_000

/**
 * [FC6] Sends counts to one member, as a field of a handshake. It never sends them again, because a member
 * that has not responded may have counted them.
 */
export async function reportCounts(
  pool: MemberPool,
  token: string,
  counts: readonly FunctionCounts[],
): Promise<void> {
  // A credential that is cut off at the limit could no longer be recognized.
  const redacted = counts.map(({ lastError, ...rest }) => ({
    ...rest,
    lastError: lastError && { ...lastError, message: redact(lastError.message ?? '', [token]) },
  }))
  const functions = new FunctionTable().add(redacted).rows
  await pool.forGroup(undefined)?.link.request({ type: 'app.hello', functions }, reportTimeoutMs)
}

export function clientMetrics(wiring: Wiring, pool: MemberPool, calls: CallTimer): string {
  return prometheus([
    gauge('synod_client_connections', 'Open connections to members', pool.connectionCount),
    gauge('synod_client_active_runs', 'Runs that this client works on', wiring.engine.activeCount),
    ...workerMetrics(wiring),
    ...telemetryOf(wiring).metrics(),
    calls.metric,
  ])
}
