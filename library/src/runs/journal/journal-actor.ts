import { assert, type Json, usageError, withCode } from '@synod/runtime/protocol'
import { type Collection, collection } from '../../data/collections/model/collection.ts'
import { markOf, retain } from '../../data/idempotency/model/periods.ts'
import { CapacityExceeded, type RecordSettings, replaceState } from '../../data/idempotency/model/records.ts'
import { type Actor, actor, type Context } from '../../data/model/actors/definition.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { extendRetention } from '../../upgrade/retention.ts'
import { type ChunkedJob, journalOf } from '../jobs/model/chunks.ts'
import { awaitsGrant } from '../queues/model/grants.ts'
import { hasInboxSpace } from '../workflows/model/inbox.ts'
import { moveArgs, restoreArgs, setArgs } from '../workflows/model/moved-args.ts'
import { type ChildEnded, workflowLimits } from '../workflows/model/state.ts'
import { awaitedChild, isWorkflow } from '../workflows/model/transitions.ts'
import { digestOf } from './digest.ts'
import { effectsOn } from './effects.ts'
import type { Abort, Claim, RunEffects, RunEvent, RunTimer, Start } from './events.ts'
import {
  allSteps,
  copyJournal,
  isDeletable,
  isFinished,
  isPlain,
  isTerminal,
  isUnstarted,
  type Journal,
  runLimits,
  runState,
  type Signal,
  type StepRecord,
} from './journal.ts'
import {
  bufferedSignals,
  decodeJournal,
  encodeJournal,
  isEncodedJournal,
  type StoredJournal,
  type StoredTrace,
  timerNames,
} from './journal-format.ts'
import { headOf } from './journal-head.ts'
import { readinessOf } from './lanes.ts'
import { keepPlaceIfOverdue, limitWait } from './max-wait.ts'
import { requireSignalSpace } from './results.ts'
import { expiresWhole, periodOfKey, periodOfRun } from './retention.ts'
import {
  encodeShortJournal,
  expand,
  onClaim,
  onStart,
  type ShortEffects,
  type ShortJournal,
  shortJournalIn,
  stages,
} from './short-journal.ts'
import { dropRecordsIfCompleted, type RecordedTransaction } from './step-transactions.ts'
import { endAttempt } from './step-transitions.ts'
import { startRun, transition } from './transitions.ts'
import { repetitionOf, type SignalOutcome, signalOutcome, stepFor } from './waits.ts'

export interface StartRequest extends Start {
  readonly id: string
  /** Saves the first step a commit. */
  readonly claim: Claim | undefined
  readonly trace?: StoredTrace | undefined
  /** [JB80] Set if the run can start in the short form. */
  readonly short?: ShortJournal | undefined
}

export interface EventBatch {
  /** The events apply only to the run with this id. */
  readonly id: string
  readonly events: readonly RunEvent[]
  /** [SG36] Applies first, unless the key has a run. */
  readonly start?: StartRequest | undefined
  /** [SG35] An earlier batch, which may have been applied already. */
  readonly deferred?: readonly RunEvent[] | undefined
  /** The moved arguments of a workflow, which return to its row if the events end it (SG49). */
  readonly args?: Json | undefined
}

interface Promotion {
  readonly job: ChunkedJob
  readonly encodedArgs: string
}

export interface StepAdmission {
  readonly queuedAt: number
  readonly claim?: Pick<Claim, 'owner' | 'leaseMs'> | undefined
}

export interface Applied {
  readonly journal: StoredJournal | undefined
  /** Whether the first of `events` applied. If not, the others were ignored. */
  readonly isAccepted: boolean
}

export interface Signalled {
  readonly journal: StoredJournal | undefined
  readonly outcome: SignalOutcome
}

type Collections = Pick<RunEffects, 'history' | 'stream'> & { readonly input?: Collection<Json> }

