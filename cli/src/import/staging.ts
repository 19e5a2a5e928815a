/** A temporary SQLite file that sorts the records by lane and key. It has no name, so it ends with the process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { DiskReservation } from '@synod/cluster/backup/disk-space.ts'
import { temporaryFolder } from '@synod/cluster/backup/scratch.ts'
import type { UniqueEntry } from '@synod/library/data/model/indexes/uniqueness.ts'
import type { Json } from '@synod/runtime/protocol'
import Database, { type Statement } from 'better-sqlite3'
import { hasFiles, type Lane, laneIndexOf, lanesPerKeyspace } from './checkpoint.ts'
import { actorNameOf, actorRowOf, type EntryPlace, type ImportRecord } from './record.ts'

const setup = `
  PRAGMA page_size = 4096;
  PRAGMA journal_mode = OFF;
  PRAGMA synchronous = OFF;
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA cache_size = -49152;
  BEGIN;
  CREATE TABLE input (chunk INTEGER PRIMARY KEY, body TEXT);
  CREATE TABLE records (lane INT, key TEXT, hasEntries INT, body TEXT, UNIQUE (lane, key));
  CREATE TABLE claims (name TEXT, value BLOB, key TEXT, line INT, PRIMARY KEY (name, value)) WITHOUT ROWID;
  CREATE TABLE entries (owner TEXT, field TEXT, generation TEXT, start INT, body TEXT, UNIQUE (owner, field, generation, start));`

const selectRecords = 'SELECT body FROM records'
const queries = {
  add: 'INSERT OR IGNORE INTO records VALUES (?, ?, ?, ?)',
  replace: 'INSERT OR REPLACE INTO records VALUES (?, ?, ?, ?)',
  get: `${selectRecords} WHERE lane = ? AND key = ?`,
  after: `${selectRecords} WHERE lane = ? AND key > ? ORDER BY key`,
  countThrough: 'SELECT count(*) FROM records WHERE lane = ? AND key <= ?',
  withEntries: `${selectRecords} WHERE hasEntries`,
  first: `${selectRecords} ORDER BY rowid LIMIT ?`,
  addEntry: 'INSERT OR IGNORE INTO entries VALUES (?, ?, ?, ?, ?)',
  entry: 'SELECT body FROM entries WHERE owner = ? AND field = ? AND generation = ? AND start = ?',
  claim: 'INSERT OR IGNORE INTO claims VALUES (?, ?, ?, ?)',
  otherClaim: 'SELECT line FROM claims WHERE name = ? AND value = ? AND key != ?',
  addText: 'INSERT INTO input VALUES (?, ?)',
  text: 'SELECT body FROM input WHERE chunk = ?',
  deleteText: 'DELETE FROM input WHERE chunk = ?',
} as const

/** Of a row and its index entry, besides the key and the body. */
const overheadBytes = 64

export class Staging {
  /** The number of records. */
  size = 0
  /** The counter fields of each actor type, as far as they are known. */
  readonly counterNames = new Map<string, Set<string>>()
  readonly keyspaces: string[] = []
  readonly actorTypes = new Set<string>()
  readonly #database: Database.Database
  readonly #statements: Record<keyof typeof queries, Statement>
  readonly #space: DiskReservation
  #unreservedBytes = 0

  constructor() {
    const folder = temporaryFolder()
    this.#space = new DiskReservation({ name: 'temporary copy of the input in TMPDIR', folder })
    const own = mkdtempSync(join(folder, 'synod-import-'))
    try {
      // The default mode does not let the journal be turned off.
      this.#database = new Database(join(own, 'staging')).unsafeMode().exec(setup)
    } finally {
      rmSync(own, { recursive: true })
    }
    const prepared = Object.entries(queries).map(([name, query]) => {
      const statement = this.#database.prepare(query)
      return [name, statement.reader ? statement.pluck() : statement]
    })
    this.#statements = Object.fromEntries(prepared)
  }

