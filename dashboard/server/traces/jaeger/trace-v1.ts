/** The trace format of Jaeger's v1 API (`GET /api/traces/{id}`), which the Jaeger UI and Grafana read. */

import {
  micros,
  type OtlpSpan,
  type PlacedSpan,
  placedSpans,
  type ResourceSpans,
  serviceOf,
} from '../otlp/otlp.ts'
import { eventTags, resourceTags, spanTags, type Tag } from '../tags.ts'
import { closingReferences } from './reference-cycles.ts'

export interface ReferenceV1 {
  readonly refType: 'CHILD_OF' | 'FOLLOWS_FROM'
  readonly traceID: string
  readonly spanID: string
}

export interface SpanV1 {
  readonly traceID: string
  readonly spanID: string
  readonly flags: number
  readonly operationName: string
  readonly references: readonly ReferenceV1[]
  /** Microseconds since 1970. */
  readonly startTime: number
  /** Microseconds. */
  readonly duration: number
  readonly tags: readonly Tag[]
  readonly logs: readonly { readonly timestamp: number; readonly fields: readonly Tag[] }[]
  readonly processID: string
  readonly warnings: readonly string[] | null
}

export interface TraceV1 {
  readonly traceID: string
  readonly spans: readonly SpanV1[]
  readonly processes: Readonly<
    Record<string, { readonly serviceName: string; readonly tags: readonly Tag[] }>
  >
  readonly warnings: null
}

export function traceV1(traceId: string, trace: readonly ResourceSpans[]): TraceV1 {
  const processIds = new Map(trace.map((resource, index) => [resource, `p${index + 1}`]))
  const spans = placedSpans(trace)
    .map(each => spanV1(each, processIds.get(each.resource) ?? ''))
    .sort((a, b) => a.startTime - b.startTime)
  const processes = trace.map(({ resource }, index) => [
    `p${index + 1}`,
    { serviceName: serviceOf(resource), tags: resourceTags(resource) },
  ])
  return {
    traceID: traceId,
    spans: withoutCycles(spans),
    processes: Object.fromEntries(processes),
    warnings: null,
  }
}

function withoutCycles(spans: readonly SpanV1[]): readonly SpanV1[] {
  const closing = closingReferences(spans)
  if (closing.size === 0) return spans
  return spans.map(span => {
    const dropped = span.references.filter(reference => closing.has(reference))
    if (dropped.length === 0) return span
    const warnings = dropped.map(
      ({ spanID }) => `the reference to span ${spanID} was dropped: it forms a cycle`,
    )
    return {
      ...span,
      references: span.references.filter(reference => !closing.has(reference)),
      warnings: [...(span.warnings ?? []), ...warnings],
    }
  })
}

function spanV1({ scope, span }: PlacedSpan, processID: string): SpanV1 {
  const startTime = micros(span.startTimeUnixNano)
  return {
    traceID: span.traceId,
    spanID: span.spanId,
    flags: (span.flags ?? 1) & 0xff,
    operationName: span.name,
    references: referencesOf(span),
    startTime,
    duration: micros(span.endTimeUnixNano) - startTime,
    tags: spanTags(scope.scope, span),
    logs: (span.events ?? []).map(event => ({
      timestamp: micros(event.timeUnixNano),
      fields: eventTags(event),
    })),
    processID,
    warnings: warningsOf(span),
  }
}

function referencesOf(span: OtlpSpan): ReferenceV1[] {
  const parent = span.parentSpanId
  return [
    ...(parent === undefined
      ? []
      : [{ refType: 'CHILD_OF', traceID: span.traceId, spanID: parent } as const]),
    ...(span.links ?? []).map(
      link => ({ refType: 'FOLLOWS_FROM', traceID: link.traceId, spanID: link.spanId }) as const,
    ),
  ]
}

/** The Jaeger UI shows them at the span. */
function warningsOf(span: OtlpSpan): string[] | null {
  const dropped = [
    [span.droppedAttributesCount, 'attributes'],
    [span.droppedEventsCount, 'events'],
    [span.droppedLinksCount, 'links'],
  ] as const
  const warnings = dropped.flatMap(([count, name]) =>
    count === undefined ? [] : [`missing ${name}: ${count}`],
  )
  return warnings.length > 0 ? warnings : null
}
