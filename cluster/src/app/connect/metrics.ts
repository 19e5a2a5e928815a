/** The metrics of a client's own calls and workers (CN36). */
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { Latencies, type RequestOutcome } from '../../node/metrics/latencies.ts'
import { gauge, type Metric, prometheus } from '../../node/metrics/metric.ts'
import type { Wiring } from '../application/wiring.ts'
import { workerMetrics } from '../join/metrics.ts'
import type { Environment } from '../model/environment.ts'
import type { MemberPool } from './member-pool.ts'

/** A workflow can compute the names of its steps, so their number has no other limit. */
const maxCallNames = 1_000

/** Takes the place of a member's `CallLog`. A client has no recording, so it only measures. */
export class CallTimer {
  readonly #clock: Pick<Environment, 'nowMs'>
  readonly #latencies = new Latencies()
  readonly #names = new Set<string>()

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
      if (error instanceof IndefiniteError) outcome = 'unknown'
      else outcome = error instanceof Unavailable ? 'unavailable' : 'refused'
      throw error
    } finally {
      if (this.#names.size < maxCallNames) this.#names.add(name)
      this.#latencies.record(this.#names.has(name) ? name : 'other', outcome, this.#clock.nowMs() - startMs)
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
    calls.metric,
  ])
}
