/** Leadership and downtime during a request trace, in milliseconds since its start. */
import type { PastView } from '../../../server/history/past.view.ts'
import type { Lane } from '../../../shared/request-trace/marks.ts'
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import type { OpenSpan, Span } from '../../timeline/spans.ts'

type TraceRange = Pick<RequestTrace, 'beganAt' | 'endMs'>

export function leadershipIn(
  past: PastView | undefined,
  trace: TraceRange,
  { group, node, leads }: Lane,
): readonly Span[] {
  const ofGroup = Object.values(past?.leads ?? {}).filter(lead => lead.group === group)
  const known = ofGroup.flatMap(lead => within(trace, lead).map(part => ({ ...part, node: lead.node })))
  if (known.length > 0) return known.filter(part => part.node === node)
  // The event logs do not reach back that far, or are not loaded yet.
  return leads ? [{ fromMs: 0, toMs: Number.POSITIVE_INFINITY }] : []
}

export function downtimeIn(
  past: PastView | undefined,
  trace: TraceRange,
): readonly (Span & { readonly node: string })[] {
  const parts = Object.values(past?.downs ?? {})
    .flatMap(down => within(trace, down).map(part => ({ ...part, node: down.node })))
    .sort((one, other) => one.fromMs - other.fromMs)
  const joined = new Map<string, (typeof parts)[number][]>()
  for (const part of parts) {
    const own = joined.get(part.node) ?? []
    const last = own.at(-1)
    // A node that was killed is still down while it starts.
    if (last !== undefined && part.fromMs <= last.toMs) {
      own[own.length - 1] = { ...last, toMs: Math.max(last.toMs, part.toMs) }
    } else own.push(part)
    joined.set(part.node, own)
  }
  return [...joined.values()].flat()
}

function within(
  { beganAt, endMs }: TraceRange,
  { fromMs, toMs = Number.POSITIVE_INFINITY }: OpenSpan,
): readonly Span[] {
  const part = { fromMs: Math.max(0, fromMs - beganAt), toMs: toMs - beganAt }
  return part.toMs > 0 && part.fromMs < endMs ? [part] : []
}
