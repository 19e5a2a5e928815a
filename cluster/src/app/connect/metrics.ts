/** The metrics of a client's own calls and workers (CN36). */

import { redact } from '../../node/logging/recent-lines.ts'
import { type FunctionCounts, FunctionTable } from '../../node/metrics/function-counts.ts'
import { Latencies, type RequestOutcome } from '../../node/metrics/latencies.ts'
import { gauge, type Metric, prometheus } from '../../node/metrics/metric.ts'
import type { Wiring } from '../application/wiring.ts'
import { outcomeOf } from '../calls/call-log.ts'
import type { CallMeter } from '../calls/function-stats.ts'
import { workerMetrics } from '../join/metrics.ts'
import { telemetryOf } from '../live/telemetry.ts'
import type { Environment } from '../model/environment.ts'
import type { MemberPool } from './member-pool.ts'

/** Takes the place of a member's `CallLog`. A client has no recording, so it only measures. */
export class CallTimer {
  readonly #clock: Pick<Environment, 'nowMs'>
  readonly #latencies = new Latencies()

  constructor(clock: Pick<Environment, 'nowMs'>) {
    this.#clock = clock
  }

  async run<Result>(
    name: string,
    _key: string,
    call: (...none: never[]) => Promise<Result>,
    _span?: unknown,
    meter?: CallMeter,
  ): Promise<Result> {
    const startMs = this.#clock.nowMs()
    let outcome: RequestOutcome = 'ok'
    let result: Result | undefined
    try {
      result = await call()
      return result
    } catch (error) {
      meter?.fail(error)
      outcome = outcomeOf(error)
      throw error
    } finally {
      const ms = this.#clock.nowMs() - startMs
      this.#latencies.record(name, outcome, ms)
      meter?.end(ms, result)
    }
  }

  get metric(): Metric {
    return this.#latencies.metric('synod_call_duration_seconds', 'Application call latency', call => ({
      call,
    }))
  }
}

const reportTimeoutMs = 1_000

/**
 * [FC6] Sends counts to one member, as a field of a handshake, which 0.6.0 ignores. It never sends them again, because a member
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
