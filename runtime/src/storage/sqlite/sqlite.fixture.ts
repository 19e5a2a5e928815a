/** Shared by the tests of the SQLite store: temporary folders, and direct access to the file. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import Database from 'better-sqlite3'
import { openSqlite } from './sqlite.ts'

const cleanups: (() => void)[] = []

/** Called after the test, in reverse order. */
export function later(cleanup: () => void): void {
  cleanups.push(cleanup)
}

export function cleanUp(): void {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup()
}

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-storage-'))
  later(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** An open moves everything from the journal into the table. */
export function settle(folder: string): void {
  openSqlite(folder).close()
}

/** Runs SQL on a file that no store has open. */
export function tamper(file: string, sql: string): void {
  const database = new Database(file)
  database.exec(sql)
  database.close()
}

/** The first column of a query on a file that no store has open. */
export function look(file: string, sql: string): unknown[] {
  const database = new Database(file, { readonly: true })
  const found = database.prepare(sql).pluck().all()
  database.close()
  return found
}

/** Flips one bit of a stored value. */
export function changeRow(file: string, actor: string, key: string): void {
  settle(dirname(file))
  const database = new Database(file)
  const changed = ['rows', 'large'].filter(table => {
    const find = `FROM ${table} WHERE actor = ? AND key = ? AND typeof(value) = 'blob'`
    const value = database.prepare<[string, string], Buffer>(`SELECT value ${find}`).pluck().get(actor, key)
    if (!value) return false
    value[0] = (value[0] ?? 0) ^ 4
    database.prepare(`UPDATE ${table} SET value = ? WHERE actor = ? AND key = ?`).run(value, actor, key)
    return true
  })
  database.close()
  if (changed.length !== 1) throw new Error(`no row ${actor} ${key}`)
}
