/** The calls of an application in the recording and the metrics of its node (../SPEC.md, AP13). */

import { hexOf } from '@synod/runtime/host'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { type Traced, withTrace } from '../../client/trace-hint.ts'
import { type CallSpan, callerTrace } from '../../client/tracing.ts'
import type { DashboardAddress } from '../../node/gateway/dashboard-address.ts'
import type { OpenRequest, RequestRecorder } from '../../node/gateway/request-recorder.ts'
import type { Latencies, RequestOutcome } from '../../node/metrics/latencies.ts'
import type { CallMeter } from './function-stats.ts'

export interface CallLogPorts {
  /** Of this process, for commands. Undefined while it cannot be asked. */
  url(): string | undefined
  readonly edge: RequestRecorder
  readonly latencies: Latencies
  readonly dashboard: Pick<DashboardAddress, 'url'>
}

export class CallLog {
  readonly #ports: CallLogPorts

  constructor(ports: CallLogPorts) {
    this.#ports = ports
  }

  /** `name`: of the call, like `seats.hold`. `key`: of the actor. */
  async run<Result>(
    name: string,
    key: string,
    call: (open: OpenRequest) => Promise<Result>,
    span?: CallSpan,
    meter?: CallMeter,
  ): Promise<Result> {
    const { edge, latencies, dashboard } = this.#ports
    const open = edge.begin(name, 'application', callerTrace(span))
    open.path = key
    let outcome: RequestOutcome = 'ok'
    let result: Result | undefined
    try {
      result = await call(open)
      return result
    } catch (error) {
      meter?.fail(error)
      outcome = outcomeOf(error)
      open.outcome = outcome === 'unknown' ? 'outcome-unknown' : outcome
      throw traced(error, { trace: hexOf(open.trace), url: this.#ports.url(), statusPage: dashboard.url })
    } finally {
      edge.end(open)
      latencies.record(name, outcome, open.endedMs - open.beganMs)
      meter?.end(open.endedMs - open.beganMs, result)
    }
  }
}

/** Calls that share a commit fail with the same error, and each names its own trace. */
function traced(error: unknown, seen: Traced): unknown {
  // One with a trace comes from another cluster, which the code of the call has asked.
  const isOwn =
    (error instanceof Unavailable || error instanceof IndefiniteError) && error.trace === undefined
  // A subclass would lose its type.
  if (!isOwn || (error.constructor !== Unavailable && error.constructor !== IndefiniteError)) return error
  const Kind = error instanceof Unavailable ? Unavailable : IndefiniteError
  return new Kind(withTrace(error.message, seen), seen.trace)
}

/** An error of the application's own code refuses the call: nothing has changed. */
export function outcomeOf(error: unknown): RequestOutcome {
  if (error instanceof IndefiniteError) return 'unknown'
  return error instanceof Unavailable ? 'unavailable' : 'refused'
}
