/**
 * Implements the database operations of Better Auth. Its adapter factory maps names, defaults and joins.
 *
 * tables.ts derives the actors, search.ts finds rows, and storage.ts changes them. buffered-storage.ts is the storage of a
 * transaction, and database.ts adds conditions and cascades to either storage.
 */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { printWarning } from '@synod/cluster/config/warnings.ts'
import { usageError } from '@synod/runtime/protocol'
import type { BetterAuthOptions } from 'better-auth'
import {
  type CustomAdapter,
  createAdapterFactory,
  type DBAdapter,
  type DBAdapterInstance,
} from 'better-auth/adapters'
import type { App, Application } from '../application/application.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import { RecordExists } from '../data/model/actors/records.ts'
import { UniqueViolation } from '../data/model/indexes/uniqueness.ts'
import { copyValue } from '../data/model/values/value.ts'
import { messageOf } from '../runs/journal/errors.ts'
import { BufferedStorage } from './buffered-storage.ts'
import { converted } from './column-types.ts'
import { ascending, type Conditions } from './conditions.ts'
import {
  assign,
  cascade,
  changeRows,
  completed,
  deleteRows,
  inTransaction,
  rethrowForBetterAuth,
  type Session,
  take,
  withGeneratedDefaults,
} from './database.ts'
import { Locks } from './locks.ts'
import { keyOf, type Row, Sequence, Tombstone } from './rows.ts'
import { orderingIndex } from './search.ts'
import { resolvingSignUpRace } from './sign-up.ts'
import { type Change, directStorage } from './storage.ts'
import { hasSerialIds, type Table, tablesOf } from './tables.ts'

/**
 * Returns the actor types for the models of Better Auth and its plugins. Add them to `actors` of `join`, `connect` or
 * `simulate`, and pass the same options to `betterAuth`.
 */
export function authActors(options: BetterAuthOptions = {}): Actor[] {
  const tables = tablesOf(options)
  const isSerial = hasSerialIds(options)
  for (const table of tables.values()) {
    if (table.referencedBy.length === 0) continue
    // `erase` deletes the row whose key is the tenant. Those that refer to it have other keys.
    const eraseDependents = async (app: App, tenant: string): Promise<void> => {
      const id = isSerial ? Number(tenant) : tenant
      if (keyOf(id) !== tenant || (await app.exists(table.actor, tenant))) return
      await cascade({ app, tables, storage: directStorage(app, Number.POSITIVE_INFINITY) }, table, [{ id }])
    }
    Object.assign(table.actor, { eraseDependents })
  }
  return [...Array.from(tables.values(), ({ actor }) => actor), Tombstone, ...(isSerial ? [Sequence] : [])]
}

/** The options of `synodAdapter`. */
export interface SynodAdapterOptions {
  /** The number of rows that one search may read, apart from the matches of a list. Beyond it, the operation throws a `RangeError`. Default: 100,000. */
  readonly maxScannedRows?: number | undefined
}

/**
 * Returns the `database` option of Better Auth. The application must have the actor types from `authActors`.
 *
 * @example
 * const options = { emailAndPassword: { enabled: true } }
 * const app = await join({ actors: authActors(options), data: 'data' })
 * const auth = betterAuth({ ...options, database: synodAdapter(app) })
 */
export function synodAdapter(app: App, options: SynodAdapterOptions = {}): DBAdapterInstance {
  if (typeof app?.transaction !== 'function')
    throw usageError('synodAdapter needs the application: pass the awaited result of join or connect')
  checkDefinition('synodAdapter', options, { maxScannedRows: is.count })
  const { maxScannedRows = 100_000 } = options
  const locks = new Locks()

  return authOptions => {
    const newId = async ({ actor }: Table): Promise<string | number> =>
      hasSerialIds(authOptions) ? app.get(Sequence, actor.type).next() : crypto.randomUUID()
    const adapterOn = (session: Session): DBAdapter =>
      createAdapterFactory({
        config: {
          adapterId: 'synod',
          adapterName: 'Synod',
          customTransformInput: ({ data, fieldAttributes }) => converted(fieldAttributes, data),
          async transaction(callback) {
            let isCommitting = false
            const body = async (inner: Session) => {
              const result = await callback(adapterOn(inner))
              isCommitting = true
              return result
            }
            const run = () => {
              isCommitting = false
              return inTransaction(session, body, locks)
            }
            return resolvingSignUpRace(adapter, run).catch((error: unknown) => {
              if (isCommitting) report(app, 'the commit of a transaction', error)
              throw error
            })
          },
        },
        adapter: ({ getFieldName }) => reporting(app, operations(session, newId, getFieldName)),
      })(authOptions)
    const storage = directStorage(app, maxScannedRows)
    const adapter = adapterOn({ app, tables: tablesOf(authOptions), storage })
    return adapter
  }
}

/** Better Auth discards some errors. Its list of users, for example, is then empty. */
function report(app: App, operation: string, error: unknown): void {
  const [code, message] = ['SYNOD_AUTH_FAILED', `Better Auth: ${operation} failed: ${messageOf(error)}`]
  // The application of a simulation stands for several processes, and has no log.
  const { wiring } = app as Partial<Application>
  if (wiring === undefined) printWarning(code, message)
  else wiring.log('warn', message, { code })
}

