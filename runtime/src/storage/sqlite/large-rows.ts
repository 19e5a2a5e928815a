/**
 * Keeps the bytes of large rows in a separate table, where the row refers to them by number. When SQLite looks for a
 * key, it reads each row that it compares as a whole. A row of 300 MB would cost a second for every row written
 * beside it, and a log of large values much more than its own bytes.
 */
import type Database from 'better-sqlite3'
import type { ActorId } from '../../address.ts'

export const largeSchema = `
  CREATE TABLE IF NOT EXISTS large (id INTEGER PRIMARY KEY, actor TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL);
`

/** The bytes of a row, even of a damaged one whose value has a different type. */
export const storedValue = `coalesce(CASE typeof(value)
  WHEN 'integer' THEN (SELECT large.value FROM large WHERE id = rows.value) ELSE CAST(value AS BLOB) END, x'')`

/** The row's bytes, or their number in the other table. */
export type RowValue = Uint8Array | bigint

/** Knows which rows are large. Keys are as in the table of rows. Use it inside a transaction. */
export class LargeRows {
  readonly #insert: Database.Statement<[actor: string, key: string, value: Uint8Array]>
  readonly #erase: Database.Statement<[id: bigint]>
  readonly #ids = new Map<string, Map<string, bigint>>()
  readonly #minBytes: number

  /** Handles rows of more than `minBytes`. */
  constructor(database: Database.Database, minBytes: number) {
    this.#minBytes = minBytes
    this.#insert = database.prepare('INSERT INTO large (actor, key, value) VALUES (?, ?, ?)')
    this.#erase = database.prepare('DELETE FROM large WHERE id = ?')
    const all = database.prepare<[], [id: number, actor: string, key: string]>(
      'SELECT id, actor, key FROM large',
    )
    for (const [id, actor, key] of all.raw().iterate()) this.#note(actor, key, BigInt(id))
  }

  /** Returns the value to store in the row, and removes the row's old bytes. */
  put(actor: ActorId, key: string, bytes: Uint8Array): RowValue {
    this.erase(actor, key)
    if (bytes.byteLength <= this.#minBytes) return bytes
    // A plain number would be stored as a fraction.
    const id = BigInt(this.#insert.run(actor, key, bytes).lastInsertRowid)
    this.#note(actor, key, id)
    return id
  }

  erase(actor: ActorId, key: string): void {
    if (this.#ids.size === 0) return
    const ids = this.#ids.get(actor)
    const id = ids?.get(key)
    if (ids === undefined || id === undefined) return
    this.#erase.run(id)
    ids.delete(key)
    if (ids.size === 0) this.#ids.delete(actor)
  }

  eraseRange(actor: ActorId, from: string, to: string): void {
    const keys = this.#ids.get(actor)?.keys() ?? []
    for (const key of keys) if (key >= from && key < to) this.erase(actor, key)
  }

  #note(actor: string, key: string, id: bigint): void {
    const ids = this.#ids.get(actor) ?? new Map<string, bigint>()
    ids.set(key, id)
    this.#ids.set(actor, ids)
  }
}
