/** [WF1] Runs the function of a workflow against its history. It has no effects, and live execution uses it too. */
import { createHash } from 'node:crypto'
import { detached } from '@synod/cluster/client/tracing.ts'
import type { Json } from '@synod/runtime/protocol'
import { asWorkflow, currentWorkflow } from '../../data/calls/nested-calls.ts'
import { asJson } from '../../data/model/values/tags.ts'
import { copyValue } from '../../data/model/values/value.ts'
import type { Saga } from '../journal/definition.ts'
import {
  failedStepsIn,
  isRunFailure,
  MisplacedContext,
  messageOf,
  StepFailed,
  storedError,
} from '../journal/errors.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { Cleanup } from './cleanup.ts'
import { Compensations } from './compensations.ts'
import { contextFor, type Request, requirePayload } from './context.ts'
import { EarlierRuns, hasSucceeded } from './earlier-runs.ts'
import { FailureTracker, type Reaction } from './failure-tracker.ts'
import { LoopGuard } from './loop-guard.ts'
import { type LostSignal, lostSignalsCode } from './lost-signals.ts'
import { cancellationId, labelFor, nameOf } from './model/operation-ids.ts'
import {
  type Action,
  bodyName,
  confirmableError,
  type HistoryEntry,
  type Operation,
  type Origin,
  type StoredError,
  workflowLimits,
} from './model/state.ts'
import { bodyOf, type WorkflowJournal } from './model/transitions.ts'
import { type Decision, OperationMatcher } from './operation-matcher.ts'
import { type Branch, PromiseGraph, untilIdle } from './promise-graph.ts'
import { isStopped, race } from './race.ts'
import { ResultOrder } from './result-order.ts'

export type Run = StoredJournal & WorkflowJournal

export type Pending<Kind = Request['kind']> = Extract<Request, { readonly kind: Kind }> &
  Reaction & {
    /** Its ID, like `model#3`. */
    readonly name: string
    readonly origin: Origin
    /** `ctx.now()` at the request. */
    readonly requestedMs: number
    /** [WT30] The same by the steady clock. Negative infinity before the first entry. */
    readonly requestedSteadyMs: number
    readonly followsClockRead: boolean
    readonly settle: PromiseWithResolvers<unknown>
    readonly requestedAt: number
    /** Its position among all requests. */
    readonly sequence: number
    readonly branch: Branch | undefined
  }

export type Ending =
  | { readonly type: 'complete'; readonly result: Json | undefined }
  | { readonly type: 'continue'; readonly args: Json }
  | Extract<Action, { readonly type: 'fail' }>

type Exit = Ending | { readonly type: 'throw'; readonly error: Error }

const kindNames = {
  call: 'step',
  change: 'transaction',
  wait: 'wait',
  child: 'child',
  workflow: 'workflow',
} as const

/** Replays with the same identity are of the same execution of the function. */
export function identityOf({ id, workflow: { epoch, start }, restarts = 0 }: Run): string {
  return `${id} ${epoch} ${start} ${restarts}`
}

