/** The calls of an application in the recording and the metrics of its node (../SPEC.md, AP13). */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { type Traced, withTrace } from '@synod/cluster/client/trace-hint.ts'
import { type CallSpan, callerTrace } from '@synod/cluster/client/tracing.ts'
import type { DashboardAddress } from '@synod/cluster/node/gateway/dashboard-address.ts'
import type { Principal } from '@synod/cluster/node/gateway/principal.ts'
import type { OpenRequest, RequestRecorder } from '@synod/cluster/node/gateway/request-recorder.ts'
import type { ImpactSum } from '@synod/cluster/node/metrics/client-impact.ts'
import type { Latencies, RequestOutcome, RequestRole } from '@synod/cluster/node/metrics/latencies.ts'
import { isRun, originOf, reportingClient } from '@synod/cluster/recording/origin.ts'
import { hexOf } from '@synod/runtime/host'
import type { CallReport } from '../groups/remote/client-protocol.ts'
import { CallSampler } from './call-sampler.ts'
import { type CallMeter, describeError } from './function-stats.ts'

export interface CallLogPorts {
  /** Of this process, for commands. Undefined while it cannot be asked. */
  url(): string | undefined
  readonly edge: RequestRecorder
  readonly latencies: Latencies
  readonly clientImpact?: Pick<ImpactSum, 'add'> | undefined
  readonly dashboard: Pick<DashboardAddress, 'url'>
}

/** Times the calls of a member or a client, and passes them to `edge`. */
export class CallTimer {
  readonly #ports: Omit<CallLogPorts, 'url' | 'dashboard'>
  readonly #client: string

  constructor(ports: Omit<CallLogPorts, 'url' | 'dashboard'>, client: string) {
    this.#ports = ports
    this.#client = client
  }

  /** `name`: of the call, like `seats.hold`. `key`: of the actor. `label`: what caused it (cluster/src/recording/origin.ts). */
  async run<Result>(
    name: string,
    key: string,
    call: (open: OpenRequest) => Promise<Result>,
    span?: CallSpan,
    meter?: CallMeter,
    label?: string,
    role?: RequestRole,
  ): Promise<Result> {
    const { edge, latencies } = this.#ports
    const open = edge.begin(name, this.#client, callerTrace(span))
    // The call checks its key itself, and its error must not be replaced by one of the recorder.
    open.path = typeof key === 'string' ? key : ''
    open.label = label
    open.role = role
    if (span !== undefined) open.traceState = span.ids.traceState?.serialize()
    let outcome: RequestOutcome = 'ok'
    let result: Result | undefined
    try {
      result = await call(open)
      return result
    } catch (error) {
      meter?.fail(error)
      outcome = outcomeOf(error)
      open.outcome = recordedOutcome(outcome)
      open.describeError ??= () => Object.values(describeError(error)).join(': ')
      throw this.onFailure(error, open)
    } finally {
      edge.end(open)
      latencies.record(name, outcome, open.endedMs - open.beganMs, role)
      meter?.end(open.endedMs - open.beganMs, result)
    }
  }

  /** [FN8] Counts a call that admission control has rejected. It never starts, so it has no record. */
  countRejected(): void {
    this.#ports.clientImpact?.add({ longestMs: 0, unavailable: 1, unknown: 0 })
  }

  /** [FN6] Records a run of a live query, which has ended. */
  sample(label: string, tookMs: number, outcome: RequestOutcome, span?: CallSpan): void {
    const open = this.#ports.edge.begin(label, 'application', callerTrace(span))
    open.beganMs -= tookMs
    open.label = label
    open.outcome = recordedOutcome(outcome)
    open.role = 'background'
    this.#ports.edge.end(open)
  }

  /** Returns the error for the caller. */
  protected onFailure(error: unknown, _open: OpenRequest): unknown {
    return error
  }
}

/** A member has a recording, so it samples the runs of live queries, and names the trace in errors. */
export class CallLog extends CallTimer {
  readonly #ports: CallLogPorts
  readonly #sampler = new CallSampler()

  constructor(ports: CallLogPorts) {
    super(ports, 'application')
    this.#ports = ports
  }

  override sample(label: string, tookMs: number, outcome: RequestOutcome, span?: CallSpan): void {
    if (this.#sampler.admits(label, performance.now(), tookMs, outcome !== 'ok'))
      super.sample(label, tookMs, outcome, span)
  }

  protected override onFailure(error: unknown, open: OpenRequest): unknown {
    open.isNotable = this.#isNotable(open)
    return traced(error, {
      trace: hexOf(open.trace),
      url: this.#ports.url(),
      statusPage: this.#ports.dashboard.url,
    })
  }

  /** [FN6] Records a call that a client has reported. */
  recordReported(report: CallReport, principal: Principal | undefined): void {
    const { edge } = this.#ports
    const { route, key, label, traceparent, outcome, tookMs, sharedBy, transaction, error } = report
    const open = edge.begin(route, reportingClient, traceparent, principal)
    Object.assign(open, { beganMs: open.beganMs - tookMs, path: key, label, outcome, sharedBy, transaction })
    open.traceState = report.traceState
    if (error !== undefined) open.describeError = () => error
    open.isNotable = this.#isNotable(open)
    edge.end(open)
  }

  /** [FN7] Otherwise a step or mutation that fails at once would be retained only by chance, like any rejected call. */
  #isNotable({ label = '', outcome }: OpenRequest): boolean {
    const origin = outcome === 'ok' ? undefined : originOf(label)
    return (
      (isRun(origin) || origin?.kind === 'mutation') &&
      this.#sampler.admits(label, performance.now(), 0, true)
    )
  }
}

function recordedOutcome(outcome: RequestOutcome): string {
  return outcome === 'unknown' ? 'outcome-unknown' : outcome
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

/** An error of the application's own code refuses the call. That includes a step that has parked its saga. */
export function outcomeOf(error: unknown): RequestOutcome {
  if (error instanceof IndefiniteError) return error.code === 'SYNOD_SAGA_PARKED' ? 'refused' : 'unknown'
  return error instanceof Unavailable ? 'unavailable' : 'refused'
}
