/** The record of the transactions that the calls of a run have committed (../worker/SPEC.md, SG50 to SG53). Pure. */
import { hash } from 'node:crypto'
import type { Json } from '@synod/runtime/protocol'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import type { Advance } from '../workflows/model/state.ts'
import type { Fence } from './events.ts'
import { allSteps, isTerminal, type Journal } from './journal.ts'

export interface RecordedTransaction {
  /** The step whose call has committed it. */
  readonly step: string
  /** Unique within the run. */
  readonly id: string
  readonly result?: Json | undefined
  /** The result of `once` did not fit, so an ordinary idempotency record has it. */
  readonly hasExternalResult?: true
}

export const transactionRecordLimits = {
  /** Every commit of the run rewrites all of its records. */
  bytes: 64 << 10,
  /** `once` stores no results beyond this total, which leaves space for records without one. */
  onceResultBytes: 48 << 10,
}

export function findTransaction({ transactions }: Journal, id: string): RecordedTransaction | undefined {
  return transactions?.find(one => one.id === id)
}

/** The size of all records after this one is added. */
export function recordBytesWith({ transactions = [] }: Journal, added: RecordedTransaction): number {
  return storedSizeOf([...transactions, added] as unknown as Json)
}

/**
 * Whether a late attempt of this step may still commit. Once its records are dropped, it could repeat a transaction. In a superseded
 * run, it would change actors after the newer run.
 */
export function acceptsRecordsOf(journal: Journal, step: string, epoch: number | undefined): boolean {
  if (journal.supersededBy !== undefined && isTerminal(journal)) return false
  if (isCompleted(journal) || journal.workflow?.epoch !== epoch) return false
  return allSteps(journal).some(({ name }) => name === step)
}

export function isCurrentAttempt(journal: Journal, { owner, attempt }: Fence): boolean {
  return journal.failure === null && journal.lease?.owner === owner && journal.attempt === attempt
}

/** A completed run makes no further attempts, and cannot be restarted. */
export function dropRecordsIfCompleted(journal: Journal): void {
  if (journal.transactions !== undefined && isCompleted(journal)) journal.transactions = undefined
}

/** The history has the result of a completed step, so only a compensation can use its key again. */
export function dropRecordsOfClosedSteps(journal: Journal, { actions }: Advance): void {
  if (journal.transactions === undefined) return
  const retained = journal.transactions.filter(
    ({ step }) =>
      !actions.some(
        action =>
          action.type === 'continue' ||
          (action.type === 'close' &&
            action.entry.name === step &&
            action.entry.state === 'done' &&
            action.entry.undo === undefined),
      ),
  )
  journal.transactions = retained.length > 0 ? retained : undefined
}

/** A UUID (RFC 9562, version 8), because some services accept no other idempotency keys. */
export function uniqueKeyOf(journalId: string, stepKey: string): string {
  const hex = hash('sha256', `${journalId} ${stepKey}`)
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`
}

function isCompleted(journal: Journal): boolean {
  return journal.failure === null && isTerminal(journal)
}
