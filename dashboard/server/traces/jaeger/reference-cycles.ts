/**
 * The Jaeger UI hangs each span below its first reference to a span of the same trace, be it the parent or a link. Spans in
 * a circle hang nowhere, so the UI would show none of them, often an empty page.
 */
interface Reference {
  readonly refType: string
  readonly spanID: string
}

interface Referring {
  readonly spanID: string
  readonly references: readonly Reference[]
}

/** The references that would close a circle. Links give way to parents, and the parents of early spans to others. */
export function closingReferences(spans: readonly Referring[]): Set<Reference> {
  // Latest first. Of spans with the same id the UI hangs others below the first one only.
  const byId = new Map(spans.toReversed().map(span => [span.spanID, span]))
  const hasParent = ({ references: [first] }: Referring) =>
    first !== undefined && first.refType === 'CHILD_OF' && byId.has(first.spanID)
  const { children = [], others = [] } = Object.groupBy(byId.values(), span =>
    hasParent(span) ? 'children' : 'others',
  )
  const above = new Map([...byId.keys()].map(id => [id, id]))
  const closing = new Set<Reference>()
  for (const { spanID, references } of [...children, ...others]) {
    for (const reference of references) {
      if (!above.has(reference.spanID)) continue
      if (topOf(above, reference.spanID) !== spanID) {
        above.set(spanID, reference.spanID)
        break
      }
      closing.add(reference)
    }
  }
  return closing
}

/** The span at the top of this one's tree. Shortens the way for the next call, so deep traces take no longer. */
function topOf(above: Map<string, string>, spanID: string): string {
  for (let at = spanID; ; ) {
    const next = above.get(at) ?? at
    if (next === at) return at
    above.set(at, above.get(next) ?? next)
    at = next
  }
}
