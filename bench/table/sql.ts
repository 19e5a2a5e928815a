/** The table on SQLite and PostgreSQL, with prepared statements. Both return rows with dates and arrays, as Synod does. */
import { createRequire } from 'node:module'
import type { DatabaseSync } from 'node:sqlite'
import pg from 'pg'
import { type Entry, entriesOf, type Issue, issue, type Table } from './issues.ts'

type SqlRow = Omit<Issue, 'labels' | 'isArchived' | 'createdAt' | 'updatedAt'> &
  Record<'id' | 'labels', string> &
  Record<'isArchived' | 'createdAt' | 'updatedAt', number>

const names = Object.keys(issue(0, 1))
const columns = names.map(name => `"${name}"`).join()
const fillRows = 500

function createTable(text: string, list: string, time: string): string {
  return `CREATE TABLE issues (id ${text} NOT NULL, project ${text}, number integer, title text, body text, status ${text},
    priority integer, assignee ${text}, author text, labels ${list}, "isArchived" boolean, "createdAt" ${time}, "updatedAt" ${time})`
}

const createIndexes = `CREATE UNIQUE INDEX keyed ON issues (id); CREATE INDEX recent ON issues (project, "updatedAt");
  CREATE INDEX assigned ON issues (assignee, status); CREATE UNIQUE INDEX numbered ON issues (project, number); ANALYZE`

const statements = {
  get: `SELECT ${columns} FROM issues WHERE id = $1`,
  page: `SELECT ${columns} FROM issues WHERE project = $1 ORDER BY "updatedAt" DESC LIMIT $2`,
  numbered: `SELECT ${columns} FROM issues WHERE project = $1 AND number >= $2 ORDER BY number LIMIT $3`,
  list: 'SELECT * FROM issues WHERE id > $1 ORDER BY id LIMIT $2',
  update: `UPDATE issues SET priority = $1, "updatedAt" = $2 WHERE id = $3 RETURNING ${columns}`,
}

function insertStatement(length: number): string {
  let parameter = 0
  return `INSERT INTO issues VALUES ${Array.from({ length }, () => `(${['id', ...names].map(() => `$${++parameter}`)})`)}`
}

async function fill(table: Table, rows: number): Promise<void> {
  for (let from = 0; from < rows; from += fillRows) {
    const ids = Array.from({ length: Math.min(fillRows, rows - from) }, (_, at) => from + at)
    await table.insert(entriesOf(ids, rows))
  }
}

export async function openSqlite(file: string, rows: number): Promise<Table> {
  // This is the driver that Synod uses. The methods that are called here have the same types as in `node:sqlite`.
  const require = createRequire(new URL('../../runtime/package.json', import.meta.url))
  const database = new (require('better-sqlite3') as typeof DatabaseSync)(file)
  database.exec(
    `PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${createTable('text', 'text', 'integer')}`,
  )
  const prepare = (sql: string) => database.prepare(sql.replace(/\$\d+/g, '?'))
  const [get, page, list] = [prepare(statements.get), prepare(statements.page), prepare(statements.list)]
  const numbered = prepare(statements.numbered)
  const [update, insert] = [prepare(statements.update), prepare(insertStatement(1))]
  const encode = (value: Issue[keyof Issue]): string | number =>
    typeof value === 'string' ? value : Array.isArray(value) ? JSON.stringify(value) : Number(value)
  const decode = (found: unknown): Issue => {
    const row = found as SqlRow
    const [createdAt, updatedAt] = [new Date(row.createdAt), new Date(row.updatedAt)]
    return { ...row, labels: JSON.parse(row.labels), isArchived: row.isArchived === 1, createdAt, updatedAt }
  }
  const table: Table = {
    get: key => decode(get.get(key)),
    page: (project, limit) => page.all(project, limit).map(decode),
    numbered: (project, from, limit) => numbered.all(project, from, limit).map(decode),
    list: (after, limit) => list.all(after ?? '', limit).map((row): Entry => [row.id as string, decode(row)]),
    update: (key, { priority, updatedAt }) => decode(update.get(priority, updatedAt.getTime(), key)),
    insert(entries) {
      database.exec('BEGIN')
      for (const [key, row] of entries) insert.run(key, ...Object.values(row).map(encode))
      database.exec('COMMIT')
    },
  }
  await fill(table, rows)
  database.exec(`${createIndexes}; PRAGMA wal_checkpoint(TRUNCATE)`)
  return table
}

/** The keys are compared as bytes, as in the other systems. */
export const postgresSchema = createTable('text COLLATE "C"', 'text[]', 'timestamptz')

/** Only one of the processes passes `rows`, and fills the table. */
export async function openPostgres(url: string, rows?: number): Promise<Table> {
  // Connections stay open while other systems are measured.
  const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 })
  const query = async (
    name: keyof typeof statements,
    ...values: unknown[]
  ): Promise<pg.QueryResult['rows']> => (await pool.query({ name, text: statements[name], values })).rows
  const inserts: string[] = []
  const table: Table = {
    get: async key => (await query('get', key))[0],
    page: (project, limit) => query('page', project, limit),
    numbered: (project, from, limit) => query('numbered', project, from, limit),
    list: async (after, limit) =>
      (await query('list', after ?? '', limit)).map((row): Entry => [row.id, row]),
    update: async (key, { priority, updatedAt }) => (await query('update', priority, updatedAt, key))[0],
    insert(entries) {
      const text = inserts[entries.length] ?? insertStatement(entries.length)
      inserts[entries.length] = text
      const values = entries.flatMap(([key, row]) => [key, ...Object.values(row)])
      return pool.query({ name: `insert${entries.length}`, text, values })
    },
  }
  if (rows === undefined) return table
  await fill(table, rows)
  for (const sql of [createIndexes, 'VACUUM', 'CHECKPOINT']) await pool.query(sql)
  return table
}