export class Replay {
  readonly runType: Saga
  readonly identity: string
  readonly beganMs: number
  /** By ID, in the order of the requests. Transactions are separate, because they are never open. */
  readonly pending = new Map<string, Pending<'call' | 'wait' | 'child'>>()
  readonly changes = new Map<string, Pending<'change'>>()
  readonly compensable = new Compensations()
  /** The pending sleeps, with their dates. */
  readonly sleeps = new Map<string, number>()
  readonly receives = new Map<string, Pending<'wait'>>()
  readonly earlier: EarlierRuns
  /** After a restart: the pending requests that must not simply start. */
  readonly decisions = new Map<string, Exclude<Decision, { readonly type: 'run' }>>()
  readonly pacing: LoopGuard = new LoopGuard(message => {
    this.#dismissConfirmation()
    this.park(message)
  })
  readonly promises: PromiseGraph = new PromiseGraph(this.pacing)
  /** [WF26] By the ID of the `receive`: the signals that only losers of races have seen. */
  readonly lostSignals = new Map<string, LostSignal>()
  /** The number of entries that it has seen. */
  position = 0
  ending: Ending | undefined
  /** How the function has returned, while the run still waits for shielded operations (WF23). */
  deferredEnding: Ending | undefined
  /** [WF3] Why the run must park. */
  problem: StoredError | undefined
  /** The position from which results are shown as they arrive. */
  unorderedFrom: number | undefined
  readonly #start: number
  readonly #unwindsOnCancel: boolean
  readonly #checkedFrom: number
  readonly #confirmed: readonly string[] | undefined
  readonly #occurrences = new Map<string, number>()
  /** The requests whose outcome the function has not seen. */
  readonly #unsettled = new Map<string, Pending>()
  /** The waits that have lost a race. They are kept out of `pending`, which every batch scans. */
  readonly #withdrawn = new Map<string, Pending<'wait'>>()
  /** The latest operations that were withdrawn, or never started because their branch had lost. */
  #latestLosers: Pending[] = []
  #requests = 0
  readonly #order = new ResultOrder<readonly [HistoryEntry, Pending]>()
  readonly #failures = new FailureTracker()
  /** Exists once the entries from before the restart have been read. */
  #matcher: OperationMatcher | undefined
  #undecided: Pending[] = []
  /** The requests of the latest activation. */
  #latestRequests: Pending[] = []
  /** The failure that the running branch is handling. */
  #handles: string | undefined
  /** How the function has ended. It becomes `ending` when the function blocks. */
  #exit: Exit | undefined
  #threwAt: number | undefined
  #cleanup: Cleanup | undefined
  readonly #awaitedSignals = new Set<string>()
  /** The outcomes of shielded operations that arrived between the function's error and its cleanup. */
  readonly #withheld: (readonly [HistoryEntry, Pending])[] = []
  #nowMs: number
  #steadyMs = Number.NEGATIVE_INFINITY
  #undoing: ReadonlySet<string> = new Set()
  /** The requests that never start, because they followed the function's return, or the loss of their branch. */
  readonly #ignored = new Map<string, Pending>()
  #hasReadClock = false
  #isActive = false
  #isOrdered = true

  private constructor(runType: Saga, run: Run, beganMs: number) {
    const { start, confirmed, restart, checkedFrom = 0 } = run.workflow
    this.runType = runType
    this.identity = identityOf(run)
    this.beganMs = beganMs
    this.earlier = new EarlierRuns(run.workflow)
    this.unorderedFrom = restart?.unorderedFrom
    this.#nowMs = beganMs
    this.#start = start
    this.#unwindsOnCancel = bodyOf(run).unwindOnCancel === true
    this.#checkedFrom = run.workflow.beganMs === undefined ? 0 : checkedFrom
    this.#confirmed = confirmed
  }

  /** Runs the function until it first blocks. */
  static async start(runType: Saga, key: string, run: Run, beganMs: number): Promise<Replay> {
    const replay = new Replay(runType, run, beganMs)
    await replay.#activate(() => detached(() => asWorkflow(replay, () => void replay.#run(key, run))))
    return replay
  }

  /** Whether a cached replay can continue this journal, which other workers may have advanced. */
  continues(run: Run): boolean {
    const { beganMs, length, confirmed, restart } = run.workflow
    return (
      this.identity === identityOf(run) &&
      this.beganMs === beganMs &&
      this.position <= length &&
      this.#confirmed?.length === confirmed?.length &&
      this.unorderedFrom === restart?.unorderedFrom
    )
  }

