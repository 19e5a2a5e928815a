/** Changes and deletes the rows that match conditions, with their cascades, on either storage. */
import { usageError } from '@synod/runtime/protocol'
import type { Where } from 'better-auth'
import type { App } from '../application/application.ts'
import { RecordExists } from '../data/model/actors/records.ts'
import { UniqueViolation } from '../data/model/indexes/uniqueness.ts'
import { BufferedStorage } from './buffered-storage.ts'
import { type Conditions, matches } from './conditions.ts'
import type { Locks } from './locks.ts'
import type { Row } from './rows.ts'
import {
  type Applied,
  type Change,
  inBatches,
  partlyApplied,
  type Storage,
  TransactionConflict,
  type Write,
} from './storage.ts'
import type { Table } from './tables.ts'

export interface Session {
  readonly app: App
  /** By the configured name of each model. */
  readonly tables: ReadonlyMap<string, Table>
  readonly storage: Storage
  /** In a transaction, the storage below it. */
  readonly direct?: Storage
}

/** A deletion has a conflict if one of its rows stops matching. */
const maxDeletionAttempts = 5
/** With their usual dependents, this many rows fit into one transaction. */
const rowsPerDeletion = 10

/** A nested transaction is part of the enclosing one. */
export async function inTransaction<Result>(
  session: Session,
  callback: (inner: Session & { readonly storage: BufferedStorage }) => Promise<Result>,
  locks?: Locks,
): Promise<Result> {
  const { app, storage } = session
  if (storage instanceof BufferedStorage) return callback({ ...session, storage })
  const buffer = new BufferedStorage(app, storage, locks)
  const result = await buffer.run(() => callback({ ...session, storage: buffer, direct: storage }))
  // Other requests may have added references between the searches of the cascade and the commit.
  for (const [table, deleted] of Map.groupBy(buffer.deletedParents(), ({ table }) => table)) {
    const rows = deleted.map(({ row }) => row)
    await cascade(session, table, rows).catch((cause: unknown) => {
      throw partlyApplied('rows were deleted, but others may still refer to them', cause)
    })
  }
  return result
}

export async function take(
  { storage }: Session,
  table: Table,
  where: Conditions,
  wanted = Number.POSITIVE_INFINITY,
): Promise<Row[]> {
  const rows: Row[] = []
  for await (const row of storage.search(table, where, { wanted })) if (rows.push(row) >= wanted) break
  return rows
}

/** Returns `row` itself if it lacks none. */
export function withGeneratedDefaults({ generatedDefaults }: Table, row: Row): Row {
  const missing = generatedDefaults.filter(([column]) => !Object.hasOwn(row, column))
  if (missing.length === 0) return row
  return { ...row, ...Object.fromEntries(missing.map(([column, generate]) => [column, generate()])) }
}

/** Stores the generated defaults that these rows lack, so that no two reads differ. A rollback must not undo that. */
export async function completed(
  session: Session,
  table: Table,
  rows: readonly Row[],
): Promise<readonly Row[]> {
  const incomplete = rows.filter(row =>
    table.generatedDefaults.some(([column]) => !Object.hasOwn(row, column)),
  )
  if (incomplete.length === 0) return rows
  const change: Change = row => withGeneratedDefaults(table, row)
  const applied = await (session.direct ?? session.storage).write(
    incomplete.map(row => ({ kind: 'change', table, row, where: [], change, isSingle: false })),
  )
  const stored = new Map(applied.map(({ after }) => [after?.id, after]))
  // The other columns stay as the search has found them.
  return rows.map(row => ({ ...stored.get(row.id), ...row }))
}

const remove: Change = () => undefined

export async function changeRows(
  session: Session,
  table: Table,
  where: Conditions,
  change: Change,
  isSingle: boolean,
): Promise<Applied[]> {
  await session.storage.lock?.(table, where)
  for (;;) {
    const found = await take(session, table, where, isSingle ? 1 : undefined)
    const rows = change === remove ? found : await completed(session, table, found)
    const applied = await session.storage
      .write(rows.map(row => ({ kind: 'change', table, row, where, change, isSingle })))
      .catch(rethrowForBetterAuth)
    // If a concurrent call has changed the row that was found, another one may still match.
    if (!isSingle || rows.length === applied.length) return applied
  }
}

