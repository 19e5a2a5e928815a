/** The requests and responses of `/admin/sagas`, shared by nodes and their clients. The library exports some. */
import type { Json } from '@synod/runtime/protocol'

export const runCommands = ['cancel', 'retry', 'skip', 'restart'] as const
export type RunCommandName = (typeof runCommands)[number]

export const unfinishedStates = ['parked', 'compensating', 'running', 'waiting'] as const
/** A saga is also `stuck` if it has a parked step, or has made no progress for a minute and is not `waiting`. */
export const stateFilters = [...unfinishedStates, 'stuck'] as const
export const listLimits = { default: 100, max: 1_000 } as const
export const historyLimits = { default: 100, max: 500 } as const
/** `failed` is another name for `compensated`. */
export const runStateFilters = [
  ...unfinishedStates,
  'unfinished',
  'completed',
  'compensated',
  'failed',
] as const

export interface RunId {
  readonly type: string
  readonly key: string
}

export interface RunCommandBody extends RunId {
  /** For `cancel` only. */
  readonly reason?: string | undefined
  /** For `cancel` only: does not wait for the `finally` blocks of a workflow. */
  readonly force?: boolean | undefined
  /** For `skip` only: the steps whose compensations it may skip. */
  readonly steps?: readonly string[] | undefined
  /** For `restart` only: the steps that must run again. */
  readonly from?: string | readonly string[] | undefined
}

export interface SignalBody extends RunId {
  readonly name: string
  /** Default: true. */
  readonly value?: Json | undefined
  /** Dates and bigints in the value are tags, like `{ "$bigint": "7" }`. */
  readonly tagged?: boolean | undefined
  /** A signal with the same name and ID is a duplicate. */
  readonly id?: string | undefined
}

export interface SignalResult {
  readonly outcome: 'accepted' | 'buffered' | 'duplicate' | 'conflict' | 'late' | 'unexpected'
}

export interface SagaQuery {
  readonly type?: string | undefined
  readonly state?: (typeof stateFilters)[number] | undefined
  readonly limit: number
}

export type RunKind = 'job' | 'saga' | 'workflow'

export interface SagaSummary extends RunId {
  /** The periodic health check omits it. */
  readonly kind?: RunKind
  readonly state: string
  /** The library's `RunPhase`. */
  readonly phase: string
  readonly waitingFor: string
  /** The time since its last progress. */
  readonly stalledMs: number
  readonly isStuck: boolean
}

/** The counts cover all matches, including those beyond the limit. */
export interface RunMatches {
  readonly sagas: readonly SagaSummary[]
  readonly total: number
  readonly parked: number
  /** Includes the parked ones. */
  readonly stuck: number
}

export interface ReplicaRuns extends RunMatches {
  readonly group: string
  readonly isLeader: boolean
  /** How much of the group's log this replica has applied. */
  readonly position: number
}

export interface NodeSagas {
  /** All groups of the application. */
  readonly groups: readonly string[]
  /** Those with a replica on this node. The limit applies to each. */
  readonly replicas: readonly ReplicaRuns[]
}

/**
 * `inDoubt`: a call that has started, and may have happened. `omitted`: its `when` returned false. `skipped`: an operator
 * waived its compensation.
 */
export type StepState =
  | 'pending'
  | 'waiting'
  | 'inDoubt'
  | 'done'
  | 'omitted'
  | 'timedOut'
  | 'rejected'
  | 'compensated'
  | 'skipped'

