/** The names of services and their operations, for the menus of a search. */
import type Database from 'better-sqlite3'
import { limits } from './limits.ts'
import type { PlacedSpan } from './otlp/otlp.ts'
import { prepared } from './prepared.ts'
import { kinds } from './tags.ts'

export interface Operation {
  readonly name: string
  /** '' if the sender did not say. */
  readonly spanKind: string
}

/** A name that is seen all the time is written at least this often, and rarely more often. */
const noteAgain_ms = 60_000

export function noteOperations(
  database: Database.Database,
  spans: readonly PlacedSpan[],
  now_ms: number,
): void {
  const write = prepared(
    database,
    `INSERT INTO operations VALUES (?, ?, ?, ?) ON CONFLICT DO UPDATE SET seen_ms = excluded.seen_ms
     WHERE seen_ms < excluded.seen_ms - ${noteAgain_ms / 2}`,
  )
  const known = written.get(database) ?? new Map<string, number>()
  written.set(database, known)
  for (const { service, span } of spans) {
    const key = `${service}\0${span.name}\0${span.kind}`
    if (now_ms - (known.get(key) ?? Number.NEGATIVE_INFINITY) < noteAgain_ms / 2) continue
    if (known.size >= maxKnown) known.clear()
    known.set(key, now_ms)
    write.run(service, span.name, span.kind, now_ms)
  }
}

/** When the names were written last, or found fresh enough: most spans have one of a few names. */
const written = new WeakMap<Database.Database, Map<string, number>>()
const maxKnown = 1_000

/** Removes names that no kept trace has, and the oldest when there are too many. */
export function forgetOperations(database: Database.Database, oldestTrace_ms: number): void {
  const tooMany = database
    .prepare<[], number>(
      `SELECT seen_ms FROM operations ORDER BY seen_ms DESC LIMIT 1 OFFSET ${limits.operations}`,
    )
    .pluck()
    .get()
  const last = Math.max(tooMany ?? 0, oldestTrace_ms - noteAgain_ms - 1)
  database.prepare('DELETE FROM operations WHERE seen_ms <= ?').run(last)
}

export function services(database: Database.Database): string[] {
  return database
    .prepare<[], string>('SELECT DISTINCT service FROM operations ORDER BY service')
    .pluck()
    .all()
}

export function operationsOf(database: Database.Database, service: string): Operation[] {
  return database
    .prepare<[string], { name: string; kind: number }>(
      'SELECT name, kind FROM operations WHERE service = ? ORDER BY name, kind',
    )
    .all(service)
    .map(({ name, kind }) => ({ name, spanKind: kinds[kind] ?? '' }))
}
