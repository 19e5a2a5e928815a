/** Sorts the spans of an OTLP message by trace, and takes over only fields that are known, within the limits. */
import { getOrCreate } from '@synod/cli/edge'
import { attributesOf, countOf, fieldsOf, idOf, int64Of, listOf, textOf } from './clean-value.ts'
import { limits } from './limits.ts'
import {
  isBefore,
  micros,
  type OtlpSpan,
  type ResourceSpans,
  type ScopeSpans,
  type SpanEvent,
  type SpanLink,
} from './otlp/otlp.ts'

export const dropReasons = [
  'no valid trace id or span id',
  'no valid start time',
  'the span is too large',
  'the trace is too large',
  'the store cannot be written',
] as const
/** The reason why a span was not stored. */
export type DropReason = (typeof dropReasons)[number]

export type Drops = Map<DropReason, number>

/** Stands for a span that was not decoded. */
export const tooLarge = {}

/** Spans with the id of their trace. */
export type Parts = Iterable<readonly [traceId: string, part: readonly ResourceSpans[]]>

export interface Cleaned {
  readonly traces: Parts
  readonly spans: number
  readonly drops: Drops
}

export function countDrop(drops: Drops, reason: DropReason, spans = 1): void {
  drops.set(reason, (drops.get(reason) ?? 0) + spans)
}

export function sumOfDrops(drops: Drops): number {
  return [...drops.values()].reduce((sum, spans) => sum + spans, 0)
}

/** The spans of one resource that belong to one trace, by their scope as it was given. */
type Part = Map<unknown, OtlpSpan[]>

/** `resourceSpans` of an OTLP message, decoded from JSON or protobuf. */
export function clean(resourceSpans: unknown): Cleaned {
  const traces = new Map<string, ResourceSpans[]>()
  const drops: Drops = new Map()
  for (const given of listOf(resourceSpans)) {
    const parts = new Map<string, Part>()
    for (const scope of listOf(fieldsOf(given).scopeSpans)) {
      for (const each of listOf(fieldsOf(scope).spans)) {
        const span = cleanSpan(each)
        if (typeof span === 'string') countDrop(drops, span)
        else put(parts, span, scope)
      }
    }
    if (parts.size > 0) addParts(traces, parts, given)
  }
  return { traces, spans: countSpans(traces), drops }
}

function countSpans(traces: Parts): number {
  let count = 0
  for (const [, part] of traces) {
    for (const { scopeSpans } of part) for (const { spans } of scopeSpans) count += spans.length
  }
  return count
}

function put(parts: Map<string, Part>, span: OtlpSpan, scope: unknown): void {
  const part = getOrCreate(parts, span.traceId, () => new Map())
  getOrCreate(part, scope, () => []).push(span)
}

function addParts(
  traces: Map<string, ResourceSpans[]>,
  parts: ReadonlyMap<string, Part>,
  given: unknown,
): void {
  const { resource, schemaUrl } = fieldsOf(given)
  const about = { resource: attributesOf(fieldsOf(resource)), ...schema(schemaUrl) }
  for (const [traceId, part] of parts) {
    const scopeSpans = [...part].map(([scope, spans]) => cleanScope(scope, spans))
    getOrCreate(traces, traceId, () => []).push({ ...about, scopeSpans })
  }
}

function cleanScope(given: unknown, spans: readonly OtlpSpan[]): ScopeSpans {
  const { scope, schemaUrl } = fieldsOf(given)
  const { name, version } = fieldsOf(scope)
  return {
    scope: {
      ...text('name', name, limits.name),
      ...text('version', version, limits.name),
      ...attributesOf(fieldsOf(scope)),
    },
    spans,
    ...schema(schemaUrl),
  }
}

