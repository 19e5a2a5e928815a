/** [SG17] From cluster version 3, a journal is stored as `{ $saga: journal }`. Below it, see ../compat/legacy-journal.ts. */
import { decodeLegacyJournal, encodeLegacyJournal, isLegacyJournal } from '../compat/legacy-journal.ts'
import type { HistoryEntry } from '../workflows/state.ts'
import { restartRecordOf } from '../workflows/transitions.ts'
import { type Journal, needsWorkflowSupport, type Signal, type StepRecord } from './journal.ts'
import { needsRecordAwareWorker } from './step-transactions.ts'

export interface StoredJournal extends Journal {
  /** Distinguishes sagas that use the same key after its retention. Empty for those that 0.2.0 started. */
  readonly id: string
  /** Orders the copies that a process gets from commits and from its replica. */
  revision: number
  /** When a step last concluded, by the clock of the group. For monitoring only. */
  progressMs?: number | undefined
  /** Replaces the arguments once they and the results have expired (IK3). */
  argsDigest?: string | undefined
  /** [OT5] The span that started the saga, until the saga has finished. */
  trace?: StoredTrace | undefined
  /** Replaces `trace` in a finished workflow or a failed saga. */
  traceId?: string | undefined
  /** [SG44] In Unix milliseconds. Releases before 0.4.0 store neither. */
  startedAtMs?: number | undefined
  endedAtMs?: number | undefined
  /** [WF16] The last entries of a workflow's history. Its collection has the others. */
  recent?: readonly HistoryEntry[] | undefined
  /** [SG41] When it became ready, as `SagaEffects.order`. */
  readyAt?: number | undefined
}

/** W3C Trace Context. */
export interface StoredTrace {
  readonly traceparent: string
  readonly tracestate?: string
  /** [OT10] The number of sagas above this one in the trace. */
  readonly depth?: number
}

/** The stored names of a journal's timers, in both formats. */
export const timerNames = { wake: 'silence', deadline: 'late', expire: 'forget', wait: 'wait' } as const

export function isJournalState(state: object): boolean {
  return '$saga' in state || '$signals' in state || isLegacyJournal(state)
}

/** [SG24] Until its saga starts, the state of a row with signals is `{ $signals }`. */
export function bufferedSignals(state: object): readonly Signal[] | undefined {
  return (state as { readonly $signals?: readonly Signal[] }).$signals
}

export function encodeJournal(journal: StoredJournal, isLegacy: boolean): object {
  // A wait implies cluster version 3, although a member that has just joined may not know that yet.
  if (
    !isLegacy ||
    needsWorkflowSupport(journal) ||
    journal.startAtMs !== undefined ||
    journal.steps.some(({ kind }) => kind === 'wait')
  )
    return { $saga: journal }
  return encodeLegacyJournal(journal)
}

/** Undefined if no saga has started. The result shares parts with `state`. */
export function decodeJournal(state: object): StoredJournal | undefined {
  return isLegacyJournal(state) ? decodeLegacyJournal(state) : (state as { $saga?: StoredJournal }).$saga
}

/** The version of a row that earlier releases must reject: 2 for 0.3.0 (SG46), 3 for 0.4.0 too (WF22), and 4 for 0.5.0 too (SG53). */
export function journalVersion(state: object): number | undefined {
  const journal = (state as { readonly $saga?: StoredJournal }).$saga
  if (journal?.transactions !== undefined && needsRecordAwareWorker(journal)) return 4
  // After a takeover by a worker of 0.5.0, the step would stay overdue for ever.
  if (hasOverdue(journal?.steps) || hasOverdue(journal?.workflow?.open)) return 4
  if (journal?.steps?.[0]?.unwindOnCancel || journal?.workflow?.movedArgs !== undefined) return 3
  // A worker of 0.4.0 would delete the run after the default retention.
  if (journal?.retention !== undefined) return 3
  if (journal?.workflow?.hasUnstoredResult || journal?.steps?.some?.(step => step?.isUnconfirmed)) return 3
  if (journal?.restarts === undefined || journal.endedAtMs !== undefined) return undefined
  const { retried, discarded, unorderedFrom } = restartRecordOf(journal) ?? {}
  return (retried ?? discarded ?? unorderedFrom) === undefined ? 2 : 3
}

/** The row may hold any JSON value (AP37). */
function hasOverdue(steps: readonly StepRecord[] | undefined): boolean {
  return Array.isArray(steps) && steps.some(step => step?.isOverdue)
}

export const newestJournalVersion = 4

/** Whether a worker can write this row. One that reports no `version` is of release 0.5.0 or earlier. */
export function isWritableBy(version: number | undefined, state: unknown): boolean {
  return (journalVersion(Object(state)) ?? 1) <= (version ?? 3)
}
