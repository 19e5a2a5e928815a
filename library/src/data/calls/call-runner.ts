/** Gives each API call its span, its admission check, its entry in the recording, and its deadline. */

import { type Attributes, SpanKind } from '@opentelemetry/api'
import { type CallSpan, databaseSpan, isTracing, traceCall } from '@synod/cluster/client/tracing.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { isRun, originAttributes, originOf } from '@synod/cluster/recording/origin.ts'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import type { Caller } from '../model/environment.ts'
import { type FunctionName, labelOf } from '../model/function-names.ts'
import type { CallLog } from './call-log.ts'
import { CallMeter, type FunctionStats } from './function-stats.ts'
import { refuseInBody } from './nested-calls.ts'
import { type CallCost, OpenCalls, type OpenCallsPorts } from './open-calls.ts'

export interface CallRunnerPorts extends Omit<OpenCallsPorts, 'onRejected'> {
  readonly cluster: object
  readonly log: (Pick<CallLog, 'run'> & Partial<Pick<CallLog, 'countRejected'>>) | undefined
  readonly stats?: FunctionStats | undefined
  /** Undefined if the application creates no spans. */
  readonly spanAttributes: Attributes | undefined
  /** Resolves to the deadline of a call, once it can start. */
  begin(waitedMs: number): Promise<number>
  /** [SG54] The caller may be a step that has just blocked the event loop. */
  renewLeasesIfBlocked(): void
}

export interface CallDetails extends CallCost {
  /** The application's function that the call runs. Calls such as `sagas.status` have none. */
  readonly function?: FunctionName | undefined
  /** For traces, if the call is only a part of a function, or is background work. Default: the label of `function`. */
  readonly label?: string | undefined
  /** An operator's request, which no incident counts. */
  readonly isUnrecorded?: true
}

type Call<Result> = (caller: Caller) => Promise<Result>

export const inBackground: CallDetails = { isBackground: true }
const withoutRecord: CallDetails = { isUnrecorded: true }
const runKinds: ReadonlySet<FunctionName['kind']> = new Set(['job', 'workflow', 'saga'])

export class CallRunner {
  readonly #ports: CallRunnerPorts
  readonly #open: OpenCalls

  constructor(ports: CallRunnerPorts) {
    this.#ports = ports
    this.#open = new OpenCalls({
      ...ports,
      onRejected: (details: CallDetails | undefined) => {
        if (details?.isBackground || details?.isUnrecorded) return
        if (!isRun(originOf(details?.label))) ports.log?.countRejected?.()
      },
    })
  }

  /** `name`: like `seats.hold`, `seats list` or `transaction`. */
  run<Result>(
    name: string,
    key: string,
    call: Call<Result>,
    details?: CallDetails,
    spanName: string = name,
  ): Promise<Result> {
    const { spanAttributes, renewLeasesIfBlocked } = this.#ports
    renewLeasesIfBlocked()
    if (spanAttributes === undefined || !isTracing()) return this.admit(name, key, call, undefined, details)
    const [, type, operation = spanName] = /^(.+)[. ](.+)$/.exec(spanName) ?? []
    const origin = originOf(details?.label ?? labelOf(details?.function))
    const options = databaseSpan(operation, type, { ...spanAttributes, ...originAttributes(origin) })
    return traceCall(spanName, options, span => this.admit(name, key, call, span, details))
  }

  /** [OT4] A timer starts its own trace. */
  runTimer(
    name: string,
    key: string,
    fire: Call<TimerFailure | undefined>,
  ): Promise<TimerFailure | undefined> {
    const attributes = this.#ports.spanAttributes
    if (attributes === undefined || !isTracing()) return this.admit(name, key, fire, undefined, inBackground)
    return traceCall(name, { kind: SpanKind.INTERNAL, root: true, attributes }, async span => {
      const failure = await this.admit(name, key, fire, span, inBackground)
      if (failure !== undefined) span?.fail(failure.error)
      return failure
    })
  }

  /** Like `run`, but creates no span. */
  admit<Result>(
    name: string,
    key: string,
    call: Call<Result>,
    span?: CallSpan,
    details?: CallDetails,
  ): Promise<Result> {
    return this.#open.run(waitedMs => {
      refuseInBody(this.#ports.cluster, name)
      return this.record(name, key, call, span, waitedMs, details)
    }, details)
  }

  /** Like `admit`, for Synod's own work. `purpose` names its trace. */
  background<Result>(name: string, key: string, purpose: string, call: Call<Result>): Promise<Result> {
    return this.admit(name, key, call, undefined, { ...inBackground, label: `internal ${purpose}` })
  }

  /** Like `admit`, but also works while the process leaves. */
  record<Result>(
    name: string,
    key: string,
    call: Call<Result>,
    span?: CallSpan,
    waitedMs = 0,
    details?: CallDetails,
  ): Promise<Result> {
    const { log, stats, begin } = this.#ports
    const named = details?.function
    // [FC4] The worker counts a run, not the call that waits for it.
    const usage = stats && named && !runKinds.has(named.kind) ? new CallMeter(stats, named) : undefined
    const start = async (open?: OpenRequest): Promise<Result> =>
      await call({ dueAt: await begin(waitedMs), open, spans: span && [span], usage })
    const role = details?.isBackground ? 'background' : details?.kind === 'run' ? 'openEnded' : undefined
    return log === undefined
      ? start()
      : log.run(name, key, start, span, usage, details?.label ?? labelOf(named), role)
  }

  /** Like `admit`, but leaves no entry in the recording. */
  unrecorded<Result>(call: Call<Result>): Promise<Result> {
    return this.#open.run(async waitedMs => call({ dueAt: await this.#ports.begin(waitedMs) }), withoutRecord)
  }

  get waitingBytes(): number {
    return this.#open.waitingBytes
  }

  /** Rejects later calls, except those of steps. Resolves when those in progress have ended. */
  end(): Promise<void> {
    return this.#open.end()
  }
}
