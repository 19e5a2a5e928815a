/** Decides what the holder of a workflow's lease commits next. It changes only its replay and a copy of the journal. */

import type { Json } from '@synod/runtime/protocol'
import type { Pacing } from '../../data/budget/time-slices.ts'
import { fromBuffer } from '../../data/model/values/tags.ts'
import { copyValue } from '../../data/model/values/value.ts'
import { messageOf } from '../journal/errors.ts'
import type { Failed } from '../journal/events.ts'
import { copyJournal, isSafeToRepeat, type SagaFailure } from '../journal/journal.ts'
import { storedAttempts } from '../journal/option-rules.ts'
import { endAttempt } from '../journal/step-transitions.ts'
import { noEffects } from '../journal/transitions.ts'
import { storedBytes } from './context.ts'
import { exceedsLimits, type LostSignal, lostSignalError } from './lost-signals.ts'
import { countSignals } from './model/inbox.ts'
import { cancellationId, childSuffix } from './model/operation-ids.ts'
import {
  type Action,
  type Advance,
  confirmableError,
  type HistoryEntry,
  isCompleted,
  isDroppable,
  isExhausted,
  isStartable,
  type Operation,
  type Release,
  replayDelayMs,
  type StoredError,
  type StreamEntry,
  workflowLimits,
} from './model/state.ts'
import { applyAction, isCancelling, isStopping, operationNamed } from './model/transitions.ts'
import type { Pending, Replay, Run } from './replay.ts'

/** What an operation has come to. */
export type Result = Pick<HistoryEntry, 'state' | 'result' | 'thrown' | 'resultError'>

/** From a running call, in the order in which it happened. */
export type Report =
  | { readonly type: 'emitted'; readonly entry: StreamEntry; readonly bytes: number; readonly index: number }
  /** A large result waits as JSON outside the heap. */
  | { readonly type: 'returned'; readonly name: string; readonly result: Result | Buffer }
  | { readonly type: 'threw'; readonly name: string; readonly failed: Failed; readonly error: StoredError }
  /** [WF4] It has used `ctx`. */
  | { readonly type: 'misused'; readonly name: string; readonly error: StoredError }

/** With one more entry of the largest size, a batch stays within the limits of a method (CO9). */
const batchLimits = { entries: 400, bytes: 500_000, children: 64 } as const

/** The cluster's wall clock, and how far it has jumped in total (WT28). */
export interface BatchTime {
  readonly nowMs: number
  readonly jumpsMs?: number | undefined
}

export class Batch {
  /** The journal after the actions so far. */
  readonly view: Run
  readonly actions: Action[] = []
  readonly entries: HistoryEntry[] = []
  /** [WF9] They must start in the same commit. */
  readonly children: {
    readonly suffix: string
    readonly generation: number | undefined
    readonly request: Pending<'child'>
  }[] = []
  /** [SG35] Whether losing the batch would only repeat calls that may be repeated. */
  isRepeatable = true
  /** Whether its calls must wait for memory. */
  isThrottled = false
  bytes = 0
  readonly #replay: Replay
  /** The journal on which the batch is based. */
  readonly #run: Run
  readonly #prefersSignals: boolean
  readonly #nowMs: number
  readonly #jumpsMs: number | undefined
  readonly #pacing: Pacing | undefined
  #rows = 0

  /** With `prefersSignals`, stored signals reach the function before timers, steps and children that ended earlier. */
  constructor(
    run: Run,
    replay: Replay,
    { nowMs, jumpsMs }: BatchTime,
    prefersSignals = false,
    pacing?: Pacing,
  ) {
    this.#pacing = pacing
    this.view = copyJournal(run)
    this.#replay = replay
    this.#run = run
    this.#prefersSignals = prefersSignals
    this.#nowMs = nowMs
    this.#jumpsMs = jumpsMs
  }

