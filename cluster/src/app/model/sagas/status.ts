/** [SG15] A saga as applications and operators see it. */
import { type Json, withoutUndefined } from '@synod/runtime/protocol'
import {
  actionFor,
  awaitsReporter,
  isTerminal,
  isWaiting,
  outstanding,
  type SagaFailure,
  type SagaState,
  type StepRecord,
  type StepState,
  sagaState,
} from './journal.ts'
import type { StoredJournal } from './journal-format.ts'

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
}

/** The progress of a saga. */
export interface SagaStatus {
  /** The name of the saga type. */
  readonly type: string
  /** The key that was passed to `run`. */
  readonly key: string
  /** `completed` and `compensated` are final. A `parked` saga waits for `retry`, `cancel` or `skip`. */
  readonly state: SagaState
  /** What the saga waits for, like `charge: connection refused`. Missing in a final state, unless `onFailure` is still due. */
  readonly waitingFor?: string
  /** The start date in Unix milliseconds, while the saga waits for it. */
  readonly at?: number
  /** The values of stored signals that no step has used, by signal name. */
  readonly unusedSignals?: Readonly<Record<string, Json>>
  /** Present if the saga has failed. */
  readonly failure?: SagaFailure
  /** The arguments. Missing once the arguments and results have expired. */
  readonly args?: Json
  /** The steps, in execution order. */
  readonly steps: readonly StepStatus[]
}

/** The result is a copy. */
export function statusOf(type: string, key: string, journal: StoredJournal): SagaStatus {
  const steps = journal.steps.map(step => ({
    name: step.name,
    state: step.state,
    failedAttempts: (step.failures ?? 0) + (step.undoFailures ?? 0),
    isParked: step.parked !== undefined,
    signal: step.signal,
    at: step.atMs,
    result: step.result,
    error: step.error ?? step.resultError,
  }))
  const unused = journal.signals?.filter(({ value }) => value !== undefined) ?? []
  return withoutUndefined({
    type,
    key,
    state: sagaState(journal),
    waitingFor: waitingFor(journal),
    at: journal.startAtMs ?? undefined,
    unusedSignals:
      unused.length === 0 ? undefined : Object.fromEntries(unused.map(({ name, value }) => [name, value])),
    failure: journal.failure ?? undefined,
    args: journal.argsDigest === undefined ? journal.args : undefined,
    steps,
  }) as SagaStatus
}

export function waitingFor(journal: StoredJournal): string | undefined {
  if (journal.hasOnFailure && awaitsReporter(journal))
    return 'onFailure: waiting for a process that defines it'
  const steps = outstanding(journal)
  const step = steps.find(({ parked }) => parked !== undefined) ?? steps[0]
  if (step === undefined) return undefined
  if (typeof journal.startAtMs === 'number') return `${step.name}: starts at ${dateText(journal.startAtMs)}`
  if (step.state === 'waiting') return `${step.name}: ${waitText(step)}`
  const what = actionFor(journal, step) === 'execute' ? step.name : `compensation of ${step.name}`
  const idle = journal.isDue ? 'waiting for a worker' : 'scheduled'
  return `${what}: ${step.error ?? (journal.lease === null ? idle : 'in progress')}`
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
  return Math.max(0, nowMs - stalledSinceMs(journal, wakeAtMs))
}

/** Infinity if the saga is not expected to make progress. */
export function stalledSinceMs(journal: StoredJournal, wakeAtMs: number | undefined): number {
  if (isTerminal(journal) || isWaiting(journal)) return Number.POSITIVE_INFINITY
  const isDelayed = journal.attempt === 0 && !journal.isDue
  return (isDelayed ? wakeAtMs : (journal.progressMs ?? wakeAtMs)) ?? Number.POSITIVE_INFINITY
}
