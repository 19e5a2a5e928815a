/**
 * [SG17] Reads the flat journals and `once` records of 0.2.0. Below cluster version 3, later releases wrote the same fields, and
 * added `$saga`. If 0.2.0 has changed its own fields since then, `$saga` is out of date, and the journal is derived from them alone.
 */
import { type Json, sameJson } from '@synod/runtime/protocol'
import type { OnceRecord } from '../data/idempotency/model/once.ts'
import {
  isCompensated,
  isPassed,
  isPlain,
  outstanding,
  type SagaFailure,
  type StepRecord,
} from '../runs/journal/journal.ts'
import type { StoredJournal } from '../runs/journal/journal-format.ts'

/** The journal of 0.2.0. */
export interface FlatJournal {
  args: Json
  done: { readonly step: string; readonly result?: Json | undefined }[]
  /** Empty before the start and after the end. */
  next: string
  /** The deadline has passed. */
  isLate: boolean
  /** No process works on the saga. */
  isIdle: boolean
  /** A repeated request has shortened the lease. */
  isAsked: boolean
  /** Once this is set, all compensating changes have run. */
  reason: { readonly step: string; readonly message: string } | null
  /** The steps whose compensating calls are outstanding. */
  undo: string[]
  trouble: {
    readonly step: string
    readonly message: string
    readonly sinceMs: number
    readonly times: number
  } | null
}

const flatFields = ['isAsked', 'args', 'done', 'next', 'isLate', 'isIdle', 'reason', 'undo', 'trouble']

/** 0.2.0 leaves a saga alone if it names an unknown step. */
const guardStep = '(needs Synod 0.3.0)'

interface Extended {
  readonly $saga?: StoredJournal
}

export function isFlatJournal(state: object): state is FlatJournal {
  return flatFields.every(field => field in state)
}

/** A `once` record is a journal with one step. */
export function decodeFlatOnce({ done: [step] }: FlatJournal): OnceRecord | undefined {
  return step && { isExpired: false, result: step.result }
}

export function decodeFlatJournal(state: FlatJournal & Extended): StoredJournal | undefined {
  if (state.done.length === 0 && state.next === '' && state.reason === null && !state.isLate) return undefined
  // A finished journal has `$saga` within `trouble`, which 0.2.0 resets when it deletes the row.
  const final = (state.trouble as Extended | null)?.$saga
  const extension = final ?? state.$saga
  if (extension === undefined) return fromFlat(state)
  const results = new Map(state.done.map(({ step, result }) => [step, result]))
  const steps = extension.steps.map(step => ({ ...step, result: results.get(step.name) }))
  const journal = { ...extension, args: state.args, steps }
  const isCurrent =
    final !== undefined ||
    state.undo.includes(guardStep) ||
    sameJson(controlFields(toFlat(journal)), controlFields(state))
  return isCurrent ? journal : fromFlat(state, extension)
}

function controlFields({ done, next, isLate, isIdle, isAsked, reason, undo, trouble }: FlatJournal): Json {
  return [done.length, next, isLate, isIdle, isAsked, reason, undo, trouble]
}

/** The fields that were stored beside this `$saga`. */
function toFlat(journal: StoredJournal): FlatJournal {
  const { args, steps, failure, lease, isDue, hasStepList, progressMs = 0 } = journal
  const open = outstanding(journal)
  const failing = open.find(({ error }) => error !== undefined)
  // 0.2.0 rolls back all changes at once, or none. It represents the time before that as a missed deadline.
  const needsRollback = failure !== null && open.some(({ undo }) => undo === 'change' || !hasStepList)
  const isLate = needsRollback && steps.every(step => step.undoFailures === undefined && !isCompensated(step))
  const isGuarded =
    (needsRollback && !isLate) ||
    open.some(
      step => step.parked !== undefined || (isLate && step.state === 'inDoubt' && step.undo === 'change'),
    ) ||
    (open.length > 0 &&
      steps.some(step => step.resultError !== undefined || step.abandoned !== undefined || !isPlain(step)))
  const isForward = failure === null || isLate
  return {
    args,
    done: steps
      .filter(step => step.state === 'done' || isCompensated(step))
      .map(({ name, result }) => ({ step: name, result })),
    next: isForward ? (steps.find(step => !isPassed(step))?.name ?? '') : '',
    isLate,
    isIdle: lease === null || isDue,
    isAsked: true,
    reason: isForward ? null : { step: failure.step, message: failure.message },
    undo: [...(isGuarded ? [guardStep] : []), ...(isForward ? [] : open.map(({ name }) => name))],
    trouble:
      failing?.error === undefined
        ? null
        : { step: failing.name, message: failing.error, sinceMs: progressMs, times: failing.failures ?? 0 },
  }
}

/** `outdated`: the journal before 0.2.0 changed the row. */
function fromFlat(flat: FlatJournal, outdated?: StoredJournal): StoredJournal {
  const { args, done, next, isLate, isIdle, reason, undo, trouble } = flat
  const isCompleted = reason === null && next === '' && !isLate
  const isOver = isCompleted || (reason !== null && undo.length === 0)
  const inDoubt = (reason === null ? [next] : undo).filter(
    name => name !== '' && done.every(({ step }) => step !== name),
  )
  // Until a worker supplies the definition, any step may be a call that needs compensation.
  const record = (name: string, state: StepRecord['state'], result?: Json): StepRecord => {
    const error = trouble?.step === name && !isOver ? trouble.message : undefined
    return { name, kind: 'call', undo: 'call', state, result, error }
  }
  const steps = [
    ...done.map(({ step, result }) =>
      record(step, reason === null || undo.includes(step) ? 'done' : 'compensated', result),
    ),
    ...inDoubt.map(name => record(name, 'inDoubt')),
  ]
  const failure = flatFailure(flat)
  return {
    id: outdated?.id ?? '',
    ...(outdated?.trace && { trace: outdated.trace }),
    revision: (outdated?.revision ?? 0) + 1,
    progressMs: trouble?.sinceMs || undefined,
    args,
    steps,
    hasStepList: reason !== null || isCompleted,
    attempt: (outdated?.attempt ?? 0) + 1,
    lease: isIdle || isOver ? null : { owner: '', task: { type: 'execute', steps: [] } },
    isDue: false,
    failure: failure && (outdated?.failure ?? failure),
    reportAttemptsLeft: failure !== null && !isOver ? 1 : 0,
  }
}

function flatFailure({ reason, isLate, next }: FlatJournal): SagaFailure | null {
  if (reason !== null) return { ...reason, cause: isLate ? 'deadline' : 'rejected' }
  return isLate ? { step: next, message: 'it did not end in time', cause: 'deadline' } : null
}