function cleanSpan(given: unknown): OtlpSpan | DropReason {
  if (given === tooLarge) return 'the span is too large'
  const span = fieldsOf(given)
  const traceId = idOf(span.traceId, 16)
  const spanId = idOf(span.spanId, 8)
  if (traceId === undefined || spanId === undefined) return 'no valid trace id or span id'
  const start = timeOf(span.startTimeUnixNano)
  if (start === undefined) return 'no valid start time'
  const end = timeOf(span.endTimeUnixNano)
  const parentSpanId = idOf(span.parentSpanId, 8)
  return {
    traceId,
    spanId,
    ...(parentSpanId !== undefined && { parentSpanId }),
    ...text('traceState', span.traceState, limits.text),
    ...count('flags', span.flags),
    name: textOf(span.name, limits.name),
    kind: kindOf(span.kind),
    startTimeUnixNano: start,
    // A span that never ended, or ended before it began, took no time.
    endTimeUnixNano: end !== undefined && !isBefore(end, start) ? end : start,
    ...attributesOf(span),
    ...events(span.events, span.droppedEventsCount, start),
    ...links(span.links, span.droppedLinksCount),
    ...statusOf(span.status),
  }
}

/** Undefined unless it fits a number of microseconds. */
function timeOf(given: unknown): string | undefined {
  const time = int64Of(given)
  return time === undefined || time.startsWith('-') || !Number.isSafeInteger(micros(time)) ? undefined : time
}

const kinds = ['UNSPECIFIED', 'INTERNAL', 'SERVER', 'CLIENT', 'PRODUCER', 'CONSUMER']

/** Protobuf's JSON also allows the names of enumerations. */
function kindOf(given: unknown): number {
  const kind = typeof given === 'string' ? kinds.indexOf(given.replace('SPAN_KIND_', '')) : countOf(given)
  return kind > 0 && kind < kinds.length ? kind : 0
}

function events(given: unknown, dropped: unknown, start: string) {
  const all = listOf(given)
  const retained: SpanEvent[] = all.slice(0, limits.eventsPerSpan).map(each => {
    const event = fieldsOf(each)
    // Protobuf does not tell zero from no time.
    const time = timeOf(event.timeUnixNano)
    return {
      timeUnixNano: time === undefined || time === '0' ? start : time,
      name: textOf(event.name, limits.name),
      ...attributesOf(event),
    }
  })
  const left = countOf(dropped) + all.length - retained.length
  return { ...(retained.length > 0 && { events: retained }), ...(left > 0 && { droppedEventsCount: left }) }
}

function links(given: unknown, dropped: unknown) {
  const all = listOf(given)
  const retained: SpanLink[] = all.slice(0, limits.linksPerSpan).flatMap(each => {
    const link = fieldsOf(each)
    const traceId = idOf(link.traceId, 16)
    const spanId = idOf(link.spanId, 8)
    if (traceId === undefined || spanId === undefined) return []
    const more = { ...text('traceState', link.traceState, limits.text), ...count('flags', link.flags) }
    return [{ traceId, spanId, ...more, ...attributesOf(link) }]
  })
  const left = countOf(dropped) + all.length - retained.length
  return { ...(retained.length > 0 && { links: retained }), ...(left > 0 && { droppedLinksCount: left }) }
}

function statusOf(given: unknown) {
  const { code, message } = fieldsOf(given)
  const codes = ['STATUS_CODE_UNSET', 'STATUS_CODE_OK', 'STATUS_CODE_ERROR']
  const number = typeof code === 'string' ? codes.indexOf(code) : countOf(code)
  const status = {
    ...((number === 1 || number === 2) && { code: number }),
    ...text('message', message, limits.text),
  }
  return Object.keys(status).length > 0 && { status }
}

function schema(given: unknown) {
  return text('schemaUrl', given, limits.name)
}

/** The field, if it has a text: protobuf does not tell an empty one from none. */
function text<Name extends string>(name: Name, given: unknown, maxLength: number) {
  const value = textOf(given, maxLength)
  return (value === '' ? {} : { [name]: value }) as { readonly [name in Name]?: string }
}

function count<Name extends string>(name: Name, given: unknown) {
  const value = countOf(given)
  return (value === 0 ? {} : { [name]: value }) as { readonly [name in Name]?: number }
}