/** The progress of one saga step. */
export interface StepStatus {
  /** The name of the step. */
  readonly name: string
  /** How far the step has progressed. */
  readonly state: StepState
  /** The failed attempts of the step and of its compensation. */
  readonly failedAttempts: number
  /** Whether the step needs an operator. */
  readonly isParked: boolean
  /** The signal of a `wait` step. */
  readonly signal?: string
  /** The date of the step in Unix milliseconds, once it is known. */
  readonly at?: number
  /** The stored result, if any. */
  readonly result?: Json
  /** The last error while the step is retried or parked, or why its result was not stored. */
  readonly error?: string
  /** In the history of a workflow: the stack of that error. */
  readonly stack?: string
  /** What the step does. `workflow` is the function of a workflow. */
  readonly kind?: 'change' | 'call' | 'wait' | 'child' | 'workflow'
  /** Up to four of its latest attempts, or its wait, in Unix milliseconds. */
  readonly attempts?: readonly { readonly startedAt: number; readonly endedAt?: number }[]
  /** The same for its compensation. */
  readonly undoAttempts?: readonly { readonly startedAt: number; readonly endedAt?: number }[]
  /** Its queue, and when it arrived there. */
  readonly queue?: { readonly name: string; readonly since?: number }
  /** The run that it has started. */
  readonly child?: { readonly type: string; readonly key: string }
}

interface RunProgress extends RunId {
  readonly state: (typeof unfinishedStates)[number] | 'completed' | 'compensated'
  /** As in `SagaSummary`. */
  readonly phase?: string
  readonly waitingFor?: string
  readonly failure?: { readonly step: string; readonly message: string; readonly cause: string }
  readonly startedAt?: number
  readonly endedAt?: number
}

/** The library's `SagaStatus`. */
export interface RunDetails extends RunProgress {
  /** Added by the admin routes. */
  readonly isJob?: true
  readonly progress?: Json
  readonly needsConfirmation?: boolean
  readonly isCleaningUp?: true
  readonly at?: number
  readonly args?: Json
  readonly unusedSignals?: Readonly<Record<string, Json>>
  readonly steps: readonly StepStatus[]
  readonly stack?: string
  readonly restarts?: number
  readonly parent?: RunId
  readonly workflow?: { readonly version: number; readonly historyLength: number }
  readonly traceId?: string
}

export interface RunQuery {
  /** Of the key. The runs are then ordered by type and key, and a page before the last may be empty. */
  readonly prefix?: string | undefined
  readonly type?: string | undefined
  readonly state?: (typeof runStateFilters)[number] | undefined
  /** Included. The time of a run is its end, or its start if it has not ended, in Unix milliseconds. */
  readonly since?: number | undefined
  /** Excluded. */
  readonly until?: number | undefined
  readonly limit?: number | undefined
  /** `next` of the previous page. */
  readonly after?: string | undefined
}

export interface RunSummary extends RunProgress {
  readonly isChild: boolean
}

export interface RunList {
  /** The newest first. */
  readonly runs: readonly RunSummary[]
  /** Missing on the last page. */
  readonly next?: string | undefined
}

export interface RunCounts {
  readonly counts: readonly (Pick<RunProgress, 'type' | 'state'> & { readonly count: number })[]
}

export interface HistoryQuery extends RunId {
  /** `next` of the previous page. The first operation has index 0. */
  readonly after?: number | undefined
  readonly limit?: number | undefined
}

export interface HistoryPage {
  /** In the order in which they finished. */
  readonly steps: readonly StepStatus[]
  /** Missing on the last page. */
  readonly next?: number | undefined
}

/** The limits of a queue. They apply to the whole cluster, and each is optional. */
export interface QueueLimits {
  /** How many steps run at once. */
  readonly concurrency?: number | undefined
  /** At most `count` attempts start in any period of `perMs`. */
  readonly rate?: { readonly count: number; readonly perMs: number } | undefined
  /**
   * The same for each `queueKey`. `concurrency` counts the steps in progress: with 1, they run in order, including their retries.
   * Only code can set `rate`.
   */
  readonly perKey?: { readonly concurrency: number; readonly rate?: QueueLimits['rate'] } | undefined
}

