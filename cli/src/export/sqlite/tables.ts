/** The tables of an export, including those that describe it (docs/reference/sqlite-export.md). */

import { Failure } from '@synod/cluster/process/failure.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { Database, Statement } from 'better-sqlite3'
import { distinctNames, quote } from './names.ts'
import { type Layout, Table } from './table.ts'

const setup = `
  CREATE TABLE _names (table_name TEXT NOT NULL, column_name TEXT, original TEXT NOT NULL);
  CREATE TABLE _unreadable (type TEXT NOT NULL, key TEXT, problem TEXT NOT NULL, value TEXT);`

export interface Unreadable {
  readonly type: string
  /** Of the actor. Absent if it is unknown. */
  readonly key?: string
  readonly problem: string
  /** As it is stored. */
  readonly value?: unknown
}

export class Tables {
  readonly #database: Database
  readonly #skipsUnreadable: boolean
  readonly #tables: Table[] = []
  readonly #addUnreadable: Statement
  readonly #unreadableTypes = new Set<string>()

  constructor(database: Database, skipsUnreadable: boolean) {
    this.#database = database.exec(setup)
    this.#skipsUnreadable = skipsUnreadable
    this.#addUnreadable = database.prepare('INSERT INTO _unreadable VALUES (?, ?, ?, ?)')
  }

  create(name: string, layout: Layout): Table {
    const table = new Table(this.#database, this.#tables.length, name, layout)
    this.#tables.push(table)
    return table
  }

  /** Throws `Failure` unless such rows are skipped, because a count over an incomplete table looks like any other. */
  reportUnreadable({ type, key, problem, value }: Unreadable): void {
    if (!this.#skipsUnreadable) {
      throw new Failure(
        `cannot read ${type}${key === undefined ? '' : ` ${JSON.stringify(key)}`}: ${problem}\n` +
          'nothing was written; add --skip-unreadable to omit such rows, and list them in the table _unreadable',
      )
    }
    this.#addUnreadable.run(type, key ?? null, problem, JSON.stringify(value) ?? null)
    this.#unreadableTypes.add(type)
  }

  /** Removes the actors with an unreadable row, whose other rows would make them look like new actors. */
  deleteUnreadable(type: string, table: Table): void {
    if (this.#unreadableTypes.has(type)) table.deleteKeys('SELECT key FROM _unreadable WHERE type = ?', type)
  }

  /** Names all tables and columns, and returns the warnings about them. */
  finish(): string[] {
    const builtIn = ['_export', '_names', '_unreadable'].map(name => ({ name, rank: -1 }))
    // SQLite reserves this prefix.
    const wanted = this.#tables.map(table => ({
      table,
      name: table.name.replace(/^sqlite_/i, '_$&'),
      rank: table.rank,
    }))
    const names = distinctNames([...builtIn, ...wanted])
    const addName = this.#database.prepare('INSERT INTO _names VALUES (?, ?, ?)')
    const warnings: string[] = []
    const changes: string[] = []
    for (const item of wanted) {
      const name = names.get(item) as string
      const finished = item.table.finish(name)
      warnings.push(...finished.warnings)
      const own = name === item.table.name ? [] : [[null, item.table.name] as const]
      for (const [column, original] of [...own, ...finished.renamed]) {
        addName.run(name, column, original)
        changes.push(`${quote(original)} is ${column === null ? `the table ${name}` : `${name}.${column}`}`)
      }
    }
    if (changes.length > 0)
      warnings.push(`some names were changed for SQLite (see the table _names): ${listed(changes)}`)
    if (this.#unreadableTypes.size > 0) {
      const count = this.#database.prepare('SELECT count(*) FROM _unreadable').pluck().get()
      const types = listed([...this.#unreadableTypes].sort())
      warnings.push(
        `the data of ${types} is incomplete: the table _unreadable lists what was skipped (${count})`,
      )
    }
    return warnings
  }
}
