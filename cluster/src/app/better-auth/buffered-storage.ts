/** [BA5 to BA7] The storage of one Better Auth transaction. It buffers the writes, and validates the reads at the commit. */
import { usageError } from '@synod/runtime/protocol'
import type { Where } from 'better-auth'
import { DefiniteError } from '../../client/errors.ts'
import type { ExtendedApplication } from '../application/application.ts'
import { UniqueViolation } from '../model/indexes/uniqueness.ts'
import type { Transaction } from '../model/transaction.ts'
import { storableCopy, valuesEqual } from '../model/values/value.ts'
import { type Conditions, matches } from './conditions.ts'
import { keyOf, type Row } from './rows.ts'
import { type Page, type PageQuery, search } from './search.ts'
import {
  type Applied,
  applyAll,
  duplicateId,
  inBatches,
  maxWrites,
  outcomeOf,
  type Storage,
  type Write,
} from './storage.ts'
import type { Table } from './tables.ts'

/** Another request has changed what a transaction of Better Auth has read. No changes were applied, so the request can be repeated. */
export class TransactionConflict extends DefiniteError {
  static override readonly code: string = 'SYNOD_TRANSACTION_CONFLICT'
  override readonly name = 'TransactionConflict'
}

/** Each row counts, and so does an empty page. */
const maxValidatedReads = 400

export class BufferedStorage implements Storage {
  /** The writes that the commit has applied. */
  readonly committed = new Map<Write, Applied>()
  readonly #app: ExtendedApplication
  readonly #maxScannedRows: number
  readonly #reads: { readonly table: Table; readonly query: PageQuery; readonly page: Page }[] = []
  readonly #writes: Write[] = []
  /** The deletions of all matches, for rows that no earlier write has changed. */
  readonly #bulkDeletions = new Set<Write>()
  /** By actor type and ID. A deleted row is undefined. */
  readonly #changed = new Map<string, Map<unknown, Row | undefined>>()
  /** [BA9] A referenced row is deleted among the other writes, so its cascades must not commit ahead of those. */
  #keepsOrder = false
  #readCount = 0
  #isOpen = true

  constructor(app: ExtendedApplication, maxScannedRows: number) {
    this.#app = app
    this.#maxScannedRows = maxScannedRows
  }

  async run<Result>(callback: () => Promise<Result>): Promise<Result> {
    let result: Result
    try {
      result = await callback()
    } finally {
      this.#isOpen = false
    }
    await this.#commit()
    return result
  }

  async *search(table: Table, where: Conditions): AsyncGenerator<Row> {
    this.#requireOpen()
    const changed = new Map(this.#changedIn(table))
    const ports = {
      maxScannedRows: this.#maxScannedRows,
      read: (query: PageQuery) => this.#read(table, query),
    }
    for (const row of changed.values()) if (row !== undefined && matches(row, where)) yield row
    for await (const row of search(ports, table, where)) if (!changed.has(row.id)) yield row
  }

  size(): undefined {
    return undefined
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
        const { done } = await this.search(table, where).next()
        if (done) return
        throw name === 'id' ? duplicateId(write) : new UniqueViolation(table.actor.type, name, keyOf(row.id))
      }),
    )
  }

  async #read(table: Table, query: PageQuery): Promise<Page> {
    const page = await query(this.#app)
    this.#readCount += Math.max(page.rows.length, 1)
    if (this.#readCount <= maxValidatedReads) this.#reads.push({ table, query, page })
    return page
  }

  async #commit(): Promise<void> {
    const isSmall = this.#readCount <= maxValidatedReads && this.#writes.length <= maxWrites
    const bulk = [...this.#bulkDeletions]
    // [BA6] Otherwise a session could prevent its own revocation by changing.
    const reads = isSmall ? this.#reads.filter(({ table }) => !bulk.some(write => write.table === table)) : []
    const writes = [...bulk, ...this.#writes.filter(write => !this.#bulkDeletions.has(write))]
    await inBatches(writes, async batch => {
      const results = await this.#app.transaction(async tx => {
        const pages = await Promise.all(reads.map(({ query }) => query(tx)))
        if (reads.some(({ page }, at) => !valuesEqual(page.rows, pages[at]?.rows))) throw conflict()
        const applied = await applyAll(tx, batch)
        for (const [at, write] of batch.entries())
          if (isLost(write, applied[at]) || (await survives(tx, write, applied[at]))) throw conflict()
        return applied
      })
      for (const [at, applied] of results.entries())
        if (applied) this.committed.set(batch[at] as Write, applied)
      return results
    })
  }

  #changedIn({ actor: { type } }: Table): Map<unknown, Row | undefined> {
    const changed = this.#changed.get(type) ?? new Map<unknown, Row | undefined>()
    this.#changed.set(type, changed)
    return changed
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

/** [BA9] Whether a referenced row has stopped matching its deletion. The cascades would then remove the data of a row that stays. */
async function survives(tx: Transaction, write: Write, applied: Applied | undefined): Promise<boolean> {
  const { table, row } = write
  if (applied !== undefined || write.kind !== 'change' || table.referencedBy.length === 0) return false
  return write.change(row) === undefined && (await tx.get(table.actor, keyOf(row.id)).get()) !== undefined
}

function conflict(): TransactionConflict {
  return new TransactionConflict(
    'another request has changed the rows that this transaction has read; no changes were applied, so repeat the request',
  )
}
