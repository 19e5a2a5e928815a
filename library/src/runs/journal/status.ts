/** [SG15] A run as applications and operators see it. */

import type { StepStatus } from '@synod/cluster/node/admin/saga-messages.ts'
import type { Json } from '@synod/runtime/protocol'
import { copyValue } from '../../data/model/values/value.ts'
import { lacksArgs } from '../workflows/model/moved-args.ts'
import { type HistoryEntry, isCompleted, type Operation } from '../workflows/model/state.ts'
import {
  actionFor,
  allSteps,
  awaitsReporter,
  crashesOf,
  isQueued,
  isTerminal,
  outstanding,
  runLimits,
  runState,
  type SagaFailure,
  type SagaState,
  type StepRecord,
} from './journal.ts'
import type { StoredJournal } from './journal-format.ts'
import { type RunPhase, runPhase } from './phase.ts'
import { unconfirmedStep } from './restart.ts'

export type { StepStatus }

/** The progress of a run. */
export interface SagaStatus {
  /** The name of its type. */
  readonly type: string
  /** The key that was passed to `run`. */
  readonly key: string
  /** `completed` and `compensated` are final. A `parked` run waits for `retry`, `cancel` or `skip`. */
  readonly state: SagaState
  /** More specific than `state`: it shows whether the run is delayed, retrying or failed. */
  readonly phase?: RunPhase
  /** What the run waits for, like `charge: connection refused`. Missing in a final state, unless `onFailure` is still due. */
  readonly waitingFor?: string
  /** While a step is parked: whether a restart changed its input, which `skip` confirms. */
  readonly needsConfirmation?: boolean
  /** Present from the cancellation of a workflow until its `finally` blocks have ended. `cancel` with `force` abandons them. */
  readonly isCleaningUp?: true
  /** The start date in Unix milliseconds, while the run waits for it. */
  readonly at?: number
  /** The values of stored signals that no step has used, by signal name. */
  readonly unusedSignals?: Readonly<Record<string, Json>>
  /** Present if the run has failed. */
  readonly failure?: SagaFailure
  /** The arguments. Missing once the arguments and results have expired. */
  readonly args?: Json
  /** The steps, in execution order. A workflow has `run` with its result, then its compensations and open operations. */
  readonly steps: readonly StepStatus[]
  /** The stack and the causes of the error that failed the run, or else of its latest failed attempt. */
  readonly stack?: string
  /** In Unix milliseconds. Missing if the journal does not record it. */
  readonly startedAt?: number
  /** When it reached its final state. */
  readonly endedAt?: number
  /** What the running attempt of a job last passed to `progress`, or `{ done, total }` of a workflow's `ctx.forEach`. */
  readonly progress?: Json
  /** How often it was restarted. */
  readonly restarts?: number
  /** The workflow that started it. */
  readonly parent?: { readonly type: string; readonly key: string }
  /** Of a workflow. `sagas.history` reads its finished operations. */
  readonly workflow?: { readonly version: number; readonly historyLength: number }
  /** Its OpenTelemetry trace, unless it is a saga that has completed. */
  readonly traceId?: string
}

/** `key`: of its run. The result is a copy. */
export function stepStatus(key: string, step: Operation & Partial<HistoryEntry>): StepStatus {
  const { times, queue, queuedAt, child } = step
  return copyValue({
    name: step.name,
    state: step.state,
    failedAttempts: (step.failures ?? 0) + (step.undoFailures ?? 0),
    isParked: step.parked !== undefined,
    signal: step.signal ?? step.received ?? step.accepts?.join(' or '),
    at: step.atMs,
    result: step.result,
    error: step.thrown?.message ?? step.error ?? step.resultError,
    stack: step.thrown?.stack,
    kind: step.kind,
    attempts: periodsOf(times),
    undoAttempts: periodsOf(step.undoTimes),
    queue: queue && { name: queue.name, since: queuedAt && Math.floor(queuedAt / 1_000) },
    child: child && { type: child.type, key: key + child.suffix },
  }) as StepStatus
}

function periodsOf(
  times: StepRecord['times'],
): { startedAt: number; endedAt: number | undefined }[] | undefined {
  return times?.flatMap((startedAt, at) => (at % 2 === 0 ? { startedAt, endedAt: times[at + 1] } : []))
}

