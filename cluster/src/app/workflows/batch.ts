/** Decides what the holder of a workflow's lease commits next. It changes only its replay and a copy of the journal. */
import { createHash } from 'node:crypto'
import { type Json, withoutUndefined } from '@synod/runtime/protocol'
import type { Failed } from '../model/sagas/events.ts'
import { copyJournal, isSafeToRepeat, type StepRecord } from '../model/sagas/journal.ts'
import { endAttempt } from '../model/sagas/step-transitions.ts'
import { noEffects } from '../model/sagas/transitions.ts'
import {
  type Action,
  type Advance,
  type HistoryEntry,
  isCompleted,
  isDroppable,
  isExhausted,
  isStartable,
  type Operation,
  type Release,
  restartConflict,
  type StoredError,
  type StreamEntry,
  workflowLimits,
} from '../model/workflows/state.ts'
import { applyAction, operationNamed } from '../model/workflows/transitions.ts'
import { storedBytes } from './context.ts'
import type { Pending, Replay, Run } from './replay.ts'

/** What an operation has come to. */
export type Result = Pick<HistoryEntry, 'state' | 'result' | 'thrown'>

/** From a running call, in the order in which it happened. */
export type Report =
  | { readonly type: 'emitted'; readonly entry: StreamEntry; readonly bytes: number; readonly index: number }
  /** [BW8] A large result waits as JSON outside the heap. */
  | { readonly type: 'returned'; readonly name: string; readonly result: Result | Buffer }
  | { readonly type: 'threw'; readonly name: string; readonly failed: Failed; readonly error: StoredError }
  /** [WF4] It has used `ctx`. */
  | { readonly type: 'misused'; readonly name: string; readonly error: StoredError }

