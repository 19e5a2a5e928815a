/** Records requests. Each gets a trace, and an event number as the cause of all its work. */

import { randomInt } from 'node:crypto'
import { type EdgeRequest, hexOf, type Recorder } from '@synod/runtime/host'
import type { RequestRole } from '../metrics/latencies.ts'
import type { Principal } from './principal.ts'
import { parseTraceparent, TraceIds } from './trace-context.ts'

/** A request that has not ended yet. Its handler fills in the fields as it learns them. */
export type OpenRequest = { -readonly [Field in keyof EdgeRequest]: EdgeRequest[Field] } & {
  /** False for a request that is rejected before any work was done for it. */
  isRecorded: boolean
  /** An actor was asked to work on it. */
  hasReachedKernel: boolean
  /** Of an application's call. */
  role: RequestRole | undefined
  /** Undefined for an anonymous caller. */
  readonly principal?: Principal | undefined
}

type Numbers = Pick<Recorder, 'event' | 'number' | 'clock'>

export class RequestRecorder {
  readonly #recorder: Numbers
  readonly #ended: (request: OpenRequest) => void
  readonly #ids = new TraceIds()
  /** Spans are numbered like events, and differ between processes. */
  readonly #process = randomInt(2 ** 32) | 0

  /** `ended` records a finished request. */
  constructor(recorder: Numbers, ended: (request: OpenRequest) => void) {
    this.#recorder = recorder
    this.#ended = ended
  }

  /** `traceparent`: of the caller, as it was sent. */
  begin(route: string, client: string, traceparent: string | undefined, principal?: Principal): OpenRequest {
    const event = this.#recorder.number()
    const context = traceparent === undefined ? undefined : parseTraceparent(traceparent)
    return {
      event,
      beganMs: this.#recorder.clock(),
      endedMs: 0,
      trace: context === undefined ? this.#ids.next() : context.trace,
      span: [this.#process, event],
      parent: context?.parent,
      traceState: undefined,
      isSampled: context?.isSampled === true,
      route,
      path: '',
      client,
      status: 0,
      outcome: 'ok',
      transaction: undefined,
      label: undefined,
      sharedBy: undefined,
      describeError: undefined,
      isNotable: false,
      isRecorded: true,
      role: undefined,
      hasReachedKernel: false,
      principal,
    }
  }

  /** Runs `ask`, which asks the kernel for work. The request is the cause of that work. */
  asking<Result>(request: OpenRequest | undefined, ask: () => Result): Result {
    const recorder = this.#recorder
    const before = recorder.event
    recorder.event = request?.event ?? 0
    if (request !== undefined) request.hasReachedKernel = true
    try {
      return ask()
    } finally {
      recorder.event = before
    }
  }

  end(request: OpenRequest): void {
    if (!request.isRecorded) return
    request.tokenName = request.principal?.name
    request.endedMs = this.#recorder.clock()
    this.#ended(request)
  }
}

/** Notes the problem with which a request ends. Returns its trace id, unless nothing is recorded of it. */
export function failedWith(request: OpenRequest | undefined, outcome: string): string | undefined {
  if (request === undefined || !request.isRecorded) return undefined
  request.outcome = outcome
  return hexOf(request.trace)
}

const maxClientLength = 40

/** The first product of a User-Agent: `curl` for `curl/8.5.0`. */
export function clientOf(userAgent: string | undefined): string {
  return /^[\w.+-]+/.exec(userAgent ?? '')?.[0].slice(0, maxClientLength) ?? ''
}
