/** Which service called which: the edges of Jaeger's dependency graph. */

import { type PlacedSpan, placedSpans } from './otlp/otlp.ts'
import { readTrace, rowColumns, type TraceRow } from './read.ts'
import type { TraceFile } from './trace-file.ts'
import { createYielder } from './yield.ts'

export interface ServiceDependency {
  readonly parent: string
  readonly child: string
  readonly callCount: number
}

/** A span whose parent belongs to another service is a call. */
export function callsIn(spans: readonly PlacedSpan[]): ServiceDependency[] {
  const services = new Map(spans.map(({ span, service }) => [span.spanId, service]))
  const sums: Sums = new Map()
  for (const { span, service } of spans) {
    const parent = span.parentSpanId === undefined ? undefined : services.get(span.parentSpanId)
    if (parent !== undefined && parent !== service) count(sums, { parent, child: service, callCount: 1 })
  }
  return [...sums.values()]
}

/** By parent and child. */
type Sums = Map<string, ServiceDependency>

function count(sums: Sums, { parent, child, callCount }: ServiceDependency): void {
  const edge = JSON.stringify([parent, child])
  sums.set(edge, { parent, child, callCount: callCount + (sums.get(edge)?.callCount ?? 0) })
}

interface CallsRow extends TraceRow {
  /** Null if spans were added since the calls were counted. */
  readonly calls: string | null
}

/** How many traces are read before other work gets its turn. */
const page = 500

/** The calls in all traces of this time, in microseconds since 1970. */
export async function callsBetween(
  file: TraceFile,
  from_us: number,
  to_us: number,
): Promise<ServiceDependency[]> {
  const pause = createYielder()
  const sums: Sums = new Map()
  for (let after = 0; ; ) {
    const rows = file.use(database =>
      database
        .prepare<object, CallsRow>(
          `SELECT ${rowColumns}, t.calls FROM traces t
           WHERE id > :after AND start_us <= :to_us AND end_us >= :from_us ORDER BY id LIMIT ${page}`,
        )
        .all({ after, from_us, to_us }),
    )
    const last = rows.at(-1)
    if (last === undefined) return [...sums.values()]
    after = last.id
    for (const row of rows) {
      for (const call of callsOf(file, row)) count(sums, call)
      await pause()
    }
  }
}

function callsOf(file: TraceFile, row: CallsRow): ServiceDependency[] {
  if (row.calls !== null) return JSON.parse(row.calls) as ServiceDependency[]
  const calls = callsIn(placedSpans(readTrace(file, row)?.resourceSpans ?? []))
  file.use(database =>
    database.prepare('UPDATE traces SET calls = ? WHERE id = ?').run(JSON.stringify(calls), row.id),
  )
  return calls
}