export async function deleteRows(
  session: Session,
  table: Table,
  where: Conditions,
  isSingle: boolean,
): Promise<Row[]> {
  // Without a transaction, a crash would leave rows that refer to a deleted one.
  const hasOwnCommit = !(session.storage instanceof BufferedStorage) && table.referencedBy.length > 0
  const applied = await (hasOwnCommit
    ? deleteInBatches(session, table, where, isSingle)
    : changeRows(session, table, where, remove, isSingle))
  const deleted = applied.map(({ before }) => before as Row)
  // An earlier deletion of this row may have failed between its batches.
  if (deleted.length === 0 && isById(where)) await cascade(session, table, [{ id: where[0]?.value }])
  else if (!hasOwnCommit) await cascade(session, table, deleted)
  return deleted
}

async function deleteInBatches(
  session: Session,
  table: Table,
  where: Conditions,
  isSingle: boolean,
): Promise<Applied[]> {
  for (;;) {
    const rows = await take(session, table, where, isSingle ? 1 : undefined)
    const deleted = await inBatches(
      rows,
      batch => deleteAtomically(session, table, batch, where),
      rowsPerDeletion,
    )
    if (!isSingle || rows.length === deleted.length) return deleted
  }
}

/** The result has one element for each row, which is undefined if that no longer matches. */
async function deleteAtomically(
  session: Session,
  table: Table,
  found: readonly Row[],
  where: Conditions,
): Promise<(Applied | undefined)[]> {
  const ids: Where[] = [{ field: 'id', operator: 'in', value: found.map(({ id }) => id as string) }]
  for (let [rows, attempt] = [found, 1]; ; attempt++) {
    const writes = rows.map(
      (row): Write => ({ kind: 'change', table, row, where, change: remove, isSingle: false }),
    )
    try {
      const { committed } = await inTransaction(session, async inner => {
        await inner.storage.write(writes)
        await cascade(inner, table, rows)
        return inner.storage
      })
      return found.map((_, at) => committed.get(writes[at] as Write))
    } catch (error) {
      if (!(error instanceof TransactionConflict) || attempt === maxDeletionAttempts) throw error
      rows = (await take(session, table, ids)).filter(row => matches(row, where))
    }
  }
}

/** Better Auth leaves the rows of plugins to the database. */
export async function cascade(session: Session, table: Table, deleted: readonly Row[]): Promise<void> {
  if (deleted.length === 0) return
  for (const { model, column, target, onDelete, owners } of table.referencedBy) {
    const other = session.tables.get(model) as Table
    const values = deleted.map(row => row[target] as string)
    const value = owners === undefined ? values : await vacantIds(session, owners, values)
    const referring: Where[] = [{ field: column, operator: 'in', value }]
    if (onDelete === 'cascade') await deleteRows(session, other, referring, false)
    if (onDelete === 'set null')
      await changeRows(session, other, referring, assign({ [column]: null }), false)
  }
}

/** With serial IDs, a user and an organization can have the same ID, and an API key does not say whose it is. */
async function vacantIds(session: Session, models: readonly string[], ids: string[]): Promise<string[]> {
  const where: Where[] = [{ field: 'id', operator: 'in', value: ids }]
  const rows = await Promise.all(
    models.map(model => take(session, session.tables.get(model) as Table, where)),
  )
  const taken = new Set(rows.flat().map(({ id }) => id))
  return ids.filter(id => !taken.has(id)).map(String)
}

/** Better Auth recognizes a duplicate only by the codes of SQL drivers, in an error or its cause. This one is PostgreSQL's. */
export function rethrowForBetterAuth(error: unknown): never {
  if (error instanceof UniqueViolation || error instanceof RecordExists) error.cause = { code: '23505' }
  throw error
}

function isById([first, second]: Conditions): boolean {
  return first?.field === 'id' && (first.operator ?? 'eq') === 'eq' && second === undefined
}

export function assign(fields: Row): Change {
  return row => {
    if (fields.id !== undefined && fields.id !== row.id)
      throw usageError('the ID of a row is its key, and cannot be changed: create a new row instead')
    return { ...row, ...fields }
  }
}
