/** A journal is stored as `{ $saga: journal }`. */
import { decodeFlatJournal, isFlatJournal } from '../../upgrade/flat-journal.ts'
import { upgradeJournal } from '../../upgrade/journals.ts'
import { upgradeWorkflow } from '../../upgrade/workflow-state.ts'
import type { HistoryEntry } from '../workflows/state.ts'
import type { Journal, Signal } from './journal.ts'

export interface StoredJournal extends Journal {
  /** Distinguishes sagas that use the same key after its retention. Empty if the journal was stored without one (SG17). */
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
  /** [SG44] In Unix milliseconds. A stored journal may lack both. */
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

/** The stored names of a journal's timers. */
export const timerNames = { wake: 'silence', deadline: 'late', expire: 'forget', wait: 'wait' } as const

export function isJournalState(state: object): boolean {
  return '$saga' in state || '$signals' in state || isFlatJournal(state)
}

/** [SG24] Until its saga starts, the state of a row with signals is `{ $signals }`. */
export function bufferedSignals(state: object): readonly Signal[] | undefined {
  return (state as { readonly $signals?: readonly Signal[] }).$signals
}

/** Undefined if no saga has started. The result shares parts with `state`. */
export function decodeJournal(state: object): StoredJournal | undefined {
  const journal = isFlatJournal(state) ? decodeFlatJournal(state) : (state as { $saga?: StoredJournal }).$saga
  return journal && upgradeWorkflow(upgradeJournal(journal))
}
