/** The trace of a run. Each of its steps is a separate request, and the view `trace` shows only one request. */
import { type FoundRequest, linesOf, outcomeOf } from '@synod/cli'
import type { Span } from '@synod/cluster/recording'
import { z } from 'zod'
import { nameOfRequest } from '../../shared/request-names.ts'
import { recordedBy } from '../cluster/recorded.ts'
import { Unreadable, view } from '../views/view.ts'
import { storedSpans } from './stored-trace.ts'
import { jaegerLink, type TraceView } from './trace.view.ts'

const maxLines = 1_000

export const runTrace = view({
  query: z.strictObject({ id: z.string().regex(/^[\da-f]{32}$/) }),
  // The nodes search all of their recorded requests.
  everyMs: 10_000,
  async read({ id }, sources): Promise<TraceView> {
    const recorded = await recordedBy(sources.cluster)
    const query = {
      fromMs: 0,
      toMs: Number.POSITIVE_INFINITY,
      about: id,
      order: 'newest',
      limit: maxLines,
    } as const
    const { requests, found, missing } = await recorded.find(query)
    const stored = storedSpans(sources.store?.trace(id)?.resourceSpans ?? [])
    const { more, ...waterfall } = waterfallOf(requests, stored)
    return {
      ...waterfall,
      trace: id,
      title: 'Trace of the run',
      explanation: 'The requests that the members have recorded, and the spans in the trace store.',
      more: more + found - requests.length,
      missing,
      isStored: false,
      isComplete: false,
      ...jaegerLink(id, sources),
    }
  },
})

/** Throws `Unreadable` if both lists are empty. */
export function waterfallOf(
  requests: readonly FoundRequest[],
  stored: readonly Span[],
): Pick<TraceView, 'lines' | 'more' | 'startMs' | 'endMs'> {
  const byId = new Map([...requests.map(spanOf), ...stored].map(span => [span.spanId, span]))
  const spans = [...byId.values()].sort((one, other) => one.startMs - other.startMs)
  const [first] = spans
  if (first === undefined) throw new Unreadable(404, 'the trace of this run was not recorded, or has expired')
  const { traceId, startMs } = first
  const endMs = spans.reduce((latest, span) => Math.max(latest, span.endMs), startMs)
  const root: Span = { ...plainSpan, traceId, spanId: 'run', name: 'run', node: '', startMs, endMs }
  // The work of the groups would displace the later steps. Omitting a span also omits its descendants.
  const steps = spans.filter(({ attributes }) => attributes['synod.group'] === undefined)
  const lines = linesOf([
    root,
    ...steps.map(span => (byId.has(span.parentId ?? '') ? span : { ...span, parentId: root.spanId })),
  ])
  return { startMs, endMs, lines: lines.slice(0, maxLines), more: Math.max(0, lines.length - maxLines) }
}

const plainSpan = {
  service: '',
  kind: 'internal',
  attributes: {},
  events: [],
  links: [],
  isCritical: true,
} as const

function spanOf(request: FoundRequest): Span {
  const { traceId, spanId, node, atMs, tookMs, outcome } = request
  return {
    ...plainSpan,
    traceId,
    spanId,
    node,
    name: nameOfRequest(request),
    startMs: atMs,
    endMs: atMs + tookMs,
    ...(outcome !== 'ok' && { error: outcomeOf(request) }),
  }
}
