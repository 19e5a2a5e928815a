/** A line in the list of found traces: `GET /api/v3/trace-summaries`. */
import { isBefore, ownScope, type PlacedSpan, placedSpans } from './otlp/otlp.ts'
import type { FoundTrace } from './read.ts'

export interface ServiceSummary {
  readonly name: string
  readonly spanCount: number
  readonly errorSpanCount: number
}

export interface TraceSummary {
  readonly traceId: string
  /** Of the earliest root span; '' if there is none. */
  readonly rootServiceName: string
  readonly rootOperationName: string
  readonly minStartTimeUnixNano: string
  readonly maxEndTimeUnixNano: string
  readonly spanCount: number
  readonly errorSpanCount: number
  /** Spans whose parent is not in the store. */
  readonly orphanSpanCount: number
  readonly services: readonly ServiceSummary[]
}

export function summaryOf({ traceId, resourceSpans }: FoundTrace): TraceSummary {
  const spans = placedSpans(resourceSpans)
  const ids = new Set(spans.map(({ span }) => span.spanId))
  const parents = spans.flatMap(({ span }) => span.parentSpanId ?? [])
  const byStart = spans.toSorted((a, b) => order(a.span.startTimeUnixNano, b.span.startTimeUnixNano))
  const ends = spans.map(({ span }) => span.endTimeUnixNano).sort(order)
  // If the caller's span is in another backend, the request names the trace, and not the background work that follows.
  const root = byStart.find(
    ({ scope: { scope }, span: { parentSpanId } }) =>
      parentSpanId === undefined || (scope.name === ownScope && !ids.has(parentSpanId)),
  )
  return {
    traceId,
    rootServiceName: root?.service ?? '',
    rootOperationName: root?.span.name ?? '',
    minStartTimeUnixNano: byStart[0]?.span.startTimeUnixNano ?? '0',
    maxEndTimeUnixNano: ends.at(-1) ?? '0',
    ...counts(spans),
    orphanSpanCount: parents.filter(parent => !ids.has(parent)).length,
    services: Object.entries(Object.groupBy(spans, ({ service }) => service))
      .map(([name, own]) => ({ name, ...counts(own ?? []) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
  }
}

function order(a: string, b: string): number {
  return isBefore(a, b) ? -1 : Number(isBefore(b, a))
}

function counts(spans: readonly PlacedSpan[]) {
  return {
    spanCount: spans.length,
    errorSpanCount: spans.filter(({ span }) => span.status?.code === 2).length,
  }
}
