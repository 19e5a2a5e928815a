/** A journal is stored in its short form (JB80), as a head and a text (SG61), or else as the tree `{ $saga: journal }`. */

import { isFields, type Row, treeIn } from '../../data/model/actors/row.ts'
import { decodeRecord, encodeRecord } from '../../data/model/values/tags.ts'
import { maxDepth, tryCapture, Unstorable } from '../../data/model/values/value.ts'
import { decodeFlatJournal, isFlatJournal } from '../../upgrade/flat-journal.ts'
import { upgradeJournal } from '../../upgrade/journals.ts'
import { upgradeWorkflow } from '../../upgrade/workflow-state.ts'
import type { HistoryEntry } from '../workflows/model/state.ts'
import type { Journal, Signal } from './journal.ts'
import type { JournalHead } from './journal-head.ts'
import { expand, shortHeadOf, shortJournalIn, stageIn } from './short-journal.ts'

export interface StoredJournal extends Journal {
  /** Distinguishes runs that use the same key after its retention. Empty if the journal was stored without one (SG17). */
  readonly id: string
  /** Orders the copies that a process gets from commits and from its replica. */
  revision: number
  /** When a step last concluded, by the clock of the group. For monitoring only. */
  progressMs?: number | undefined
  /** Replaces the arguments once they and the results have expired (IK3). */
  argsDigest?: string | undefined
  /** [OT5] The span that started the run, until the run has finished. */
  trace?: StoredTrace | undefined
  /** Replaces `trace` in a finished workflow or a failed saga. */
  traceId?: string | undefined
  /** [SG44] In Unix milliseconds. A stored journal may lack both. */
  startedAtMs?: number | undefined
  endedAtMs?: number | undefined
  /** [WF16] The last entries of a workflow's history. Its collection has the others. */
  recent?: readonly HistoryEntry[] | undefined
  /** [SG41] When it became ready, as `RunEffects.order`. */
  readyAt?: number | undefined
}

/** W3C Trace Context. */
export interface StoredTrace {
  readonly traceparent: string
  readonly tracestate?: string
  /** [OT10] The number of runs above this one in the trace. */
  readonly depth?: number
}

/** The stored names of a journal's timers. */
export const timerNames = { wake: 'silence', deadline: 'late', expire: 'forget', wait: 'wait' } as const

/** A replica copies, measures and stores a text much faster than a tree. */
export interface EncodedJournal {
  readonly $sagaHead: JournalHead
  readonly $sagaText: string
}

/** Each write of a larger journal would parse its arguments and results, and its escapes could exceed the limit of a row. */
const maxEncodedBytes = 4 << 10

/** The fields of a state with this journal. A journal that cannot be stored stays a tree, for which the draft reports the cause. */
export function encodeJournal(journal: StoredJournal, head: JournalHead | undefined): object {
  const captured = head && tryCapture(journal, maxDepth - 1)
  if (captured === undefined || captured instanceof Unstorable || captured.bytes > maxEncodedBytes)
    return { $saga: journal }
  const { value, hasTags } = captured
  return { $sagaHead: head, $sagaText: JSON.stringify(hasTags ? encodeRecord(value) : value) }
}

export function isEncodedJournal(state: object): state is EncodedJournal {
  return '$sagaText' in state && isFields((state as Partial<EncodedJournal>).$sagaHead)
}

/** Without an upgrade, so undefined for a flat journal (SG17). */
export function journalIn(state: object): StoredJournal | undefined {
  try {
    if (isEncodedJournal(state)) return decodeRecord(JSON.parse(state.$sagaText))
    const short = shortJournalIn(state)
    return short === undefined ? (state as { $saga?: StoredJournal }).$saga : expand(short)
  } catch {
    // Only a raw write can store a malformed text (AP37), and a replica must be able to read any row.
    return undefined
  }
}

export function isJournalState(state: object): boolean {
  if (stageIn(state) !== undefined) return true
  return isEncodedJournal(state) || '$saga' in state || '$signals' in state || isFlatJournal(state)
}

/** [SG24] Until its run starts, the state of a row with signals is `{ $signals }`. */
export function bufferedSignals(state: object): readonly Signal[] | undefined {
  return (state as { readonly $signals?: readonly Signal[] }).$signals
}

/** Undefined if no run has started. The result shares parts with `state`. */
export function decodeJournal(state: object): StoredJournal | undefined {
  const journal = isFlatJournal(state) ? decodeFlatJournal(state) : journalIn(state)
  return journal && upgradeWorkflow(upgradeJournal(journal))
}

/**
 * Without an upgrade, so undefined for a flat journal (SG17). The row may hold any JSON value (AP37). A text is parsed only if
 * `isWanted` accepts its head.
 */
export function currentJournalIn(
  row: Row | undefined,
  isWanted?: (head: JournalHead) => unknown,
): StoredJournal | undefined {
  const state = treeIn(row)
  if (!isFields(state) || state.isAsked !== undefined) return undefined
  const short = isWanted && shortJournalIn(state)
  const head = short ? shortHeadOf('', short) : isEncodedJournal(state) ? state.$sagaHead : undefined
  if (head !== undefined && isWanted !== undefined && !isWanted(head)) return undefined
  const journal = journalIn(state)
  if (!isFields(journal) || !areSteps(journal.steps) || journal.steps.length === 0 || journal.parent === null)
    return undefined
  return journal.workflow === undefined || areSteps(journal.workflow?.open) ? journal : undefined
}

/** The callers of `currentJournalIn` run within a turn of the replica, which an exception would restart. */
function areSteps(steps: unknown): boolean {
  return (
    Array.isArray(steps) &&
    steps.every(
      step =>
        typeof step?.name === 'string' && (step.queue === undefined || typeof step.queue?.name === 'string'),
    )
  )
}

/** [SG42] A ready row as it would be with a timer. */
export function withWakeTimer(row: Row, dueMs: number): Row {
  return { ...row, timers: { [timerNames.wake]: dueMs, ...row.timers } }
}
