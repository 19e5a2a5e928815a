/** Adds a trace, or more spans of one, to the file. */
import type Database from 'better-sqlite3'
import { callsIn } from './calls.ts'
import { limits } from './limits.ts'
import { noteOperations } from './operations.ts'
import { micros, type PlacedSpan, placedSpans, type ResourceSpans } from './otlp/otlp.ts'
import { pack } from './part-file.ts'
import { prepared } from './prepared.ts'
import { searchKeys } from './search-keys.ts'

interface StoredTrace {
  readonly id: number
  readonly spans: number
  readonly bytes: number
  readonly keys: Buffer
}

const none = { spans: 0, bytes: 0, keys: Buffer.alloc(0) }

/** Returns how many spans were left out, because the trace would get too large: none or all. */
export function writePart(
  database: Database.Database,
  traceId: string,
  part: readonly ResourceSpans[],
  now_ms: number,
): number {
  const found = prepared<[string], StoredTrace>(
    database,
    'SELECT id, spans, bytes, keys FROM traces WHERE trace_id = ?',
  ).get(traceId)
  const json = JSON.stringify(part)
  const placed = placedSpans(part)
  const before = found ?? none
  const spans = before.spans + placed.length
  const bytes = before.bytes + json.length
  if (spans > limits.spansPerTrace || bytes > limits.traceBytes) return placed.length
  const row = { ...timesOf(placed), spans, bytes, keys: searchKeys(before.keys, placed) }
  const id = found === undefined ? insert(database, { ...row, traceId, now_ms }, placed) : found.id
  if (found !== undefined) extend(database, { ...row, id })
  prepared(database, 'INSERT INTO parts VALUES (?, ?)').run(id, pack(json))
  noteOperations(database, placed, now_ms)
  return 0
}

function timesOf(placed: readonly PlacedSpan[]) {
  const times = { start: Number.MAX_SAFE_INTEGER, end: 0, longest: 0 }
  for (const { span } of placed) {
    const start = micros(span.startTimeUnixNano)
    const end = micros(span.endTimeUnixNano)
    times.start = Math.min(times.start, start)
    times.end = Math.max(times.end, end)
    times.longest = Math.max(times.longest, end - start)
  }
  return times
}

function insert(database: Database.Database, row: object, placed: readonly PlacedSpan[]): number {
  const { lastInsertRowid } = prepared<object>(
    database,
    `INSERT INTO traces (trace_id, arrived_ms, start_us, end_us, longest_us, spans, bytes, keys, calls)
       VALUES (:traceId, :now_ms, :start, :end, :longest, :spans, :bytes, :keys, :calls)`,
  ).run({ ...row, calls: JSON.stringify(callsIn(placed)) })
  return Number(lastInsertRowid)
}

/** The calls are counted again when someone asks for them: a parent may be in another part. */
function extend(database: Database.Database, row: object): void {
  prepared<object>(
    database,
    `UPDATE traces SET start_us = min(start_us, :start), end_us = max(end_us, :end),
       longest_us = max(longest_us, :longest), spans = :spans, bytes = :bytes, keys = :keys, calls = NULL
       WHERE id = :id`,
  ).run(row)
}
