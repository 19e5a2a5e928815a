/** Reads whole traces from the file. */
import { merge } from './merge.ts'
import type { ResourceSpans } from './otlp/otlp.ts'
import { unpack } from './part-file.ts'
import type { TraceFile } from './trace-file.ts'

/** A trace's row, without its spans. */
export interface TraceRow {
  readonly id: number
  readonly traceId: string
  readonly bytes: number
}

export interface FoundTrace {
  readonly traceId: string
  /** One entry for each resource. */
  readonly resourceSpans: readonly ResourceSpans[]
  /** Its size as JSON. */
  readonly bytes: number
}

export const rowColumns = 't.id, t.trace_id AS traceId, t.bytes'

export function traceById(file: TraceFile, traceId: string): FoundTrace | undefined {
  const row = file.use(database =>
    database
      .prepare<[string], TraceRow>(`SELECT ${rowColumns} FROM traces t WHERE trace_id = ?`)
      .get(traceId),
  )
  return row && readTrace(file, row)
}

/** Undefined if the trace was removed meanwhile, or is damaged; a damaged one is removed. */
export function readTrace(file: TraceFile, { id, traceId, bytes }: TraceRow): FoundTrace | undefined {
  const parts = file.use(database =>
    database
      .prepare<[number], Buffer | string>('SELECT spans FROM parts WHERE trace = ? ORDER BY rowid')
      .pluck()
      .all(id),
  )
  if (parts.length === 0) return undefined
  try {
    return { traceId, resourceSpans: merge(parts.flatMap(unpack)), bytes }
  } catch (error) {
    file.log(`trace ${traceId} is corrupt (${(error as Error).message}) and was removed`)
    file.use(database => database.prepare('DELETE FROM traces WHERE id = ?').run(id))
    return undefined
  }
}
