import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { Json } from '@synod/runtime/protocol'
import { smallRowBytes } from '../../data/budget/heap-allowance.ts'
import { Pace } from '../../data/budget/time-slices.ts'
import type { CallPacer } from '../../data/calls/call-pacer.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import type { Drafts } from '../../data/transactions/drafts.ts'
import { Cancelled, Fenced, MisplacedContext, messageOf, stackOf, storedError } from '../journal/errors.ts'
import type { RunEvent } from '../journal/events.ts'
import { preview } from '../journal/transitions.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import { isInterruption } from '../worker/attempts.ts'
import { restartChild } from '../worker/children.ts'
import type { JournalStore, RunName } from '../worker/journal-store.ts'
import type { LeaseScope } from '../worker/planner.ts'
import type { RunRequests } from '../worker/requests.ts'
import { Batch, type BatchTime, type Result } from './batch.ts'
import { requirePayload } from './context.ts'
import { PageSizes } from './for-each.ts'
import { labelOf } from './model/operation-ids.ts'
import {
  type HistoryEntry,
  isCompleted,
  jumpsFor,
  nextDateMs,
  type Operation,
  workflowLimits,
} from './model/state.ts'
import { bodyOf, isCancelling, isStopping } from './model/transitions.ts'
import type { WorkflowPlanner } from './planner.ts'
import type { Pending, Replay, Run } from './replay.ts'
import type { Loaded } from './replay-cache.ts'
import { RunningCalls } from './running-calls.ts'

export interface DriverPorts {
  readonly environment: Environment
  readonly pacer: CallPacer
  readonly journals: JournalStore
  readonly runRequests: Pick<RunRequests, 'start'>
  readonly queues: Pick<QueueStore, 'publish'>
  /** Resolves when `wallMs` is recent. */
  syncClock(name: RunName): Promise<void> | undefined
  wallMs(name: RunName): number
}

const retryMs = { first: 100, max: 5_000 } as const
/** The clock of a client lags, so a date that it finds due may not be due in the commit. */
const minDateWaitMs = 10
const cancelledTogether = 16
/** A body that gets less of the time may have missed its deadline because of other work. */
const busyShare = 0.75

export class Driver {
  readonly #planner: WorkflowPlanner
  readonly #scope: LeaseScope
  readonly #ports: DriverPorts
  readonly #name: RunName
  readonly #calls: RunningCalls
  /** Why a commit of this run can never succeed. */
  #problem: string | undefined
  /** [WF32] The operation whose failure is that problem, if `skip` can accept it. */
  #skippable: string | undefined
  readonly #pageSizes = new PageSizes()
  #interruptions = 0
  #prefersSignals = false
  /** Logged when the lease has ended, if its last batch is stored. */
  #warnings: (readonly [message: string, stack?: string | undefined])[] = []
  readonly #firstPosition: number
  #unfollow: (() => void) | undefined

  constructor(planner: WorkflowPlanner, scope: LeaseScope, ports: DriverPorts) {
    this.#planner = planner
    this.#scope = scope
    this.#ports = ports
    this.#name = { type: planner.runType.type, key: planner.key }
    this.#calls = new RunningCalls(planner, scope, ports.pacer, planner.runType.workflow?.emits)
    const { beganMs, length } = this.#run.workflow
    this.#firstPosition = beganMs === undefined ? 0 : length + 1
  }

