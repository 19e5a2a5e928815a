/** The state of one run (../worker/SPEC.md), and what follows from it. Pure; transitions.ts changes it. */

import type { StepState } from '@synod/cluster/node/admin/saga-messages.ts'
import type { Json } from '@synod/runtime/protocol'
import type { WorkflowState } from '../workflows/model/state.ts'
import type { RecordedTransaction } from './step-transactions.ts'

export const runLimits = {
  /** [SG6] The default duration of a lease. */
  leaseMs: 10_000,
  /** [SG8] A step may lose its worker this often in a row without any consequence. */
  freeCrashes: 2,
  maxCrashes: 6,
  /** [SG14] An `onFailure` that crashes its worker must not do so for ever. */
  maxReports: 4,
  /** [SG7] Each abandoned attempt may hold a connection. */
  maxAbandoned: 8,
  /** After this many, compensating changes run separately, because one of them may be the cause. */
  maxRollbackInterruptions: 3,
  /** [SG5] How long a run waits for a process that defines its step, and how often it checks again. */
  definitionWaitMs: 60_000,
  /** [SG24] Per run. */
  maxSignals: 16,
  maxSignalBytes: 32_768,
  maxProgressBytes: 1_024,
} as const

export type WorkKind = 'change' | 'call'

/** The place of a step in a queue. */
export interface Ticket {
  readonly name: string
  /** A digest of the step's `queueKey`. Empty without one. */
  readonly key: string
  readonly priority: number
}

/** The part of a step's definition that the protocol depends on. */
export interface StepSpec {
  readonly name: string
  /** `workflow`: the body of a workflow. `child`: one of its operations. */
  kind: WorkKind | 'wait' | 'workflow' | 'child'
  /** [WF5] Of a body. */
  version?: number | undefined
  readonly unwindOnCancel?: true | undefined
  /** The only step of a job. Its result is that of the run. */
  readonly isJob?: true | undefined
  readonly queue?: Ticket | undefined
  /** [SG22] The name of the signal. A wait without one waits for its date. */
  readonly signal?: string | undefined
  readonly waitTimeoutMs?: number | undefined
  readonly continuesOnTimeout?: boolean | undefined
  /** [SG26] Whether it has `when`, and `at`. */
  readonly hasCondition?: boolean | undefined
  readonly hasDate?: boolean | undefined
  undo?: WorkKind | undefined
  byKey?: boolean | undefined
  maxAttempts?: number | undefined
  maxUndoAttempts?: number | undefined
  /** [SG21] Once this call may have happened, neither the deadline nor `maxAttempts` fails the run. */
  irreversible?: boolean | undefined
  /** [SG5] It is added to no step list. */
  readonly retired?: boolean | undefined
}

/** `key`: the run has not begun, because its requested key was used (JB60). */
export type ParkCause = 'maxAttempts' | 'crashes' | 'definition' | 'abandoned' | 'error' | 'replay' | 'key'

/** Missing counters are 0. */
export interface StepRecord extends StepSpec {
  state: StepState
  /** [SG26] The results of `when` and `at` have been recorded. */
  isEvaluated?: true | undefined
  /** [SG27] In Unix milliseconds. */
  atMs?: number | undefined
  result?: Json | undefined
  /** [SG13] Why the result was not stored. `result` is then its JSON form, if it has one, for the compensation only. */
  resultError?: string | undefined
  /** The run does not pass a step with `resultError` and `undo` until an operator confirms that (SG13). */
  isUnconfirmed?: true | undefined
  failures?: number | undefined
  undoFailures?: number | undefined
  /** Attempts of a call that lost their worker, and do not count towards `maxAttempts` (SG8). They may have had an effect. */
  losses?: number | undefined
  undoLosses?: number | undefined
  timeouts?: number | undefined
  /** Attempts of a change that ended without an outcome. They have no effect, so they are not failures. */
  interruptions?: number | undefined
  /** Full storage has rejected a write of its last attempt, or kept that attempt from starting. */
  needsSpace?: true | undefined
  /** It had never run before its current claim, so it is no longer in doubt if this attempt is postponed. */
  wasPending?: true | undefined
  /** Consecutive attempts whose lease was taken over. */
  crashes?: number | undefined
  /** The last error. */
  error?: string | undefined
  /** The time of the first of its consecutive failures, or null if `error` is not a failure (JB21). Missing if that is unknown. */
  failingSinceMs?: number | null | undefined
  /** Set while the step waits for its retry. */
  backoffMs?: number | undefined
  parked?: ParkCause | undefined
  /** [SG7] The numbers of attempts that may still be running. */
  abandoned?: number[] | undefined
  /** The running attempt has ignored its timeout, and has given up its slot (SG55). */
  isOverdue?: true | undefined
  /** [QU4] When the step reached its queue, as `RunEffects.order`. */
  queuedAt?: number | undefined
  /** [QU1] Set while the step holds a slot of its queue. */
  slot?: 'admitted' | 'running' | undefined
  /** The ticket is for the next attempt to compensate the step, or to resolve its doubt before that (QU8). */
  isUndoQueued?: true | undefined
  /** [SG45] How many earlier idempotency keys the step has used up. */
  generation?: number | undefined
  /** [SG47] Of the results that preceded it before a restart. The run does not pass the step while this is set. */
  inputDigest?: string | undefined
  /** The start and the end of the latest attempts, in Unix milliseconds. For monitoring only. */
  times?: readonly number[] | undefined
  undoTimes?: readonly number[] | undefined
}

