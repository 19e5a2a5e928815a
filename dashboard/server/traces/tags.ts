/**
 * Jaeger's view of a span: everything that is said about it as a flat list of tags. The legacy API returns these tags, and
 * a search compares them, so whatever the Jaeger UI shows can be searched for.
 */
import type { AnyValue, Attributed, KeyValue, OtlpSpan, Resource, Scope, SpanEvent } from './otlp/otlp.ts'

export interface Tag {
  readonly key: string
  readonly type: 'string' | 'bool' | 'int64' | 'float64' | 'binary'
  readonly value: string | number | boolean
}

export const kinds = ['', 'internal', 'server', 'client', 'producer', 'consumer'] as const

export function spanTags(scope: Scope, span: OtlpSpan): Tag[] {
  const { code, message } = span.status ?? {}
  return [
    ...optional('otel.scope.name', scope.name),
    ...optional('otel.scope.version', scope.version),
    ...attributeTags(span),
    ...optional('span.kind', kinds[span.kind]),
    ...optional('otel.status_code', code === 2 ? 'ERROR' : code === 1 ? 'OK' : undefined),
    ...(code === 2 ? [{ key: 'error', type: 'bool', value: true } as const] : []),
    ...optional('otel.status_description', message),
    ...optional('w3c.tracestate', span.traceState),
  ]
}

/** The service's name is not among them: it has its own place. */
export function resourceTags(resource: Resource): Tag[] {
  return (resource.attributes ?? []).filter(({ key }) => key !== 'service.name').map(tagOf)
}

export function eventTags(event: SpanEvent): Tag[] {
  return [...optional('event', event.name), ...attributeTags(event)]
}

export function attributeTags({ attributes = [] }: Attributed): Tag[] {
  return attributes.map(tagOf)
}

function optional(key: string, value: string | undefined): Tag[] {
  return value === undefined || value === '' ? [] : [{ key, type: 'string', value }]
}

function tagOf({ key, value }: KeyValue): Tag {
  if ('boolValue' in value) return { key, type: 'bool', value: value.boolValue }
  if ('intValue' in value) return { key, type: 'int64', value: exact(value.intValue) }
  if ('doubleValue' in value) return { key, type: 'float64', value: value.doubleValue }
  if ('bytesValue' in value) return { key, type: 'binary', value: value.bytesValue }
  const plain = plainOf(value)
  return { key, type: 'string', value: typeof plain === 'string' ? plain : JSON.stringify(plain) }
}

/** A number where a browser can hold it, else its digits. */
function exact(digits: string): number | string {
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : digits
}

function plainOf(value: AnyValue): unknown {
  if ('arrayValue' in value) return value.arrayValue.values.map(plainOf)
  if ('kvlistValue' in value) {
    return Object.fromEntries(value.kvlistValue.values.map(each => [each.key, plainOf(each.value)]))
  }
  if ('intValue' in value) return exact(value.intValue)
  return Object.values(value)[0] ?? ''
}
