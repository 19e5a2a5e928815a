/**
 * The storage of one Better Auth transaction. It buffers the writes, and checks their conditions again at the commit.
 *
 * The callback hashes passwords, sets cookies and runs the application's hooks. So it cannot be a transaction body, which may
 * run again, has a deadline, and cannot call the application. Reads are not validated, as under read committed: Better Auth
 * guards its own writes.
 */
import { inspect } from 'node:util'
import { getOrCreate, usageError } from '@synod/runtime/protocol'
import type { Where } from 'better-auth'
import type { App } from '../application/application.ts'
import { RecordExists } from '../data/model/actors/records.ts'
import { UniqueViolation } from '../data/model/indexes/uniqueness.ts'
import type { Transaction } from '../data/model/transaction.ts'
import { storableCopy, valuesEqual } from '../data/model/values/value.ts'
import { type Conditions, matches } from './conditions.ts'
import type { Locks } from './locks.ts'
import { keyOf, type Row } from './rows.ts'
import type { SearchOptions } from './search.ts'
import {
  type Applied,
  commitBatch,
  duplicateId,
  inBatches,
  outcomeOf,
  type Storage,
  TransactionConflict,
  type Write,
} from './storage.ts'
import type { Table } from './tables.ts'

export class BufferedStorage implements Storage {
  /** The writes that the commit has applied. */
  readonly committed = new Map<Write, Applied>()
  readonly #app: App
  readonly #stored: Storage
  readonly #locks: Locks | undefined
  /** By the name of each lock, the function that releases it. */
  readonly #held = new Map<string, Promise<() => void>>()
  readonly #writes: Write[] = []
  /** The deletions of all matches, for rows that no earlier write has changed. */
  readonly #bulkDeletions = new Set<Write>()
  /** By actor type and ID. A deleted row is undefined. */
  readonly #changed = new Map<string, Map<unknown, Row | undefined>>()
  /** A referenced row is deleted among the other writes, so its cascades must not commit ahead of those. */
  #keepsOrder = false
  #isOpen = true

  constructor(app: App, stored: Storage, locks?: Locks) {
    this.#app = app
    this.#stored = stored
    this.#locks = locks
  }