/** Why a run failed. */
export interface SagaFailure {
  /** The step that failed, or that was next. */
  readonly step: string
  /** The error message, or the reason for the cancellation. */
  readonly message: string
  /** `rejected` means that a `change` threw, or that a `call` threw `Impossible`. `timeout` is that of a `wait`. */
  readonly cause: 'rejected' | 'timeout' | 'deadline' | 'cancelled' | 'maxAttempts' | 'invalidResult'
}

export interface Task {
  readonly type: 'evaluate' | 'execute' | 'compensate' | 'report' | 'notify'
  /** One step, or several compensating changes, or none for a report or a notification. */
  readonly steps: readonly string[]
}

export interface Lease {
  readonly owner: string
  readonly task: Task
  /** Default: `runLimits.leaseMs`. */
  readonly durationMs?: number
  /** The task must be repeated: a compensation during an abandoned attempt (SG7), or a report without `onFailure` (SG33). */
  readonly isProvisional?: true
  readonly progress?: Json
}

export interface Signal {
  readonly name: string
  /** [SG28] The step that waits for it in the sender's code. */
  readonly step?: string | undefined
  /** Identifies the value, even after it has expired. */
  readonly digest: string
  /** Missing once it has become the result of its step. */
  readonly value?: Json | undefined
}

/** [WF9] The workflow that has started this run, and waits for its outcome. */
export interface Parent {
  readonly type: string
  readonly key: string
  /** Of the parent's journal. */
  readonly id: string
  readonly isNotified?: true | undefined
  /** Set while the notification waits for its retry. */
  readonly backoffMs?: number | undefined
  readonly failures?: number
}

/** How long a finished run and its key are kept. Each replaces `idempotency.retentionMs`, and is at least 1,000. */
export interface RunRetention {
  /** For a run that has completed. Default: 7 days if you have chosen its key, and 1 day otherwise. */
  readonly completedMs?: number | undefined
  /** For a run that has failed or was cancelled. Default: 30 days after a failure, and the default of `completedMs` after a cancellation. */
  readonly failedMs?: number | undefined
}

