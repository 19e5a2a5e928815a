/**
 * [SG17] The saga journal of 0.2.0, which that release can continue, with `$saga` as an additional field. If 0.2.0 has changed
 * its own fields since they were written, `$saga` is out of date, and the journal is derived from those fields alone.
 */
import { type Json, sameJson } from '@synod/runtime/protocol'
import {
  isCompensated,
  isPassed,
  isPlain,
  isTerminal,
  outstanding,
  type SagaFailure,
  type StepRecord,
} from '../sagas/journal.ts'
import type { StoredJournal } from '../sagas/journal-format.ts'

/** The journal of 0.2.0. */
export interface LegacyJournal {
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

export const emptyLegacyJournal: Readonly<LegacyJournal> = {
  args: null,
  done: [],
  next: '',
  isLate: false,
  isIdle: false,
  isAsked: false,
  reason: null,
  undo: [],
  trouble: null,
}

/** 0.2.0 leaves a saga alone if it names an unknown step. */
const guardStep = '(needs Synod 0.3.0)'

interface Extended {
  readonly $saga?: StoredJournal
}

export function isLegacyJournal(state: object): state is LegacyJournal {
  return 'isAsked' in state && Object.keys(emptyLegacyJournal).every(field => field in state)
}

export function encodeLegacyJournal(journal: StoredJournal): object {
  const legacy = toLegacy(journal)
  const $saga = { ...journal, args: null, steps: journal.steps.map(step => ({ ...step, result: undefined })) }
  // 0.2.0 deletes an expired journal by resetting its own fields, so an additional one would keep the row forever.
  if (!isTerminal(journal)) return { ...legacy, $saga }
  return { ...legacy, trouble: { step: '', message: '', sinceMs: 1, times: 0, $saga } }
}

export function decodeLegacyJournal(state: LegacyJournal & Extended): StoredJournal | undefined {
  if (state.done.length === 0 && state.next === '' && state.reason === null && !state.isLate) return undefined
  const final = (state.trouble as Extended | null)?.$saga
  const extension = final ?? state.$saga
  if (extension === undefined) return fromLegacy(state)
  const results = new Map(state.done.map(({ step, result }) => [step, result]))
  const steps = extension.steps.map(step => ({ ...step, result: results.get(step.name) }))
  const journal = { ...extension, args: state.args, steps }
  const isCurrent =
    final !== undefined ||
    state.undo.includes(guardStep) ||
    sameJson(controlFields(toLegacy(journal)), controlFields(state))
  return isCurrent ? journal : fromLegacy(state, extension)
}

function controlFields({ done, next, isLate, isIdle, isAsked, reason, undo, trouble }: LegacyJournal): Json {
  return [done.length, next, isLate, isIdle, isAsked, reason, undo, trouble]
}

function toLegacy(journal: StoredJournal): LegacyJournal {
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
function fromLegacy(legacy: LegacyJournal, outdated?: StoredJournal): StoredJournal {
  const { args, done, next, isLate, isIdle, reason, undo, trouble } = legacy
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
  const failure = legacyFailure(legacy)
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

function legacyFailure({ reason, isLate, next }: LegacyJournal): SagaFailure | null {
  if (reason !== null) return { ...reason, cause: isLate ? 'deadline' : 'rejected' }
  return isLate ? { step: next, message: 'it did not end in time', cause: 'deadline' } : null
}