  async #run(key: string, { id, args, priority, steps: [body], workflow: { epoch } }: Run): Promise<void> {
    let uuids = 0
    const { ctx, undoing } = contextFor({
      runType: this.runType,
      run: { key, id, epoch },
      version: body?.version as number,
      priority,
      enter: method => this.#enter(method),
      request: (name, request) => this.#request(name, request),
      compensable: name => this.compensable.get(name)?.entry,
      isCancelled: () => this.#cleanup !== undefined,
      now: () => {
        if (currentWorkflow() !== this) return this.#nowMs
        this.#enter('now')
        this.#hasReadClock = true
        return (this.pacing.substitute('calls of ctx.now()') ?? this.#nowMs) as number
      },
      uuid: () =>
        (this.pacing.substitute('calls of ctx.uuid()') ?? uuidOf(`${id} ${epoch} ${uuids++}`)) as string,
      race: entrants => race(entrants, this.promises, this.pacing),
      onOperation: promise => this.promises.onRequested(promise),
      continueAs: next =>
        void (isStopped(this.promises.branch) || this.#end({ type: 'continue', args: next })),
    })
    this.#undoing = undoing
    try {
      const value = await this.runType.workflow?.run(ctx, copyValue(args) as never)
      const result = requirePayload(value, `the result of workflow ${this.runType.type}`)
      this.#end({ type: 'complete', result })
    } catch (error) {
      if (isRunFailure(error)) return this.#end({ type: 'throw', error })
      if (this.problem === undefined) this.#threwAt = this.position
      this.#onBug('the function', error)
    }
  }

  /** [WF20] Whether the function has thrown at the end of the history, so that its `finally` blocks have run. */
  get isUnwound(): boolean {
    return this.#threwAt === this.position && this.#unsettled.size === 0
  }

  /** [WF22] False for a part of the history that was executed without the checks, and so must replay without them. */
  get #isChecked(): boolean {
    return Math.max(this.position, this.#start) >= this.#checkedFrom
  }

  #onBug(subject: string, error: unknown): void {
    const stored = storedError(error)
    const hint = stored.name === 'Error' ? '. To fail and compensate the run, throw Impossible' : ''
    this.problem ??= {
      ...stored,
      message: messageOf(`${subject} threw ${stored.name}: ${stored.message}${hint}`),
    }
  }

  #end(exit: Exit): void {
    // A stopped function has received substitutes from `ctx`, so its outcome is meaningless.
    if (this.pacing.isStopped) return
    if (this.#isActive) this.#exit ??= exit
    else this.park(foreignAwait)
  }

  /** [WF4] `ctx` works only in the workflow's own function, because a replay does not run its steps. */
  #enter(method: string): void {
    if (currentWorkflow() !== this) throw new MisplacedContext(method)
    if (!this.#isActive) this.park(foreignAwait)
  }

  #request(given: string, request: Request): { readonly name: string; readonly promise: Promise<never> } {
    const stopped = this.pacing.substitute('operations')
    if (stopped !== undefined) return { name: given, promise: stopped }
    const label = labelFor(given, request.id)
    const occurrence = (this.#occurrences.get(label) ?? 0) + 1
    this.#occurrences.set(label, occurrence)
    const name = `${label}#${occurrence}`
    const pending: Pending = {
      ...request,
      name,
      settle: Promise.withResolvers<unknown>(),
      requestedAt: this.position,
      sequence: this.#requests++,
      branch: this.promises.branch,
      requestedMs: this.#nowMs,
      requestedSteadyMs: this.#steadyMs,
      followsClockRead: this.#hasReadClock && this.#isChecked,
      origin: {},
      handles: this.#handles,
    }
    this.promises.onRequested(pending.settle.promise)
    if (request.kind === 'wait' && request.accepts) this.promises.recordCatches(pending.settle.promise)
    const hasLost = request.cancellable !== false && isStopped(pending.branch)
    if (hasLost) this.#onLost(pending)
    else this.#unsettled.set(name, pending)
    // The result would not reflect a further effect, and the run could repeat it after `continueAs`.
    if (hasLost || (this.deferredEnding !== undefined && request.cancellable !== false))
      this.#ignored.set(name, pending)
    else this.#schedule(pending)
    return { name, promise: pending.settle.promise as Promise<never> }
  }