function reporting(app: App, adapter: CustomAdapter): CustomAdapter {
  const wrap =
    (name: string, operation: (query: { model: string }) => Promise<unknown>): typeof operation =>
    query =>
      operation(query).catch((error: unknown) => {
        // A duplicate is an expected result, which Better Auth handles.
        if (!(error instanceof UniqueViolation || error instanceof RecordExists))
          report(app, `${name} of ${query.model}`, error)
        throw error
      })
  return Object.fromEntries(
    Object.entries(adapter).map(([name, operation]) => [name, wrap(name, operation)]),
  ) as never
}

/** A sorted list drops its surplus rows whenever it has collected this many. */
const maxSurplusRows = 1_000

function operations(
  session: Session,
  newId: (table: Table) => Promise<string | number>,
  getFieldName: (field: { model: string; field: string }) => string,
): CustomAdapter {
  const { storage, tables } = session
  // The factory has rejected unknown models.
  const tableOf = (model: string): Table => tables.get(model) as Table

  function change(model: string, where: Conditions, next: Change, isSingle: boolean) {
    return changeRows(session, tableOf(model), where, next, isSingle)
  }

  /** A column that was never set and has no default is null, as in SQL. */
  function output(model: string, stored: Row | undefined, selected?: readonly string[]): never {
    const table = tableOf(model)
    // Only a row that has been deleted can still lack one.
    const row = stored && withGeneratedDefaults(table, stored)
    const columns = selected ?? ['id', ...table.columns]
    const result = row && Object.fromEntries(columns.map(column => [column, copyValue(row[column] ?? null)]))
    return (result ?? null) as never
  }

  return {
    async create({ model, data }) {
      const table = tableOf(model)
      const row = withGeneratedDefaults(table, { ...data, id: data.id ?? (await newId(table)) })
      await storage.write([{ kind: 'insert', table, row }]).catch(rethrowForBetterAuth)
      return output(model, row)
    },
    async findOne({ model, where }) {
      const table = tableOf(model)
      return output(model, (await completed(session, table, await take(session, table, where, 1)))[0])
    },
    async findMany({ model, modelKey = model, where = [], limit, offset = 0, sortBy, select }) {
      const columnOf = (field: string): string => getFieldName({ model: modelKey, field })
      const sort = sortBy && { column: columnOf(sortBy.field), reverse: sortBy.direction === 'desc' }
      const rows = await firstRows(session, tableOf(model), where, offset + limit, sort)
      const selected = select?.length ? select.map(columnOf) : undefined
      const page = await completed(session, tableOf(model), rows.slice(offset, offset + limit))
      return page.map(row => output(model, row, selected))
    },
    count: async ({ model, where = [] }) =>
      storage.count(tableOf(model), where) ?? (await take(session, tableOf(model), where)).length,
    update: async ({ model, where, update }) =>
      output(model, (await change(model, where, assign(update as Row), true))[0]?.after),
    updateMany: async ({ model, where, update }) =>
      (await change(model, where, assign(update), false)).length,
    async incrementOne({ model, where, increment, set }) {
      const add: Change = row => {
        const sums = Object.entries(increment).map(([column, by]) => [column, Number(row[column] ?? 0) + by])
        return assign({ ...Object.fromEntries(sums), ...set })(row)
      }
      return output(model, (await change(model, where, add, true))[0]?.after)
    },
    async delete({ model, where }) {
      // The SQL adapters delete every match, and Better Auth relies on that for verifications.
      if (where.length > 0) await deleteRows(session, tableOf(model), where, false)
    },
    deleteMany: async ({ model, where }) => (await deleteRows(session, tableOf(model), where, false)).length,
    consumeOne: async ({ model, where }) =>
      output(model, (await deleteRows(session, tableOf(model), where, true))[0]),
  }
}

/** At least the first `wanted` matches, if there are as many. */
async function firstRows(
  { storage }: Session,
  table: Table,
  where: Conditions,
  wanted: number,
  sort: { readonly column: string; readonly reverse: boolean } | undefined,
): Promise<Row[]> {
  const rows: Row[] = []
  if (!(wanted > 0)) return rows
  // The writes of a transaction are in no index yet.
  const index = sort && !(storage instanceof BufferedStorage) && orderingIndex(table, where, sort.column)
  if (sort === undefined || index) {
    const order = index ? { index, reverse: sort.reverse } : undefined
    for await (const row of storage.search(table, where, { wanted, isPaged: true, order }))
      if (rows.push(row) >= wanted) break
    return rows
  }
  const { column, reverse } = sort
  const compare = (a: Row, b: Row): number => (reverse ? -1 : 1) * ascending(a[column], b[column])
  for await (const row of storage.search(table, where, { isPaged: true }))
    if (rows.push(row) >= 2 * wanted + maxSurplusRows) rows.sort(compare).splice(Math.ceil(wanted))
  return rows.sort(compare)
}