  /** If the key is taken, adds nothing and returns the earlier record. */
  add(record: ImportRecord): ImportRecord | undefined {
    const { keyspace, key } = record
    if (!this.keyspaces.includes(keyspace)) this.keyspaces.push(keyspace)
    if (!this.#write(this.#statements.add, record)) return this.get(keyspace, key)
    this.size += 1
    if (record.actor !== undefined) this.actorTypes.add(actorNameOf(record).type)
    return undefined
  }

  get(keyspace: string, key: string): ImportRecord | undefined {
    const found = this.#statements.get.get(this.#laneId(keyspace, laneIndexOf(key)), key)
    return found === undefined ? undefined : decode(found)
  }

  replace(record: ImportRecord): void {
    this.#write(this.#statements.replace, record)
  }

  #write(statement: Statement, record: ImportRecord): boolean {
    const { keyspace, key, line, value, actor } = record
    const body = JSON.stringify([keyspace, key, line, value, actor])
    const hasEntries = Number(actorRowOf(record)?.collections !== undefined)
    this.#unreservedBytes += overheadBytes + 2 * key.length + body.length
    return statement.run(this.#laneId(keyspace, laneIndexOf(key)), key, hasEntries, body).changes > 0
  }

  /** Returns false if the place is taken. */
  addEntry(owner: string, { field, generation, index }: EntryPlace, value: Json): boolean {
    const body = JSON.stringify(value)
    this.#unreservedBytes += overheadBytes + 2 * owner.length + body.length
    return this.#statements.addEntry.run(owner, field, generation, index, body).changes > 0
  }

  entry(owner: string, { field, generation, index }: EntryPlace): Json | undefined {
    const found = this.#statements.entry.get(owner, field, generation, index) as string | undefined
    return found && JSON.parse(found)
  }

  /** Returns the line of another record, if that has claimed the value first. */
  claimValue({ actor, index: name, value, key }: UniqueEntry, line: number): number | undefined {
    const index = `${actor.type}/${name}`
    // UTF-8 would make all unpaired surrogates equal.
    const bytes = Buffer.from(value, 'utf16le')
    if (this.#statements.claim.run(index, bytes, key, line).changes === 0)
      return this.#statements.otherClaim.get(index, bytes, key) as number | undefined
    this.#unreservedBytes += overheadBytes + index.length + bytes.length + key.length
    return undefined
  }

  /** Keeps a chunk of the input for another pass. */
  addText(index: number, text: string): void {
    this.#unreservedBytes += Buffer.byteLength(text)
    this.#statements.addText.run(index, text)
  }

  text(index: number): string {
    return this.#statements.text.get(index) as string
  }

  /** Returns a chunk, and frees its space for records. */
  takeText(index: number): string {
    const text = this.text(index)
    this.#statements.deleteText.run(index)
    this.#unreservedBytes -= Buffer.byteLength(text)
    return text
  }

  /** [BU47] Call it regularly while adding. Throws `DiskShortage`. */
  async checkDiskSpace(): Promise<void> {
    if (this.#unreservedBytes < 1 << 20) return
    await this.#space.take(this.#unreservedBytes)
    this.#unreservedBytes = 0
  }

  #laneId(keyspace: string, index: number): number {
    return this.keyspaces.indexOf(keyspace) * 2 * lanesPerKeyspace + index
  }

  lanes(): Lane[] {
    return this.keyspaces
      .flatMap(keyspace => Array.from({ length: 2 * lanesPerKeyspace }, (_, index) => ({ keyspace, index })))
      .filter(lane => !hasFiles(lane) || this.page(lane, '', 1, 1).length > 0)
  }

  /** The next records of a lane, until they reach one of the limits. Counters and entries count as rows. */
  page({ keyspace, index }: Lane, after: string, maxRows: number, maxBytes: number): ImportRecord[] {
    const records: ImportRecord[] = []
    let rows = 0
    let bytes = 0
    for (const stored of this.#statements.after.iterate(this.#laneId(keyspace, index), after)) {
      const record = decode(stored)
      records.push(record)
      rows += rowCountOf(record)
      bytes += (stored as string).length
      if (rows >= maxRows || bytes >= maxBytes) break
    }
    return records
  }

  /** The number of a lane's records up to and including a key. */
  countThrough({ keyspace, index }: Lane, key: string): number {
    return this.#statements.countThrough.get(this.#laneId(keyspace, index), key) as number
  }

  *withEntries(): Generator<ImportRecord> {
    for (const stored of this.#statements.withEntries.iterate()) yield decode(stored)
  }

  first(count: number): ImportRecord[] {
    return this.#statements.first.all(count).map(decode)
  }

  close(): void {
    // A rollback is undefined without a journal, but nothing reads the file again.
    this.#database.close()
    this.#space.release()
  }
}

function decode(stored: unknown): ImportRecord {
  const [keyspace, key, line, value, actor] = JSON.parse(stored as string)
  return { keyspace, key, line, value: value ?? undefined, actor: actor ?? undefined }
}

function rowCountOf(record: ImportRecord): number {
  if (record.actor === undefined) return 1
  const heads = Object.values(actorRowOf(record)?.collections ?? {})
  return heads.reduce(
    (sum, { length }) => sum + length + 1,
    1 + Object.keys(record.actor.counters ?? {}).length,
  )
}
