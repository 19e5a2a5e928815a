import type { Json } from '@synod/runtime/protocol'
import { type ClusterTime, jumpsOf } from '../../../data/model/environment.ts'
import { storedSizeOf } from '../../../data/model/values/tags.ts'
import { jumpToleranceMs } from '../../../data/timers/model/clock-jumps.ts'
import type { Failed } from '../../journal/events.ts'
import { runLimits, type SagaFailure, type StepRecord } from '../../journal/journal.ts'

/** The first five keep a journal within the size of a row. */
export const workflowLimits = {
  /** Sleeps are small, and have the same number again. */
  openOperations: 256,
  /** Of the arguments, and of the result of a run. */
  payloadBytes: 256 << 10,
  inboxBytes: 128 << 10,
  nameLength: 100,
  errorLength: 200,
  /** [WF16] The journal holds the last entries of the history, so that a short run writes no further rows. */
  recentBytes: 1_024,
  /** Larger arguments move to a collection (SG48). */
  inlineArgsBytes: 4 << 10,
  stepResultBytes: 900_000,
  historyEntries: 50_000,
  historyBytes: 64 << 20,
  emittedBytes: 64 << 10,
  streamBytes: 64 << 20,
  undoBatch: 100,
  abandonedEntries: 100,
  /** Further places for `receive` operations, when all others are taken. */
  reservedReceives: 16,
  /** [WF26] Of the open `receive` operations that have lost a `Promise.race`, and of the signals that they have taken. */
  lostReceives: 64,
  retriedRanges: 500,
  discardedEntries: 100,
} as const

export const bodyName = 'run'
/** [WF17, WF26] The name of an error whose `code` identifies what `skip` confirms. */
export const confirmableError = 'RestartConflict'

export interface StoredError {
  readonly name: string
  readonly message: string
  readonly code?: string | number | undefined
  /** With the stacks of its causes. */
  readonly stack?: string | undefined
}

/** Its `name` is its ID, like `model#3`. `atMs` ends a sleep, a receive, or the backoff of a call. */
export interface Operation extends StepRecord {
  /** [WT30] Set if `atMs` ends a delay: the total of the clock jumps to which that date refers. */
  jumpsMs?: number | undefined
  /** A receive takes the first signal with one of these names. */
  readonly accepts?: readonly string[] | undefined
  /** The name of the signal in `result`. */
  received?: string | undefined
  /** `suffix` follows the parent's key. */
  readonly child?: { readonly type: string; readonly suffix: string } | undefined
  /** The holder of the lease has claimed an attempt. */
  isRunning?: true | undefined
  /** Counts all attempts, including interrupted ones. */
  starts?: number | undefined
  /** The attempts before the latest restart. The numbers in a stream continue after them. */
  readonly earlierStarts?: number | undefined
  /** The `id` option. Only history entries store it. */
  readonly id?: string | undefined
}

export type Received = Pick<Operation, 'received' | 'result'>

/** What the function had seen when it requested an operation. A first execution stores none, because its history implies it. */
export interface Origin {
  /** A digest of the outcomes that the function had seen, in their order. */
  readonly basis?: string | undefined
  /** The ID of the last of those operations. */
  readonly after?: string | undefined
  /** A restart has matched it on the condition that no other operation has its name. */
  isMatchedByName?: true | undefined
}

/** Indexes of the history, both inclusive. */
export type IndexRange = readonly [first: number, last: number]

/** What a restart has decided. */
export interface RestartRecord {
  /** The value of `restarts` to which it belongs. */
  readonly restarts: number
  /** The failures in these ranges run again. */
  readonly retried?: readonly IndexRange[] | undefined
  /** The indexes of the entries that the option `from` has named. */
  readonly discarded?: readonly number[] | undefined
  /** From this length of the history, the function sees results as they arrive. */
  readonly unorderedFrom?: number | undefined
}

/** A finished operation. Its state is `done`, `timedOut`, `rejected`, or `inDoubt`. */
export interface HistoryEntry extends Operation {
  /** What the function catches. */
  readonly thrown?: StoredError | undefined
  /** `ctx.now()` after this entry. */
  readonly closedMs: number
  /** [WT30] The total of the clock jumps at `closedMs`. Default: 0. */
  readonly jumpsMs?: number | undefined
  /** [WF14] The length of the history when the function requested it, and the number of earlier restarts. */
  readonly requestedAt?: number | undefined
  readonly execution?: number | undefined
  readonly isReused?: true | undefined
  /** [WF34] It belongs to `ctx.forEach`. */
  readonly isPage?: true | undefined
  readonly origin?: Origin | undefined
  /** The ID of the operation that it compensates, for `ctx.undo`. */
  readonly undoes?: string | undefined
  /** The function got `Cancelled` instead of this outcome. */
  readonly isCancelled?: true | undefined
}

