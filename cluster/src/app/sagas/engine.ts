/** Starts sagas, and gives a worker to those that this process has started, or whose timer it fires. */

import type { Attributes } from '@opentelemetry/api'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { type CallSpan, detached, inSpan } from '../../client/tracing.ts'
import type { Log } from '../../node/logging/log.ts'
import type { ApplicationBudget } from '../budget/application-budget.ts'
import type { LaneCapacity } from '../groups/remote/client-protocol.ts'
import { checkKey } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Row } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { requireSagaNotErased } from '../model/erasure/tombstones.ts'
import type { OnceActor } from '../model/idempotency/once.ts'
import {
  type RescheduleOptions,
  type RunOptions,
  type Saga,
  type SignalOptions,
  workOf,
} from '../model/sagas/definition.ts'
import { messageOf } from '../model/sagas/errors.ts'
import type { Claim, Start } from '../model/sagas/events.ts'
import { awaitsReporter, hasIncident, type Parent, sagaLimits, type Task } from '../model/sagas/journal.ts'
import {
  needsLibraryRecords,
  needsWorkflows,
  newJournal,
  requireWorkflows,
} from '../model/sagas/journal-actor.ts'
import { bufferedSignals, type StoredJournal, timerNames } from '../model/sagas/journal-format.ts'
import { readinessOf } from '../model/sagas/lanes.ts'
import { statusOf } from '../model/sagas/status.ts'
import { type StepOrigin, spanContextOf, startStepSpan, storedTraceOf } from '../model/sagas/step-spans.ts'
import { noEffects, preview } from '../model/sagas/transitions.ts'
import type { SignalOutcome } from '../model/sagas/waits.ts'
import { overdueMs as timerOverdueMs } from '../model/schedules/timers.ts'
import type { Transaction } from '../model/transaction.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import type { SagaCommands, SagaTarget } from '../transactions/drafts.ts'
import { notifyParent } from './children.ts'
import { ConcurrencyLimiter, lanesOf, poolOf } from './concurrency.ts'
import { DeferredStart, type StartPorts } from './deferred-start.ts'
import { JournalClient, maxDeferralMs } from './journal-client.ts'
import type { SagaName } from './journal-store.ts'
import { Outcomes } from './outcomes.ts'
import { type Planner, stepListPlanner } from './planner.ts'
import { reschedule, sendSignal, sendSignalOnce } from './signals.ts'
import { checkedStart, firstTask, isDeferrable, queuesOf } from './start-request.ts'
import { Worker } from './worker.ts'
import { defaultDrainMs, type WorkerOptions, workerSettings } from './worker-options.ts'

export interface SagaEnginePorts extends StartPorts, WorkerOptions {
  readonly once: OnceActor
  readonly queues: Pick<QueueStore, 'publish'>
  workflowPlanner(workflow: Saga, key: string, client: JournalClient): Planner
  readonly budget: Pick<ApplicationBudget, 'sagas' | 'storage'>
  readonly log: Log
  /** Whether this process runs steps. Otherwise it only starts sagas, and applies their deadlines. */
  readonly isWorker?: boolean | undefined
  /** Undefined if the application creates no spans. */
  readonly spanAttributes: Attributes | undefined
  /** `name`: for the trace, like `orders.charge`. */
  traced<Result>(name: string, key: string, run: () => Promise<Result>, span?: CallSpan): Promise<Result>
  transaction<Result>(
    name: string,
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    span?: CallSpan,
  ): Promise<Result>
}

/** A saga that may need a worker. */
export interface Assignment extends StepOrigin {
  readonly saga: Saga
  readonly key: string
  readonly journal: StoredJournal
  readonly owner: string
  /** No lease of this owner started earlier, by the clock of this process. */
  readonly sinceMs: number
  /** [SG36] Set if `journal` is only a preview. */
  readonly deferred?: DeferredStart
  /** [SG41] The leader has sent it. */
  readonly isPulled?: boolean
}