export interface Journal {
  /** Only releases before 0.8.0 set it (QU25). The first admission that reaches the journal removes it. */
  isLeasable?: true | undefined
  retention?: RunRetention | undefined
  /** No caller can repeat the start with this key, so it is not an idempotency key (IK2, IK8). */
  hasGeneratedKey?: true | undefined
  /** A saga or workflow whose outcome `run` returns to its caller (IK7). */
  isAwaited?: true | undefined
  /** From the options of `start`. */
  priority?: number | undefined
  workflow?: WorkflowState | undefined
  parent?: Parent | undefined
  /** [SG45] How often the run has been restarted. */
  restarts?: number | undefined
  withinMs?: number | undefined
  /** [SG44] Of the error that failed the run, or else of the latest failed attempt. */
  stack?: string | undefined
  /** [SG23] In order of arrival. */
  signals?: readonly Signal[] | undefined
  /** [SG27] The start date in Unix milliseconds; null once the run no longer waits for it. */
  startAtMs?: number | null | undefined
  /** What its calls have committed through `context.transaction` or `once` (SG50). */
  transactions?: readonly RecordedTransaction[] | undefined
  /** The start date, or the end of the initial delay, in Unix milliseconds. It outlasts a cancellation (JB20). */
  notBefore?: { readonly atMs: number; readonly isDelay?: true } | undefined
  /** Further requests do not postpone the start beyond this date (JB19). */
  dueByMs?: number | undefined
  /** The key of the run with the same deduplication ID that must end before this one starts (JB15). */
  predecessor?: string | undefined
  /** The option of the request that has started a newer run with the same deduplication ID. */
  followedBy?: 'dedupe' | 'debounce' | undefined
  /** The key of the newer run for which this one was cancelled (JB17). */
  supersededBy?: string | undefined
  args: Json
  steps: StepRecord[]
  /** [SG5] The steps that the starting code had retired. Older code must not add them again. */
  retiredSteps?: readonly string[] | undefined
  /** [SG17] False while only some steps are known, and only by name. */
  hasStepList: boolean
  /** [SG1] The fencing token. */
  attempt: number
  lease: Lease | null
  /** A worker may claim the run. With a lease, this means that the lease has expired. */
  isDue: boolean
  failure: SagaFailure | null
  /** [SG14] How many more workers may try to deliver the report; 0 if there is nothing to report. */
  reportAttemptsLeft: number
  /** [SG33] A process that started or claimed the run has `onFailure`. */
  hasOnFailure?: true | undefined
  /** [SG33] The pending report was logged and counted, but not passed to `onFailure`. */
  isReportDeferred?: true | undefined
}

/** The state of a run. `completed` and `compensated` are final. */
export type SagaState = 'running' | 'waiting' | 'compensating' | 'parked' | 'completed' | 'compensated'

/** The next step, or after a failure all steps that still need compensation, the last one first. */
export function outstanding({ steps, failure, workflow }: Journal): StepRecord[] {
  if (failure !== null) {
    const open = steps.filter(step => step.undo !== undefined && mayHaveHappened(step)).reverse()
    // [WF12] The body supplies the next steps to compensate.
    return open.length === 0 && workflow !== undefined && !isCompensated(steps[0] as StepRecord)
      ? steps.slice(0, 1)
      : open
  }
  const next = steps.find(step => !isPassed(step) || step.inputDigest !== undefined || step.isUnconfirmed)
  return next === undefined ? [] : [next]
}

/** Whether a run that has not failed continues after this step. */
export function isPassed({ state }: StepRecord): boolean {
  return state === 'done' || state === 'omitted' || state === 'timedOut'
}

/** Whether it waits for its start date or a predecessor, and so has not begun. */
export function isDormant({ startAtMs, predecessor }: Journal): boolean {
  return predecessor !== undefined || typeof startAtMs === 'number'
}

/** For a signal, a date or a predecessor. */
export function isWaiting({ startAtMs, steps, predecessor, failure }: Journal): boolean {
  if (predecessor !== undefined && failure === null) return true
  return typeof startAtMs === 'number' || steps.some(({ state }) => state === 'waiting')
}

/** Neither a wait nor conditional. */
export function isPlain({ kind, hasCondition }: StepSpec): boolean {
  return kind !== 'wait' && hasCondition !== true
}

/** [SG26] Whether `when` or `at` must be evaluated before the step starts. */
export function needsEvaluation({ state, isEvaluated, hasCondition, hasDate }: StepRecord): boolean {
  return state === 'pending' && !isEvaluated && (hasCondition === true || hasDate === true)
}

function mayHaveHappened({ state }: StepRecord): boolean {
  return state === 'done' || state === 'inDoubt'
}

/** [SG21] The irreversible call that may have happened, according to the journal or to `definition`. */
export function irreversibleCall(
  { steps }: Journal,
  definition: readonly StepSpec[] = [],
): StepRecord | undefined {
  return steps.find(
    step =>
      step.kind === 'call' &&
      mayHaveHappened(step) &&
      (step.irreversible || definition.some(({ name, irreversible }) => irreversible && name === step.name)),
  )
}

export function runState(journal: Journal): SagaState {
  const steps = outstanding(journal)
  if (steps.length === 0) return journal.failure === null ? 'completed' : 'compensated'
  if (steps.every(({ parked }) => parked !== undefined)) return 'parked'
  if (journal.failure !== null || journal.workflow?.cancellation !== undefined) return 'compensating'
  // A call that keeps failing must count as stuck.
  if (journal.workflow?.open.some(({ backoffMs, isOverdue }) => backoffMs !== undefined || isOverdue))
    return 'running'
  return isWaiting(journal) || isQueued(journal, steps[0] as StepRecord) ? 'waiting' : 'running'
}

