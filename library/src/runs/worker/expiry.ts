/** Deletes expired runs in bulk. A call of each journal's timer would cost almost as much as the job itself. */
import { heapSizeOf, type Operation } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { smallRowBytes } from '../../data/budget/heap-allowance.ts'
import type { Group } from '../../data/groups/groups.ts'
import type { PeriodSettings } from '../../data/idempotency/model/periods.ts'
import type { Period } from '../../data/idempotency/model/records.ts'
import { keyspace } from '../../data/model/actors/keys.ts'
import { type Row, treeIn } from '../../data/model/actors/row.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Store } from '../../data/store/store.ts'
import { overdueMs } from '../../data/timers/model/timers.ts'
import { missingRetentionMs } from '../../upgrade/retention.ts'
import { isSettled } from '../jobs/model/chunk-transitions.ts'
import { chunkArgsRow, chunkIn, chunkKeyIn } from '../jobs/model/chunks.ts'
import { isDeletable } from '../journal/journal.ts'
import { currentJournalIn, timerNames } from '../journal/journal-format.ts'
import { periodOfRun } from '../journal/retention.ts'
import { periodOf, shortJournalIn, stages } from '../journal/short-journal.ts'

/** The rows of a batch count as firing timers, so it must leave room for others (WT10). */
const batchLimits = { rows: 64, delayMs: 50 } as const

interface Batch {
  readonly operations: Operation[]
  readonly isDeleted: Promise<boolean>
  send(): void
}

export class RunExpiry {
  readonly #group: Group
  readonly #store: Store
  readonly #settings: PeriodSettings
  readonly #caller: () => Promise<Caller>
  #batch: Batch | undefined

  constructor(group: Group, store: Store, settings: PeriodSettings, caller: () => Promise<Caller>) {
    this.#group = group
    this.#store = store
    this.#settings = settings
    this.#caller = caller
  }

  /**
   * Undefined unless the row is a small expired run without collections, or a chunk of which nothing else is left. Resolves to false
   * if its timer must fire after all.
   */
  delete(key: string): Promise<boolean> | undefined {
    const { changeStream, now } = this.#group
    const { row, version = 0 } = changeStream.stored(key) ?? {}
    if (row === undefined || !(overdueMs(row, timerNames.expire, now()) >= 0)) return undefined
    const [chunkKey, chunk] = [chunkKeyIn(key), chunkIn(row)]
    if (!(chunkKey !== undefined && chunk !== undefined ? isSettled(chunk) : this.#isDeletable(key, row)))
      return undefined
    this.#batch ??= this.#open()
    const batch = this.#batch
    if (chunkKey !== undefined) batch.operations.push({ op: 'delete', keyspace, key: chunkArgsRow(chunkKey) })
    if (batch.operations.push({ op: 'delete', keyspace, key, version }) >= batchLimits.rows) batch.send()
    return batch.isDeleted.then(isDeleted => isDeleted || changeStream.stored(key)?.version !== version)
  }

  #isDeletable(key: string, row: Row): boolean {
    if (!this.#group.journals.isJournal(key, row) || row.collections !== undefined) return false
    const period = periodIfDeletable(row)
    if (period === undefined || missingRetentionMs(treeIn(row), period, this.#settings) > 0) return false
    // Large rows fire a few at a time, so each would wait for the whole delay.
    return heapSizeOf(row) <= smallRowBytes
  }

  #open(): Batch {
    const { promise: isDeleted, resolve } = Promise.withResolvers<boolean>()
    const operations: Operation[] = []
    const send = (): void => {
      cancel()
      this.#batch = undefined
      resolve(this.#commit(operations))
    }
    const cancel = this.#store.environment.schedule(batchLimits.delayMs, send)
    return { operations, isDeleted, send }
  }

  async #commit(operations: readonly Operation[]): Promise<boolean> {
    try {
      await this.#store.commitAlone(operations, await this.#caller(), false)
      return true
    } catch (error) {
      // One of the runs was restarted, or a transaction that read it has deleted it.
      if (error instanceof Refused) return false
      throw error
    }
  }
}

function periodIfDeletable(row: Row): Period | undefined {
  const short = shortJournalIn(treeIn(row))
  if (short?.stage === stages.completed) return periodOf(short)
  const journal = currentJournalIn(row)
  return journal && isDeletable(journal) ? periodOfRun(journal) : undefined
}
