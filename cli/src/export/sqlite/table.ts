/**
 * A table that gains columns as its rows arrive. Names and types depend on all rows, so the table and its columns are
 * numbered and untyped until `finish`.
 */

import { Failure } from '@synod/cluster/process/failure.ts'
import type { Database, Statement } from 'better-sqlite3'
import { distinctNames, type Named, quote } from './names.ts'
import { columnType, type Fields, type Kind, type SqlValue, toSql } from './values.ts'

/** The leading columns, and how many of them form the primary key. The order decides collisions of table names. */
const layouts = {
  actors: { leading: ['key', '_version'], keyLength: 1 },
  keyspace: { leading: ['key'], keyLength: 1 },
  collection: { leading: ['key', '_position'], keyLength: 2 },
} as const
export type Layout = keyof typeof layouts

const ranks = { builtIn: 0, field: 1, counter: 2 } as const
/** SQLite's default limit, which other programs that open the file have too. */
const maxColumns = 2_000
/** Leaves space for counters that appear late. */
const maxFields = 1_900

interface Column extends Named {
  readonly index: number
  readonly kinds: Set<Kind>
}

export interface FinishedTable {
  readonly renamed: readonly (readonly [column: string, field: string])[]
  readonly warnings: readonly string[]
}

export class Table implements Named {
  readonly name: string
  readonly rank: number
  readonly #database: Database
  readonly #id: string
  readonly #keyLength: number
  readonly #columns: Column[] = []
  /** Of each column, for a new row. */
  readonly #defaults: SqlValue[] = []
  readonly #fields = new Map<string, Column>()
  readonly #counters = new Map<string, Column>()
  readonly #counterUpdates = new Map<string, Statement>()
  #extra: Column | undefined
  /** Undefined while the schema lacks a column. */
  #upsert: Statement | undefined

  constructor(database: Database, number: number, name: string, layout: Layout) {
    this.#database = database
    this.#id = `#${number}`
    this.name = name
    this.rank = Object.keys(layouts).indexOf(layout)
    this.#keyLength = layouts[layout].keyLength
    for (const leading of layouts[layout].leading)
      this.#add(leading, ranks.builtIn).kinds.add(leading === 'key' ? 'text' : 'integer')
    database.exec(this.#definition(numbered))
  }

  /** Undefined if the table has no space for another field. */
  field(name: string): Column | undefined {
    let column = this.#fields.get(name)
    if (column === undefined && this.#fields.size < maxFields) {
      column = this.#add(name, ranks.field)
      this.#fields.set(name, column)
    }
    return column
  }

  /** Rows that are added later start with `initial`. */
  counter(name: string, initial?: unknown): Column {
    const column = this.#counters.get(name) ?? this.#add(name, ranks.counter)
    this.#counters.set(name, column)
    if (initial !== undefined) this.#defaults[column.index] = toSql(initial, column.kinds)
    return column
  }

  /** Adds a row, or replaces all but its counters. `number` is the version or the position, if the layout has one. */
  put(key: string, number: number | undefined, fields: Fields): void {
    const values = this.#defaults.slice()
    values[0] = key
    if (number !== undefined) values[1] = BigInt(number)
    const extra: [string, unknown][] = []
    for (const name of Object.keys(fields)) {
      const column = this.field(name)
      if (column === undefined) extra.push([name, fields[name]])
      else values[column.index] = toSql(fields[name], column.kinds)
    }
    if (extra.length > 0) {
      this.#extra ??= this.#add('_extra', ranks.builtIn)
      values[this.#extra.index] = toSql(Object.fromEntries(extra), this.#extra.kinds)
    }
    this.#prepare().run(values)
  }

  /** Returns false if there is no such row. */
  setCounter(key: string, name: string, value: number): boolean {
    const column = this.counter(name)
    this.#prepare()
    const update =
      this.#counterUpdates.get(name) ??
      this.#database.prepare(`UPDATE "${this.#id}" SET ${numbered(column)} = ? WHERE c0 = ?`)
    this.#counterUpdates.set(name, update)
    return update.run(toSql(value, column.kinds), key).changes > 0
  }

  replaceNulls(field: string, value: number): void {
    const column = this.#fields.get(field)
    if (column === undefined) return
    this.#prepare()
    this.#database
      .prepare(`UPDATE "${this.#id}" SET ${numbered(column)} = ? WHERE ${numbered(column)} IS NULL`)
      .run(toSql(value, column.kinds))
  }

  /** Deletes the rows of the actors whose keys `query` returns. */
  deleteKeys(query: string, ...parameters: readonly SqlValue[]): void {
    this.#database.prepare(`DELETE FROM "${this.#id}" WHERE c0 IN (${query})`).run(parameters)
  }

  /** Gives the table and its columns their names and types. */
  finish(name: string): FinishedTable {
    const names = distinctNames(this.#columns)
    const nameOf = (column: Column): string => names.get(column) as string
    this.#redefine(this.#definition(column => quote(nameOf(column)), true))
    this.#database.exec(`ALTER TABLE "${this.#id}" RENAME TO ${quote(name)}`)
    const warnings = this.#columns
      .filter(({ kinds }) => kinds.has('oversized'))
      .map(column => `${name}.${nameOf(column)} has bigints that exceed 64 bits, and are stored as text`)
    if (this.#extra !== undefined)
      warnings.push(`${name} has more than ${maxFields} fields: the others are in the JSON column _extra`)
    const renamed = this.#columns.filter(column => nameOf(column) !== column.name)
    return { renamed: renamed.map(column => [nameOf(column), column.name]), warnings }
  }

  #add(name: string, rank: number): Column {
    if (this.#columns.length === maxColumns)
      throw new Failure(`${this.name} has too many counters for a SQLite table: export it as NDJSON`)
    const column = { name, rank, index: this.#columns.length, kinds: new Set<Kind>() }
    this.#columns.push(column)
    this.#defaults.push(null)
    this.#upsert = undefined
    return column
  }

  #prepare(): Statement {
    if (this.#upsert !== undefined) return this.#upsert
    this.#redefine(this.#definition(numbered))
    const replaced = this.#columns.slice(this.#keyLength).filter(({ rank }) => rank !== ranks.counter)
    const assignments = replaced.map(column => `${numbered(column)} = excluded.${numbered(column)}`)
    this.#upsert = this.#database.prepare(
      `INSERT INTO "${this.#id}" VALUES (${this.#columns.map(() => '?').join()})
       ON CONFLICT DO ${assignments.length === 0 ? 'NOTHING' : `UPDATE SET ${assignments.join()}`}`,
    )
    return this.#upsert
  }

  #definition(nameOf: (column: Column) => string, isTyped = false): string {
    const columns = this.#columns.map(column =>
      `${nameOf(column)} ${isTyped ? columnType(column.kinds) : ''}`.trimEnd(),
    )
    const key = this.#columns.slice(0, this.#keyLength).map(nameOf)
    return `CREATE TABLE "${this.#id}" (${columns.join(', ')}, PRIMARY KEY (${key.join(', ')}))`
  }

  /**
   * `ALTER TABLE` cannot set a type, and parses the whole schema for each new column. Replacing the definition is safe,
   * because the stored rows stay valid: columns are only appended, and a type fits all values of its column.
   */
  #redefine(definition: string): void {
    this.#database.pragma('writable_schema = ON')
    this.#database.prepare('UPDATE sqlite_schema SET sql = ? WHERE name = ?').run(definition, this.#id)
    this.#database.pragma('writable_schema = RESET')
  }
}

function numbered({ index }: Column): string {
  return `c${index}`
}
