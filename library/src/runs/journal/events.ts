/** The inputs and effects of the state machine of a run (transitions.ts). */
import type { Json } from '@synod/runtime/protocol'
import type { Period } from '../../data/idempotency/model/records.ts'
import type { ClusterTime } from '../../data/model/environment.ts'
import type { Advance, ChildEnded, HistoryEntry, StreamEntry } from '../workflows/model/state.ts'
import type { Parent, RunRetention, Signal, StepSpec, Task } from './journal.ts'

export interface Start {
  readonly parent?: Parent | undefined
  readonly args: Json
  readonly definition: readonly StepSpec[]
  readonly hasOnFailure?: boolean | undefined
  readonly retention?: RunRetention | undefined
  readonly hasGeneratedKey?: boolean | undefined
  readonly isAwaited?: boolean | undefined
  readonly priority?: number | undefined
  readonly delayMs?: number | undefined
  readonly withinMs?: number | undefined
  readonly atMs?: number | undefined
  readonly maxWaitMs?: number | undefined
  /** [QU4] The time of its ticket, if it enters a queue at once. */
  readonly place?: ((wallMs: number) => number) | undefined
  /** The key of the run that must end first. */
  readonly predecessor?: string | undefined
  /** [JB60] If set, the run does not begin until an operator retries it. */
  readonly parkReason?: string | undefined
  /** [SG24] Those that arrived before the start. */
  readonly signals?: readonly Signal[] | undefined
}

/** [SG1] Identifies the lease under which a worker acts. */
export interface Fence {
  readonly owner: string
  readonly attempt: number
}

/** Worker: requests the lease for the next task. */
export interface Claim {
  readonly type: 'claim'
  readonly owner: string
  /** The steps in the worker's code. Empty if it does not define the run. */
  readonly definition: readonly StepSpec[]
  /** [SG33] Whether the worker's definition has `onFailure`, and so can deliver a report. */
  readonly hasOnFailure?: boolean | undefined
  /** [SG9] The only task for which the worker has capacity; null for none. Default: any. */
  readonly only?: Task | null
  /** [SG5] No other process has claimed the run for a long time, so steps that this one lacks are parked. */
  readonly isLastResort?: boolean
  /** Default: `runLimits.leaseMs`. */
  readonly leaseMs?: number | undefined
  /** When the attempt began, in Unix milliseconds, if the claim is recorded afterwards. */
  readonly startedAtMs?: number
}

/** Worker: an attempt ended with an error that does not reject the step. */
export interface Failed {
  readonly type: 'failed'
  readonly steps: readonly string[]
  readonly message: string
  readonly stack?: string | undefined
  readonly backoffMs: number
  /** The function has thrown an error of its own, or has exceeded its timeout (JB21). */
  readonly isFailure?: boolean | undefined
  /** [SG40] A shutdown has aborted the call. It uses no attempt, unless `maxAttempts` is 1. */
  readonly isShutdown?: boolean | undefined
  /** The service has rejected the call because of its rate limit, so it does not count as an attempt (QU13). */
  readonly isThrottled?: boolean | undefined
  /** The call must not start again while storage is full. */
  readonly needsSpace?: true | undefined
  /** The code of the call has not run in this attempt. */
  readonly isPostponed?: true | undefined
  /**
   * `interrupted`: the cluster did not commit a change. `permanent`: a retry with the same code cannot succeed.
   * `abandoned`: the call is still running.
   */
  readonly kind: 'error' | 'timeout' | 'abandoned' | 'interrupted' | 'permanent'
}

/** Worker: the step has happened. */
export interface Succeeded {
  readonly type: 'succeeded'
  readonly result?: Json | undefined
  readonly resultError?: string | undefined
}

/** [SG26] Worker: what `when` and `at` returned or threw. */
export interface Evaluated {
  readonly type: 'evaluated'
  readonly isOmitted?: boolean | undefined
  readonly atMs?: number | undefined
  readonly error?: string | undefined
}

/** [SG27] Application: moves a date. */
export interface Reschedule {
  readonly type: 'reschedule'
  readonly atMs: number
  /** Undefined for the start date. */
  readonly step: string | undefined
}

