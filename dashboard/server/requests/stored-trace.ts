/** A trace of the store as spans of ours. It outlives the recordings of the nodes, and may be of another program. */
import type { Span } from '@synod/cluster/recording'
import { type OtlpSpan, placedSpans, type ResourceSpans, textAttribute } from '../traces/otlp/otlp.ts'

const errorCode = 2

/** The store has no critical path, so every span counts as critical. */
export function storedSpans(resourceSpans: readonly ResourceSpans[]): readonly Span[] {
  return placedSpans(resourceSpans).map(({ service, resource, span }): Span => {
    const { parentSpanId, status } = span
    const instance = textAttribute(resource.resource, 'service.instance.id')
    return {
      traceId: span.traceId,
      spanId: span.spanId,
      ...(parentSpanId !== undefined && parentSpanId !== '' && { parentId: parentSpanId }),
      name: span.name,
      service,
      node: instance ?? service,
      kind: kindOf(span),
      startMs: Number(span.startTimeUnixNano) / 1e6,
      endMs: Number(span.endTimeUnixNano) / 1e6,
      attributes: attributesOf(span),
      events: [],
      links: [],
      ...(status?.code === errorCode && { error: status.message ?? 'failed' }),
      isCritical: true,
    }
  })
}

/** The root first, then in the order of time. */
export function spansOf(resourceSpans: readonly ResourceSpans[]): readonly Span[] {
  const spans = storedSpans(resourceSpans)
  const ids = new Set(spans.map(({ spanId }) => spanId))
  const isRoot = ({ parentId }: Span) => parentId === undefined || !ids.has(parentId)
  const byTime = spans.toSorted((one, other) => one.startMs - other.startMs)
  const root = byTime.find(isRoot)
  if (root === undefined) return []
  // Other spans without a parent here are shown below the first one.
  const others = byTime.filter(span => span !== root)
  return [root, ...others.map(span => (isRoot(span) ? { ...span, parentId: root.spanId } : span))]
}

const kinds = ['internal', 'internal', 'server', 'client', 'producer', 'consumer'] as const
const kindOf = ({ kind }: OtlpSpan): Span['kind'] => kinds[kind] ?? 'internal'

function attributesOf({ attributes }: OtlpSpan): Span['attributes'] {
  const texts = attributes?.flatMap(({ key, value }) => {
    if ('intValue' in value) return [[key, String(value.intValue)]]
    return 'stringValue' in value ? [[key, value.stringValue]] : []
  })
  return Object.fromEntries(texts ?? [])
}
