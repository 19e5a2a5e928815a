/** Makes one trace of the parts that arrived in different requests. */
import { getOrCreate } from '@synod/cli/edge'
import type { OtlpSpan, ResourceSpans, ScopeSpans } from './otlp/otlp.ts'

interface MergedResource {
  readonly about: ResourceSpans
  readonly scopes: Map<string, { readonly about: ScopeSpans; readonly spans: OtlpSpan[] }>
}

/**
 * One entry for each resource and scope. Of a span that was sent twice the last one stays: senders repeat a request when
 * its answer got lost. A client and a server may share a span id (Zipkin), so the kind counts, too.
 */
export function merge(parts: readonly ResourceSpans[]): ResourceSpans[] {
  const last = new Map<string, OtlpSpan>()
  for (const span of spansOf(parts)) last.set(identity(span), span)
  const resources = new Map<string, MergedResource>()
  for (const part of parts) {
    const { scopes } = getOrCreate(resources, JSON.stringify([part.resource, part.schemaUrl]), () => ({
      about: part,
      scopes: new Map(),
    }))
    for (const scope of part.scopeSpans) {
      const spans = scope.spans.filter(span => last.get(identity(span)) === span)
      if (spans.length === 0) continue
      const name = JSON.stringify([scope.scope, scope.schemaUrl])
      getOrCreate(scopes, name, () => ({ about: scope, spans: [] })).spans.push(...spans)
    }
  }
  return [...resources.values()]
    .filter(({ scopes }) => scopes.size > 0)
    .map(({ about, scopes }) => ({
      ...about,
      scopeSpans: [...scopes.values()].map(scope => ({ ...scope.about, spans: scope.spans })),
    }))
}

function spansOf(parts: readonly ResourceSpans[]): OtlpSpan[] {
  return parts.flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans))
}

function identity(span: OtlpSpan): string {
  return `${span.spanId}/${span.kind}`
}
