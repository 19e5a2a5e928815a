/** [OT5] The spans of a run's steps, and the trace context that its journal stores for them. */

import {
  type Attributes,
  type Context,
  createContextKey,
  createTraceState,
  ROOT_CONTEXT,
  type SpanContext,
  SpanKind,
  trace,
} from '@opentelemetry/api'
import { CallSpan, callerTrace, isTracing, linkTo, startSpan } from '@synod/cluster/client/tracing.ts'
import { withoutInstance } from '../workflows/model/operation-ids.ts'
import { allSteps, earlierAttempts, type Task } from './journal.ts'
import type { StoredJournal, StoredTrace } from './journal-format.ts'

/** The limit that W3C Trace Context recommends. */
const maxTraceStateLength = 512
/** [OT10] The longest chain of runs in one trace. */
const maxDepth = 8
const depthKey = createContextKey('synod saga depth')

export function storedTraceOf(span: CallSpan): StoredTrace | undefined {
  const traceparent = callerTrace(span)
  if (traceparent === undefined) return undefined
  const tracestate = span.ids.traceState?.serialize()
  const depth = span.context.getValue(depthKey) as number | undefined
  return {
    traceparent,
    ...(tracestate && tracestate.length <= maxTraceStateLength && { tracestate }),
    ...(depth !== undefined && { depth }),
  }
}

export function spanContextOf({ traceparent, tracestate }: StoredTrace): SpanContext {
  const [, traceId = '', spanId = '', flags] = traceparent.split('-')
  const state = tracestate !== undefined && { traceState: createTraceState(tracestate) }
  return { traceId, spanId, traceFlags: Number(flags), isRemote: true, ...state }
}

/** The inverse of `storedTraceOf`. The span records nothing, and needs no SDK. */
export function restoredSpan(stored: StoredTrace): CallSpan {
  const span = trace.wrapSpanContext(spanContextOf(stored))
  return new CallSpan(span, trace.setSpan(ROOT_CONTEXT, span).setValue(depthKey, stored.depth))
}

export interface StepOrigin {
  /** The context of the call that started the run, with its baggage. Only the first worker has it. */
  readonly context?: Context | undefined
  /** Whether that call waits for the run. */
  readonly isAwaited?: boolean | undefined
}

/** Starts the span for one attempt of a task. */
export function startStepSpan(
  type: string,
  journal: StoredJournal,
  task: Task,
  { context, isAwaited }: StepOrigin,
  common: Attributes,
): CallSpan | undefined {
  if (!isTracing()) return undefined
  const start = journal.trace && spanContextOf(journal.trace)
  const parent = context ?? (start === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, start))
  const step = allSteps(journal).find(({ name }) => name === task.steps[0])
  const attempt =
    step === undefined ? 1 : 1 + earlierAttempts(step, task.type === 'execute') + (step.interruptions ?? 0)
  const attributes = {
    ...common,
    'synod.saga.type': type,
    ...(task.steps.length > 0 && { 'synod.saga.step': task.steps.join(), 'synod.saga.attempt': attempt }),
  }
  const mayOutliveParent = context === undefined || isAwaited !== true || journal.failure !== null
  const kind = mayOutliveParent ? SpanKind.CONSUMER : SpanKind.INTERNAL
  const depth = journal.trace?.depth ?? 0
  const root = depth >= maxDepth
  const links = start !== undefined && (mayOutliveParent || root) ? [linkTo(start, 'saga_start')] : []
  const options = { kind, attributes, links, root }
  // Span names must have few values, so they omit the occurrence of an operation.
  const name = journal.workflow === undefined ? spanName(type, task) : withoutInstance(spanName(type, task))
  const span = startSpan(name, options, parent.setValue(depthKey, root ? 1 : depth + 1))
  if (attempt > 1) span?.retry(step?.crashes === undefined ? 'step_failed' : 'worker_lost')
  return span
}

function spanName(runType: string, { type, steps }: Task): string {
  if (type === 'report') return `${runType} onFailure`
  if (steps.length > 1) return `${runType} undo`
  return `${runType}.${steps[0]}${type === 'execute' ? '' : ' undo'}`
}