/** The result is a copy. */
export function statusOf(type: string, key: string, journal: StoredJournal): SagaStatus {
  const { workflow, parent } = journal
  const steps = allSteps(journal).map(step => stepStatus(key, step))
  const unused = journal.signals?.filter(({ value }) => value !== undefined) ?? []
  return copyValue({
    type,
    key,
    state: runState(journal),
    phase: runPhase(journal),
    waitingFor: waitingFor(journal),
    needsConfirmation: steps.some(step => step.isParked) ? needsConfirmation(journal) : undefined,
    isCleaningUp: journal.failure === null && workflow?.cancellation !== undefined ? true : undefined,
    at: journal.startAtMs ?? undefined,
    unusedSignals:
      unused.length === 0 ? undefined : Object.fromEntries(unused.map(({ name, value }) => [name, value])),
    failure:
      journal.failure ?? (workflow?.cancellation && { ...workflow.cancellation, isDelivered: undefined }),
    args: journal.argsDigest === undefined && !lacksArgs(journal) ? journal.args : undefined,
    steps,
    stack: journal.stack,
    startedAt: journal.startedAtMs,
    endedAt: journal.endedAtMs,
    progress: journal.lease?.progress ?? workflow?.progress,
    restarts: journal.restarts,
    parent: parent && { type: parent.type, key: parent.key },
    workflow: workflow && {
      version: journal.steps[0]?.version,
      historyLength: workflow.length - workflow.start,
    },
    traceId: journal.traceId ?? journal.trace?.traceparent.split('-')[1],
  }) as SagaStatus
}

function needsConfirmation(journal: StoredJournal): boolean {
  const hasConflict = journal.workflow?.conflict !== undefined && journal.steps[0]?.parked === 'replay'
  return hasConflict || unconfirmedStep(journal) !== undefined
}

export function waitingFor(journal: StoredJournal): string | undefined {
  if (journal.hasOnFailure && awaitsReporter(journal))
    return 'onFailure: waiting for a process that defines it'
  const steps = outstanding(journal)
  const step = steps.find(({ parked }) => parked !== undefined) ?? steps[0]
  if (step === undefined) return undefined
  if (journal.predecessor !== undefined && journal.failure === null)
    return `${step.name}: waiting for the earlier run ${journal.predecessor}`
  if (typeof journal.startAtMs === 'number') return `${step.name}: starts at ${dateText(journal.startAtMs)}`
  const crashes = crashesOf(journal, step)
  if (journal.isDue && step.parked === undefined && crashes > runLimits.freeCrashes)
    return `${step.name}: its process was lost ${crashes} times in a row, so it waits to start apart from other such steps`
  const open = journal.workflow?.open.filter(one => !isCompleted(one)) ?? []
  const operation = open.find(({ error }) => error !== undefined) ?? open[0]
  if (operation !== undefined && step.error === undefined && !journal.isDue)
    return `${operation.name}: ${operationText(operation)}${open.length > 1 ? `, and ${open.length - 1} more` : ''}`
  const what = actionFor(journal, step) === 'execute' ? step.name : `compensation of ${step.name}`
  if (isQueued(journal, step)) return `${what}: waiting in queue ${step.queue?.name}`
  if (step.state === 'waiting') return `${step.name}: ${waitText(step)}`
  const idle = journal.isDue ? 'waiting for a worker' : 'scheduled'
  return `${what}: ${step.error ?? (journal.lease === null ? idle : 'in progress')}`
}

function operationText(operation: Operation): string {
  const { kind, child, error, queue, slot, accepts } = operation
  if (kind === 'wait') return waitText({ ...operation, signal: accepts?.join(' or ') })
  if (child !== undefined) return `child ${child.type}`
  return (
    error ?? (queue !== undefined && slot === undefined ? `waiting in queue ${queue.name}` : 'in progress')
  )
}

function waitText({ signal, atMs, waitTimeoutMs }: StepRecord): string {
  const parts = signal === undefined ? [] : [`signal ${signal}`]
  if (atMs !== undefined) parts.push(`until ${dateText(atMs)}`)
  else parts.push(waitTimeoutMs === undefined ? 'no timeout' : `timeout ${waitTimeoutMs / 1_000} s`)
  return parts.join(', ')
}

function dateText(unixMs: number): string {
  return new Date(unixMs).toISOString()
}

/** The time without progress. Waits and an initial delay do not count. Both times are by the clock of the group. */
export function stalledMs(journal: StoredJournal, wakeAtMs: number | undefined, nowMs: number): number {
  const since = stalledSince(journal)
  return Math.max(0, nowMs - ((since === 'wake' ? wakeAtMs : since) ?? nowMs))
}

/** `wake`: since its timer was due. Undefined if the run is not expected to make progress. */
export function stalledSince(journal: StoredJournal): number | 'wake' | undefined {
  if (isTerminal(journal) || runState(journal) === 'waiting') return undefined
  const isDelayed = journal.attempt === 0 && !journal.isDue
  return isDelayed ? 'wake' : (journal.progressMs ?? 'wake')
}