/** With one more entry of the largest size, a batch stays within the limits of a method (CO9). */
const batchLimits = { entries: 400, bytes: 500_000, children: 64 } as const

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
  /** [BW9] Whether its calls must wait for memory. */
  isThrottled = false
  bytes = 0
  readonly #replay: Replay
  readonly #hasFailed: boolean
  readonly #nowMs: number
  #rows = 0

  constructor(run: Run, replay: Replay, nowMs: number) {
    this.view = copyJournal(run)
    this.#replay = replay
    this.#hasFailed = run.failure !== null
    this.#nowMs = nowMs
  }

  get event(): Advance {
    const { actions, view } = this
    return {
      type: 'advance',
      sequence: view.workflow.sequence,
      hasFailed: this.#hasFailed,
      beganMs: this.#replay.beganMs,
      nowMs: this.#nowMs,
      actions,
    }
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
      this.view.failure === null && this.#replay.problem === undefined && this.#replay.ending?.type !== 'fail'
    )
  }

  /** [WF11] The steps that the function requested just before it returned. */
  get unstartedSteps(): string[] {
    const { ending, pending, position } = this.#replay
    if (ending === undefined || !this.isForward) return []
    return [...pending].flatMap(([id, { kind, requestedAt }]) =>
      kind === 'call' && requestedAt === position ? id : [],
    )
  }

  get #isEnding(): boolean {
    return (
      this.view.failure !== null || (this.#replay.ending !== undefined && this.#replay.problem === undefined)
    )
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

  async absorb(report: Report): Promise<void> {
    if (report.type === 'emitted') return this.add({ type: 'emit', entry: report.entry, bytes: report.bytes })
    if (report.type === 'misused') {
      const { name, error } = report
      if (!this.#isEnding) this.#replay.problem ??= error
      return this.add({
        type: 'failed',
        steps: [name],
        kind: 'interrupted',
        message: error.message,
        backoffMs: 0,
      })
    }
    const operation = operationNamed(this.view.workflow, report.name)
    if (report.type === 'returned')
      return this.close(
        operation,
        Buffer.isBuffer(report.result) ? JSON.parse(report.result.toString()) : report.result,
      )
    this.add(report.failed)
    if (isExhausted(operation)) await this.close(operation, { state: 'inDoubt', thrown: report.error })
  }

  /** Moves an operation to the history, and shows it to the function. */
  close(operation: Operation, result: Result): Promise<void> {
    return this.#replay.deliver(this.record(operation, result))
  }

  /** Like `close`, but the function sees the entry only if it is delivered later. */
  record(
    { isRunning: _running, backoffMs: _backoff, error: _error, ...operation }: Operation,
    result: Result,
  ): HistoryEntry {
    endAttempt(operation, this.#nowMs)
    const { requestedAt } =
      this.#replay.pending.get(operation.name) ?? this.#replay.changes.get(operation.name) ?? {}
    const entry = withoutUndefined({
      ...operation,
      ...result,
      closedMs: this.#nowMs,
      requestedAt,
      execution: this.view.restarts,
    }) as HistoryEntry
    this.entries.push(entry)
    this.add({ type: 'close', entry, bytes: storedBytes(entry as unknown as Json) })
    return entry
  }

  /** Closes the operations that have an outcome, and opens the requested ones. `mayStartChildren`: the commit can include them. */
  async plan(mayStartChildren: boolean, reserveCalls = (): boolean => true): Promise<void> {
    const { workflow } = this.view
    for (let count = -1; count !== this.actions.length && !this.isFull; ) {
      count = this.actions.length
      await this.#closeDecided()
      if (this.#isEnding && workflow.open.some(isDroppable)) this.add({ type: 'drop' })
      if (
        this.#replay.ending === undefined &&
        (workflow.length - workflow.start >= workflowLimits.historyEntries ||
          workflow.bytes - (workflow.startBytes ?? 0) >= workflowLimits.historyBytes)
      )
        this.#replay.park(
          `its history has ${workflow.length} entries and ${workflow.bytes} bytes, which is the limit: call ctx.continueAs`,
        )
      this.isThrottled = this.isForward && !this.#isEnding && !reserveCalls()
      await this.#openRequested(mayStartChildren)
      if (this.#replay.sleeps.size > 0) await this.#openSleeps()
    }
    this.#replay.checkOpen([])
  }

  async #closeDecided(): Promise<void> {
    for (const operation of this.view.workflow.open) {
      if (this.isFull || (this.#replay.problem !== undefined && this.view.failure === null)) return
      if (operation.isRunning || (this.#isEnding && isDroppable(operation))) continue
      const { state, result, error } = operation
      const isAbandoned = this.#isEnding && state === 'inDoubt'
      if (!isCompleted(operation) && !isExhausted(operation) && !isAbandoned) continue
      const message = state === 'inDoubt' ? (error ?? 'the run ended first') : error
      await this.close(operation, {
        state,
        result,
        thrown:
          message === undefined ? undefined : { name: state === 'rejected' ? 'Undone' : 'Error', message },
      })
    }
  }

  async #openRequested(mayStartChildren: boolean): Promise<void> {
    const { pending, changes, earlier } = this.#replay
    const { workflow } = this.view
    for (const name of earlier.size === 0 ? [] : changes.keys())
      if (this.isForward && !this.isFull) await this.#reuse(name, 'change')
    const open = new Set(workflow.open.map(({ name }) => name))
    for (const [name, request] of pending) {
      if (open.has(name) || this.#replay.sleeps.has(name)) continue
      if (!this.isForward || this.isFull || !this.#hasSpace) return
      if (request.kind === 'child' ? !mayStartChildren : this.#isEnding) continue
      if (request.kind === 'call' && this.isThrottled) continue
      if (earlier.size === 0 || !(await this.#reuse(name, request.kind)))
        this.add({ type: 'open', operation: this.#operationFor(name, request) })
    }
  }

  get #hasSpace(): boolean {
    const { open } = this.view.workflow
    const limit = workflowLimits.openOperations
    return open.length < limit || open.filter(({ name }) => !this.#replay.sleeps.has(name)).length < limit
  }

  /** [WF7] The earliest first. Half of the places are kept for sleeps that end before all open ones. */
  async #openSleeps(): Promise<void> {
    const { sleeps } = this.#replay
    const open = new Map(
      this.view.workflow.open.flatMap(({ name, atMs = 0 }) => (sleeps.has(name) ? [[name, atMs]] : [])),
    )
    for (const [name, atMs] of [...sleeps].filter(([id]) => !open.has(id)).sort((a, b) => a[1] - b[1])) {
      if (!this.isForward || this.isFull || this.#isEnding) return
      if (await this.#reuse(name, 'wait')) continue
      if (open.size >= workflowLimits.openOperations / (atMs < Math.min(...open.values()) ? 1 : 2)) return
      this.add({ type: 'open', operation: { name, kind: 'wait', state: 'waiting', atMs } })
      open.set(name, atMs)
    }
  }

  /** [WF14] Resolves to whether the operation must not start. */
  async #reuse(name: string, kind: Operation['kind']): Promise<boolean> {
    const conflict = this.#replay.earlier.conflicts.get(name)
    if (conflict !== undefined && !this.view.workflow.confirmed?.includes(conflict.code)) {
      this.#replay.problem ??= { name: restartConflict, ...conflict }
      return true
    }
    const entry = this.#replay.earlier.reusable(name, kind)
    if (entry !== undefined) await this.close(entry, entry)
    return entry !== undefined
  }

  #operationFor(name: string, request: Pending<'call' | 'wait' | 'child'>): Operation {
    if (request.kind === 'wait') {
      const { accepts, delayMs, atMs } = request
      return {
        name,
        kind: 'wait',
        state: 'waiting',
        accepts,
        atMs: delayMs === undefined ? atMs : this.#nowMs + delayMs,
      }
    }
    // [SG45]
    const before = this.#replay.earlier.get(name)
    const generation =
      before && (before.generation ?? 0) + Number(before.undo !== undefined || before.state === 'rejected')
    if (request.kind === 'child') {
      const tag = createHash('sha256')
        .update(`${this.view.id} ${this.view.workflow.epoch} ${name}`)
        .digest('hex')
      const suffix = `/${name.replace(/[^\w.-]/g, '-').slice(-24)}.${tag.slice(0, 12)}`
      this.children.push({ suffix, generation, request })
      this.bytes += storedBytes(request.args as Json)
      return { name, kind: 'child', state: 'waiting', child: { type: request.saga.type, suffix }, generation }
    }
    const { undo, undoOptions, maxAttempts } = request.options
    const compensation =
      undo &&
      ({ undo: 'call', byKey: undoOptions?.byKey, maxUndoAttempts: undoOptions?.maxAttempts } as const)
    return {
      name,
      kind: 'call',
      state: 'pending',
      maxAttempts,
      queue: request.ticket,
      generation,
      ...compensation,
    }
  }

  /** Claims the calls that may start, or ends the lease if nothing is left to do. `isBusy`: calls have not reported yet. */
  conclude(isBusy: boolean, isLeaving: boolean): void {
    const { ending, problem } = this.#replay
    const { workflow, failure } = this.view
    if (failure === null && problem === undefined && ending?.type === 'fail') {
      this.add(ending)
      return
    }
    const startable =
      this.isForward && !this.#isEnding && !isLeaving && !this.isThrottled
        ? workflow.open.filter(isStartable)
        : []
    for (const { name } of startable) this.add({ type: 'start', name })
    if (isBusy || startable.length > 0 || this.isFull) return
    const release = this.#release(isLeaving)
    if (release !== undefined) this.add(release)
  }

  #release(isLeaving: boolean): Release | undefined {
    const { ending, problem, changes, pending, saga } = this.#replay
    const { open, hasCancelledChildren } = this.view.workflow
    if (this.view.failure !== null) {
      if (open.length === 0) return this.#unwind()
      return hasCancelledChildren && open.every(({ child }) => child)
        ? { type: 'suspend' }
        : { type: 'yield' }
    }
    if (problem !== undefined) return { type: 'park', error: problem }
    const hasSpace = this.#hasSpace
    const countOf = (all: Iterable<{ readonly kind: string }>): number =>
      [...all].filter(({ kind }) => kind === 'child').length
    const lacksChildren = (hasSpace || ending !== undefined) && countOf(pending.values()) > countOf(open)
    if (changes.size > 0 || (lacksChildren && hasSpace)) return isLeaving ? { type: 'yield' } : undefined
    if (this.isThrottled) return { type: 'yield' }
    if (ending === undefined || ending.type === 'fail' || lacksChildren) return { type: 'suspend' }
    return ending.type === 'complete' ? ending : { ...ending, version: saga.workflow?.version as number }
  }

  /** [WF12] The results stay in the history. */
  #unwind(): Release {
    const { undoneFrom = Number.POSITIVE_INFINITY } = this.view.workflow
    const left = [...this.#replay.compensable.values()].filter(({ index }) => index < undoneFrom)
    const next = left.slice(-workflowLimits.undoBatch)
    const steps = next.map(({ entry }): StepRecord => {
      const {
        name,
        kind,
        state,
        undo,
        byKey,
        maxAttempts,
        maxUndoAttempts,
        failures,
        abandoned,
        generation,
      } = entry
      const inDoubt = state === 'inDoubt' && {
        maxAttempts,
        failures,
        queue: entry.queue,
        error: byKey ? undefined : entry.thrown?.message,
      }
      return { name, kind, state, undo, byKey, maxUndoAttempts, abandoned, generation, ...inDoubt }
    })
    return { type: 'unwind', steps, from: next[0]?.index ?? 0, isLast: next.length === left.length }
  }
}
