/** All statements of the SQLite store, prepared once. */
import type Database from 'better-sqlite3'
import { type RowValue, storedValue } from './large-rows.ts'

export type StoredRow = [key: string, value: Uint8Array, crc: number]

export interface Statements {
  readonly get: Database.Statement<[actor: string, key: string], StoredRow>
  readonly range: Database.Statement<[actor: string, from: string, to: string, limit: number], StoredRow>
  /** The value as `LargeRows` returns it. */
  readonly put: Database.Statement<[actor: string, key: string, value: RowValue, crc: number]>
  /** These return the checksums of the rows they erased. */
  readonly erase: Database.Statement<[actor: string, key: string], number>
  readonly eraseRange: Database.Statement<[actor: string, from: string, to: string], number>
  readonly actors: Database.Statement<[], string>
  readonly getMeta: Database.Statement<[name: string], [value: string, crc: number]>
  readonly putMeta: Database.Statement<[name: string, value: string, crc: number]>
  readonly sightings: Database.Statement<[], [node: string, value: string, crc: number]>
  readonly putSighting: Database.Statement<[node: string, value: string, crc: number]>
}

/** Steps from one actor's first row to the next actor's, so the cost depends on the number of actors, not of rows. */
const distinctActors = `
  WITH RECURSIVE owner(actor) AS (
    SELECT min(actor) FROM rows
    UNION ALL
    SELECT (SELECT min(actor) FROM rows WHERE actor > owner.actor) FROM owner WHERE owner.actor IS NOT NULL
  )
  SELECT actor FROM owner WHERE actor IS NOT NULL`

/** `replaced` gets the checksum of each row that `put` overwrites. */
export function prepareStatements(database: Database.Database, replaced: (crc: number) => void): Statements {
  database.function('replaced', { directOnly: true }, (before: unknown, after: unknown) => {
    replaced(before as number)
    return after
  })
  return {
    get: database
      .prepare<[string, string], StoredRow>(
        `SELECT key, ${storedValue}, crc FROM rows WHERE actor = ? AND key = ?`,
      )
      .raw(),
    range: database
      .prepare<[string, string, string, number], StoredRow>(
        `SELECT key, ${storedValue}, crc FROM rows WHERE actor = ? AND key >= ? AND key < ? ORDER BY key LIMIT ?`,
      )
      .raw(),
    put: database.prepare(
      'INSERT INTO rows VALUES (?, ?, ?, ?) ' +
        'ON CONFLICT DO UPDATE SET value = excluded.value, crc = replaced(rows.crc, excluded.crc)',
    ),
    erase: database
      .prepare<[string, string], number>('DELETE FROM rows WHERE actor = ? AND key = ? RETURNING crc')
      .pluck(),
    eraseRange: database
      .prepare<[string, string, string], number>(
        'DELETE FROM rows WHERE actor = ? AND key >= ? AND key < ? RETURNING crc',
      )
      .pluck(),
    actors: database.prepare<[], string>(distinctActors).pluck(),
    getMeta: database.prepare<[string], [string, number]>('SELECT value, crc FROM meta WHERE name = ?').raw(),
    putMeta: database.prepare('INSERT OR REPLACE INTO meta VALUES (?, ?, ?)'),
    sightings: database
      .prepare<[], [string, string, number]>('SELECT node, value, crc FROM sightings ORDER BY node')
      .raw(),
    putSighting: database.prepare('INSERT OR REPLACE INTO sightings VALUES (?, ?, ?)'),
  }
}
