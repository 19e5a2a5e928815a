/** A SQLite copy of the data: a new one in a temporary file, or one that was kept. */

import { closeSync, mkdtempSync, openSync, readSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@synod/cluster/backup/scratch.ts'
import { codeOf, exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { withDescriptor } from '@synod/runtime/fsync'
import Database from 'better-sqlite3'
import type { Header } from '../ndjson.ts'
import { DateComparisons } from './dates.ts'
import type { SqlValue } from './values.ts'

/** "Synx" in ASCII. It distinguishes an export from other SQLite files, such as those of a node. */
const applicationId = 0x53796e78
const applicationIdOffset = 68
const magic = 'SQLite format 3\0'
const chunkBytes = 1 << 20

const setup = `
  PRAGMA journal_mode = OFF;
  PRAGMA synchronous = OFF;
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA cache_size = -49152;
  PRAGMA application_id = ${applicationId};
  BEGIN;
  CREATE TABLE _export (format INTEGER NOT NULL, cluster TEXT NOT NULL, timeline TEXT NOT NULL, at TEXT NOT NULL, warnings TEXT NOT NULL);`

export interface Result {
  readonly columns: readonly string[]
  /** Runs the statement. Integers are bigints. */
  readonly rows: Iterable<readonly SqlValue[]>
}

/** Does not read from a pipe. */
export function fileKind(path: string): 'export' | 'database' | 'other' {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return 'other'
  const header = Buffer.alloc(applicationIdOffset + 4)
  withDescriptor(path, 'r', descriptor => readSync(descriptor, header))
  if (header.toString('latin1', 0, magic.length) !== magic) return 'other'
  return header.readUInt32BE(applicationIdOffset) === applicationId ? 'export' : 'database'
}

export class Copy {
  readonly database: Database.Database
  readonly #dateColumns = new Map<string, boolean | undefined>()

  constructor(database: Database.Database) {
    this.database = database
  }

  static open(file: string): Copy {
    return new Copy(new Database(file, { readonly: true, fileMustExist: true }))
  }

  describe(): Pick<Header, 'at' | 'warnings'> {
    return withFailures('the copy cannot be read', () => {
      const row = this.database.prepare<[], { at: string; warnings: string }>('SELECT * FROM _export').get()
      if (row === undefined) throw new Error('the table _export is empty')
      return { at: row.at, warnings: JSON.parse(row.warnings) }
    })
  }

  /** Throws `Failure` unless `text` is one statement that returns rows, and cannot write. */
  query(text: string, warn: (message: string) => void): Result {
    const { database } = this
    database.unsafeMode(false).pragma('query_only = ON')
    const tables = database
      .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB '_*' ORDER BY name")
      .pluck()
    const hint = `\nthe tables are: ${withFailures('the copy cannot be read', () => tables.all().join(', ') || 'none')}`
    const statement = withFailures('invalid statement', () => database.prepare(text), exitCode.usage, hint)
    // SQLite counts ATTACH and most settings as read-only, but they return no rows.
    if (!statement.readonly || !statement.reader)
      throw new Failure('the statement must be a read-only query, such as SELECT', exitCode.usage)
    const dates = withFailures(
      'the copy cannot be read',
      () => new DateComparisons(text, column => this.#holdsDates(column)),
    )
    database.function('_compare_dates', { deterministic: true }, (a: unknown, b: unknown) =>
      dates.compare(a, b),
    )
    let rewritten = statement
    try {
      rewritten = database.prepare(dates.statement)
    } catch (error) {
      // For example, a row value cannot be the argument of a function.
      warn(
        `this statement compares dates as text, so apply unixepoch(X, 'subsec') to both sides (${(error as Error).message})`,
      )
    }
    function* rows(): Generator<readonly SqlValue[]> {
      try {
        yield* rewritten.raw().safeIntegers().iterate() as Iterable<SqlValue[]>
        for (const warning of dates.warnings.values()) warn(warning)
      } catch (error) {
        throw new Failure(`the statement failed: ${(error as Error).message}`)
      }
    }
    return { columns: statement.columns().map(({ name }) => name), rows: rows() }
  }

  /** Whether any column with this name has a stored date. Undefined if there is no such column. */
  #holdsDates(column: string): boolean | undefined {
    if (this.#dateColumns.has(column)) return this.#dateColumns.get(column)
    const probes = this.database
      .prepare<[string], string>(
        `SELECT format('SELECT 1 FROM "%w" WHERE "%w" GLOB %Q', t.name, c.name, '????-??-?? ??:??:??.???Z')
        FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table' AND c.name = ? COLLATE NOCASE`,
      )
      .pluck()
      .all(column)
    const holds =
      probes.length === 0 ? undefined : probes.some(probe => this.database.prepare(probe).get() !== undefined)
    this.#dateColumns.set(column, holds)
    return holds
  }

  close(): void {
    this.database.close()
  }
}

/** Its file has no name, so it ends with the process. */
export class TemporaryCopy extends Copy {
  readonly #descriptor: number

  constructor() {
    const { database, descriptor } = openUnnamed()
    super(database)
    this.#descriptor = descriptor
  }

  commit({ cluster, timeline, at, warnings }: Header): void {
    this.database
      .prepare('INSERT INTO _export VALUES (1, ?, ?, ?, ?)')
      .run(cluster, timeline, at.replace('T', ' '), JSON.stringify(warnings))
    this.database.exec('COMMIT')
  }

  /** The bytes of the committed file. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    for (let position = 0; ; ) {
      const chunk = Buffer.allocUnsafe(chunkBytes)
      const length = readSync(this.#descriptor, chunk, 0, chunkBytes, position)
      if (length === 0) return
      position += length
      yield chunk.subarray(0, length)
    }
  }

  override close(): void {
    super.close()
    closeSync(this.#descriptor)
  }
}

function openUnnamed(): { readonly database: Database.Database; readonly descriptor: number } {
  const folder = mkdtempSync(join(temporaryFolder(), 'synod-export-'))
  const path = join(folder, 'copy')
  try {
    const descriptor = openSync(path, 'wx+', 0o600)
    // The default mode lets neither the journal be turned off, nor the schema be written.
    return { descriptor, database: new Database(path).unsafeMode().exec(setup) }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Turns a full or failing disk into a `Failure` with its remedy. Returns any other error unchanged. */
export function explainCopyError(error: unknown): unknown {
  if (!/^SQLITE_(FULL|IOERR)/.test(codeOf(error))) return error
  return new Failure(
    `cannot use ${temporaryFolder()} for the SQLite copy (${(error as Error).message}): set TMPDIR to a folder with more free space`,
  )
}

function withFailures<Value>(
  subject: string,
  work: () => Value,
  code: number = exitCode.failed,
  hint = '',
): Value {
  try {
    return work()
  } catch (error) {
    throw new Failure(`${subject}: ${(error as Error).message}${hint}`, code)
  }
}
