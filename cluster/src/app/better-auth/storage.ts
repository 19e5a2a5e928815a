/** Reads and writes rows directly, outside the transactions of Better Auth. */
import { IndefiniteError } from '../../client/errors.ts'
import type { ExtendedApplication } from '../application/application.ts'
import { RecordExists } from '../model/actors/records.ts'
import type { Transaction } from '../model/transaction.ts'
import { type Conditions, matches } from './conditions.ts'
import { keyOf, type Row } from './rows.ts'
import { search } from './search.ts'
import type { Table } from './tables.ts'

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
  search(table: Table, where: Conditions): AsyncGenerator<Row>
  /** Undefined if the rows must be counted by a search. */
  size(table: Table): Promise<number> | undefined
  /** The result omits the writes whose rows no longer match. */
  write(writes: readonly Write[]): Promise<Applied[]>
}

/** [BA7] This leaves room in a transaction for the checks of reads and of unique indexes. */
export const maxWrites = 200

export function directStorage(app: ExtendedApplication, maxScannedRows: number): Storage {
  return {
    search: (table, where) => search({ maxScannedRows, read: query => query(app) }, table, where),
    size: ({ actor }) => app.count(actor),
    write: writes => inBatches(writes, batch => app.transaction(tx => applyAll(tx, batch))),
  }
}

/** [BA7] A bulk operation can exceed the limits of one transaction, and must still succeed. */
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

export async function applyAll(tx: Transaction, writes: readonly Write[]): Promise<(Applied | undefined)[]> {
  const refs = writes.map(({ table, row }) => tx.get(table.actor, keyOf(row.id)))
  // A client then reads the rows concurrently. The writes must run in order, because several may change one row.
  await Promise.all(refs.map(ref => ref.get()))
  const results: (Applied | undefined)[] = []
  for (const [at, ref] of refs.entries()) {
    const applied = outcomeOf(writes[at] as Write, await ref.get())
    if (applied !== undefined) await ref.put(applied.after)
    results.push(applied)
  }
  return results
}

/** [BA4] Undefined if the row no longer matches. */
export function outcomeOf(write: Write, before: Row | undefined): Applied | undefined {
  if (write.kind === 'change')
    return before && matches(before, write.where) ? { before, after: write.change(before) } : undefined
  if (before === undefined) return { before, after: write.row }
  throw duplicateId(write)
}

export function duplicateId({ table, row }: Write): RecordExists {
  return new RecordExists(`${table.actor.type} ${row.id} already exists; no changes were applied`)
}
