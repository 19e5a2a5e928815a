/**
 * The SQLite file of the trace store. Traces are worth little compared with the dashboard, so nothing about the file
 * may stop it: a damaged or foreign one is put aside, and without a writable folder the traces stay in memory.
 */
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { restrictToOwner } from '@synod/cli/edge'
import Database from 'better-sqlite3'

/** 'SYNT', at a fixed place in the file's header. */
const applicationId = 0x53594e54
/** Raise it with the schema: files of other versions are put aside, too. */
const formatVersion = 1
const lockWait_ms = 100
/** How many files are put aside. The next one replaces the last. */
const maxCorruptFiles = 3
const bytesInMemory = 32 << 20
const logBytes = 4 << 20

const schema = `
  CREATE TABLE traces (id INTEGER PRIMARY KEY, trace_id TEXT NOT NULL UNIQUE, arrived_ms INTEGER NOT NULL,
    start_us INTEGER NOT NULL, end_us INTEGER NOT NULL, longest_us INTEGER NOT NULL, spans INTEGER NOT NULL,
    bytes INTEGER NOT NULL, keys BLOB NOT NULL, calls TEXT);
  CREATE TABLE parts (trace INTEGER NOT NULL REFERENCES traces ON DELETE CASCADE, spans BLOB NOT NULL);
  CREATE INDEX parts_of_trace ON parts (trace);
  CREATE TABLE operations (service TEXT NOT NULL, name TEXT NOT NULL, kind INTEGER NOT NULL,
    seen_ms INTEGER NOT NULL, PRIMARY KEY (service, name, kind)) WITHOUT ROWID;
  PRAGMA application_id = ${applicationId};
  PRAGMA user_version = ${formatVersion};
`

export class TraceFile {
  readonly #file: string
  readonly #maxBytes: number
  readonly log: (line: string) => void
  #database: Database.Database

  constructor(file: string, maxBytes: number, log: (line: string) => void) {
    this.#file = file
    this.#maxBytes = maxBytes
    this.log = log
    this.#database = this.#open()
  }

  /** Runs `work`. If that shows that the file is damaged, runs it again with an empty file. */
  use<Result>(work: (database: Database.Database) => Result): Result {
    try {
      return work(this.#database)
    } catch (error) {
      if (!isDamage(error)) throw error
      this.#database.close()
      this.#database = this.#open(`corrupt (${(error as Error).message})`)
      return work(this.#database)
    }
  }

  close(): void {
    this.#database.close()
  }

  /** Puts the file aside first if there is something wrong with it. */
  #open(wrong?: string): Database.Database {
    try {
      mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 })
      if (wrong !== undefined) this.#putAside(wrong)
      const found = openFile(this.#file, this.#maxBytes)
      return typeof found === 'string' ? this.#open(found) : found
    } catch (error) {
      this.log(
        `${this.#file}: cannot be used (${(error as Error).message}); traces are kept in memory until the next start`,
      )
      return settled(new Database(':memory:'), Math.min(this.#maxBytes, bytesInMemory))
    }
  }

  #putAside(reason: string): void {
    const names = Array.from({ length: maxCorruptFiles }, (_, index) => `${this.#file}.aside-${index + 1}`)
    const name = names.find(each => !existsSync(each)) ?? `${this.#file}.aside-${maxCorruptFiles}`
    renameSync(this.#file, name)
    for (const rest of ['-wal', '-shm']) rmSync(this.#file + rest, { force: true })
    this.log(`${this.#file}: ${reason}. Renamed to ${name}; the trace store starts empty`)
  }
}

/** The size of the data, without free pages. */
export function usedBytes(database: Database.Database): number {
  const pages = number(database, 'page_count') - number(database, 'freelist_count')
  return pages * number(database, 'page_size')
}

/** The reason why the file is not a store of traces, if it is none. */
function openFile(file: string, maxBytes: number): Database.Database | string {
  const database = new Database(file, { timeout: lockWait_ms })
  try {
    restrictToOwner(file)
    const isFresh = database.prepare('SELECT count(*) FROM sqlite_schema').pluck().get() === 0
    if (isFresh && number(database, 'application_id') === 0) return settled(database, maxBytes)
    const isOurs = number(database, 'application_id') === applicationId
    if (isOurs && number(database, 'user_version') === formatVersion) return settled(database, maxBytes)
    database.close()
    return isOurs ? 'written by another version' : 'not a trace store'
  } catch (error) {
    database.close()
    if (isDamage(error)) return `corrupt (${(error as Error).message})`
    throw error
  }
}

function settled(database: Database.Database, maxBytes: number): Database.Database {
  database.pragma('journal_mode = WAL')
  // Nothing is lost when the process ends. After a power failure the file may be damaged, and is put aside.
  database.pragma('synchronous = OFF')
  database.pragma('foreign_keys = ON')
  // A large request leaves a long log, which is cut when the next one begins.
  database.pragma(`journal_size_limit = ${logBytes}`)
  // Old traces are removed before this; it holds the file when a single request is large.
  database.pragma(`max_page_count = ${Math.ceil((1.25 * maxBytes) / number(database, 'page_size'))}`)
  if (number(database, 'application_id') === 0) database.transaction(() => database.exec(schema)).immediate()
  return database
}

function number(database: Database.Database, pragma: string): number {
  return Number(database.pragma(pragma, { simple: true }))
}

function isDamage(error: unknown): boolean {
  return error instanceof Database.SqliteError && /^SQLITE_(CORRUPT|NOTADB)/.test(error.code)
}