export interface StreamEntry {
  readonly step: string
  readonly attempt: number
  readonly value: Json
}

/** The progress of all calls of `ctx.forEach` in a run. */
export interface ForEachProgress {
  /** The number of actors that have had their turn, including those that were skipped or have failed. */
  readonly done: number
  /** The number of actors that have been listed so far. */
  readonly total: number
}

export interface WorkflowState {
  /** Completed operations are in order of completion. */
  open: Operation[]
  /** [WF2] The number of applied batches, and the lease of the last one. */
  sequence: number
  writer: number
  /** Of the history. */
  length: number
  bytes: number
  /** [WF14] The entries below this index precede the latest restart. */
  start: number
  startBytes?: number | undefined
  /** The operation whose error failed the run before that restart. */
  failedStep?: string | undefined
  restart?: RestartRecord | undefined
  /** The length of the history when its parent last restarted it with other arguments. */
  argsChangedAt?: number | undefined
  /** In a failed run: the failures that the function has not recovered from. */
  unhandled?: readonly IndexRange[] | undefined
  /** With `unwindOnCancel`: the failure that the run will have when its function has ended. */
  cancellation?: (SagaFailure & { readonly isDelivered?: true }) | undefined
  /** The function has returned, and only its aborted calls are left. */
  hasReturned?: true | undefined
  /** An entry has `resultError`. */
  hasUnstoredResult?: true | undefined
  /** [WF22] From this length of the history, a background bug or a changed `ctx.now()` parks the run. It applies with `beganMs`. */
  checkedFrom?: number | undefined
  /** [WF17] The conflict that has parked the run, and those that an operator has confirmed. */
  conflict?: string | undefined
  confirmed?: readonly string[] | undefined
  /** [WF26] The IDs of the entries whose signals only losers of races had seen when they were recorded. */
  lostSignals?: readonly string[] | undefined
  /** The arguments are large, so its worker moves them (SG49). */
  mayMoveArgs?: true | undefined
  /** Set while the collection `input` has the arguments. The stored `args` is then null. */
  movedArgs?: { readonly digest: string; readonly heapBytes: number } | undefined
  /** [WF13] How often it has continued. */
  epoch: number
  /** Of the arguments with which it was started, once it has continued. */
  startDigest?: string | undefined
  /** `ctx.now()` before the first entry. */
  beganMs?: number | undefined
  /** [WT30] The total of the clock jumps at `beganMs`. Default: 0. */
  beganJumpsMs?: number | undefined
  /** [WT30] The highest offset of the steady clock that the run has seen. */
  steadyOffsetMs?: number | undefined
  /** [WF12] The entries from this index on have been passed to compensation. */
  undoneFrom?: number | undefined
  /** [SG7] By ID: the attempts that are still outstanding. It overrides the history entry, which cannot change. */
  abandoned?: Readonly<Record<string, readonly number[]>> | undefined
  hasCancelledChildren?: true | undefined
  /** [WF33] Release 0.8.0 preserves it, and does not show it. */
  progress?: ForEachProgress | undefined
  /** [WF3] Consecutive replays that parked the run. */
  parks?: number | undefined
  /** [LQ60] The length of the stream at the latest `continueAs`. Step IDs start again there. Releases before 0.8.0 did not update it. */
  epochStream?: { readonly epoch: number; readonly start: number } | undefined
  /** `start`: the index of the first value that is still stored. */
  stream?: { readonly start: number; readonly length: number; readonly bytes: number } | undefined
}

export type Action =
  | { readonly type: 'open'; readonly operation: Operation }
  | { readonly type: 'start'; readonly name: string }
  | Failed
  | { readonly type: 'close'; readonly entry: HistoryEntry; readonly bytes: number }
  | { readonly type: 'emit'; readonly entry: StreamEntry; readonly bytes: number }
  /** [WF11] Removes the waits, and the calls that never started. */
  | { readonly type: 'drop' }
  /** Removes a `receive` or a sleep without an entry, so that it can open again. */
  | { readonly type: 'withdraw'; readonly name: string }
  /** [WF26] Sets `lostSignals`, and puts the signals of `returned` back into the inbox. */
  | { readonly type: 'keepSignals'; readonly ids: readonly string[]; readonly returned?: readonly Received[] }
  | { readonly type: 'stopOrdering' }
  | { readonly type: 'progress'; readonly progress: ForEachProgress }
  | { readonly type: 'returned' }
  /** The function has thrown, and its other branches clean up before the run fails. */
  | { readonly type: 'cancel'; readonly step: string; readonly message: string }
  | {
      readonly type: 'fail'
      readonly step: string
      readonly error: StoredError
      readonly unhandled?: readonly IndexRange[] | undefined
    }
  | { readonly type: 'cancelledChildren' }
  | Release