  async run<Result>(callback: () => Promise<Result>): Promise<Result> {
    try {
      const result = await callback()
      this.#isOpen = false
      await this.#commit()
      return result
    } finally {
      this.#isOpen = false
      for (const lock of this.#held.values()) void lock.then(release => release())
    }
  }

  async *search(table: Table, where: Conditions, options?: SearchOptions): AsyncGenerator<Row> {
    this.#requireOpen()
    const changed = new Map(this.#changedIn(table))
    for (const row of changed.values()) if (row !== undefined && matches(row, where)) yield row
    for await (const row of this.#stored.search(table, where, options)) if (!changed.has(row.id)) yield row
  }

  count(table: Table, where: Conditions): Promise<number> | undefined {
    this.#requireOpen()
    return this.#changedIn(table).size === 0 ? this.#stored.count(table, where) : undefined
  }

  /** The equalities select the rows, and the other conditions are guards. */
  async lock({ actor }: Table, where: Conditions): Promise<void> {
    this.#requireOpen()
    const equalities = where.filter(({ operator = 'eq' }) => operator === 'eq')
    if (this.#locks === undefined || equalities.length === 0) return
    const selecting = equalities.filter(({ field }) => field === 'id')
    const parts = (selecting.length > 0 ? selecting : equalities).map(({ field, value }) => [field, value])
    const name = inspect([actor.type, ...parts])
    if (!this.#held.has(name)) this.#held.set(name, this.#locks.acquire(name))
    await this.#held.get(name)
  }

  /** The rows of referenced models that the commit has deleted, and has not created again. */
  *deletedParents(): Generator<{ table: Table; row: Row }> {
    for (const [{ table }, { before, after }] of this.committed)
      if (before && !after && table.referencedBy.length > 0 && !this.#changedIn(table).get(before.id))
        yield { table, row: before }
  }

  async write(writes: readonly Write[]): Promise<Applied[]> {
    const applied: Applied[] = []
    for (const write of writes) await this.#requireUnique(write)
    this.#requireOpen()
    for (const write of writes) {
      const changed = this.#changedIn(write.table)
      const { id } = write.row
      const stored = write.kind === 'change' ? write.row : undefined
      const outcome = outcomeOf(write, changed.has(id) ? changed.get(id) : stored)
      if (outcome === undefined) continue
      if (write.kind === 'change' && outcome.after === undefined) {
        if (!write.isSingle && !changed.has(id) && !this.#keepsOrder) this.#bulkDeletions.add(write)
        else this.#keepsOrder ||= write.table.referencedBy.length > 0
      }
      changed.set(id, storableCopy(outcome.after, `a row of ${write.table.actor.type}`))
      this.#writes.push(write)
      applied.push(outcome)
    }
    return applied
  }

  /** The commit checks this too, but Better Auth handles a duplicate only if the write itself fails. */
  async #requireUnique(write: Write): Promise<void> {
    const { table, row } = write
    const { before, after } = outcomeOf(write, write.kind === 'change' ? row : undefined) ?? {}
    if (after === undefined) return
    const indexes = [{ name: 'id', columns: ['id'] }, ...table.indexes.filter(({ isUnique }) => isUnique)]
    await Promise.all(
      indexes.map(async ({ name, columns }) => {
        if (columns.some(column => (after[column] ?? null) === null)) return
        if (columns.every(column => valuesEqual(before?.[column], after[column]))) return
        const where = columns.map(field => ({ field, value: after[field] as Where['value'] }))
        await this.lock(table, where)
        const { done } = await this.search(table, where, { wanted: 1 }).next()
        if (done) return
        throw name === 'id' ? duplicateId(write) : new UniqueViolation(table.actor.type, name, keyOf(row.id))
      }),
    )
  }

  async #commit(): Promise<void> {
    const writes = [...this.#bulkDeletions, ...this.#writes.filter(write => !this.#bulkDeletions.has(write))]
    await inBatches(writes, async batch => {
      const results = await commitBatch(this.#app, batch, async (tx, applied) => {
        for (const [at, write] of batch.entries())
          if (isLost(write, applied[at]) || (await survives(tx, write, applied[at]))) throw conflict()
      }).catch((error: unknown) => {
        // The callback has found these values free, so another request has taken them since.
        throw error instanceof UniqueViolation || error instanceof RecordExists ? conflict() : error
      })
      for (const [at, applied] of results.entries())
        if (applied) this.committed.set(batch[at] as Write, applied)
      return results
    })
  }

  #changedIn({ actor: { type } }: Table): Map<unknown, Row | undefined> {
    return getOrCreate(this.#changed, type, () => new Map<unknown, Row | undefined>())
  }

  #requireOpen(): void {
    if (!this.#isOpen) throw usageError('this transaction has ended: await everything in its callback')
  }
}

/** Whether another request has taken the one row on which the callback has acted. It may have been replaced under its ID. */
function isLost(write: Write, applied: Applied | undefined): boolean {
  if (write.kind !== 'change' || !write.isSingle) return false
  return applied === undefined || (applied.after === undefined && !valuesEqual(applied.before, write.row))
}

/** Whether a referenced row has stopped matching its deletion. The cascades would then remove the data of a row that stays. */
async function survives(tx: Transaction, write: Write, applied: Applied | undefined): Promise<boolean> {
  const { table, row } = write
  if (applied !== undefined || write.kind !== 'change' || table.referencedBy.length === 0) return false
  return write.change(row) === undefined && (await tx.get(table.actor, keyOf(row.id)).get()) !== undefined
}

function conflict(): TransactionConflict {
  return new TransactionConflict(
    'another request has changed a row, or taken a unique value, that this transaction writes; no changes were applied, so repeat the request',
  )
}
