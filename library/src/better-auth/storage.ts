/** Reads and writes rows directly, outside the transactions of Better Auth. */
import { DefiniteError, IndefiniteError } from '@synod/cluster/client/errors.ts'
import type { App } from '../application/application.ts'
import { isStorageFull } from '../data/budget/storage-pause.ts'
import { isKey } from '../data/model/actors/keys.ts'
import { RecordExists } from '../data/model/actors/records.ts'
import type { Transaction } from '../data/model/transaction.ts'
import { type Conditions, matches } from './conditions.ts'
import { keyOf, type Row, type RowActor, Tombstone } from './rows.ts'
import { countEntries, type SearchOptions, search } from './search.ts'
import type { Table } from './tables.ts'

// It is not an `APIError`, because the response to one would include the cookies that the callback has set.
/** Another request has changed or deleted a row on which a write of Better Auth depends. No changes were applied, so the request can be repeated. */
export class TransactionConflict extends DefiniteError {
  static override readonly code: string = 'SYNOD_TRANSACTION_CONFLICT'
  override readonly name = 'TransactionConflict'
}

/** Returns the new row, or undefined to delete it. It can run several times. */
export type Change = (row: Row) => Row | undefined

export type Write =
  | { readonly kind: 'insert'; readonly table: Table; readonly row: Row }
  | {
      readonly kind: 'change'
      readonly table: Table
      /** As the search has found it. */
      readonly row: Row
      readonly where: Conditions
      readonly change: Change
      /** The caller acts on this one row, as after `consumeOne`, so its transaction must not commit without it. */
      readonly isSingle: boolean
    }

export interface Applied {
  readonly before: Row | undefined
  readonly after: Row | undefined
}

export interface Storage {
  search(table: Table, where: Conditions, options?: SearchOptions): AsyncGenerator<Row>
  /** Undefined if the rows must be counted by a search. */
  count(table: Table, where: Conditions): Promise<number> | undefined
  /** Called before the search for the rows that a write changes. */
  lock?(table: Table, where: Conditions): Promise<void>
  /** The result omits the writes whose rows no longer match. */
  write(writes: readonly Write[]): Promise<Applied[]>
}

/** This leaves room in a transaction for tombstones, and for the checks of unique indexes. */
export const maxWrites = 200

export function directStorage(app: App, maxScannedRows: number): Storage {
  return {
    search: (table, where, options) => search({ db: app, maxScannedRows }, table, where, options),
    count: (table, where) => countEntries(app, table, where),
    write: writes => inBatches(writes, batch => commitBatch(app, batch)),
  }
}

/** A bulk operation can exceed the limits of one transaction, and must still succeed. */
export async function inBatches<Item>(
  writes: readonly Item[],
  commit: (batch: readonly Item[]) => Promise<(Applied | undefined)[]>,
  maxSize: number = maxWrites,
): Promise<Applied[]> {
  const results: (Applied | undefined)[] = []
  while (results.length < writes.length) {
    // The last batch is a full one, so that the writes behind the bulk deletions commit together.
    const size = (writes.length - results.length) % maxSize || maxSize
    try {
      results.push(...(await commit(writes.slice(results.length, results.length + size))))
    } catch (cause) {
      if (results.length === 0) throw cause
      throw partlyApplied(
        `a batch failed after ${results.length} of ${writes.length} writes had been applied: repeat the request`,
        cause,
      )
    }
  }
  return results.filter(result => result !== undefined)
}

/** The cause alone would claim that no changes were applied. */
export function partlyApplied(message: string, cause: unknown): IndefiniteError {
  return Object.assign(new IndefiniteError(message), { cause })
}

/** Applies the writes in one transaction, which `check` can abort by throwing. */
export async function commitBatch(
  app: App,
  writes: readonly Write[],
  check?: (tx: Transaction, applied: readonly (Applied | undefined)[]) => Promise<void>,
): Promise<(Applied | undefined)[]> {
  const commit = (mayAddTombstones: boolean) =>
    app.transaction(async tx => {
      const applied = await applyAll(tx, writes, mayAddTombstones)
      await check?.(tx, applied)
      return applied
    })
  return commit(true).catch((error: unknown) => {
    // A full cluster rejects a tombstone like any new row, and must still let users free space.
    const mayDeleteParent = writes.some(
      ({ kind, table }) => kind === 'change' && table.referencedBy.length > 0,
    )
    if (mayDeleteParent && isStorageFull(error)) return commit(false)
    throw error
  })
}

async function applyAll(
  tx: Transaction,
  writes: readonly Write[],
  mayAddTombstones: boolean,
): Promise<(Applied | undefined)[]> {
  const refs = writes.map(({ table, row }) => tx.get(table.actor, keyOf(row.id)))
  // A client then reads the rows concurrently. The writes must run in order, because several may change one row.
  await Promise.all(refs.map(ref => ref.get()))
  const results: (Applied | undefined)[] = []
  for (const [at, ref] of refs.entries()) {
    const applied = outcomeOf(writes[at] as Write, await ref.get())
    if (applied !== undefined) await ref.put(applied.after)
    results.push(applied)
    const { table, row } = writes[at] as Write
    if (mayAddTombstones && applied && applied.after === undefined && table.referencedBy.length > 0)
      await tombstoneOf(tx, table.actor, row.id)?.mark()
  }
  await Promise.all(
    refs.map(async (ref, at) => {
      if (results[at]?.after)
        await requireParents(tx, writes[at] as Write, results[at].before, await ref.get())
    }),
  )
  return results
}

/** Undefined if the ID leaves no room in a key. */
function tombstoneOf(tx: Transaction, { type }: RowActor, id: unknown) {
  const key = `${keyOf(id)}/${type}`
  return isKey(key) ? tx.get(Tombstone, key) : undefined
}

/**
 * Rejects a new reference to a row that was deleted, because the cascade of that deletion may have ended. This is no foreign
 * key: a program may store a reference before its target, as other adapters allow.
 */
async function requireParents(tx: Transaction, { table }: Write, before?: Row, after?: Row): Promise<void> {
  for (const { column, actor } of table.parents) {
    const id = after?.[column] ?? null
    if (id === null || id === before?.[column] || !(await tombstoneOf(tx, actor, id)?.isMarked())) continue
    if ((await tx.get(actor, keyOf(id)).get()) !== undefined) continue
    throw new TransactionConflict(
      `the ${column} of a row of ${table.actor.type} refers to a row of ${actor.type} that has been deleted; no changes were applied`,
    )
  }
}

/** Undefined if the row no longer matches. */
export function outcomeOf(write: Write, before: Row | undefined): Applied | undefined {
  if (write.kind === 'change')
    return before && matches(before, write.where) ? { before, after: write.change(before) } : undefined
  if (before === undefined) return { before, after: write.row }
  throw duplicateId(write)
}

export function duplicateId({ table, row }: Write): RecordExists {
  return new RecordExists(`${table.actor.type} ${row.id} already exists; no changes were applied`)
}