/** Each ends the lease. */
export type Release =
  | { readonly type: 'suspend' }
  /** Another worker must continue. */
  | { readonly type: 'yield' }
  | { readonly type: 'park'; readonly error: StoredError }
  | { readonly type: 'complete'; readonly result: Json | undefined }
  | { readonly type: 'continue'; readonly args: Json; readonly version: number }
  | {
      readonly type: 'unwind'
      readonly steps: readonly StepRecord[]
      readonly from: number
      readonly isLast: boolean
    }

/** [WF2] Worker: a batch of actions, which applies as a whole or not at all. */
export interface Advance {
  readonly type: 'advance'
  readonly sequence: number
  /** Whether the worker knew that the run had failed. */
  readonly hasFailed: boolean
  readonly isCancelling?: boolean | undefined
  /** The batch applies only if the journal still has this number of signals with these names. */
  readonly signals?: { readonly names: readonly string[]; readonly count: number } | undefined
  readonly beganMs: number
  readonly nowMs: number
  readonly actions: readonly Action[]
}

/** [WF9] A child delivers its outcome to its parent. */
export interface ChildEnded {
  readonly type: 'childEnded'
  readonly suffix: string
  readonly result?: Json | undefined
  readonly error?: string | undefined
  /** With an error, its result could not be passed on. */
  readonly isCompleted: boolean
}

export function newWorkflow(): WorkflowState {
  return { open: [], sequence: 0, writer: 0, length: 0, bytes: 0, start: 0, epoch: 0 }
}

/** A signal, a date or a child has decided its outcome. */
export function isCompleted({ state }: Operation): boolean {
  return state === 'done' || state === 'timedOut' || state === 'rejected'
}

/** [SG4, SG7] Whether an operation has used all of its attempts, or has too many abandoned ones. */
export function isExhausted({ isRunning, failures = 0, maxAttempts, abandoned = [] }: Operation): boolean {
  return (
    !isRunning &&
    (failures >= (maxAttempts ?? Number.POSITIVE_INFINITY) || abandoned.length >= runLimits.maxAbandoned)
  )
}

export function isStartable(operation: Operation): boolean {
  const { kind, isRunning, backoffMs, queue, slot } = operation
  return (
    kind === 'call' &&
    !isRunning &&
    backoffMs === undefined &&
    (queue === undefined || slot !== undefined) &&
    !isExhausted(operation)
  )
}

export function isDroppable({ kind, state }: Operation): boolean {
  return kind === 'wait' || (kind === 'call' && state === 'pending')
}

export function resultBytes({ open }: WorkflowState, kind: Operation['kind']): number {
  return open.reduce(
    (sum, one) => sum + (one.kind === kind && one.result !== undefined ? storedSizeOf(one.result) : 0),
    0,
  )
}

/** [WT30] The total of the clock jumps. A restart with a slow clock sets the steady clock back, which must not postpone the run. */
export function jumpsFor(
  { steadyOffsetMs }: WorkflowState,
  now: ClusterTime | undefined,
): number | undefined {
  if (now?.steadyOffsetMs === undefined) return undefined
  return jumpsOf({
    ...now,
    steadyOffsetMs: Math.max(now.steadyOffsetMs, steadyOffsetMs ?? now.steadyOffsetMs),
  })
}

/** [WT30] When an operation is due by the wall clock, which has jumped by `jumpsMs` in total. Infinite if it awaits no time. */
export function dateOf(operation: Operation, jumpsMs: number | undefined): number {
  if (operation.atMs === undefined || isCompleted(operation)) return Number.POSITIVE_INFINITY
  const jumpMs = jumpsMs === undefined ? 0 : jumpsMs - (operation.jumpsMs ?? jumpsMs)
  return operation.atMs + (Math.abs(jumpMs) > jumpToleranceMs ? jumpMs : 0)
}

export function nextDateMs({ open }: WorkflowState, jumpsMs: number | undefined): number {
  return Math.min(...open.map(one => dateOf(one, jumpsMs)))
}

/** [WF3] A parked workflow is replayed with backoff, until matching code resumes it. */
export function replayDelayMs({ parks = 1 }: WorkflowState): number {
  return Math.min(5_000 * 2 ** (parks - 1), 600_000)
}