/** Worker: an exclusive attempt is still running after its timeout (SG55). */
export interface Overdue {
  readonly type: 'overdue'
  readonly step: string
  /** Identifies the attempt of a workflow's operation, because several can share a lease. */
  readonly starts?: number | undefined
  readonly message: string
}

export type TaskOutcome =
  | Evaluated
  | Succeeded
  | Failed
  /** The step did not happen, and never will. */
  | { readonly type: 'rejected'; readonly message: string; readonly stack?: string | undefined }
  | Advance
  /** [WF9] A child has tried to deliver its outcome to its parent. */
  | { readonly type: 'notified'; readonly isDelivered: boolean }
  | { readonly type: 'compensated'; readonly steps: readonly string[] }
  | { readonly type: 'reported' }

/** [SG21] An event that fails a run unless it is too late for that. */
export interface Abort {
  /** The steps in the code of the process that applies the event, if it has them. */
  readonly definition?: readonly StepSpec[] | undefined
}

export interface Cancel extends Abort {
  readonly type: 'cancel'
  readonly message: string
  /** Sent by `erase`, so no operator has examined this run. */
  readonly isAutomatic?: boolean | undefined
  /** Does not wait for the function of a workflow to unwind. */
  readonly force?: boolean | undefined
}

export interface Restart {
  readonly type: 'restart'
  /** [WF14] Only from the parent of a child. */
  readonly args?: Json
  /** The indexes of the steps, or of the history entries, whose results are discarded. They are valid for these `restarts`. */
  readonly from?: { readonly indexes: readonly number[]; readonly restarts: number } | undefined
}

/** A change in the order of the runs of a deduplication ID (succession.ts). */
export type Succession = { readonly type: 'succession' } & (
  | { readonly change: 'followed'; readonly option: 'dedupe' | 'debounce' }
  | { readonly change: 'released' }
  /** Follows a cancellation in the same batch. */
  | { readonly change: 'superseded'; readonly by: string }
  | { readonly change: 'parked'; readonly message: string }
)

export interface Skip {
  readonly type: 'skip'
  readonly steps?: readonly string[] | undefined
}

/** [SG15] Operator or application. */
export type OperatorCommand = Cancel | { readonly type: 'retry' } | Skip | Restart

export type RunEvent =
  | Claim
  | (Fence &
      (
        | TaskOutcome
        | Overdue
        /** Worker: it has not started the step that an admission or a start has claimed for it (QU16, SG71). */
        | { readonly type: 'decline' }
        | { readonly type: 'renew'; readonly leaseMs?: number; readonly progress?: Json }
      ))
  /** Worker: an abandoned attempt has returned. */
  | { readonly type: 'returned'; readonly attempt: number; readonly step?: string }
  /** Gives a slot to the step with this ticket (QU1). */
  | { readonly type: 'admit'; readonly queuedAt: number }
  /** Leader: frees the slots of a run that no worker continues (QU14). */
  | { readonly type: 'release' }
  | ChildEnded
  | (Abort & { readonly type: RunTimer })
  | { readonly type: 'signal'; readonly signal: Signal }
  | Reschedule
  | Succession
  | OperatorCommand

/** `wake` ends the initial delay, a lease, or a backoff. `wait` is a date, or the timeout of a signal. */
export type RunTimer = 'wake' | 'deadline' | 'wait'

/** They commit atomically with the journal. */
export interface RunEffects {
  /** [WT27] A delay includes downtime, unless it is a lease. */
  setTimer(name: RunTimer, due: number | { readonly at: number }, isLease?: boolean): void
  cancelTimer(name: RunTimer | 'expire'): void
  /** Starts the retention period of the run's key. */
  retain(period: Period): void
  /** The cluster's wall clock. Previews and models have none. */
  readonly wallMs?: number | undefined
  /** All clocks of the run's group. Only for a workflow (WT30). */
  readonly now?: ClusterTime | undefined
  /** The wall clock in microseconds. Each call in a process returns a higher number. */
  order?(): number
  /** The collections of a workflow. */
  readonly history?: { append(entry: HistoryEntry): unknown; clear(): void } | undefined
  readonly stream?: { append(entry: StreamEntry): unknown; clear(): void } | undefined
}