/** What the workers of this process have seen since it started. */
export type SagaCounters = Record<'completed' | 'failed' | 'parked' | 'failedAttempt', number>

/** [SG10] For sagas to finish, as part of `drainMs`; after that, for the last outcomes to commit. */
const shutdown = { finishMs: 1_000, commitMs: 1_000 } as const
/** [SG39] */
const maxFollowDelayMs = 500
const versionWait = { timeoutMs: 8_000, pollMs: 50 } as const

export class SagaEngine implements SagaCommands {
  readonly outcomes: Outcomes
  /** By saga type. */
  readonly counters = new Map<string, SagaCounters>()
  readonly #ports: SagaEnginePorts
  readonly #registry: Registry
  readonly limiter: ConcurrencyLimiter
  readonly #settings: Record<keyof WorkerOptions, number>
  /** By row. One worker per saga, so that a process never takes over its own running call. */
  readonly #workers = new Map<
    string,
    { readonly client: JournalClient; readonly ended: Promise<void>; next?: Assignment }
  >()
  #shutdownMs = Number.POSITIVE_INFINITY
  #hasStopped = false
  #versionWaitEndsMs: number | undefined

  constructor(registry: Registry, ports: SagaEnginePorts) {
    this.#registry = registry
    this.#ports = ports
    this.#settings = workerSettings(ports)
    this.limiter = new ConcurrencyLimiter(ports.budget.sagas, ports.environment)
    this.outcomes = new Outcomes(ports.store, ports.environment)
    for (const type of registry.sagas.keys()) this.#countersOf(type)
  }

  /** The sagas that have a worker in this process. */
  get activeCount(): number {
    return this.#workers.size
  }

  hasWorker(row: string): boolean {
    return this.#workers.has(row)
  }

  /** Starts a saga, or finds the one with this key, and resolves to the results of its steps. */
  async run(
    caller: Caller,
    requested: Saga,
    key: string,
    args?: object,
    options?: RunOptions,
  ): Promise<unknown> {
    const { store } = this.#ports
    const saga = this.#registry.require(requested)
    const start = checkedStart(saga, key, args, options)
    checkKey(saga.type, key)
    if (needsWorkflows(start)) await this.#prepare(saga)
    const name = { type: saga.type, key }
    const { row } = store.locate(name)
    const journal = await this.#startAwaited(caller, saga, key, start)
    const worker = this.#workers.get(row)
    const followAfterMs = Math.min(maxFollowDelayMs, start.withinMs ?? maxFollowDelayMs)
    return this.outcomes.of(name, journal, worker && { ended: worker.ended, followAfterMs })
  }

  async #startAwaited(caller: Caller, saga: Saga, key: string, start: Start): Promise<StoredJournal> {
    const { store, transact, environment } = this.#ports
    const name = { type: saga.type, key }
    const unpin = store.pin(name)
    try {
      const deferUntilMs = environment.nowMs() + maxDeferralMs
      const isReady = (): boolean =>
        environment.nowMs() <= deferUntilMs &&
        this.#canRunFirstStep(saga) &&
        !this.#workers.has(store.locate(name).row)
      const mayDefer = isDeferrable(start) && !(needsLibraryRecords(start) && store.writesLegacyFormat)
      // Other sagas may take the last slot during the read.
      if (mayDefer && isReady() && (await store.isUnused(name, caller)) && isReady())
        return await this.#startWithFirstChange(caller, saga, key, start)
      const started = await transact(tx => this.#startIn(tx, saga, key, start, caller.spans?.[0]), caller)
      this.assign({ ...started, isAwaited: true })
      return started.journal
    } finally {
      unpin()
    }
  }