  #schedule(pending: Pending): void {
    const { name } = pending
    this.#latestRequests.push(pending)
    this.#failures.onRequest(pending, nameOf(pending), this.position)
    if (this.#start > 0) this.#undecided.push(pending)
    if (pending.kind === 'change') this.changes.set(name, pending)
    else this.#addPending(pending)
    if (pending.kind === 'wait' && !this.#cleanup)
      for (const signal of pending.accepts ?? []) this.#awaitedSignals.add(signal)
  }

  #addPending(request: Pending<'call' | 'wait' | 'child'>): void {
    const { name } = request
    this.pending.set(name, request)
    if (request.kind !== 'wait') return
    if (request.accepts !== undefined) this.receives.set(name, request)
    else this.sleeps.set(name, request.atMs ?? request.requestedMs + (request.delayMs ?? 0))
  }

  #onLost(request: Pending): void {
    this.#latestLosers = [...this.#latestLosers.filter(one => one !== request).slice(-2), request]
  }

  #setAsideLosers(): void {
    for (const [name, request] of this.pending) {
      if (request.kind === 'wait' && this.#isWithdrawn(request, name)) this.#setAside(request)
    }
    if (this.receives.size <= workflowLimits.lostReceives) return
    // The losers of a loop would take all places. The earliest keep theirs, because a signal would go to them (WF26).
    const losers = [...this.receives.values()].filter(({ settle }) =>
      this.promises.hasLostRace(settle.promise),
    )
    for (const request of losers.slice(workflowLimits.lostReceives))
      if (this.promises.hasLostRace(request.settle.promise, false, request.name)) this.#setAside(request)
  }

  #setAside(request: Pending<'wait'>): void {
    for (const requests of [this.pending, this.sleeps, this.receives]) requests.delete(request.name)
    this.#withdrawn.set(request.name, request)
    this.#onLost(request)
  }

  /** Restores the order of the requests too, so that a cached replay opens them in the same order as a new one. */
  #restoreWoken(): void {
    const woken = [...this.promises.woken].flatMap(name => this.#withdrawn.get(name) ?? [])
    this.promises.woken.clear()
    if (woken.length === 0) return
    for (const { name } of woken) this.#withdrawn.delete(name)
    const all = [...this.pending.values(), ...woken].sort((a, b) => a.sequence - b.sequence)
    for (const requests of [this.pending, this.sleeps, this.receives]) requests.clear()
    for (const request of all) this.#addPending(request)
  }

  /** A request that has no entry yet. */
  requestNamed(name: string): Pending | undefined {
    return this.pending.get(name) ?? this.changes.get(name) ?? this.#withdrawn.get(name)
  }

  /** Shows the next entry to the function, and resolves when that blocks again. */
  async deliver(entry: HistoryEntry): Promise<void> {
    const index = this.position++
    if (index < this.#start) this.earlier.add(entry, index)
    else await this.#apply(entry, index)
    if (this.position === this.#start) {
      this.#matcher = new OperationMatcher(this.earlier, this.#confirmed)
      this.#decide()
    }
    if (this.position === this.unorderedFrom) await this.stopOrdering()
  }

  async #apply(entry: HistoryEntry, index: number): Promise<void> {
    const { name } = entry
    if (!hasSucceeded(entry)) this.#failures.onFailure(name, index)
    if (name === cancellationId) return this.#cancel(entry)
    const request = this.#match(entry, `entry ${index - this.#start} of the history is`)
    this.compensable.onEntry(entry, index, request)
    if (request === undefined) return
    this.#forget(name)
    this.#advanceClock(entry)
    // The function gets `Cancelled` instead of such an outcome, even if a deployment has shielded the operation since.
    if (entry.isCancelled || (entry.resultError !== undefined && this.#parksWithoutResult(entry)))
      return void this.#unsettled.set(name, { ...request, cancellable: true })
    if (this.#matcher === undefined) return this.#show(entry, request)
    const rank = this.earlier.rank(name)
    // A new wait is not held back, because it may be the timeout of a ranked operation.
    if (rank === undefined && entry.kind === 'wait') await this.#show(entry, request)
    else this.#order.add([entry, request], rank)
    await this.#showHeld()
  }

  /** The step has succeeded, so the function must not see an error. It gets a substitute only if an operator agrees (VL6). */
  #parksWithoutResult(entry: HistoryEntry): boolean {
    // A confirmation during the cleanup must not change what the function saw before it.
    const code = `${this.#cleanup ? 'cleanup ' : ''}result of ${nameOf(entry)}`
    if ((this.ending !== undefined && !this.isShielded(entry.name)) || this.#confirmed?.includes(code))
      return false
    const substitute = entry.result === undefined ? 'undefined' : 'its JSON form'
    const message = `${entry.name} succeeded, but its result was not stored. Use skip to continue with ${substitute}, or cancel the run. Cause: ${entry.resultError}`
    this.problem ??= { name: confirmableError, code, message: messageOf(message) }
    return true
  }

  #forget(name: string): void {
    const maps = [this.pending, this.changes, this.sleeps, this.receives, this.decisions, this.#withdrawn]
    for (const requests of maps) requests.delete(name)
  }

  /** A sleep that starts again would otherwise hold back all later results until it ends. */
  async stopOrdering(): Promise<void> {
    this.unorderedFrom = this.position
    this.#isOrdered = false
    this.#order.release()
    await this.#showHeld()
  }

  async #showHeld(): Promise<void> {
    for (let next = this.#order.take(); next !== undefined; next = this.#order.take())
      await this.#show(...next)
  }

  async #show(entry: HistoryEntry, request: Pending): Promise<void> {
    const { name, thrown, state, result, received } = entry
    if (this.ending !== undefined && this.isShielded(name)) this.#withheld.push([entry, request])
    // What the function left running must not continue (WF11).
    if (this.ending !== undefined || !this.#unsettled.delete(name)) return
    this.#matcher?.onShown(entry)
    this.#handles = thrown === undefined ? request.handles : name
    const isWithdrawn = received !== undefined && this.#isWithdrawn(request)
    const exit = this.#exit
    await this.#activate(() => {
      const value = copyValue(result)
      const error = thrown && new StepFailed(name, thrown, state !== 'rejected')
      if (error) this.#cleanup?.onError(error)
      if (error) request.settle.reject(error)
      else
        request.settle.resolve(
          request.kind === 'wait' && request.isNamed && received ? { name: received, value } : value,
        )
    })
    if (received !== undefined && this.#exit === exit) this.#noteLostSignal(entry, request, isWithdrawn)
    if (this.#cleanup?.deferred.delete(name)) await this.#interrupt(this.#cleanup, this.#latestRequests)
  }

  /** [WF26] Call it after the function has seen the signal. */
  #noteLostSignal(entry: HistoryEntry, { settle }: Pending, isWithdrawn: boolean): void {
    const { promises, lostSignals } = this
    const isLost = promises.lossOf(settle.promise, isWithdrawn)
    // A request of other code shows that a loser has passed the signal on.
    const isOfLoser = (one: Pending): boolean => promises.lossOf(one.settle.promise, isWithdrawn)('now')
    if (this.#confirmed?.includes(lostSignalsCode) || !isLost('before')) return
    if (!this.#latestRequests.every(isOfLoser)) return
    lostSignals.set(entry.name, { entry, isWithdrawn, isLost, isInCallback: promises.hasCallbackRequested })
    // The journal lists only the latest ones.
    const [oldest = ''] = lostSignals.keys()
    if (lostSignals.size > workflowLimits.lostReceives + 1) lostSignals.delete(oldest)
  }

  /** [WF26] Whether the signal would reach code that has lost no race. After `continueAs`, any `receive` may need it. */
  needsSignal({ entry: { received: name }, isLost }: LostSignal): boolean {
    const ending = this.ending ?? this.deferredEnding
    if (ending !== undefined) return ending.type === 'continue'
    const isLive = ({ accepts, settle: { promise } }: Pending<'wait'>): boolean =>
      accepts?.some(one => one === name) === true &&
      !this.promises.hasLostRace(promise) &&
      !this.promises.lossOf(promise, false, 'every')('now')
    return [...this.receives.values()].some(isLive) && isLost('now')
  }

  /** Whether the operation continues through a cancellation, and through an error in another branch (WF23). */
  isShielded(name: string): boolean {
    return this.#unwindsOnCancel && this.#unsettled.get(name)?.cancellable === false
  }

  /** For a function that has thrown: whether its other branches must be cancelled before the run fails. */
  get needsCleanup(): boolean {
    return this.#unwindsOnCancel && this.#cleanup === undefined && this.#unsettled.size > 0
  }

  #advanceClock({ closedMs, jumpsMs = 0 }: HistoryEntry): void {
    this.#nowMs = Math.max(this.#nowMs, closedMs)
    this.#steadyMs = Math.max(this.#steadyMs, closedMs - jumpsMs)
  }

  /** Rejects the operations that the function is waiting for, unless they are shielded (WF20). */
  async #cancel(entry: HistoryEntry): Promise<void> {
    // A cancellation is the alternative to a confirmation.
    this.#dismissConfirmation()
    this.#cleanup = new Cleanup(entry.thrown?.message, this.position, this.#awaitedSignals, this.promises)
    this.#advanceClock(entry)
    this.#matcher?.onShown(entry)
    await this.#interrupt(this.#cleanup, [...this.#unsettled.values()])
    for (const outcome of this.#withheld.splice(0)) await this.#show(...outcome)
    await this.#showHeld()
  }

  /** A shielded request passes the cancellation on to the requests that follow it, so that its branch still stops (WF23). */
  async #interrupt(cleanup: Cleanup, candidates: readonly Pending[]): Promise<void> {
    for (const { name } of candidates) if (this.isShielded(name)) cleanup.deferred.add(name)
    const requests = candidates.filter(({ name }) => !cleanup.deferred.has(name))
    this.ending = undefined
    this.deferredEnding = undefined
    this.#handles = undefined
    this.#order.release()
    for (const request of requests) {
      cleanup.interrupted.set(request.name, request)
      this.#unsettled.delete(request.name)
      this.#forget(request.name)
    }
    await this.#activate(() => {
      for (const { settle } of requests) settle.reject(cleanup.cancelled)
    })
  }

  #decide(): void {
    const matcher = this.#matcher
    if (matcher === undefined) return
    const requests = this.#undecided.splice(0)
    for (const { origin } of requests) Object.assign(origin, matcher.origin)
    for (const [at, decision] of matcher.decide(requests).entries()) {
      const { name } = requests[at] as Pending
      const rank = this.#isOrdered ? this.earlier.rank(name) : undefined
      if (rank !== undefined) this.#order.expect(rank)
      if (decision.type !== 'run') this.decisions.set(name, decision)
    }
  }

  /** Whether this is a `receive` that must not take a signal, or a sleep that must not end (WF25). */
  hasLostRace(name: string): boolean {
    const request = this.requestNamed(name)
    if (request?.kind !== 'wait') return false
    // The result is fixed while the run awaits its last cleanups, so a signal could no longer affect it.
    if (request.accepts !== undefined && this.deferredEnding !== undefined) return true
    return this.#withdrawn.has(name) || this.#isWithdrawn(request)
  }

  #isWithdrawn({ settle }: Pending, watcher?: string): boolean {
    return this.promises.hasLostRace(settle.promise, true, watcher)
  }

  /** [WF3] Call it at the end of the history. */
  checkOpen(open: readonly Operation[]): void {
    for (const operation of open) this.#match(operation, 'the run is waiting for')
    this.#setAsideLosers()
    if (this.ending !== undefined || this.pending.size + this.changes.size + this.decisions.size > 0) return
    // The function may be waiting for a task that has failed.
    if (this.#parksOnBackgroundBug()) return
    const losers = this.#latestLosers
      .filter(({ name }) => this.#withdrawn.has(name) || this.#ignored.has(name))
      .map(({ kind, name }) => describe(kind, name, undefined))
    this.park(
      losers.length === 0
        ? foreignAwait
        : `the function cannot continue, and ${losers.join(', ')} lost a race. If it awaits a promise that depends on a loser, such as a shared queue or an async helper, create that promise outside the race. Otherwise, ${foreignAwait}`,
    )
  }

  get #unhandledErrors(): unknown[] {
    if (!this.#isChecked) return []
    return this.promises.unhandledErrors(this.#start >= this.#checkedFrom ? 0 : this.#checkedFrom)
  }

  /** [WF19] Call it when the function can no longer handle an error. */
  #parksOnBackgroundBug(): boolean {
    const bug = this.#unhandledErrors.find(error => programmingErrors.includes(Object(error).name))
    if (bug !== undefined) this.#onBug('a background task', bug)
    return bug !== undefined
  }

  /** [WF28] Call it when the function has returned. */
  #parksOnUnawaitedWork(): boolean {
    const errors = this.#unhandledErrors
    const step = this.#latestRequests.find(
      one => (one.kind === 'call' || 'page' in one) && !this.promises.isGivenUp(one.settle.promise),
    )
    const code = 'unawaited work'
    if ((step === undefined && errors.length === 0) || this.#confirmed?.includes(code)) return false
    const cause = step
      ? `without awaiting ${step.name}, which would never start. Await it`
      : 'without handling the error of a background task. Await that task or catch its error'
    const detail = step ? '' : `. Cause: ${messageOf(errors[0])}`
    const message = messageOf(
      `the function has returned ${cause}, or use skip to end the run anyway${detail}`,
    )
    this.problem ??= { name: confirmableError, code, message }
    return true
  }

  #match({ name, kind, accepts, child }: Operation, recorded: string): Pending | undefined {
    const request = this.requestNamed(name) ?? this.#adopt(name)
    const isSame =
      request?.kind === kind &&
      (request.kind !== 'wait' || request.accepts?.join() === accepts?.join()) &&
      (request.kind !== 'child' || request.runType.type === child?.type)
    if (isSame) return request
    this.#dismissConfirmation()
    const detail = child?.type ?? accepts?.join(' or ')
    this.park(
      `${recorded} ${describe(kind, name, detail)}, but the code ${this.summary}: restore it, or test ctx.version`,
    )
    return undefined
  }

  /** [WF26] A loser has started this operation under `Promise.race`, before `ctx.race` was deployed. */
  #adopt(name: string): Pending | undefined {
    const request = this.#ignored.get(name)
    if (request === undefined) return undefined
    this.#ignored.delete(name)
    this.#unsettled.set(name, request)
    if (request.kind !== 'change') this.#addPending(request)
    return request
  }

  /** What the function wants next. */
  get summary(): string {
    if (this.ending !== undefined) return `ends (${this.ending.type})`
    const all = [...this.changes, ...this.pending]
    const names = all
      .slice(0, 3)
      .map(([id, one]) =>
        describe(
          one.kind,
          id,
          one.kind === 'child'
            ? one.runType.type
            : one.kind === 'wait'
              ? one.accepts?.join(' or ')
              : undefined,
        ),
      )
    return `requests ${names.join(', ') || 'nothing'}${all.length > 3 ? ` and ${all.length - 3} more` : ''}`
  }

  /** [WF4] Equal for two replays of a deterministic function. */
  get fingerprint(): string {
    const { ending } = this
    // Which losers are set aside depends on where the batches have ended.
    const live = [...this.pending.values()].filter(
      ({ kind, settle }) => kind !== 'wait' || !this.promises.hasLostRace(settle.promise),
    )
    return JSON.stringify([
      [...live.map(({ name }) => name), ...this.changes.keys()],
      ending?.type === 'fail' ? ending.step : asJson(ending),
    ])
  }

  #dismissConfirmation(): void {
    if (this.problem?.name === confirmableError) this.problem = undefined
  }

  /** With `code`, `skip` can confirm it. */
  park(message: string, code?: string): void {
    this.problem ??= {
      name: code === undefined ? 'Error' : confirmableError,
      code,
      message: messageOf(message),
    }
  }

  async #activate(resume: () => void): Promise<void> {
    await untilIdle()
    this.#isActive = true
    this.#latestRequests = []
    await this.promises.activate(this.position, () => asWorkflow(this, resume))
    this.#isActive = false
    for (const [name, { isLost }] of this.lostSignals) if (!isLost('undecided')) this.lostSignals.delete(name)
    this.#restoreWoken()
    this.#decide()
    const exit = this.#exit
    if (exit === undefined) return
    if (this.ending === undefined) {
      const ending = this.#endingFor(exit)
      // A cancellation may have kept the function from reaching its `catch`.
      if (ending !== undefined && this.#cleanup === undefined && this.#parksOnBackgroundBug()) return
      if (ending !== undefined && ending.type !== 'fail' && this.#parksOnUnawaitedWork()) return
      this.ending = ending
    }
    this.deferredEnding = this.ending || this.#cleanup || exit.type === 'throw' ? undefined : exit
  }

  /** Undefined while other branches are still cleaning up. */
  #endingFor(exit: Exit): Ending | undefined {
    const cleanup = this.#cleanup
    if (cleanup === undefined) {
      if (exit.type === 'throw') return this.#failureFor(exit.error)
      const isUndoing = [...this.#undoing].some(name => !this.#ignored.has(name))
      return isUndoing || [...this.#unsettled.keys()].some(name => this.isShielded(name)) ? undefined : exit
    }
    for (const request of this.#unsettled.values()) if (cleanup.waitsFor(request)) return undefined
    const { error, message } = cleanup.failure(exit.type === 'throw' ? exit.error : undefined)
    return this.#failureFor(error, message)
  }

  #failureFor(error: Error, message?: string): Ending {
    const stored = storedError(error instanceof AggregateError ? error.errors[0] : error)
    const stack = error instanceof StepFailed ? error.cause.stack : stored.stack
    return {
      type: 'fail',
      step: failedStepsIn(error)[0] ?? bodyName,
      error: { ...stored, stack, message: message ?? stored.message },
      unhandled: this.#failures.unhandled(
        error,
        this.promises,
        this.#cleanup?.interrupted ?? this.#unsettled,
      ),
    }
  }
}

/** Invalid data causes other errors, such as a `SyntaxError`, which a correct function may ignore. */
const programmingErrors: readonly string[] = ['TypeError', 'ReferenceError']

const foreignAwait =
  'the function awaits something that is not an operation of ctx: move I/O into ctx.step, and use ctx.sleep'

function describe(kind: Operation['kind'], id: string, detail: string | undefined): string {
  return `${kindNames[kind]} ${id}${detail === undefined ? '' : ` (${detail})`}`
}

function uuidOf(seed: string): string {
  const hex = createHash('sha256').update(seed).digest('hex')
  // Unlike a template, `join` returns a flat string, which takes a fifth of the memory.
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    `4${hex.slice(12, 15)}`,
    `8${hex.slice(15, 18)}`,
    hex.slice(18, 30),
  ].join('-')
}