/** Whether no worker has seen the arguments yet, and one still will (JB5). */
export function isUnstarted({ attempt, failure, steps }: Journal): boolean {
  return (
    attempt === 0 &&
    failure === null &&
    steps.every(({ state }) => state === 'pending' || state === 'waiting')
  )
}

/** The word for this run in the log. */
export function nounOf({ steps, workflow }: Journal): 'job' | 'saga' | 'workflow' {
  if (workflow !== undefined) return 'workflow'
  return steps[0]?.isJob ? 'job' : 'saga'
}

export function isTerminal(journal: Journal): boolean {
  return outstanding(journal).length === 0
}

/** Terminal, and reported. Only the idempotency record is left. */
export function isFinished(journal: Journal): boolean {
  return isTerminal(journal) && journal.reportAttemptsLeft === 0 && !owesNotice(journal)
}

/** [SG14] Whether the run has failed, or has a parked step. */
export function hasIncident({ failure, steps }: Journal): boolean {
  return failure !== null || steps.some(({ parked }) => parked !== undefined)
}

export function hasParkedStep(journal: Journal): boolean {
  return outstanding(journal).some(({ parked }) => parked !== undefined)
}

/** [SG33] Only a deferred report is left, and no worker is delivering it. */
export function awaitsReporter(journal: Journal): boolean {
  const { isReportDeferred, isDue, reportAttemptsLeft } = journal
  return (
    isReportDeferred === true &&
    isDue &&
    reportAttemptsLeft > 0 &&
    isTerminal(journal) &&
    !owesNotice(journal)
  )
}

/** [SG33] Whether the journal may expire or be erased. */
export function isDeletable(journal: Journal): boolean {
  return isFinished(journal) || (awaitsReporter(journal) && !journal.hasOnFailure)
}

/** [SG12] What an outstanding step needs next. */
export function actionFor({ failure }: Journal, { state, byKey }: StepRecord): 'execute' | 'compensate' {
  return failure === null || (state === 'inDoubt' && byKey !== true) ? 'execute' : 'compensate'
}

/** [SG11] The compensating changes that run together, before callers learn of the failure. */
export function pendingRollback(journal: Journal): StepRecord[] {
  if (journal.failure === null) return []
  return outstanding(journal).filter(
    ({ undo, state, parked, undoFailures = 0, interruptions = 0 }) =>
      undo === 'change' &&
      state === 'done' &&
      parked === undefined &&
      undoFailures === 0 &&
      interruptions < runLimits.maxRollbackInterruptions,
  )
}

export function isRunnable({ parked, backoffMs, isOverdue }: StepRecord): boolean {
  return parked === undefined && backoffMs === undefined && isOverdue === undefined
}

/** The earlier attempts of a call or of its compensation that have failed, or lost their worker. */
export function earlierAttempts(step: StepRecord, isForward: boolean): number {
  return isForward
    ? (step.failures ?? 0) + (step.losses ?? 0)
    : (step.undoFailures ?? 0) + (step.undoLosses ?? 0)
}

/** [SG8] The losses in a row. A workflow makes progress when its call returns to a queue, so its calls keep their own counts. */
export function crashesOf({ workflow }: Journal, step: StepRecord): number {
  const calls = workflow?.open.filter(({ state }) => state === 'inDoubt') ?? []
  return Math.max(step.crashes ?? 0, ...calls.map(({ crashes = 0 }) => crashes))
}

/** [SG35] Whether losing the current attempt of a call would only repeat it. */
export function isSafeToRepeat({ crashes, failures = 0, maxAttempts }: StepRecord): boolean {
  return crashes === undefined && (maxAttempts === undefined || failures + 1 < maxAttempts)
}

/** Undefined if the run is finished, parked, or waiting for a retry, a signal or a date. */
export function nextTask(journal: Journal): Task | undefined {
  const rollback = pendingRollback(journal).filter(isRunnable)
  if (rollback.length > 0) return { type: 'compensate', steps: rollback.map(({ name }) => name) }
  const runnable = isWaiting(journal) ? [] : outstanding(journal).filter(isRunnable)
  const first = runnable.find(one => !needsSlot(journal, one) || delaysCompensations(journal, one))
  const isDelayed = first !== undefined && needsSlot(journal, first)
  // An admitted step never waits for another one, which may need its slot.
  const step = isDelayed ? runnable.find(({ slot }) => slot !== undefined) : first
  if (step !== undefined) {
    const type = needsEvaluation(step) ? 'evaluate' : actionFor(journal, step)
    if (type !== 'execute' || step.kind !== 'wait') return { type, steps: [step.name] }
  }
  // The report follows the compensations, unless an operator is needed.
  if (isDelayed && journal.steps.every(({ parked }) => parked === undefined)) return undefined
  if (owesNotice(journal))
    return journal.parent?.backoffMs === undefined ? { type: 'notify', steps: [] } : undefined
  return journal.reportAttemptsLeft > 0 ? { type: 'report', steps: [] } : undefined
}