  /** [SG36] The worker takes its slot before this returns. */
  #startWithFirstChange(caller: Caller, saga: Saga, key: string, start: Start): Promise<StoredJournal> {
    const { environment } = this.#ports
    const span = caller.spans?.[0]
    const [owner, sinceMs] = [environment.unique(), environment.nowMs()]
    const request = {
      ...start,
      id: owner,
      claim: this.#claimFor(saga, owner),
      trace: span && storedTraceOf(span),
    }
    const deferred = new DeferredStart(this.#ports, { type: saga.type, key }, request, caller)
    const journal = newJournal(request, noEffects)
    this.assign({ saga, key, owner, sinceMs, journal, context: span?.context, isAwaited: true, deferred })
    return span === undefined ? deferred.committed : deferred.committed.then(stored => linked(span, stored))
  }

  /** Starts a saga in a transaction, or finds the one with this key. */
  async start(
    target: SagaTarget,
    args?: object,
    options?: RunOptions,
    span?: CallSpan,
    parent?: Parent,
  ): Promise<void> {
    const saga = this.#registry.require(target.saga)
    const start = checkedStart(saga, target.key, args, options)
    if (needsWorkflows(start)) await this.#prepare(saga)
    const started = await this.#startIn(
      target.tx,
      saga,
      target.key,
      parent ? { ...start, parent } : start,
      span,
    )
    // [SG41] Children go through their lane, so that a fan-out uses all workers.
    if (parent !== undefined && readinessOf(saga.type, started.journal) !== undefined) return
    target.afterCommit(() => this.assign(started))
  }

  async #startIn(
    tx: Transaction,
    saga: Saga,
    key: string,
    start: Start,
    span?: CallSpan,
  ): Promise<Assignment> {
    const { environment, store } = this.#ports
    if (needsLibraryRecords(start)) await this.#awaitVersion()
    const [owner, sinceMs] = [environment.unique(), environment.nowMs()]
    const claim =
      start.parent === undefined && this.#canStartAtOnce(saga) ? this.#claimFor(saga, owner) : undefined
    const request = { ...start, id: owner, claim, trace: span && storedTraceOf(span) }
    await requireSagaNotErased(tx, store.actor(saga.type), key)
    const journal = linked(span, await tx.get(store.actor(saga.type), key).start(request))
    return { saga, key, owner, sinceMs, journal, context: journal.id === owner ? span?.context : undefined }
  }

  /** [SG23] */
  async signal(
    target: SagaTarget,
    name: string,
    value: unknown,
    options?: SignalOptions,
  ): Promise<SignalOutcome> {
    const { store, environment, once } = this.#ports
    const { tx, key } = target
    const saga = this.#registry.require(target.saga)
    await this.#awaitVersion()
    const own = { tx, store, saga, key }
    const { outcome, journal } = await (saga.workflow && options
      ? sendSignalOnce(own, once, name, value, options)
      : sendSignal(own, name, value))
    if (outcome !== 'accepted' || journal === undefined) return outcome
    const assignment = { saga, key, journal, owner: environment.unique(), sinceMs: environment.nowMs() }
    target.afterCommit(() => this.assign(assignment))
    return outcome
  }

  /** [SG27] */
  async reschedule({ tx, saga, key }: SagaTarget, options: RescheduleOptions): Promise<void> {
    await reschedule({ tx, store: this.#ports.store, saga: this.#registry.require(saga), key }, options)
  }

  /** [SG29] A new member needs a few seconds to learn the cluster version. Only the first calls wait for that. */
  async #awaitVersion(isReached = (): boolean => !this.#ports.store.writesLegacyFormat): Promise<void> {
    const { environment } = this.#ports
    this.#versionWaitEndsMs ??= environment.nowMs() + versionWait.timeoutMs
    while (!isReached() && environment.nowMs() < this.#versionWaitEndsMs)
      await environment.sleep(versionWait.pollMs)
  }

  /** [SG46] */
  async requireWorkflows(type: string): Promise<void> {
    const { store } = this.#ports
    if (!store.supportsWorkflows()) await this.#awaitVersion(() => store.supportsWorkflows())
    requireWorkflows(type, store)
  }

  /** [QU6] */
  async #prepare(saga: Saga): Promise<void> {
    await this.requireWorkflows(saga.type)
    try {
      for (const queue of queuesOf(saga)) await this.#ports.queues.publish(queue)
    } catch (error) {
      if (!(error instanceof IndefiniteError)) throw error
      throw new Unavailable(
        `the limits of a queue of ${saga.type} could not be stored in time; the saga did not start`,
      )
    }
  }

  /** [QU6] For a worker that polls, so that a deployment changes the limits of a backlog. */
  publishQueues(): void {
    const { store, queues, log } = this.#ports
    for (const queue of store.supportsWorkflows()
      ? [...this.#registry.sagas.values()].flatMap(queuesOf)
      : []) {
      queues.publish(queue)?.catch((error: unknown) => {
        if (!this.#hasStopped)
          log('warn', `the limits of queue ${queue.name} will be stored later: ${messageOf(error)}`)
      })
    }
  }

  /** [SG41] */
  lanes(): LaneCapacity[] {
    if (this.#ports.isWorker === false || this.#shutdownMs !== Number.POSITIVE_INFINITY) return []
    return [...this.#registry.sagas.values()].flatMap(saga =>
      lanesOf(saga).map(pool => ({
        name: pool.name,
        version: saga.workflow?.version ?? 0,
        free: this.limiter.freeSlots(pool),
      })),
    )
  }

  #claimFor({ specs, onFailure }: Saga, owner: string, isLastResort = false): Claim {
    const { leaseMs } = this.#ports
    return {
      type: 'claim',
      owner,
      definition: specs,
      hasOnFailure: onFailure !== undefined,
      isLastResort,
      leaseMs,
    }
  }

  /** [SG42] Whether the due wake timer of a journal only moves it to its lane or queue, which needs no worker. */
  wakesWithoutWorker(type: string, stored: StoredJournal | undefined): boolean {
    const journal = stored && preview(stored, { type: 'wake' })
    if (journal === undefined) return false
    return (
      !journal.isDue || (this.#ports.store.supportsWorkflows() && readinessOf(type, journal) !== undefined)
    )
  }

  /** [SG9] A slot cannot be reserved for a transaction that may not commit. So a step with a limit claims later. */
  #canStartAtOnce(saga: Saga): boolean {
    return this.#canRunFirstStep(saga) && workOf(saga, firstTask(saga) as Task).concurrency === undefined
  }

  #canRunFirstStep(saga: Saga): boolean {
    const task = firstTask(saga)
    return (
      task !== undefined &&
      this.#ports.isWorker !== false &&
      this.#shutdownMs === Number.POSITIVE_INFINITY &&
      this.limiter.hasFreeSlot(poolOf(saga, task))
    )
  }

  /** Handles the due timers of a row. Returns false if it is not a journal. */
  async onTimer(name: SagaName, offered?: Row): Promise<boolean> {
    const { store, environment } = this.#ports
    const { row, group } = store.locate(name)
    const kept = offered ?? group.feed.kept(row)?.row
    if (!group.journals.isJournal(row, kept)) return false
    const overdueMs = (timer: keyof typeof timerNames): number =>
      timerOverdueMs(kept, timerNames[timer], group.now())
    const needsCommit = overdueMs('deadline') >= 0 || overdueMs('expire') >= 0 || overdueMs('wait') >= 0
    // The wake timer fires with the claim. If this process does not claim, it stays due, and others will try (AP20).
    const stored = group.journals.decode(row, kept)
    const isPulled =
      offered !== undefined && stored !== undefined && readinessOf(name.type, stored) !== undefined
    if (!needsCommit && !isPulled && (this.#workers.has(row) || overdueMs('wake') < 0)) return true
    const journal = stored && preview(stored, { type: 'wake' })
    if (needsCommit || journal === undefined || (!isPulled && this.wakesWithoutWorker(name.type, stored))) {
      await store.apply(name, { id: '', events: [] })
      await this.#logExpiredSignals(name, kept)
      return true
    }
    const isLastResort = overdueMs('wake') > sagaLimits.definitionWaitMs
    const saga =
      this.#registry.sagas.get(name.type) ??
      (isLastResort && !awaitsReporter(journal) ? { type: name.type, steps: {}, specs: [] } : undefined)
    if (saga !== undefined) {
      this.assign(
        {
          saga,
          key: name.key,
          journal,
          owner: environment.unique(),
          sinceMs: environment.nowMs(),
          isPulled: isPulled && kept.timers?.[timerNames.wake] === undefined,
        },
        isLastResort,
      )
    }
    return true
  }

  /** [SG24] */
  async #logExpiredSignals({ type, key }: SagaName, before: Row): Promise<void> {
    const { store, log } = this.#ports
    const signals = bufferedSignals(before.state as object)
    if (signals === undefined || (await store.read({ type, key })) !== undefined) return
    for (const { name } of signals) {
      log('warn', `signal ${name} expired, because saga ${type} ${key} did not start`, { saga: type, key })
    }
  }

  assign(assignment: Assignment, isLastResort = false): void {
    const { saga, key, journal, owner, sinceMs, context, isAwaited, deferred, isPulled = false } = assignment
    if (this.#ports.isWorker === false && this.#registry.sagas.has(saga.type)) return
    const { store, environment, log, traced, transaction, spanAttributes } = this.#ports
    const name = { type: saga.type, key }
    const { row, group } = store.locate(name)
    const current = this.#workers.get(row)
    if (journal.lease?.owner !== owner && (!journal.isDue || current !== undefined)) {
      // That worker may be about to end, and the leader would wait before it sends the row again.
      if (
        current !== undefined &&
        isPulled &&
        !current.client.isAheadOf(journal) &&
        !this.limiter.isQueued(current.client)
      )
        current.next = assignment
      return
    }
    const onError = (error: unknown): void => {
      const text = `its journal could not be updated, and another worker will retry: ${messageOf(error)}`
      log('warn', `saga ${saga.type} ${key}: ${text}`, { saga: saga.type, key })
    }
    const client = new JournalClient(
      {
        environment,
        apply: (batch, tx) => store.apply(name, batch, tx),
        transaction: (step, span, body) => inSpan(span, () => transaction(step, key, body, span)),
        onCommitted: committed => group.journals.publish(row, committed),
        leaseMs: this.#settings.leaseMs,
        storage: this.#ports.budget.storage,
        hasStopped: () => this.#hasStopped,
        onError,
      },
      journal,
      owner,
      sinceMs,
      deferred,
    )
    const worker = new Worker(saga, key, client, {
      environment,
      log,
      limiter: this.limiter,
      planner:
        saga.workflow === undefined
          ? stepListPlanner(saga, key)
          : this.#ports.workflowPlanner(saga, key, client),
      claim: isOverdue => this.#claimFor(saga, owner, isOverdue),
      usesLanes: () => store.supportsWorkflows(),
      notify: (tx, child) => notifyParent(store, tx, key, child),
      shutdownMs: () => this.#shutdownMs,
      traced: (step, span, run) => inSpan(span, () => traced(step, key, run, span)),
      startSpan: task =>
        spanAttributes &&
        startStepSpan(saga.type, client.journal, task, { context, isAwaited }, spanAttributes),
      report: (failed, span) => this.#report(saga, key, failed, span),
      count: event => void this.#countersOf(saga.type)[event]++,
      onError,
    })
    const unsubscribe = store.subscribe(name, newer => client.observe(newer))
    const unpin = store.pin(name)
    const ended = detached(() => worker.run(isLastResort, isPulled)).then(() => {
      unsubscribe()
      unpin()
      // The caller needs an outcome, even if the worker has stopped before its first commit.
      void deferred?.commit()
      const entry = this.#workers.get(row)
      if (entry?.client !== client) return
      this.#workers.delete(row)
      if (entry.next !== undefined && !client.isAheadOf(entry.next.journal)) this.assign(entry.next)
    })
    this.#workers.set(row, { client, ended })
  }

  /** [SG10] The part of `drainMs` during which the rest of the application keeps running. Undefined if there is none. */
  drain(): Promise<void> | undefined {
    const { drainMs } = this.#settings
    if (drainMs <= defaultDrainMs) return undefined
    this.#shutdownMs = this.#ports.environment.nowMs() + drainMs
    for (const { client } of this.#workers.values()) client.wake()
    return this.#waitAtMost(
      drainMs - defaultDrainMs,
      Array.from(this.#workers.values(), ({ ended }) => ended),
    )
  }

  /** [SG10] */
  async leave(): Promise<void> {
    const workers = (): Promise<void>[] => Array.from(this.#workers.values(), ({ ended }) => ended)
    await this.#waitAtMost(shutdown.finishMs, [...workers(), ...this.outcomes.pending])
    this.outcomes.close()
    const callsMs = Math.min(this.#settings.drainMs, defaultDrainMs) - shutdown.finishMs
    this.#shutdownMs = this.#ports.environment.nowMs() + callsMs
    for (const { client } of this.#workers.values()) client.wake()
    await this.#waitAtMost(callsMs + shutdown.commitMs, workers())
    this.#hasStopped = true
    for (const { client } of this.#workers.values()) client.wake()
  }

  async #waitAtMost(timeoutMs: number, all: readonly Promise<unknown>[]): Promise<void> {
    if (all.length === 0) return
    const timeout = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(timeoutMs, timeout.resolve)
    await Promise.race([Promise.allSettled(all), timeout.promise])
    cancel()
  }

  /** [SG14] */
  async #report(
    { type, onFailure }: Saga,
    key: string,
    journal: StoredJournal,
    span?: CallSpan,
  ): Promise<void> {
    const { log } = this.#ports
    const status = statusOf(type, key, journal)
    const { state, failure, waitingFor } = status
    const isParked = status.steps.some(step => step.isParked)
    // It completed with a wait, or was retried before its parking was reported.
    if (!hasIncident(journal)) return
    const isCounted = journal.isReportDeferred === true
    if (failure !== undefined && !isCounted) this.#countersOf(type).failed += 1
    if (isParked && !isCounted) this.#countersOf(type).parked += 1
    const fields = { saga: type, key, state, ...(status.stack && { stack: status.stack }) }
    const texts = [
      ...(failure === undefined ? [] : [`failed at step ${failure.step}: ${failure.message}`]),
      ...(isParked ? [`is parked at ${waitingFor}`] : []),
      ...(journal.lease?.isProvisional && journal.hasOnFailure
        ? ['waits for a process that defines its onFailure']
        : []),
    ]
    log(isParked ? 'error' : 'warn', `saga ${type} ${key} ${texts.join('; it ')}`, fields)
    try {
      await onFailure?.(status)
    } catch (error) {
      span?.fail(error)
      log('error', `saga ${type} ${key}: onFailure threw: ${messageOf(error)}`, fields)
    }
  }

  #countersOf(type: string): SagaCounters {
    const counters = this.counters.get(type) ?? { completed: 0, failed: 0, parked: 0, failedAttempt: 0 }
    this.counters.set(type, counters)
    return counters
  }
}

/** [OT5] Links the span of a call to the one that started the saga. */
function linked(span: CallSpan | undefined, journal: StoredJournal): StoredJournal {
  if (journal.trace !== undefined) span?.link(spanContextOf(journal.trace), 'saga_start')
  return journal
}