export type JournalActor = Actor<{
  start(state: object, request: StartRequest): StoredJournal
  /** Starts a run that no worker has claimed again, with the same ID (JB6). */
  replace(state: object, request: StartRequest): StoredJournal
  apply(state: object, batch: EventBatch): Applied
  /** [JB84] Returns false, and changes nothing, unless the journal is short and waits. */
  claimShort(state: object, claim: Claim): boolean
  signal(state: object, signal: Signal): Signalled
  /** [JB75] Stores the journal of a job that leaves its chunk. */
  adopt(state: object, promotion: Promotion): void
  /** [QU1] Returns whether the step was waiting. With `claim`, it also returns false unless the job can be granted (QU15). */
  admit(state: object, admission: StepAdmission): boolean
  /** [WF9] Returns whether the run with this ID no longer waits for the child. */
  notify(state: object, notice: ChildEnded & { readonly id: string }): boolean
  /** The caller has read the journal in the same transaction, and checked the record against it (SG50). */
  recordTransaction(state: object, record: RecordedTransaction): StoredJournal
  read(state: object): StoredJournal | undefined
  /** Drops the arguments and results of a finished run. A run with a generated key is deleted (IK3, IK6, IK8). */
  expireResult(state: object): void
}>

/** `deployed`: the steps of this type in the code of this process. Without `hasHistory`, it preserves the collections of a workflow (CO7). */
export function journalActor(
  type: string,
  settings: RecordSettings,
  deployed: () => Abort['definition'] = () => undefined,
  hasHistory = false,
): JournalActor {
  const store = (state: object, fields: object): void => {
    const { history, stream, input } = state as Collections
    replaceState(state, hasHistory ? { ...fields, history, stream, input } : fields)
  }
  const save = (state: object, journal: StoredJournal, out: RunEffects): void => {
    journal.revision += 1
    stampTimes(journal, out)
    dropRecordsIfCompleted(journal)
    const isReady = readinessOf(type, journal) !== undefined
    if (isReady !== (journal.readyAt !== undefined)) journal.readyAt = isReady ? out.order?.() : undefined
    // [SG42] Workers find a ready run in the index of its lane, so it needs no timer.
    if (isReady) out.cancelTimer('wake')
    if (journal.trace !== undefined && isFinished(journal)) {
      if (journal.workflow ?? journal.failure) journal.traceId = journal.trace.traceparent.split('-')[1]
      delete journal.trace
    }
    if (journal.workflow?.movedArgs === undefined) (state as Collections).input?.clear()
    store(state, { ...encodeJournal(journal, headOf(type, journal)), ...markOf(state) })
  }
  const effectsFor = (state: object, context: Context, journal?: StoredJournal): ShortEffects => {
    const now = settings.now(type, context.key)
    const out = effectsOn(state, context, now, settings)
    const { history, stream } = state as Collections
    if (!hasHistory) return out
    return { ...out, now, history: history && journal && bufferedHistory(journal, history), stream }
  }
  const applyBatch = (
    journal: Journal,
    [first, ...others]: readonly RunEvent[],
    out: RunEffects,
  ): boolean => {
    assert(hasHistory || first?.type !== 'advance', 'only a process with the workflow advances it')
    const isAbort = first?.type === 'cancel' || first?.type === 'deadline'
    const leading = isAbort ? { ...first, definition: deployed() } : first
    if (leading === undefined || !transition(journal, leading, out)) return false
    for (const event of others) transition(journal, event, out)
    return true
  }
  const update = (
    state: object,
    journal: StoredJournal,
    events: readonly RunEvent[],
    context: Context,
    { deferred = [], args }: Pick<EventBatch, 'deferred' | 'args'> = {},
  ): boolean => {
    const out = effectsFor(state, context, journal)
    const before = progressOf(journal)
    const isChanged = applyBatch(journal, deferred, out)
    const isAccepted = applyBatch(journal, events, out)
    if (!isChanged && !isAccepted) return false
    if (journal.progressMs === undefined || progressOf(journal) !== before) {
      journal.progressMs = settings.nowMs(type, context.key)
    }
    const { input } = state as Collections
    if (input !== undefined && isAccepted) moveArgs(journal, events, input)
    if (input !== undefined && args !== undefined) restoreArgs(journal, args)
    save(state, journal, out)
    return isAccepted
  }
  const create = (
    state: object,
    request: StartRequest,
    context: Context,
    replaced?: Journal,
  ): StoredJournal => {
    const signals = replaced?.signals ?? bufferedSignals(state)
    if (signals !== undefined || replaced !== undefined) context.cancelTimer(timerNames.expire)
    else if (!request.hasGeneratedKey) settings.requireCapacity(type, context.key)
    const wallMs = settings.wallMs(type, context.key)
    const timed = limitWait(request, replaced, wallMs)
    const order = (): number => request.place?.(wallMs ?? 0) ?? settings.order(wallMs ?? 0)
    const journal = newJournal(timed, { ...effectsFor(state, context), order }, signals)
    if (timed.dueByMs !== undefined) journal.dueByMs = timed.dueByMs
    journal.progressMs = settings.nowMs(type, context.key) + (timed.delayMs ?? 0)
    journal.startedAtMs = wallMs
    if (signals !== undefined || !journal.steps.every(isPlain)) requireSignalSpace(type, journal)
    return journal
  }
  const onTimer = (timer: RunTimer) => (state: object, context: Context) => {
    const journal = copyIn(state)
    if (journal === undefined) store(state, {})
    else update(state, journal, [{ type: timer }], context)
  }
  const defined = actor({
    type,
    alwaysStore: false,
    state: (): object =>
      hasHistory ? { history: collection(), stream: collection(), input: collection() } : {},
    timers: {
      [timerNames.wake]: onTimer('wake'),
      [timerNames.deadline]: onTimer('deadline'),
      [timerNames.wait]: onTimer('wait'),
      [timerNames.expire](state: object, context: Context): void {
        const journal = decodeJournal(state)
        if (journal !== undefined && !isDeletable(journal)) return
        if (!extendRetention(state, context, periodOfRun(journal), settings)) context.deleteActor()
      },
    },
    on: {
      start(state, request: StartRequest, context: Context): StoredJournal {
        const existing = decodeJournal(state)
        if (existing !== undefined) {
          if (hasArguments(existing, request.args)) return existing
          const message = `${type} ${context.key} was already started with other arguments: use another key`
          throw withCode(new TypeError(message), 'SYNOD_KEY_REUSED')
        }
        if (request.short !== undefined && bufferedSignals(state) === undefined) {
          if (!request.hasGeneratedKey) settings.requireCapacity(type, context.key)
          const job = onStart(request.short, request, effectsFor(state, context))
          store(state, encodeShortJournal(job))
          return expand(job)
        }
        const journal = create(state, request, context)
        save(state, journal, effectsFor(state, context))
        return journal
      },
      replace(state, request: StartRequest, context: Context): StoredJournal {
        const earlier = copyIn(state)
        assert(earlier !== undefined && isUnstarted(earlier), 'only a run that has not started is replaced')
        for (const timer of Object.values(timerNames)) context.cancelTimer(timer)
        const journal = create(
          state,
          { ...request, id: earlier.id, predecessor: earlier.predecessor },
          context,
          earlier,
        )
        const out = effectsFor(state, context)
        journal.revision = earlier.revision
        keepPlaceIfOverdue(journal, earlier, out)
        save(state, journal, out)
        return journal
      },
      apply(state, batch: EventBatch, context: Context): Applied {
        const { id, events, start } = batch
        const journal = copyIn(state) ?? (start && create(state, start, context))
        if (journal?.id !== id) return { journal: undefined, isAccepted: false }
        return { journal, isAccepted: update(state, journal, events, context, batch) }
      },
      claimShort(state, claim: Claim, context: Context): boolean {
        const job = shortJournalIn(state)
        if (job?.stage !== stages.waiting) return false
        store(state, encodeShortJournal(onClaim(job, claim, effectsFor(state, context))))
        return true
      },
      signal(state, signal: Signal, context: Context): Signalled {
        const journal = copyIn(state)
        if (journal !== undefined && isWorkflow(journal)) {
          if (journal.failure === null && !isTerminal(journal) && !hasInboxSpace(journal, signal))
            throw fullInbox(type, context.key)
          const isAccepted = update(state, journal, [{ type: 'signal', signal }], context)
          return { journal, outcome: isAccepted ? 'accepted' : 'late' }
        }
        if (journal === undefined && hasHistory) {
          const $signals = [...(bufferedSignals(state) ?? []), signal]
          if ($signals.length === 1) settings.requireCapacity(type, context.key)
          if (storedSizeOf($signals) > workflowLimits.inboxBytes) throw fullInbox(type, context.key)
          store(state, { $signals })
          retain(state, context, 'chosenKey', settings)
          return { journal, outcome: 'buffered' }
        }
        if (signal.step === undefined && !(journal && stepFor(journal, signal))) {
          throw usageError(`${type} has no step that waits for signal ${signal.name}`)
        }
        if (journal === undefined) return { journal, outcome: buffer(type, state, signal, context, settings) }
        const outcome = signalOutcome(journal, signal)
        update(state, journal, [{ type: 'signal', signal }], context)
        return { journal, outcome }
      },
      adopt(state, { job, encodedArgs }: Promotion, context: Context): void {
        const out = effectsFor(state, context)
        const journal = journalOf(job, encodedArgs, out)
        journal.progressMs = settings.nowMs(type, context.key)
        save(state, journal, out)
      },
      admit(state, { queuedAt, claim }: StepAdmission, context: Context): boolean {
        const journal = copyIn(state)
        if (journal === undefined || (claim !== undefined && !awaitsGrant(journal))) return false
        const claims =
          claim === undefined ? [] : [{ ...claim, type: 'claim', definition: journal.steps } as const]
        return update(state, journal, [{ type: 'admit', queuedAt }, ...claims], context)
      },
      notify(state, notice: ChildEnded & { readonly id: string }, context: Context): boolean {
        const journal = copyIn(state)
        if (journal?.id !== notice.id || awaitedChild(journal, notice.suffix) === undefined) return true
        return update(state, journal, [notice], context)
      },
      recordTransaction(state, record: RecordedTransaction, context: Context): StoredJournal {
        const journal = copyIn(state)
        assert(journal !== undefined, 'only a run that exists records a transaction')
        journal.transactions = [...(journal.transactions ?? []), record]
        save(state, journal, effectsFor(state, context))
        return journal
      },
      read: (state): StoredJournal | undefined => decodeJournal(state),
      expireResult(state, _, context: Context): void {
        const journal = copyIn(state)
        if (journal === undefined || !isFinished(journal) || journal.argsDigest !== undefined) return
        if (expiresWhole(journal)) return void context.deleteActor()
        const out = effectsFor(state, context, journal)
        if (journal.failure !== null) {
          if (periodOfRun(journal) !== 'failedRun') return
          if (periodOfKey(journal) === 'generatedKey') return void context.deleteActor()
          journal.stack = undefined
          out.retain('chosenKey')
        }
        out.history?.clear()
        out.stream?.clear()
        if (journal.workflow !== undefined)
          Object.assign(journal.workflow, { start: 0, length: 0, bytes: 0, stream: undefined })
        const steps = journal.steps.map(step => ({ ...step, result: undefined }))
        const signals = journal.signals?.map(signal => ({ ...signal, value: undefined }))
        const argsDigest = journal.workflow?.movedArgs?.digest ?? digestOf(journal.args)
        setArgs(journal, null)
        save(state, { ...journal, signals, argsDigest, steps }, out)
      },
    },
  })
  return { type, definition: defined.definition, isInternal: true, sharesValues: true }
}

