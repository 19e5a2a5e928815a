/** Reads what is left of a `node.db` that the store rejects. Each row matches its checksum, but any may be missing or old. */

import Database from 'better-sqlite3'
import type { KeyRange, Rows } from '../../actor.ts'
import type { ActorId } from '../../address.ts'
import { decode } from '../../codec.ts'
import { entryChecksum, rowChecksum } from '../checksum.ts'
import { type ActorEntry, decodeEntry } from '../journal/entry.ts'
import type { Identity } from '../storage.ts'
import { sizeOf } from '../wal/recovery.ts'
import { repairWal } from '../wal/repair.ts'
import { isSqliteError } from './error.ts'
import { storedValue } from './large-rows.ts'
import { aboveAllKeys, originalKey, storedKey, successor } from './stored-key.ts'

export class IntactRows {
  readonly #database: Database.Database
  readonly #journal: ActorEntry[] = []

  /** `file` must be a copy, because SQLite may change it. It need not exist. */
  constructor(file: string) {
    if (sizeOf(`${file}-wal`) > 0) repairWal(`${file}-wal`, undefined)
    this.#database = new Database(file).unsafeMode(true)
    // Lets SQLite read a truncated file.
    this.#database.pragma('writable_schema = ON')
    for (const [turn, entry, crc] of this.#select('SELECT turn, entry, crc FROM journal ORDER BY turn')) {
      if (entry instanceof Uint8Array && entryChecksum(Number(turn), entry) === crc)
        this.#journal.push(...decodeEntry(entry).actors)
    }
  }

  identity(): Identity | undefined {
    const [[value, crc] = []] = this.#select("SELECT value, crc FROM meta WHERE name = 'identity'")
    if (typeof value !== 'string' || rowChecksum('meta', 'identity', value) !== crc) return undefined
    return (JSON.parse(value) as Identity | null) ?? undefined
  }

  rows(actor: ActorId): Rows {
    return {
      get: key => this.#entries(actor, { from: key, to: successor(key) })[0]?.[1],
      entries: range => this.#entries(actor, range),
    }
  }

  close(): void {
    this.#database.close()
  }

  #entries(actor: ActorId, range: KeyRange | undefined): [string, unknown][] {
    const found = new Map<string, unknown>()
    const bounds = range ? [storedKey(range.from), storedKey(range.to)] : ['', aboveAllKeys]
    const sql = `SELECT key, ${storedValue}, crc FROM rows WHERE actor = ? AND key >= ? AND key < ?`
    for (const [key, value, crc] of this.#select(sql, actor, ...bounds)) {
      if (value instanceof Uint8Array && rowChecksum(actor, String(key), value) === crc)
        found.set(originalKey(String(key)), decode(value))
    }
    for (const { ranges, erased, puts } of this.#journal.filter(entry => entry.actor === actor)) {
      for (const erasure of ranges) for (const key of found.keys()) if (isIn(erasure, key)) found.delete(key)
      for (const key of erased) found.delete(key)
      for (const [key, value] of puts) if (range === undefined || isIn(range, key)) found.set(key, value)
    }
    return [...found].sort(([a], [b]) => (a < b ? -1 : 1))
  }

  /** Ends at the first damaged page. The caller already reports that the file is damaged. */
  *#select(sql: string, ...parameters: string[]): Generator<unknown[]> {
    try {
      yield* this.#database
        .prepare<string[], unknown[]>(sql)
        .raw()
        .iterate(...parameters)
    } catch (error) {
      if (!(isSqliteError(error) && /^SQLITE_(CORRUPT|NOTADB|TOOBIG|ERROR$)/.test(error.code))) throw error
    }
  }
}

function isIn({ from, to }: KeyRange, key: string): boolean {
  return from <= key && key < to
}