/** Whether a caller of `run` can be given its response. */
export function hasOutcome(journal: Journal): boolean {
  const state = runState(journal)
  if (state !== 'compensating') return state !== 'running' && state !== 'waiting'
  if (journal.workflow !== undefined && !isCompensated(journal.steps[0] as StepRecord)) return false
  return journal.hasStepList && pendingRollback(journal).length === 0
}

/** [SG5] Whether code with this definition can do what the step needs next. */
export function supports(definition: readonly StepSpec[], journal: Journal, step: StepRecord): boolean {
  if (!journal.hasStepList) return false
  // [WF5] Older code must not claim a workflow that a newer version has started.
  if (journal.workflow !== undefined)
    return (definition[0]?.version ?? 0) >= (journal.steps[0]?.version as number)
  if (step.kind === 'wait' && journal.failure === null && !needsEvaluation(step)) return true
  const own = definition.find(({ name }) => name === step.name)
  if (own === undefined) return false
  const lacksFunction = (step.hasCondition && !own.hasCondition) || (step.hasDate && !own.hasDate)
  if (lacksFunction && needsEvaluation(step)) return false
  return actionFor(journal, step) === 'execute' ? own.kind === step.kind : own.undo === step.undo
}

export function stepNamed({ steps }: Journal, name: string | undefined): StepRecord {
  const step = steps.find(one => one.name === name)
  if (step === undefined) throw new Error(`the journal has no step ${name}`)
  return step
}

/** A copy that transitions can change. It shares arguments and results, which they only replace. */
export function copyJournal<Of extends Journal>(journal: Of): Of {
  const copy: Of = { ...journal, steps: journal.steps.map(step => ({ ...step })) }
  const { workflow } = journal
  if (workflow !== undefined) copy.workflow = { ...workflow, open: workflow.open.map(one => ({ ...one })) }
  return copy
}

export function isCompensated({ state }: StepRecord): boolean {
  return state === 'compensated' || state === 'skipped'
}

/** [WF9] A child is not finished until its parent has its outcome. */
function owesNotice(journal: Journal): boolean {
  return journal.parent !== undefined && !journal.parent.isNotified && isTerminal(journal)
}

/** Whether the next action of an outstanding step is an attempt in a queue. */
export function usesQueue(journal: Journal, step: StepRecord): boolean {
  if (step.queue === undefined) return false
  return actionFor(journal, step) === 'execute' ? !needsEvaluation(step) : hasUndoTicket(journal, step)
}

/** A stored step can still have `isUndoQueued` after its compensation has ended, or its run has restarted. */
export function hasUndoTicket({ failure }: Journal, step: StepRecord): boolean {
  return step.isUndoQueued === true && failure !== null && mayHaveHappened(step) && isRunnable(step)
}

/** Whether the remaining compensations wait while this step is in its queue. One that has thrown blocks no other (SG11). */
export function delaysCompensations(journal: Journal, step: StepRecord): boolean {
  return hasUndoTicket(journal, step) && (step.undoFailures === undefined || step.crashes !== undefined)
}

export function sharesQueueKey({ queue }: StepRecord, { queue: other }: StepRecord): boolean {
  return queue !== undefined && queue.key !== '' && queue.key === other?.key && queue.name === other.name
}

export function needsSlot(journal: Journal, step: StepRecord): boolean {
  return usesQueue(journal, step) && step.slot === undefined
}

/** Whether an outstanding step waits only for its queue. */
export function isQueued(journal: Journal, step: StepRecord): boolean {
  return step.queuedAt !== undefined && needsSlot(journal, step) && isRunnable(step)
}

/** With the open operations of a workflow. */
export function allSteps({ steps, workflow }: Journal): readonly StepRecord[] {
  return workflow === undefined ? steps : [...steps, ...workflow.open]
}