  get #run(): Run {
    return this.#scope.client.journal as Run
  }

  async run(): Promise<void> {
    const { client, fence, attempts } = this.#scope
    try {
      while (client.holds(fence)) {
        const loaded = await this.#planner.load()
        if (loaded !== undefined && client.holds(fence)) await this.#turn(loaded)
      }
    } finally {
      this.#unfollow?.()
      await this.#calls.stop()
    }
    const { signals = [], workflow } = this.#run
    if (workflow.writer !== fence.attempt) return
    for (const [message, stack] of this.#warnings) attempts.warn(message, stack)
    // [WF8] No operation will receive these signals any more.
    if (signals.length > 0 && bodyOf(this.#run).state === 'done')
      attempts.warn(
        `it completed without receiving ${signals.length} signals, the first of which is ${signals[0]?.name}`,
      )
  }

  #collectWarnings({ unstartedSteps: steps, lostSignals, view }: Batch, { promises }: Replay): void {
    const errors = promises
      .unhandledErrors(this.#firstPosition)
      .filter(error => !(error instanceof Cancelled))
    this.#warnings = []
    if (steps.length > 0)
      this.#warnings.push([
        `it ended without awaiting ${steps.length} steps, which never started; the first is ${steps[0]}`,
      ])
    if (errors.length > 0)
      this.#warnings.push([
        `the function has not handled ${errors.length} errors of background tasks; the first is: ${messageOf(errors[0])}`,
        stackOf(errors[0]),
      ])
    if (lostSignals.length > 0 && bodyOf(view).state === 'done')
      this.#warnings.push([
        `it completed, and ${lostSignals.length} signals reached only branches that had lost a race; the first went to ${lostSignals[0]?.entry.name}. To withdraw such a branch, use ctx.race`,
      ])
  }

  async #turn(before: Loaded): Promise<void> {
    const { client, attempts } = this.#scope
    const { replay } = before
    if (this.#problem !== undefined) replay.park(this.#problem, this.#skippable)
    this.#calls.update(replay)
    const run = this.#run
    const pace = new Pace(this.#ports.pacer.functions)
    const batch = new Batch(run, replay, this.#time, this.#prefersSignals, pace)
    this.#planner.retain(undefined)
    try {
      await batch.absorb(this.#calls.reports)
      await this.#cancelChildren(batch)
      const loaded = await this.#complete(batch, run, before, true)
      this.#prefersSignals = batch.overlooksSignal
      if (this.#prefersSignals) return
      const [change] = batch.isForward && !batch.isFull && !attempts.isLeaving ? replay.changes.keys() : []
      if (change !== undefined && (batch.actions.length === 0 || this.#defer(batch)))
        await this.#transact(change, loaded)
      else if (batch.actions.length > 0) {
        // Without its requests, the suspended function can be collected during the commit.
        const isEvicted = batch.isThrottled && batch.view.lease === null
        if (isEvicted) replay.pending.clear()
        await this.#commit(batch)
        if (!isEvicted && this.#isStored(batch)) this.#planner.retain(loaded)
      } else {
        this.#planner.retain(loaded)
        if (run === this.#run && this.#calls.reports.length === 0) await this.#idle()
      }
      this.#interruptions = 0
    } catch (error) {
      await client.flush()
      if (!isInterruption(error) && this.#problem !== undefined) throw error
      if (!isInterruption(error)) this.#problem = `its next operations cannot start: ${messageOf(error)}`
      await this.#settle(batch, error)
    }
    this.#calls.acknowledge()
  }

  /** Plans the rest of a batch. Resolves to the replay after it. */
  async #complete(batch: Batch, run: Run, before: Loaded, mayStartChildren: boolean): Promise<Loaded> {
    await batch.plan(mayStartChildren, () => this.#calls.reserve(batch.view, before.replay))
    const loaded = this.#planner.extended(before, batch.entries)
    await this.#planner.verify(run, loaded)
    batch.conclude(this.#calls.isBusy(batch.view, loaded.replay), this.#scope.attempts.isLeaving)
    if (batch.view.lease === null) this.#collectWarnings(batch, loaded.replay)
    // [QU6] The limits of a queue are those that its workers have published.
    for (const { name, queue } of batch.actions.length === 0 ? [] : batch.view.workflow.open) {
      const request = queue && (loaded.replay.pending.get(name) as Pending<'call'> | undefined)
      const publishing = request?.options?.queue && this.#ports.queues.publish(request.options.queue)
      if (publishing !== undefined) await publishing
    }
    return loaded
  }

  /** [WF2] False may also mean that another worker has continued since. */
  #isStored({ view }: Batch): boolean {
    const { client, fence } = this.#scope
    const { sequence, writer } = this.#run.workflow
    return !client.isDetached && writer === fence.attempt && sequence > view.workflow.sequence
  }

  /**
   * After a transaction has failed. Its outcome may be unknown, so empty batches use up the sequence numbers that it
   * could still commit with.
   */
  async #settle(batch: Batch, error: unknown): Promise<void> {
    const { client, fence, attempts } = this.#scope
    if (!(error instanceof Fenced) && isInterruption(error)) {
      if (this.#interruptions === 0)
        attempts.warn(`it will continue when its commit succeeds: ${messageOf(error)}`)
      await this.#ports.environment.sleep(Math.min(retryMs.first * 2 ** this.#interruptions++, retryMs.max))
    }
    // The transaction of a deferred batch has the next number.
    while (client.holds(fence) && this.#run.workflow.sequence <= batch.view.workflow.sequence + 1) {
      const { workflow, failure } = this.#run
      await client.commit([
        {
          ...batch.event,
          ...fence,
          sequence: workflow.sequence,
          hasFailed: failure !== null,
          isCancelling: isCancelling(this.#run),
          signals: undefined,
          actions: [],
        },
      ])
    }
  }

  /** [SG35] Leaves the batch to the commit of the next transaction, if that is safe. */
  #defer(batch: Batch): boolean {
    const { client, fence } = this.#scope
    if (
      !batch.isRepeatable ||
      isCancelling(this.#run) ||
      batch.bytes > smallRowBytes ||
      client.hasDeferredWrite ||
      bodyOf(this.#run).crashes !== undefined
    )
      return false
    const events = [{ ...batch.event, ...fence }]
    const previewed = preview(this.#run, ...events)
    if (previewed !== undefined) client.defer(events, previewed)
    return previewed !== undefined
  }

  async #commit(batch: Batch): Promise<void> {
    const { client, attempts } = this.#scope
    if (batch.children.length === 0 && !client.hasDeferredWrite) return client.commit(this.#eventsOf(batch))
    const { runRequests, journals } = this.#ports
    const parent = { ...this.#name, id: this.#run.id }
    const span =
      batch.children.length === 0
        ? undefined
        : attempts.ports.startSpan({ type: 'execute', steps: ['children'] })
    await inSpanUntilEnd(
      span,
      client.commitWith(`${parent.type} advance`, span, async tx => {
        await Promise.all(
          batch.children.map(({ suffix, generation, request: { runType, args, options } }) =>
            generation
              ? restartChild(journals, tx, { type: runType.type, key: parent.key + suffix }, args as Json)
              : runRequests.start(
                  (tx as Drafts).target(runType, parent.key + suffix),
                  args,
                  options,
                  span,
                  parent,
                ),
          ),
        )
        return this.#eventsOf(batch)
      }),
    )
  }

  #eventsOf(batch: Batch): RunEvent[] {
    const { fence, eventsFor } = this.#scope
    const { lease, failure, parent } = batch.view
    const hasNextTask = lease === null && (failure !== null || parent !== undefined)
    return hasNextTask ? eventsFor(batch.event) : [{ ...batch.event, ...fence }]
  }

  /**
   * [WF6] With a short history, the function sees the result before the commit, which can then include its next operations.
   * Each further attempt needs a new replay, because the function has moved on.
   */
  async #transact(name: string, before: Loaded): Promise<void> {
    const { client, attempts } = this.#scope
    const planner = this.#planner
    const run = this.#run
    const task = { type: 'execute', steps: [name] } as const
    const operation: Operation = {
      name,
      kind: 'change',
      state: 'pending',
      times: [this.#ports.wallMs(this.#name)],
    }
    let { replay } = before
    const { page } = replay.changes.get(name) as Pending<'change'>
    const items = page === undefined ? 1 : this.#pageSizes.next(labelOf(name), page)
    const followsDeferredWrite = client.hasDeferredWrite
    const batchWith = (result: Result, undo?: 'change'): Batch => {
      const batch = new Batch(run, replay, this.#time)
      batch.record({ ...operation, undo }, result)
      // After a rewind, `page` belongs to a replay that has moved on.
      const progress = replay.changes.get(name)?.page?.progressAfter(result.result)
      if (progress !== undefined) batch.add({ type: 'progress', progress })
      return batch
    }
    let last: { readonly batch: Batch; readonly after: Loaded | undefined } | undefined
    let hasMovedOn = false
    const rewind = async (): Promise<void> => {
      if (hasMovedOn) replay = await planner.replayOf(run, replay.beganMs, before.entries ?? [])
      hasMovedOn = false
    }
    let attemptCount = 0
    /** The latest execution of the body, unless it has ended in time. */
    let unfinished: { readonly pace: Pace; readonly sinceMs: number } | undefined
    const attempt = async (tx: Transaction): Promise<RunEvent[]> => {
      const own = ++attemptCount
      await rewind()
      const request = replay.changes.get(name)
      if (request === undefined) throw new Fenced('the replay differs')
      const { pace } = tx as Drafts
      let value: unknown
      unfinished = { pace, sinceMs: this.#ports.environment.nowMs() }
      try {
        value = await request.body(tx, items)
      } finally {
        if (!pace.isClosed) unfinished = undefined
      }
      const result = requirePayload(
        value,
        `the result of transaction ${name}`,
        workflowLimits.stepResultBytes,
      )
      // A body that has timed out may still return.
      if (own !== attemptCount) throw new Fenced('the attempt is over')
      const batch = batchWith({ state: 'done', result }, request.undo && 'change')
      last = { batch, after: undefined }
      if (before.entries !== undefined) {
        hasMovedOn = true
        await replay.deliver(batch.entries[0] as HistoryEntry)
        last = { batch, after: await this.#complete(batch, run, { replay, entries: before.entries }, false) }
      }
      return this.#eventsOf(batch)
    }
    const span = attempts.ports.startSpan(task)
    try {
      await inSpanUntilEnd(span, client.commitWith(attempts.label(task), span, attempt))
      if (page !== undefined) this.#pageSizes.record(labelOf(name), items, true)
    } catch (error) {
      attemptCount += 1
      if (page !== undefined) this.#pageSizes.record(labelOf(name), items, false)
      // [WF24] Immediate retries would occupy a core.
      if (
        items === 1 &&
        unfinished &&
        unfinished.pace.busyMs > busyShare * (this.#ports.environment.nowMs() - unfinished.sinceMs)
      )
        this.#problem = `${name}: its body was still computing at its deadline`
      if (isInterruption(error)) throw error
      await client.flush()
      // [WF4] This is a bug in the workflow, so it parks the run instead of using an attempt.
      if (error instanceof MisplacedContext) {
        this.#problem = `${name}: ${error.message}`
        return
      }
      await rewind()
      // [WF31] The next turn tries half of the page. The journal may have rejected a deferred write that the replay has seen.
      if (items > 1) return planner.retain(followsDeferredWrite ? undefined : { ...before, replay })
      if (page?.parksWith !== undefined && !run.workflow.confirmed?.includes(name)) {
        this.#problem = `${name}: ${page.parksWith}. Cause: ${messageOf(error)}`
        this.#skippable = name
        return
      }
      const batch = batchWith({ state: 'rejected', thrown: storedError(error) })
      last = { batch, after: undefined }
      await client.commit(this.#eventsOf(batch))
    }
    if (last === undefined || !this.#isStored(last.batch)) return
    for (const entry of last.after === undefined ? last.batch.entries : []) await replay.deliver(entry)
    planner.retain(last.after ?? planner.extended({ replay, entries: before.entries }, last.batch.entries))
  }

  /** [WF12] A failed workflow cancels its children before it compensates its own steps. */
  async #cancelChildren(batch: Batch): Promise<void> {
    const { workflow } = batch.view
    const children =
      !isStopping(batch.view) || workflow.hasCancelledChildren
        ? []
        : workflow.open.flatMap(one => (isCompleted(one) ? [] : (one.child ?? [])))
    if (children.length === 0) return
    const { journals } = this.#ports
    const events = [{ type: 'cancel', message: 'its parent has failed', isAutomatic: true }] as const
    for (let at = 0; at < children.length; at += cancelledTogether) {
      await Promise.all(
        children.slice(at, at + cancelledTogether).map(async ({ type, suffix }) => {
          const child = { type, key: this.#name.key + suffix }
          await journals.apply(child, { id: (await journals.read(child))?.id ?? '', events })
        }),
      )
    }
    batch.add({ type: 'cancelledChildren' })
  }

  get #time(): BatchTime {
    const { journals, wallMs } = this.#ports
    return {
      nowMs: wallMs(this.#name),
      jumpsMs: jumpsFor(this.#run.workflow, journals.locate(this.#name).group.now()),
    }
  }

  /** Waits for a running call, or for a change of the journal. */
  async #idle(): Promise<void> {
    const { client, attempts } = this.#scope
    const { environment, journals, wallMs } = this.#ports
    const { workflow } = this.#run
    if (workflow.open.some(({ isRunning }) => !isRunning))
      this.#unfollow ??= journals.follow(this.#name, attempts.ports.onError)
    const dateMs = nextDateMs(workflow, this.#time.jumpsMs)
    await client.wait(environment.nowMs() + Math.max(minDateWaitMs, dateMs - wallMs(this.#name)))
    // An empty commit fires the due timers.
    if (nextDateMs(this.#run.workflow, this.#time.jumpsMs) <= wallMs(this.#name)) await client.commit([])
  }
}

function inSpanUntilEnd(span: CallSpan | undefined, work: Promise<void>): Promise<void> {
  if (span === undefined) return work
  return work
    .catch((error: unknown) => {
      span.fail(error)
      throw error
    })
    .finally(() => span.end())
}
