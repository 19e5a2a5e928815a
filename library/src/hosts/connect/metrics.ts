/** The metrics of a client's own calls and workers (CN36). */

import { type OpenRequest, RequestRecorder } from '@synod/cluster/node/gateway/request-recorder.ts'
import { redact } from '@synod/cluster/node/logging/recent-lines.ts'
import { type FunctionCounts, FunctionTable } from '@synod/cluster/node/metrics/function-counts.ts'
import { Latencies } from '@synod/cluster/node/metrics/latencies.ts'
import { gauge, type Metric, prometheus } from '@synod/cluster/node/metrics/metric.ts'
import { type CallLogPorts, CallTimer } from '../../data/calls/call-log.ts'
import { hello } from '../../data/groups/remote/client-protocol.ts'
import type { Environment } from '../../data/model/environment.ts'
import { type TelemetryPorts, telemetryOf } from '../../live/telemetry.ts'
import { type WorkerMetricPorts, workerMetrics } from '../join/metrics.ts'
import type { MemberPool } from './member-pool.ts'

/** Takes the place of a member's `CallLog`. `ended` receives each call, because a client has no recording. */
export class ClientCalls extends CallTimer {
  readonly #latencies: Latencies

  constructor(
    clock: Pick<Environment, 'nowMs'>,
    ended: (call: OpenRequest) => void = () => undefined,
    clientImpact?: CallLogPorts['clientImpact'],
  ) {
    const edge = new RequestRecorder({ event: 0, number: () => 0, clock: () => clock.nowMs() }, ended)
    const latencies = new Latencies()
    super({ edge, latencies, clientImpact }, '')
    this.#latencies = latencies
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
  await pool.forGroup(undefined)?.link.request({ ...hello, functions }, reportTimeoutMs)
}

export type ClientMetricPorts = WorkerMetricPorts & TelemetryPorts

export function clientMetrics(wiring: ClientMetricPorts, pool: MemberPool, calls: ClientCalls): string {
  return prometheus([
    gauge('synod_client_connections', 'Open connections to members', pool.connectionCount),
    gauge('synod_client_active_runs', 'Runs that this client works on', wiring.engine.activeCount),
    ...workerMetrics(wiring),
    ...telemetryOf(wiring).metrics(),
    calls.metric,
  ])
}