  get event(): Advance {
    const { actions, view } = this
    const names = this.#signalsCutOff
    return {
      type: 'advance',
      sequence: view.workflow.sequence,
      hasFailed: this.#run.failure !== null,
      ...(isCancelling(this.#run) && { isCancelling: true }),
      ...(names.length > 0 && { signals: { names, count: countSignals(this.#run, names) } }),
      beganMs: this.#replay.beganMs,
      nowMs: this.#nowMs,
      actions,
    }
  }

  /** If a timer, step or child has ended the function in this batch: the names of the signals that it was waiting for. */
  get #signalsCutOff(): string[] {
    const ending = this.#replay.ending ?? this.#replay.deferredEnding
    if (ending === undefined || ending.type === 'continue' || isStopping(this.#run)) return []
    // A step or child gives way only once, so that a steady flow of signals cannot keep its result from committing.
    const givesWay = ({ kind, received }: HistoryEntry): boolean =>
      kind === 'wait' ? received === undefined : kind !== 'change' && !this.#prefersSignals
    if (!this.entries.some(givesWay)) return []
    return [...new Set(this.#run.workflow.open.flatMap(({ accepts = [] }) => accepts))]
  }

  /** Whether the batch must be planned again with `prefersSignals`, because its sender was promised delivery (WF8). */
  get overlooksSignal(): boolean {
    return !this.#prefersSignals && countSignals(this.view, this.#signalsCutOff) > 0
  }

  get isFull(): boolean {
    return (
      this.#rows >= batchLimits.entries ||
      this.bytes >= batchLimits.bytes ||
      this.children.length >= batchLimits.children
    )
  }

  /** Whether transactions and children may start. */
  get isForward(): boolean {
    return (
      !isStopping(this.view) && this.#replay.problem === undefined && this.#replay.ending?.type !== 'fail'
    )
  }

  /** [WF11] The steps that the function requested just before it returned. */
  get unstartedSteps(): string[] {
    const { ending, pending, position } = this.#replay
    if (ending === undefined || !this.isForward) return []
    const from = this.#prefersSignals ? this.#run.workflow.length + 1 : position
    return [...pending].flatMap(([id, { kind, requestedAt }]) =>
      kind === 'call' && requestedAt >= from ? id : [],
    )
  }

  /** [WF26] The signals that the run has kept for the case that it needs them. */
  get lostSignals(): LostSignal[] {
    return this.view.workflow.lostSignals?.flatMap(id => this.#replay.lostSignals.get(id) ?? []) ?? []
  }

  get #isEnding(): boolean {
    return isStopping(this.view) || (this.#replay.ending !== undefined && this.#replay.problem === undefined)
  }

  /** Only a forced cancellation fails a run while it has a shielded operation. */
  #isShielded({ name }: Operation): boolean {
    return this.view.failure === null && this.#replay.isShielded(name)
  }

  add(action: Action): void {
    this.actions.push(action)
    if ('bytes' in action) {
      this.#rows += 1
      this.bytes += action.bytes
    }
    this.isRepeatable &&= action.type === 'close' && isSafeToRepeat(action.entry)
    applyAction(this.view, action, this.#nowMs, noEffects)
  }

  /** Takes as many reports as fit. */
  async absorb(reports: readonly Report[]): Promise<void> {
    if (this.#prefersSignals && reports.length > 0) await this.plan(false, () => false)
    for (const report of reports) {
      if (this.isFull) return
      await this.#absorb(report)
    }
  }

  async #absorb(report: Report): Promise<void> {
    if (report.type === 'emitted') return this.add({ type: 'emit', entry: report.entry, bytes: report.bytes })
    if (report.type === 'misused') {
      const { name, error } = report
      if (!this.#isEnding) this.#replay.problem ??= error
      return this.add({
        type: 'failed',
        steps: [name],
        kind: 'interrupted',
        message: error.message,
        // The run cannot park before its children have ended, and a shielded call is retried meanwhile.
        backoffMs: this.#isEnding && this.#replay.isShielded(name) ? replayDelayMs(this.view.workflow) : 0,
      })
    }
    const operation = operationNamed(this.view.workflow, report.name)
    if (report.type === 'returned')
      return this.close(operation, Buffer.isBuffer(report.result) ? fromBuffer(report.result) : report.result)
    this.add(report.failed)
    if (isExhausted(operation)) await this.close(operation, { state: 'inDoubt', thrown: report.error })
  }

  /** Moves an operation to the history, and shows it to the function. */
  async close(operation: Operation, result: Result): Promise<void> {
    await this.#replay.deliver(this.record(operation, result))
    await this.#pacing?.pause()
  }

  /** Like `close`, but the function sees the entry only if it is delivered later. */
  record(operation: Operation, result: Result): HistoryEntry {
    const entry = this.#entryFor(operation, result)
    this.#append(entry)
    return entry
  }

  #append(entry: HistoryEntry): void {
    this.entries.push(entry)
    this.add({ type: 'close', entry, bytes: storedBytes(entry as unknown as Json) })
  }

  #entryFor(
    {
      isRunning: _running,
      backoffMs: _backoff,
      error: _error,
      failingSinceMs: _since,
      ...operation
    }: Operation,
    result: Result,
  ): HistoryEntry {
    endAttempt(operation, this.#nowMs)
    const request = this.#replay.requestNamed(operation.name)
    const { requestedAt, id, undoes, origin } = request ?? {}
    return copyValue({
      ...operation,
      ...result,
      closedMs: this.#nowMs,
      jumpsMs: this.#jumpsMs || undefined,
      requestedAt,
      id,
      undoes,
      isPage: (request !== undefined && 'page' in request) || undefined,
      origin: origin?.basis === undefined ? undefined : origin,
      isCancelled: (isCancelling(this.view) && !this.#isShielded(operation)) || undefined,
      execution: this.view.restarts,
    }) as HistoryEntry
  }

  /**
   * [WF26] Only the function can show whether a signal goes to a loser, so it sees the entry first. If the run then parks, the
   * signal stays in the journal. The replay is ahead of the history in that case, and the planner replaces it.
   */
  async #closeReceive(operation: Operation): Promise<void> {
    const replay = this.#replay
    const entry = this.#entryFor(operation, { state: 'done', result: operation.result })
    await replay.deliver(entry)
    const lost = replay.lostSignals.get(entry.name)
    const retained = lost === undefined ? [] : [...this.lostSignals, lost]
    if (lost !== undefined && (lost.isInCallback || replay.needsSignal(lost) || exceedsLimits(retained))) {
      replay.problem ??= lostSignalError(entry)
      return
    }
    this.#append(entry)
    if (lost !== undefined) this.add({ type: 'keepSignals', ids: retained.map(one => one.entry.name) })
    await this.#pacing?.pause()
  }

  /** [WF26] Parks a run that needs a signal that a loser has taken, until `ctx.race` has withdrawn that loser. */
  #recoverSignals(): void {
    const { lostSignals } = this
    const needed = lostSignals.filter(one => this.#replay.needsSignal(one))
    if (needed.length === 0 || !this.isForward) return
    const taken = needed.find(({ isWithdrawn }) => !isWithdrawn)
    if (taken !== undefined) this.#replay.problem = lostSignalError(taken.entry, true)
    else
      this.add({
        type: 'keepSignals',
        ids: lostSignals.filter(one => !needed.includes(one)).map(({ entry }) => entry.name),
        returned: needed.map(({ entry: { received, result } }) => ({ received, result })),
      })
  }

  /** Closes the operations that have an outcome, and opens the requested ones. `mayStartChildren`: the commit can include them. */
  async plan(mayStartChildren: boolean, reserveCalls = (): boolean => true): Promise<void> {
    const { workflow } = this.view
    for (let count = -1; count !== this.actions.length && !this.isFull; ) {
      count = this.actions.length
      await this.#closeDecided()
      if (this.#isEnding && workflow.open.some(isDroppable)) this.add({ type: 'drop' })
      await this.#deliverCancellation()
      this.#checkHistoryLimit()
      this.isThrottled = this.isForward && !this.#isEnding && !reserveCalls()
      if (this.#replay.decisions.size > 0) await this.#applyDecisions()
      this.#withdrawWaits(({ name }) => this.#replay.hasLostRace(name))
      this.#recoverSignals()
      this.#openRequested(mayStartChildren)
      if (this.#replay.sleeps.size > 0) this.#openSleeps()
    }
    this.#replay.checkOpen([])
  }

  /** A run that has reached the limit can still be cancelled, so its cleanup gets the same allowance again. */
  #checkHistoryLimit(): void {
    const { length, start, bytes, startBytes = 0, cancellation } = this.view.workflow
    const used = Math.max(
      (length - start) / workflowLimits.historyEntries,
      (bytes - startBytes) / workflowLimits.historyBytes,
    )
    if (this.#replay.ending !== undefined || used < (cancellation ? 2 : 1)) return
    const remedy = cancellation ? 'rethrow Cancelled' : 'call ctx.continueAs'
    this.#replay.park(`its history has ${length} entries and ${bytes} bytes, which is the limit: ${remedy}`)
  }

  async #closeDecided(): Promise<void> {
    const { workflow } = this.view
    const isMissed = ({ state, accepts }: Operation): boolean =>
      state === 'timedOut' && this.view.signals?.some(({ name }) => accepts?.includes(name)) === true
    // Such a `receive` opens again, and then takes the signal.
    if (this.#prefersSignals && this.#withdrawWaits(isMissed)) return
    const signalled = this.#prefersSignals
      ? workflow.open.filter(({ received }) => received !== undefined)
      : []
    for (const operation of signalled.length > 0 ? signalled : workflow.open) {
      if (this.isFull || (this.#replay.problem !== undefined && !isStopping(this.view))) return
      // A withdrawal can pass signals to other operations, so the next pass continues.
      if (this.#replay.hasLostRace(operation.name)) return
      if (operation.isRunning || (this.#isEnding && isDroppable(operation))) continue
      const { state, result, error } = operation
      const isAbandoned = this.#isEnding && state === 'inDoubt' && !this.#isShielded(operation)
      if (!isCompleted(operation) && !isExhausted(operation) && !isAbandoned) continue
      if (operation.received !== undefined) {
        await this.#closeReceive(operation)
        continue
      }
      const message = state === 'inDoubt' ? (error ?? 'the run ended first') : error
      await this.close(operation, {
        state,
        result,
        thrown:
          message === undefined ? undefined : { name: state === 'rejected' ? 'Undone' : 'Error', message },
      })
    }
  }

  /** Returns whether it has removed any. Their signals return to the inbox. */
  #withdrawWaits(applies: (operation: Operation) => boolean): boolean {
    const operations = this.view.workflow.open.filter(applies)
    for (const { name } of operations) this.add({ type: 'withdraw', name })
    return operations.length > 0
  }

  /** Cleanup code must not overtake the calls and children that it cleans up after, so they end first (WF20). */
  async #deliverCancellation(): Promise<void> {
    const { open, cancellation } = this.view.workflow
    if (!isCancelling(this.view) || !open.every(one => this.#isShielded(one)) || this.isFull) return
    const { step, message } = cancellation as SagaFailure
    const { isUnwound, problem } = this.#replay
    // An operation that was open shows that earlier code went further, perhaps into a `try` block.
    if (isUnwound && this.#run.workflow.open.length === 0)
      return this.add({ type: 'fail', step, error: { name: 'Error', ...problem, message } })
    await this.close(
      { name: cancellationId, kind: 'wait', state: 'waiting' },
      { state: 'rejected', thrown: { name: 'Cancelled', message } },
    )
  }

  /** Reuses results from before a restart, or parks the run. Nothing starts while a decision is left (WF17). */
  async #applyDecisions(): Promise<void> {
    const replay = this.#replay
    const open = new Set(this.view.workflow.open.map(({ name }) => name))
    for (const [name, decision] of replay.decisions) {
      if (!this.isForward || this.isFull) return
      const mayStart =
        !this.#isEnding || replay.changes.has(name) || replay.pending.get(name)?.kind === 'child'
      replay.decisions.delete(name)
      if (open.has(name) || !mayStart) continue
      if (decision.type === 'park')
        replay.problem ??= {
          name: confirmableError,
          code: decision.code,
          message: messageOf(decision.message),
        }
      else if (decision.type === 'reuse') await this.close(decision.entry, decision.entry)
      else if (replay.unorderedFrom === undefined) {
        this.add({ type: 'stopOrdering' })
        await replay.stopOrdering()
      }
    }
  }

  #openRequested(mayStartChildren: boolean): void {
    const { pending, sleeps, receives } = this.#replay
    const { workflow } = this.view
    const open = new Set(workflow.open.map(({ name }) => name))
    const tryOpen = (request: Pending<'call' | 'wait' | 'child'>): void => {
      const { name, kind } = request
      if (open.has(name) || sleeps.has(name) || this.#replay.hasLostRace(name)) return
      if ((kind === 'child' ? !mayStartChildren : this.#isEnding) || (kind === 'call' && this.isThrottled))
        return
      this.add({ type: 'open', operation: this.#operationFor(name, request) })
      open.add(name)
    }
    for (const request of pending.values()) {
      if (!this.isForward || this.isFull) return
      if (!this.#hasSpace) break
      tryOpen(request)
    }
    if (this.#hasSpace) return
    // The reserved places let a stop signal overtake a fan-out. Each name needs only one (WF7).
    const awaited = new Set(workflow.open.flatMap(({ accepts = [] }) => accepts))
    let reserved = workflowLimits.openOperations + workflowLimits.reservedReceives - this.#occupied
    for (const request of receives.values()) {
      const { name, accepts = [] } = request
      if (reserved <= 0) return
      if (accepts.every(one => awaited.has(one)) || this.#replay.hasLostRace(name)) continue
      tryOpen(request)
      reserved -= 1
      for (const one of accepts) awaited.add(one)
    }
  }

  get #occupied(): number {
    return this.view.workflow.open.filter(({ name }) => !this.#replay.sleeps.has(name)).length
  }

  get #hasSpace(): boolean {
    const { open } = this.view.workflow
    const limit = workflowLimits.openOperations
    return open.length < limit || this.#occupied < limit
  }

  /** [WF7] The earliest first. Half of the places are kept for sleeps that end before all open ones. */
  #openSleeps(): void {
    const { sleeps } = this.#replay
    const open = new Map(
      this.view.workflow.open.flatMap(({ name, atMs = 0 }) => (sleeps.has(name) ? [[name, atMs]] : [])),
    )
    for (const [name, atMs] of [...sleeps]
      .filter(([id]) => !open.has(id) && !this.#replay.hasLostRace(id))
      .sort((a, b) => a[1] - b[1])) {
      if (!this.isForward || this.isFull || this.#isEnding) return
      if (open.size >= workflowLimits.openOperations / (atMs < Math.min(...open.values()) ? 1 : 2)) return
      const jumpsMs = this.#jumpsAtRequest(this.#replay.pending.get(name) as Pending<'wait'>)
      this.add({ type: 'open', operation: { name, kind: 'wait', state: 'waiting', atMs, jumpsMs } })
      open.set(name, atMs)
    }
  }

  /** [WT30] For a wait whose delay counts from `requestedMs`. */
  #jumpsAtRequest({ delayMs, requestedMs, requestedSteadyMs }: Pending<'wait'>): number | undefined {
    if (delayMs === undefined || this.#jumpsMs === undefined) return undefined
    const { beganMs, beganJumpsMs = 0 } = this.#run.workflow
    const beganSteadyMs = this.#replay.beganMs - (beganMs === undefined ? this.#jumpsMs : beganJumpsMs)
    return requestedMs - Math.max(beganSteadyMs, requestedSteadyMs)
  }

  #operationFor(name: string, request: Pending<'call' | 'wait' | 'child'>): Operation {
    if (request.kind === 'wait') {
      const { accepts, delayMs, atMs, settle, requestedMs, branch } = request
      // A `receive` that opens again must not restart its timeout.
      const mayReopen = branch || this.#replay.promises.isAwaitedAgain(settle.promise)
      const wait = { name, kind: 'wait', state: 'waiting', accepts, atMs } as const
      if (delayMs === undefined) return wait
      if (mayReopen) return { ...wait, atMs: requestedMs + delayMs, jumpsMs: this.#jumpsAtRequest(request) }
      return { ...wait, atMs: this.#nowMs + delayMs, jumpsMs: this.#jumpsMs }
    }
    const { generation, earlierStarts } = this.#replay.earlier.nextAttempt(name)
    if (request.kind === 'child') {
      const suffix = childSuffix({ id: this.view.id, epoch: this.view.workflow.epoch }, name)
      this.children.push({ suffix, generation, request })
      this.bytes += storedBytes(request.args as Json)
      return {
        name,
        kind: 'child',
        state: 'waiting',
        child: { type: request.runType.type, suffix },
        generation,
      }
    }
    const { undo, undoOptions } = request.options
    const compensation =
      undo &&
      ({ undo: 'call', byKey: undoOptions?.byKey, maxUndoAttempts: storedAttempts(undoOptions) } as const)
    return {
      name,
      kind: 'call',
      state: 'pending',
      maxAttempts: storedAttempts(request.options),
      queue: request.ticket,
      generation,
      earlierStarts,
      ...compensation,
    }
  }

  /** Claims the calls that may start, or ends the lease if nothing is left to do. `isBusy`: calls have not reported yet. */
  conclude(isBusy: boolean, isLeaving: boolean): void {
    const { ending, deferredEnding, problem } = this.#replay
    const { workflow } = this.view
    if (!isStopping(this.view) && problem === undefined && ending?.type === 'fail') {
      const { step, error } = ending
      this.add(this.#replay.needsCleanup ? { type: 'cancel', step, message: error.message } : ending)
      return
    }
    const mayStart = (operation: Operation): boolean =>
      isStopping(this.view) ? this.#isShielded(operation) : this.isForward && !this.#isEnding
    const startable =
      isLeaving || this.isThrottled ? [] : workflow.open.filter(one => isStartable(one) && mayStart(one))
    for (const { name } of startable) this.add({ type: 'start', name })
    const isCompleting = deferredEnding?.type === 'complete' || (isBusy && ending?.type === 'complete')
    if (isCompleting && this.isForward && !workflow.hasReturned) this.add({ type: 'returned' })
    if (isBusy || startable.length > 0 || this.isFull) return
    const release = this.#release(isLeaving)
    if (release !== undefined) this.add(release)
  }

  #release(isLeaving: boolean): Release | undefined {
    const { ending, problem, changes, pending, runType } = this.#replay
    const { open, hasCancelledChildren, cancellation, undoneFrom } = this.view.workflow
    if (isStopping(this.view)) {
      if (open.length === 0) return this.#replay.compensable.nextBatch(undoneFrom)
      return hasCancelledChildren && open.every(one => one.child || this.#isShielded(one))
        ? { type: 'suspend' }
        : { type: 'yield' }
    }
    if (problem !== undefined) {
      const hint = cancellation
        ? '. The run is already cancelled: to omit its cleanup, cancel it with force'
        : ''
      return { type: 'park', error: { ...problem, message: problem.message + hint } }
    }
    const hasSpace = this.#hasSpace
    const countOf = (all: Iterable<{ readonly kind: string }>): number =>
      [...all].filter(({ kind }) => kind === 'child').length
    const lacksChildren = (hasSpace || ending !== undefined) && countOf(pending.values()) > countOf(open)
    if (changes.size > 0 || (lacksChildren && hasSpace)) return isLeaving ? { type: 'yield' } : undefined
    if (this.isThrottled) return { type: 'yield' }
    if (ending === undefined || ending.type === 'fail' || lacksChildren) return { type: 'suspend' }
    return ending.type === 'complete' ? ending : { ...ending, version: runType.workflow?.version as number }
  }
}
