/**
 * Shapes a trace for tracing backends. Span names have low cardinality, because Jaeger lists them in a menu and compares
 * traces by them. No span lies outside its parent, because Jaeger would report that as clock skew.
 */

import { roundingMs } from './clock-alignment.ts'
import { idOf } from './ids.ts'
import type { Span } from './span.ts'

/** Takes the spans of a request, the root first. Returns its trace, followed by the linked trace of its later work. */
export function exportedSpans(spans: readonly Span[]): readonly Span[] {
  const [root, ...others] = spans
  if (root === undefined) return []
  const background = {
    traceId: idOf(`${root.traceId} ${root.spanId} background`, 4),
    spanId: idOf(`${root.spanId} background`, 2),
  }
  const children = Map.groupBy(others, ({ parentId }) => parentId)
  const placed: Span[] = []
  const placeChildren = (cause: Span, ancestors: readonly Span[]): void => {
    for (const child of children.get(cause.spanId) ?? []) {
      const parent = ancestors.findLast(ancestor => contains(ancestor, child))
      const span = {
        ...child,
        name: operationOf(child.name),
        traceId: (parent ?? background).traceId,
        parentId: (parent ?? background).spanId,
        isParentRemote: parent !== undefined && parent.node !== child.node,
        traceState: parent?.traceState,
        ...(parent && { startMs: clamp(child.startMs, parent), endMs: clamp(child.endMs, parent) }),
        ...(parent !== cause && { links: [{ traceId: cause.traceId, spanId: cause.spanId }] }),
      }
      placed.push(span)
      placeChildren(span, [...ancestors, span])
    }
  }
  placeChildren(root, [root])
  placed.sort((one, other) => one.startMs - other.startMs)
  const later = placed.filter(({ traceId }) => traceId !== root.traceId)
  if (later.length === 0) return [root, ...placed]
  return [
    { ...root, attributes: { ...root.attributes, 'synod.background_trace': background.traceId } },
    ...placed.filter(({ traceId }) => traceId === root.traceId),
    backgroundSpan(root, background, later),
    ...later,
  ]
}

/** Its service is a keyspace, so that a search for the gateway lists only requests. */
function backgroundSpan(request: Span, ids: Pick<Span, 'traceId' | 'spanId'>, later: readonly Span[]): Span {
  const { service, node } = later.find(span => span.service !== request.service) ?? request
  return {
    ...ids,
    name: 'background work',
    service,
    node,
    kind: 'internal',
    startMs: Math.min(...later.map(({ startMs }) => startMs)),
    endMs: Math.max(...later.map(({ endMs }) => endMs)),
    attributes: { 'synod.request': request.name },
    events: [],
    links: [{ traceId: request.traceId, spanId: request.spanId }],
    isCritical: false,
  }
}

function contains(outer: Span, inner: Span): boolean {
  return inner.startMs >= outer.startMs - roundingMs && inner.endMs <= outer.endMs + roundingMs
}

function clamp(atMs: number, { startMs, endMs }: Span): number {
  return Math.min(Math.max(atMs, startMs), endMs)
}

/** Removes the slot, the node, the awaited group and the retry marker, which attributes carry. */
function operationOf(name: string): string {
  return name.replace(/(?<=slot) \d+$| (on|of|from) \S+$| again$/, '')
}