/** [SG60] The journal for a method to change. It reaches the state only through `save`. */
function copyIn(state: object): StoredJournal | undefined {
  const journal = decodeJournal(state)
  return journal && (isEncodedJournal(state) ? journal : copyJournal(journal))
}

/** `signals`: those that arrived before the start. */
export function newJournal(
  request: StartRequest,
  out: RunEffects,
  signals?: readonly Signal[],
): StoredJournal {
  const started = startRun(signals === undefined ? request : { ...request, signals }, out)
  const journal: StoredJournal = Object.assign(started, { id: request.id, revision: 0 })
  if (request.trace !== undefined) journal.trace = request.trace
  if (request.claim !== undefined) transition(journal, request.claim, out)
  return journal
}

/** [SG24] Stores a signal that precedes its run, in the row of the future journal. */
function buffer(
  type: string,
  state: object,
  signal: Signal,
  context: Context,
  settings: RecordSettings,
): SignalOutcome {
  const signals = bufferedSignals(state) ?? []
  const earlier = signals.find(({ name, step }) => name === signal.name || step === signal.step)
  if (earlier !== undefined) return repetitionOf(earlier, signal)
  if (signals.length === 0) settings.requireCapacity(type, context.key)
  if (signals.length >= runLimits.maxSignals) {
    throw usageError(
      `run ${type} ${context.key} already has ${signals.length} buffered signals: start it first`,
    )
  }
  replaceState(state, { $signals: [...signals, signal] })
  retain(state, context, 'chosenKey', settings)
  return 'buffered'
}

