/** Implements the database operations of Better Auth. Its adapter factory maps names, defaults and joins. */
import { usageError } from '@synod/runtime/protocol'
import type { Where } from 'better-auth'
import {
  type CustomAdapter,
  createAdapterFactory,
  type DBAdapter,
  type DBAdapterInstance,
} from 'better-auth/adapters'
import type { App, ExtendedApplication } from '../application/application.ts'
import { RecordExists } from '../model/actors/records.ts'
import { UniqueViolation } from '../model/indexes/uniqueness.ts'
import { requireKnownOptions } from '../model/queues/definition.ts'
import { copyValue } from '../model/values/value.ts'
import { BufferedStorage, TransactionConflict } from './buffered-storage.ts'
import { ascending, type Conditions, matches } from './conditions.ts'
import { type Row, Sequence } from './rows.ts'
import {
  type Applied,
  type Change,
  directStorage,
  inBatches,
  partlyApplied,
  type Storage,
  type Write,
} from './storage.ts'
import { hasSerialIds, type Table, tablesOf } from './tables.ts'

/** The options of `synodAdapter`. */
export interface SynodAdapterOptions {
  /** The number of rows that one search may read. Beyond it, the operation throws a `RangeError`. Default: 100,000. */
  readonly maxScannedRows?: number | undefined
}

/**
 * Returns the `database` option of Better Auth. The application must have the actor types from `authActors`, and cluster version 6.
 *
 * @example
 * const options = { emailAndPassword: { enabled: true } }
 * const app = await join({ actors: authActors(options), data: 'data' })
 * const auth = betterAuth({ ...options, database: synodAdapter(app) })
 */
export function synodAdapter(app: App, options: SynodAdapterOptions = {}): DBAdapterInstance {
  if (typeof app?.transaction !== 'function')
    throw usageError('synodAdapter needs the application: pass the awaited result of join or connect')
  requireKnownOptions('synodAdapter', options, ['maxScannedRows'])
  const { maxScannedRows = 100_000 } = options
  if (!Number.isSafeInteger(maxScannedRows) || maxScannedRows < 1)
    throw usageError(`maxScannedRows is ${maxScannedRows}: use a positive integer`)
  const extended = app as ExtendedApplication

  return authOptions => {
    const tables = tablesOf(authOptions)
    const newId = async ({ actor }: Table): Promise<string | number> =>
      hasSerialIds(authOptions) ? app.get(Sequence, actor.type).next() : crypto.randomUUID()
    const newBuffer = (): BufferedStorage => new BufferedStorage(extended, maxScannedRows)
    const adapterOn = (storage: Storage): DBAdapter =>
      createAdapterFactory({
        config: {
          adapterId: 'synod',
          adapterName: 'Synod',
          // Filters of the admin plugin have dates as strings.
          customTransformInput: ({ data, fieldAttributes: { type } }) =>
            type === 'date' && ['string', 'number'].includes(typeof data) ? new Date(data) : data,
          transaction(callback) {
            // A nested transaction is part of the enclosing one.
            if (storage instanceof BufferedStorage) return callback(adapterOn(storage))
            const buffered = newBuffer()
            return buffered.run(() => callback(adapterOn(buffered)))
          },
        },
        adapter: ({ getFieldName }) => operations({ storage, tables, newId, newBuffer, getFieldName }),
      })(authOptions)
    return adapterOn(directStorage(extended, maxScannedRows))
  }
}

interface OperationPorts {
  readonly storage: Storage
  readonly tables: ReadonlyMap<string, Table>
  newId(table: Table): Promise<string | number>
  newBuffer(): BufferedStorage
  getFieldName(field: { model: string; field: string }): string
}

/** A deletion has a conflict if one of its rows stops matching, or if a row whose reference it clears changes. */
const maxDeletionAttempts = 5
/** With their usual dependents, this many rows fit into one transaction. */
const rowsPerDeletion = 10

