/**
 * The trace part of OTLP's JSON encoding, as the store keeps it and API v3 returns it: ids in hexadecimal, 64-bit numbers
 * as decimal strings, enumerations as numbers.
 */
export type AnyValue =
  | { readonly stringValue: string }
  | { readonly boolValue: boolean }
  | { readonly intValue: string }
  /** JSON has no NaN and no infinity: these come as 'NaN', 'Infinity' and '-Infinity'. */
  | { readonly doubleValue: number | string }
  /** Base64. */
  | { readonly bytesValue: string }
  | { readonly arrayValue: { readonly values: readonly AnyValue[] } }
  | { readonly kvlistValue: { readonly values: readonly KeyValue[] } }
  | { readonly [none in never]: never }

export interface KeyValue {
  readonly key: string
  readonly value: AnyValue
}

export interface Attributed {
  readonly attributes?: readonly KeyValue[]
  readonly droppedAttributesCount?: number
}

export interface SpanEvent extends Attributed {
  readonly timeUnixNano: string
  readonly name: string
}

export interface SpanLink extends Attributed {
  readonly traceId: string
  readonly spanId: string
  readonly traceState?: string
  readonly flags?: number
}

export interface OtlpSpan extends Attributed {
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId?: string
  readonly traceState?: string
  readonly flags?: number
  readonly name: string
  /** 0 unspecified, 1 internal, 2 server, 3 client, 4 producer, 5 consumer. */
  readonly kind: number
  readonly startTimeUnixNano: string
  readonly endTimeUnixNano: string
  readonly events?: readonly SpanEvent[]
  readonly droppedEventsCount?: number
  readonly links?: readonly SpanLink[]
  readonly droppedLinksCount?: number
  /** 0 unset, 1 ok, 2 error. */
  readonly status?: { readonly code?: number; readonly message?: string }
}

export interface Resource extends Attributed {}

export interface Scope extends Attributed {
  readonly name?: string
  readonly version?: string
}

export interface ScopeSpans {
  readonly scope: Scope
  readonly spans: readonly OtlpSpan[]
  readonly schemaUrl?: string
}

export interface ResourceSpans {
  readonly resource: Resource
  readonly scopeSpans: readonly ScopeSpans[]
  readonly schemaUrl?: string
}

/** A span with everything that is said about it. */
export interface PlacedSpan {
  readonly service: string
  readonly resource: ResourceSpans
  readonly scope: ScopeSpans
  readonly span: OtlpSpan
}

/** The name of the scope of the spans that are made from the nodes' recordings. */
export const ownScope = 'synod'

/** Jaeger's name for spans that do not say their service. */
const noService = 'OTLPResourceNoServiceName'

export function textAttribute({ attributes }: Attributed, name: string): string | undefined {
  const value = attributes?.find(({ key }) => key === name)?.value
  return value !== undefined && 'stringValue' in value ? value.stringValue : undefined
}

export function serviceOf(resource: Resource): string {
  return textAttribute(resource, 'service.name') || noService
}

export function placedSpans(trace: readonly ResourceSpans[]): PlacedSpan[] {
  return trace.flatMap(resource => {
    const service = serviceOf(resource.resource)
    return resource.scopeSpans.flatMap(scope => scope.spans.map(span => ({ service, resource, scope, span })))
  })
}

/** Microseconds since 1970, as Jaeger counts. They fit a number until the year 2255. */
export function micros(unixNano: string): number {
  return Number(unixNano.slice(0, -3))
}

/** Compares times as they stand in OTLP: decimal digits without leading zeros. */
export function isBefore(a: string, b: string): boolean {
  return a.length === b.length ? a < b : a.length < b.length
}
