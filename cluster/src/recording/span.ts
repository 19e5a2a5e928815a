/** One finished span, in the shape in which all our code hands spans on: to the store, to OTLP and to the pages. */
export interface Span {
  /** 32 hexadecimal digits. */
  readonly traceId: string
  /** 16 hexadecimal digits. */
  readonly spanId: string
  readonly parentId?: string
  /** For export: whether the parent is in another process, and the W3C `tracestate` of the request's caller. */
  readonly isParentRemote?: boolean
  readonly traceState?: string | undefined
  /** For example `prepare stock.0`. */
  readonly name: string
  /** Jaeger's service: `gateway`, or the keyspace of a group, such as `stock`. */
  readonly service: string
  readonly node: string
  readonly kind: 'internal' | 'server' | 'client' | 'producer' | 'consumer'
  /** Unix milliseconds, with fractions. */
  readonly startMs: number
  readonly endMs: number
  readonly attributes: Attributes
  readonly events: readonly SpanEvent[]
  readonly links: readonly { readonly traceId: string; readonly spanId: string }[]
  /** The span has failed, and why. */
  readonly error?: string
  /** The caller waited for it. */
  readonly isCritical: boolean
}

/** The name of a span for display: with the number of attempts that it stands for, and the times that are unknown. */
export function labelOf({ name, attributes }: Span): string {
  const { 'synod.attempts': attempts, 'synod.unknown': unknown } = attributes
  const times = attempts === undefined ? '' : ` × ${attempts}`
  return `${name}${times}${unknown === undefined ? '' : ` (${String(unknown).replace(',', ' and ')} unknown)`}`
}

export type Attributes = Readonly<Record<string, string | number | boolean>>

export interface SpanEvent {
  readonly name: string
  readonly atMs: number
  readonly attributes?: Attributes
}
