/** The metrics of a client's own calls and workers (CN36). */

import { Latencies, type RequestOutcome } from '../../node/metrics/latencies.ts'
import { gauge, type Metric, prometheus } from '../../node/metrics/metric.ts'
import type { Wiring } from '../application/wiring.ts'
import { outcomeOf } from '../calls/call-log.ts'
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
  ): Promise<Result> {
    const startMs = this.#clock.nowMs()
    let outcome: RequestOutcome = 'ok'
    try {
      return await call()
    } catch (error) {
      outcome = outcomeOf(error)
      throw error
    } finally {
      this.#latencies.record(name, outcome, this.#clock.nowMs() - startMs)
    }
  }

  get metric(): Metric {
    return this.#latencies.metric('synod_call_duration_seconds', 'Application call latency', call => ({
      call,
    }))
  }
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
