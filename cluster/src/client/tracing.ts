/** The OpenTelemetry spans of the client and the library (library/src/data/calls/SPEC.md). */
import {
  type Attributes,
  type Context,
  type ContextManager,
  diag,
  isSpanContextValid,
  type Link,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  type SpanOptions,
  SpanStatusCode,
  TraceFlags,
  type TracerProvider,
  trace,
} from '@opentelemetry/api'
import { inEmptyContext } from './async-context.ts'

interface Registry {
  readonly trace?: TracerProvider
  readonly context?: ContextManager
}

const registryKey = Symbol.for('opentelemetry.js.api.1')

/**
 * [OT7] What the application has registered with its copy of the API. `trace.getTracer` and `context.active` read the
 * same object, but ignore it if that copy has a lower minor version than the one that Synod bundles.
 */
function registry(): Registry | undefined {
  return (globalThis as { readonly [registryKey]?: Registry })[registryKey]
}

/** Check this before building names and attributes, so that a call without an SDK does not pay for them. */
export function isTracing(): boolean {
  return registry()?.trace !== undefined
}

function activeContext(): Context {
  return registry()?.context?.active() ?? ROOT_CONTEXT
}

function withContext<Result>(context: Context, run: () => Result): Result {
  const manager = registry()?.context
  return manager === undefined ? run() : manager.with(context, run)
}

/** [OT4, CX2] Starts background work, which must not inherit the context of the request that happens to trigger it. */
export function detached<Result>(run: () => Result): Result {
  return inEmptyContext(() => withoutSpan(run))
}

/** Runs `run` without an active span, but keeps the values of the application's storages. */
export function withoutSpan<Result>(run: () => Result): Result {
  return isTracing() ? withContext(ROOT_CONTEXT, run) : run()
}

/** Runs `run` with `span` as the active span, if there is one. */
export function inSpan<Result>(span: CallSpan | undefined, run: () => Result): Result {
  return span === undefined ? run() : withContext(span.context, run)
}

/** The W3C `traceparent` of `span`, or else of the active span, whose provider need not be registered. */
export function callerTrace(span?: CallSpan): string | undefined {
  const context = span?.context ?? registry()?.context?.active()
  const ids = context && trace.getSpanContext(context)
  if (ids === undefined || !isSpanContextValid(ids)) return undefined
  return `00-${ids.traceId}-${ids.spanId}-0${ids.traceFlags & TraceFlags.SAMPLED}`.toLowerCase()
}

/** Undefined without an SDK. */
export function startSpan(
  name: string,
  options: SpanOptions,
  parent: Context = activeContext(),
): CallSpan | undefined {
  const span = guarded(() => registry()?.trace?.getTracer('synod').startSpan(name, options, parent))
  return span && new CallSpan(span, trace.setSpan(parent, span))
}

/** Runs `call` in a new span, which ends with it. */
export function traceCall<Result>(
  name: string,
  options: SpanOptions,
  call: (span?: CallSpan) => Promise<Result>,
): Promise<Result> {
  const span = startSpan(name, options)
  try {
    return endWith(
      span,
      inSpan(span, () => call(span)),
    )
  } catch (error) {
    return endWith(span, Promise.reject(error))
  }
}

/** Does not hold the call, whose arguments may be large. */
async function endWith<Result>(span: CallSpan | undefined, result: Promise<Result>): Promise<Result> {
  try {
    return await result
  } catch (error) {
    span?.fail(error)
    throw error
  } finally {
    span?.end()
  }
}

/** The semantic conventions for database clients. `collection` is a keyspace, an actor type or a saga type. */
export function databaseSpan(
  operation: string,
  collection: string | undefined,
  more?: Attributes,
): SpanOptions {
  const attributes: Attributes = { 'db.system.name': 'synod', 'db.operation.name': operation, ...more }
  if (collection !== undefined) attributes['db.collection.name'] = collection
  return { kind: SpanKind.CLIENT, attributes }
}

/** Omits the credentials and the path of the URL. */
export function serverAttributes(url: string): Attributes {
  const { hostname, port, protocol } = new URL(url)
  return {
    'server.address': hostname.replace(/^\[|\]$/g, ''),
    'server.port': Number(port || (protocol.endsWith('s:') ? 443 : 80)),
  }
}

type LinkType = 'batch' | 'saga_start'

export function linkTo(context: SpanContext, type: LinkType): Link {
  return { context, attributes: { 'synod.link.type': type } }
}

export type RetryReason = 'conflict' | 'unavailable' | 'connection_lost' | 'step_failed' | 'worker_lost'

/** During an outage, a call retries every few milliseconds. */
const maxRetryEvents = 32

/** A call can end before the work that it started, so a span that has ended ignores updates. */
export class CallSpan {
  /** The context in which this span is active. */
  readonly context: Context
  readonly #span: Span
  #retries = 0
  #lastLinkId: string | undefined

  constructor(span: Span, context: Context) {
    this.#span = span
    this.context = context
  }

  get ids(): SpanContext {
    return this.#span.spanContext()
  }

  setAttributes(attributes: Attributes): void {
    if (this.#span.isRecording()) this.#span.setAttributes(attributes)
  }

  retry(reason: RetryReason): void {
    if (!this.#span.isRecording()) return
    this.#span.setAttribute('synod.retries', ++this.#retries)
    if (this.#retries <= maxRetryEvents) this.#span.addEvent('retry', { 'synod.retry.reason': reason })
  }

  link(context: SpanContext, type: LinkType): void {
    const { spanId } = context
    if (!this.#span.isRecording() || spanId === this.ids.spanId || spanId === this.#lastLinkId) return
    this.#lastLinkId = spanId
    // SDKs for API versions before 1.9 lack this method.
    this.#span.addLink?.(linkTo(context, type))
  }

  /** [OT6] Records only the class of the error, because messages quote keys and values. */
  fail(error: unknown): void {
    if (!this.#span.isRecording()) return
    this.#span.setAttribute('error.type', errorType(error))
    this.#span.setStatus({ code: SpanStatusCode.ERROR })
  }

  end(): void {
    guarded(() => this.#span.end())
  }
}

function errorType(error: unknown): string {
  if (!(error instanceof Error)) return '_OTHER'
  return (error.name === 'Error' && error.constructor.name) || error.name
}

/** [OT8] Samplers and span processors are the application's code. They must not turn a committed call into an error. */
function guarded<Result>(run: () => Result): Result | undefined {
  try {
    return run()
  } catch (error) {
    diag.error('synod: the OpenTelemetry SDK threw an error', error)
    return undefined
  }
}