function bufferedHistory(
  journal: StoredJournal,
  stored: NonNullable<RunEffects['history']>,
): RunEffects['history'] {
  return {
    append(entry) {
      const recent = [...(journal.recent ?? []), entry]
      journal.recent = storedSizeOf(recent) <= workflowLimits.recentBytes ? recent : undefined
      if (journal.recent === undefined) for (const one of recent) stored.append(one)
    },
    clear() {
      journal.recent = undefined
      stored.clear()
    },
  }
}

function fullInbox(type: string, key: string): CapacityExceeded {
  return new CapacityExceeded(
    `workflow ${type} ${key} cannot store more than ${workflowLimits.inboxBytes} bytes of unreceived signals; the signal was not sent. Retry later`,
  )
}

/** [SG44] Runs are listed by these times. */
function stampTimes(journal: StoredJournal, { wallMs }: RunEffects): void {
  const hasEnded = isTerminal(journal)
  if (hasEnded !== (journal.endedAtMs !== undefined)) journal.endedAtMs = hasEnded ? wallMs : undefined
  for (const step of journal.steps)
    if (step.kind === 'wait' && step.state !== 'waiting') endAttempt(step, wallMs)
}

/** Starting a call is not progress; concluding a step is. */
function progressOf(journal: Journal): string {
  // [SG15] Between two attempts, a step waits for its queue and a workflow for its timer. That must not restart the clock.
  const isRetrying = allSteps(journal).some(keepsFailing)
  if (!isRetrying && runState(journal) === 'waiting') return 'waiting'
  const states = journal.steps.map(({ state }) =>
    state === 'inDoubt' || (isRetrying && state === 'waiting') ? 'pending' : state,
  )
  return `${states} ${journal.workflow?.length}`
}

/** After a single failure, the age of a run may only show the backlog of its queue. */
function keepsFailing({ failingSinceMs, failures = 0, undoFailures = 0 }: StepRecord): boolean {
  return typeof failingSinceMs === 'number' && failures + undoFailures > 1
}

function hasArguments({ args, argsDigest, workflow }: StoredJournal, given: Json): boolean {
  // `continueAs` has replaced the arguments. Before 0.8.0, it kept no digest of them (WF13).
  if (workflow?.epoch) return workflow.startDigest === undefined || workflow.startDigest === digestOf(given)
  // Digests omit the cursors of pages, which a run from before 0.8.0 lacks.
  return (argsDigest ?? workflow?.movedArgs?.digest ?? digestOf(args)) === digestOf(given)
}
