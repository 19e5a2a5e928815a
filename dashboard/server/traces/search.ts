/**
 * Finds traces that have a span to which all conditions apply, as Jaeger does. The index proposes traces, newest first;
 * then their spans are compared.
 */
import type Database from 'better-sqlite3'
import { limits } from './limits.ts'
import { micros, type PlacedSpan, placedSpans } from './otlp/otlp.ts'
import { type FoundTrace, readTrace, rowColumns, type TraceRow } from './read.ts'
import { bytesOf, operationKey, serviceKey, tagKey, tagsToFind } from './search-keys.ts'
import type { TraceFile } from './trace-file.ts'
import { createYielder } from './yield.ts'

export interface TraceQuery {
  readonly service?: string | undefined
  readonly operation?: string | undefined
  readonly tags?: Readonly<Record<string, string>> | undefined
  /** When the span began, in microseconds since 1970. */
  readonly from_us?: number | undefined
  readonly to_us?: number | undefined
  /** How long the span took. */
  readonly shortest_us?: number | undefined
  readonly longest_us?: number | undefined
  readonly limit: number
  /** How long the search may take, in milliseconds. */
  readonly patience_ms?: number | undefined
}

export class SearchTooSlow extends Error {}

/** How many traces are proposed at once. */
const page = 50

/** Other names that Jaeger's stores know for a tag. */
const aliases: Readonly<Record<string, string>> = {
  'scope.name': 'otel.scope.name',
  'scope.version': 'otel.scope.version',
  'span.status': 'otel.status_code',
}

/** The tag's usual name and value. */
function usual([key, value]: [string, string]): [string, string] {
  const name = aliases[key] ?? key.replace(/^resource\./, '')
  return [name, name === 'otel.status_code' ? value.toUpperCase() : value]
}

/** Newest first. Throws `SearchTooSlow` if it finds nothing in a few seconds, and has not seen all. */
export async function* search(file: TraceFile, query: TraceQuery): AsyncGenerator<FoundTrace> {
  const pause = createYielder()
  const end = performance.now() + (query.patience_ms ?? limits.search_ms)
  let found = 0
  for (let before = Number.MAX_SAFE_INTEGER; ; ) {
    const rows = file.use(database => candidates(database, query, before))
    if (rows.length === 0) return
    for (const row of rows) {
      before = row.id
      const trace = readTrace(file, row)
      if (trace !== undefined && placedSpans(trace.resourceSpans).some(span => fits(span, query))) {
        yield trace
        if (++found === query.limit) return
      }
      await pause()
    }
    if (performance.now() < end) continue
    if (found > 0) return
    throw new SearchTooSlow('the search timed out: filter by service or tag, or narrow the time range')
  }
}

/** The traces with all their spans, until the answer gets too large. */
export async function wholeTraces(found: AsyncIterable<FoundTrace>): Promise<FoundTrace[]> {
  const traces: FoundTrace[] = []
  let bytes = 0
  for await (const trace of found) {
    traces.push(trace)
    bytes += trace.bytes
    if (bytes > limits.answerBytes) break
  }
  return traces
}

/** The next traces, older than `before`, that may fit the query. */
function candidates(database: Database.Database, query: TraceQuery, before: number): TraceRow[] {
  const keys = keysOf(query).map(key => [`key${key}`, bytesOf([key])] as const)
  const conditions = keys.map(([name]) => `AND instr(t.keys, :${name})`)
  return database
    .prepare<object, TraceRow>(
      `SELECT ${rowColumns} FROM traces t WHERE t.id < :before AND t.start_us <= :to AND t.end_us >= :from
       AND t.longest_us >= :shortest ${conditions.join(' ')} ORDER BY t.id DESC LIMIT ${page}`,
    )
    .all({
      ...Object.fromEntries(keys),
      before,
      from: query.from_us ?? 0,
      to: query.to_us ?? Number.MAX_SAFE_INTEGER,
      shortest: query.shortest_us ?? 0,
    })
}

function keysOf({ service, operation, tags }: TraceQuery): number[] {
  return [
    ...(service === undefined ? [] : [serviceKey(service)]),
    ...(operation === undefined ? [] : [operationKey(operation)]),
    // `error=false` means the absence of a tag.
    ...Object.entries(tags ?? {})
      .map(usual)
      .flatMap(([key, value]) => (key === 'error' && value === 'false' ? [] : [tagKey(key, value)])),
  ]
}

function fits(placed: PlacedSpan, query: TraceQuery): boolean {
  const { service, span } = placed
  if (query.service !== undefined && query.service !== service) return false
  if (query.operation !== undefined && query.operation !== span.name) return false
  const start = micros(span.startTimeUnixNano)
  if (start < (query.from_us ?? 0) || start > (query.to_us ?? Number.MAX_SAFE_INTEGER)) return false
  const took = micros(span.endTimeUnixNano) - start
  if (took < (query.shortest_us ?? 0) || took > (query.longest_us ?? Number.MAX_SAFE_INTEGER)) return false
  const wanted = Object.entries(query.tags ?? {}).map(usual)
  if (wanted.length === 0) return true
  const tags = tagsToFind(placed)
  return wanted.every(([key, value]) =>
    key === 'error' && value === 'false'
      ? !tags.some(tag => tag.key === 'error' && tag.value === true)
      : tags.some(tag => tag.key === key && String(tag.value) === value),
  )
}
