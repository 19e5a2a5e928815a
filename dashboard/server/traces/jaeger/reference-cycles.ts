/**
 * The Jaeger UI nests each span under its first reference within the trace, whether parent or link. Spans in a
 * reference cycle have no root, so the UI omits them, and often shows an empty page.
 */
interface Reference {
  readonly refType: string
  readonly spanID: string
}

interface ReferringSpan {
  readonly spanID: string
  readonly references: readonly Reference[]
}

/** The references that would close a cycle. Links are dropped first, then the parents of earlier spans. */
export function closingReferences(spans: readonly ReferringSpan[]): Set<Reference> {
  // Latest first. Among spans with the same ID, the UI nests others under the first only.
  const byId = new Map(spans.toReversed().map(span => [span.spanID, span]))
  const hasParent = ({ references: [first] }: ReferringSpan) =>
    first !== undefined && first.refType === 'CHILD_OF' && byId.has(first.spanID)
  const { children = [], others = [] } = Object.groupBy(byId.values(), span =>
    hasParent(span) ? 'children' : 'others',
  )
  const ancestors = new Map([...byId.keys()].map(id => [id, id]))
  const closing = new Set<Reference>()
  for (const { spanID, references } of [...children, ...others]) {
    for (const reference of references) {
      if (!ancestors.has(reference.spanID)) continue
      if (rootOf(ancestors, reference.spanID) !== spanID) {
        ancestors.set(spanID, reference.spanID)
        break
      }
      closing.add(reference)
    }
  }
  return closing
}

/** Compresses the path, so that deep traces take no longer. */
function rootOf(ancestors: Map<string, string>, spanID: string): string {
  for (let at = spanID; ; ) {
    const next = ancestors.get(at) ?? at
    if (next === at) return at
    ancestors.set(at, ancestors.get(next) ?? next)
    at = next
  }
}
