/** Shapes a trace for tracing backends: low-cardinality names (TR9), and no span outside its parent (TR11). */

import { roundingMs } from './clock-alignment.ts'
import { idOf } from './ids.ts'
import type { Span } from './span.ts'

/** `spans`: the root first. It stays first. */
export function exportedSpans(spans: readonly Span[]): readonly Span[] {
  const [root, ...others] = spans
  if (root === undefined) return []
  const { traceId } = root
  const backgroundId = idOf(`${root.spanId} background`, 2)
  const children = Map.groupBy(others, ({ parentId }) => parentId)
  const placed: Span[] = []
  const placeChildren = (cause: Span, ancestors: readonly Span[]): void => {
    for (const child of children.get(cause.spanId) ?? []) {
      const parent = ancestors.findLast(ancestor => contains(ancestor, child))
      const span = {
        ...child,
        name: operationOf(child.name),
        parentId: parent?.spanId ?? backgroundId,
        ...(parent && { startMs: clamp(child.startMs, parent), endMs: clamp(child.endMs, parent) }),
        ...(parent !== cause && { links: [{ traceId, spanId: cause.spanId }] }),
      }
      placed.push(span)
      placeChildren(span, [...ancestors, span])
    }
  }
  placeChildren(root, [root])
  const late = placed.filter(({ parentId }) => parentId === backgroundId)
  if (late.length > 0) placed.unshift(backgroundSpan(root, backgroundId, late))
  return [root, ...placed.sort((one, other) => one.startMs - other.startMs)]
}

/** It has no link of its own: Jaeger treats the link of a span without a parent as its parent. */
function backgroundSpan({ traceId, service, node }: Span, spanId: string, late: readonly Span[]): Span {
  return {
    traceId,
    spanId,
    name: 'background work',
    service,
    node,
    kind: 'internal',
    startMs: Math.min(...late.map(({ startMs }) => startMs)),
    endMs: Math.max(...late.map(({ endMs }) => endMs)),
    attributes: {},
    events: [],
    links: [],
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