/** The state of a queue in the whole cluster. */
export interface QueueStatus {
  /** The name of the queue. */
  readonly name: string
  /** The limits that are in effect. */
  readonly limits: QueueLimits
  /** Those among them that `setLimits` has set. */
  readonly overrides?: QueueLimits
  /** Present after `pause`. */
  readonly isPaused?: true
  /** The end of a pause that `RetryAfter` has requested, in Unix milliseconds. */
  readonly throttledUntil?: number
  /** The steps that wait for a slot. */
  readonly depth: number
  /** The steps that have a slot, and wait for a worker. */
  readonly ready: number
  /** The attempts in progress. */
  readonly running: number
  /** The steps that wait for a retry, or are parked. */
  readonly paused: number
  /** How long the oldest step has waited for a slot; 0 if none waits. */
  readonly oldestAgeMs: number
  /** How many attempts have been given a slot so far. */
  readonly admitted: number
  /** Why steps wait for a slot. Missing if none does, and all replication groups are available. */
  readonly waitReasons?: readonly QueueWaitReason[]
}

/** One reason why the steps of a queue wait. */
export interface QueueWaitReason {
  /** For programs. `throttled` is a pause that `RetryAfter` has requested. Later releases may add causes. */
  readonly cause:
    | 'paused'
    | 'throttled'
    | 'concurrency'
    | 'rate'
    | 'perKey'
    | 'noWorker'
    | 'workersBusy'
    | 'groupUnavailable'
  /** For operators. */
  readonly message: string
  /** With `noWorker`: the type of the runs. */
  readonly type?: string
  /** With `noWorker`: the step, unless the runs are workflows. */
  readonly step?: string
  /** With `groupUnavailable`: the replication group. The counts of the queue omit its steps. */
  readonly group?: string
}

export interface QueueList {
  readonly queues: readonly QueueStatus[]
}

export const queueCommands = ['pause', 'resume', 'limit'] as const
export type QueueCommandName = (typeof queueCommands)[number]

export const purgePhases = [
  'queued',
  'delayed',
  'retrying',
  'parked',
  'completed',
  'failed',
  'cancelled',
] as const

export interface PurgeBody {
  readonly name: string
  readonly phases?: readonly (typeof purgePhases)[number][] | undefined
  readonly type?: string | undefined
}

export interface PurgeCounts {
  readonly deleted: number
  readonly skipped: number
}

/** The counts are missing while the purge runs. */
export interface PurgeStatus extends Partial<PurgeCounts> {
  readonly id: string
}

export interface QueueCommandBody {
  readonly name: string
  /** For `limit` only. Null removes all overrides. */
  readonly limits?: QueueLimits | null | undefined
}

export interface DrainStatus {
  /** Only the member that runs the drain knows this ID. */
  readonly id: string
  /** The number of cancelled runs. Missing until the drain has finished. */
  readonly cancelled?: number
}

export function runKind({
  isJob,
  workflow,
}: {
  readonly isJob?: true | undefined
  readonly workflow?: object | undefined
}): RunKind {
  if (workflow !== undefined) return 'workflow'
  return isJob ? 'job' : 'saga'
}

/** Parked sagas first, then other stuck ones; within each, the longest without progress first. */
export function byUrgency(one: SagaSummary, other: SagaSummary): number {
  return (
    Number(other.state === 'parked') - Number(one.state === 'parked') ||
    Number(other.isStuck) - Number(one.isStuck) ||
    other.stalledMs - one.stalledMs
  )
}

/** The commands that can apply in this state. The journal has the final say. While `isCleaningUp`, `cancel` needs `force`. */
export function applicableCommands(details: RunDetails): RunCommandName[] {
  const { state, failure, steps, parent, waitingFor, needsConfirmation, isCleaningUp } = details
  if (state === 'completed') return []
  // [SG33] In a final state, a run waits only for its `onFailure`.
  if (state === 'compensated') return waitingFor !== undefined ? ['skip'] : parent ? [] : ['restart']
  const isFailing = steps.some(({ isParked, error }) => isParked || error !== undefined)
  const isCompensating = failure !== undefined && !isCleaningUp
  const commands: RunCommandName[] = isFailing ? ['retry'] : []
  if (!isCompensating) commands.push('cancel')
  if (isFailing && (isCompensating || needsConfirmation)) commands.push('skip')
  return commands
}