function operations({ storage, tables, newId, newBuffer, getFieldName }: OperationPorts): CustomAdapter {
  // The factory has rejected unknown models.
  const tableOf = (model: string): Table => tables.get(model) as Table

  async function take(
    model: string,
    where: Conditions,
    limit = Number.POSITIVE_INFINITY,
    from = storage,
  ): Promise<Row[]> {
    const rows: Row[] = []
    if (limit <= 0) return rows
    for await (const row of from.search(tableOf(model), where)) if (rows.push(row) >= limit) break
    return rows
  }

  async function changeRows(
    model: string,
    where: Conditions,
    change: Change,
    isSingle: boolean,
    target = storage,
  ): Promise<Applied[]> {
    const table = tableOf(model)
    for (;;) {
      const rows = await take(model, where, isSingle ? 1 : undefined, target)
      const applied = await target
        .write(rows.map(row => ({ kind: 'change', table, row, where, change, isSingle })))
        .catch(rethrowForBetterAuth)
      // [BA4] If a concurrent call has changed the row that was found, another one may still match.
      if (!isSingle || rows.length === applied.length) return applied
    }
  }

  /** [BA9] Without a transaction, a crash would leave rows that refer to a deleted one. */
  async function deleteRows(model: string, where: Conditions, isSingle: boolean): Promise<Row[]> {
    const hasOwnCommit = !(storage instanceof BufferedStorage) && tableOf(model).referencedBy.length > 0
    const deleted = await (hasOwnCommit
      ? deleteInBatches(model, where, isSingle)
      : deleteIn(storage, model, where, isSingle))
    // An earlier deletion of this row may have failed between its batches.
    if (deleted.length === 0 && isById(where)) await cascade(storage, model, [{ id: where[0]?.value }])
    return deleted
  }

  async function deleteInBatches(model: string, where: Conditions, isSingle: boolean): Promise<Row[]> {
    for (;;) {
      const rows = await take(model, where, isSingle ? 1 : undefined)
      const deleted = await inBatches(rows, batch => deleteAtomically(model, batch, where), rowsPerDeletion)
      if (!isSingle || rows.length === deleted.length) return deleted.map(({ before }) => before as Row)
    }
  }

  /** The result has one element for each row, which is undefined if that no longer matches. */
  async function deleteAtomically(
    model: string,
    found: readonly Row[],
    where: Conditions,
  ): Promise<(Applied | undefined)[]> {
    const table = tableOf(model)
    const ids: Where[] = [{ field: 'id', operator: 'in', value: found.map(({ id }) => id as string) }]
    for (let [rows, attempt] = [found, 1]; ; attempt++) {
      const buffer = newBuffer()
      const writes = rows.map(
        (row): Write => ({ kind: 'change', table, row, where, change: () => undefined, isSingle: false }),
      )
      try {
        await buffer.run(() => buffer.write(writes).then(() => cascade(buffer, model, rows)))
      } catch (error) {
        if (!(error instanceof TransactionConflict) || attempt === maxDeletionAttempts) throw error
        rows = (await take(model, ids)).filter(row => matches(row, where))
        continue
      }
      const results = writes.map(write => buffer.committed.get(write))
      // The commit does not detect the references that were added since the search (BA6).
      await cascade(
        storage,
        model,
        results.flatMap(result => (result ? [result.before as Row] : [])),
      ).catch((cause: unknown) => {
        throw partlyApplied('rows were deleted, but others may still refer to them', cause)
      })
      return found.map((_, at) => results[at])
    }
  }

  async function deleteIn(
    target: Storage,
    model: string,
    where: Conditions,
    isSingle: boolean,
  ): Promise<Row[]> {
    const applied = await changeRows(model, where, () => undefined, isSingle, target)
    const deleted = applied.map(({ before }) => before as Row)
    await cascade(target, model, deleted)
    return deleted
  }

  /** Better Auth leaves the rows of plugins to the database. */
  async function cascade(target: Storage, model: string, deleted: readonly Row[]): Promise<void> {
    if (deleted.length === 0) return
    for (const { model: other, column, target: key, onDelete } of tableOf(model).referencedBy) {
      const referring: Where[] = [
        { field: column, operator: 'in', value: deleted.map(row => row[key] as string) },
      ]
      if (onDelete === 'cascade') await deleteIn(target, other, referring, false)
      if (onDelete === 'set null')
        await changeRows(other, referring, assign({ [column]: null }), false, target)
    }
  }

  /** A column that was never set is null, as in SQL. */
  function output(model: string, row: Row | undefined, selected?: readonly string[]): never {
    const columns = selected ?? ['id', ...tableOf(model).columns]
    const result = row && Object.fromEntries(columns.map(column => [column, copyValue(row[column] ?? null)]))
    return (result ?? null) as never
  }

  return {
    async create({ model, data }) {
      const table = tableOf(model)
      const row = { ...data, id: data.id ?? (await newId(table)) }
      await storage.write([{ kind: 'insert', table, row }]).catch(rethrowForBetterAuth)
      return output(model, row)
    },
    findOne: async ({ model, where }) => output(model, (await take(model, where, 1))[0]),
    async findMany({ model, modelKey = model, where = [], limit, offset = 0, sortBy, select }) {
      const columnOf = (field: string): string => getFieldName({ model: modelKey, field })
      const rows = await take(model, where, sortBy === undefined ? offset + limit : undefined)
      if (sortBy !== undefined) {
        const [column, sign] = [columnOf(sortBy.field), sortBy.direction === 'desc' ? -1 : 1]
        rows.sort((a, b) => sign * ascending(a[column], b[column]))
      }
      const selected = select?.length ? select.map(columnOf) : undefined
      return rows.slice(offset, offset + limit).map(row => output(model, row, selected))
    },
    count: async ({ model, where = [] }) =>
      (where.length === 0 ? storage.size(tableOf(model)) : undefined) ?? (await take(model, where)).length,
    update: async ({ model, where, update }) =>
      output(model, (await changeRows(model, where, assign(update as Row), true))[0]?.after),
    updateMany: async ({ model, where, update }) =>
      (await changeRows(model, where, assign(update), false)).length,
    async incrementOne({ model, where, increment, set }) {
      const change: Change = row => {
        const sums = Object.entries(increment).map(([column, by]) => [column, Number(row[column] ?? 0) + by])
        return assign({ ...Object.fromEntries(sums), ...set })(row)
      }
      return output(model, (await changeRows(model, where, change, true))[0]?.after)
    },
    async delete({ model, where }) {
      // The SQL adapters delete every match, and Better Auth relies on that for verifications.
      if (where.length > 0) await deleteRows(model, where, false)
    },
    deleteMany: async ({ model, where }) => (await deleteRows(model, where, false)).length,
    consumeOne: async ({ model, where }) => output(model, (await deleteRows(model, where, true))[0]),
  }
}

/** Better Auth recognizes a duplicate only by the codes of SQL drivers, in an error or its cause. This one is PostgreSQL's. */
function rethrowForBetterAuth(error: unknown): never {
  if (error instanceof UniqueViolation || error instanceof RecordExists) error.cause = { code: '23505' }
  throw error
}

function isById([first, second]: Conditions): boolean {
  return first?.field === 'id' && (first.operator ?? 'eq') === 'eq' && second === undefined
}

function assign(fields: Row): Change {
  return row => {
    if (fields.id !== undefined && fields.id !== row.id)
      throw usageError('the ID of a row is its key, and cannot be changed: create a new row instead')
    return { ...row, ...fields }
  }
}
