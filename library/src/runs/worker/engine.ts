/** Gives a worker to the runs that this process has started, or whose timer it fires. */

import type { Attributes } from '@opentelemetry/api'
import { type CallSpan, inSpan, isTracing } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { originAttributes } from '@synod/cluster/recording/origin.ts'
import type { ApplicationBudget } from '../../data/budget/application-budget.ts'
import type { CallPacer } from '../../data/calls/call-pacer.ts'
import type { FunctionStats } from '../../data/calls/function-stats.ts'
import type { LaneCapacity, WorkItem } from '../../data/groups/remote/client-protocol.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import type { Registry } from '../../data/model/actors/registry.ts'
import { type Row, treeIn } from '../../data/model/actors/row.ts'
import type { Environment } from '../../data/model/environment.ts'
import { labelOf, runName } from '../../data/model/function-names.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { overdueMs as timerOverdueMs } from '../../data/timers/model/timers.ts'
import { chunkType } from '../jobs/model/chunks.ts'
import type { Saga } from '../journal/definition.ts'
import { messageOf } from '../journal/errors.ts'
import type { Claim } from '../journal/events.ts'
import { awaitsReporter, hasIncident, nounOf, runLimits, type Task } from '../journal/journal.ts'
import { bufferedSignals, type StoredJournal, timerNames } from '../journal/journal-format.ts'
import { readinessOf } from '../journal/lanes.ts'
import { jobTask } from '../journal/short-journal.ts'
import { statusOf } from '../journal/status.ts'
import { type StepOrigin, startStepSpan } from '../journal/step-spans.ts'
import { preview } from '../journal/transitions.ts'
import type { Grant } from '../queues/model/grants.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import { CallerContexts } from './caller-contexts.ts'
import { notifyParent } from './children.ts'
import { ConcurrencyLimiter, lanesOf, poolOf } from './concurrency.ts'
import type { DeferredStart } from './deferred-start.ts'
import { JournalClient, renewIntervalOf } from './journal-client.ts'
import type { JournalStore, RunName } from './journal-store.ts'
import { hasKeyRate, type TakeKeyRate } from './key-rate.ts'
import { type ChunkGrant, LeasedChunk } from './leased-chunk.ts'
import { Outcomes } from './outcomes.ts'
import { OverdueLeases, type RenewalSender } from './overdue-leases.ts'
import { type Planner, stepListPlanner } from './planner.ts'
import { Quarantine } from './quarantine.ts'
import type { RunPause } from './run-pause.ts'
import { RunShutdown } from './run-shutdown.ts'
import { RunStats } from './run-stats.ts'
import type { CallPorts } from './running-call.ts'
import { ShortRuns } from './short-runs.ts'
import type { ShortWrites } from './short-writes.ts'
import { firstTask, queuesOf } from './start-request.ts'
import type { StepTransactions } from './step-transactions.ts'
import { type AdoptedCall, Worker } from './worker.ts'
import { type WorkerOptions, workerSettings } from './worker-options.ts'

export interface RunEnginePorts extends WorkerOptions {
  readonly store: JournalStore
  readonly shortWrites: ShortWrites
  readonly transactions: StepTransactions
  readonly stats?: FunctionStats | undefined
  readonly pacer: Pick<CallPacer, 'pause'>
  readonly renewalSender: RenewalSender | undefined
  readonly environment: Environment
  readonly queues: Pick<QueueStore, 'publish' | 'hasRate'>
  throttle(queue: string, delayMs: number): Promise<void>
  readonly takeKeyRate: TakeKeyRate
  workflowPlanner(workflow: Saga, key: string, client: JournalClient): Planner
  readonly budget: Pick<ApplicationBudget, 'runs' | 'storage'>
  readonly log: Log
  isNodeFenced?(): boolean
  readonly runPause: Pick<RunPause, 'isActive'>
  /** In a client: whether its member has announced a handover. */
  readonly expectsHandover?: (() => boolean) | undefined
  /** Whether this process runs steps. Otherwise it only starts runs, and applies their deadlines. */
  readonly isWorker?: boolean | undefined
  /** Undefined if the application creates no spans. */
  readonly spanAttributes: Attributes | undefined
  /** `name`: for the trace, like `orders.charge`. */
  traced<Result>(
    name: string,
    key: string,
    run: () => Promise<Result>,
    span?: CallSpan,
    label?: string,
  ): Promise<Result>
  transaction<Result>(
    name: string,
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    span?: CallSpan,
    label?: string,
  ): Promise<Result>
}

/** A run that may need a worker. */
export interface Assignment extends StepOrigin {
  readonly runType: Saga
  readonly key: string
  readonly journal: StoredJournal
  readonly owner: string
  /** No lease of this owner started earlier, by the clock of this process. */
  readonly sinceMs: number
  /** [SG36] Set if `journal` is only a preview. */
  readonly deferred?: DeferredStart
  /** [JB75] Whether the job may have no journal yet. */
  readonly isInChunk?: boolean
  readonly adopted?: AdoptedCall | undefined
  /** [SG41] The leader has sent it. */
  readonly isPulled?: boolean
}

interface WorkerEntry {
  readonly name: RunName
  readonly worker: Worker
  readonly ended: Promise<void>
  next?: Assignment
}

/** What the workers of this process have seen since it started. */
export type RunCounters = Record<'completed' | 'failed' | 'parked' | 'failedAttempt', number>

/** It covers the restore of the successor, and the time until clients can reach it (CN35). */
const handoverLeaseMs = 120_000
const publishCheckMs = 5_000

export class RunEngine {
  readonly outcomes: Outcomes
  readonly shutdown: RunShutdown
  readonly callers = new CallerContexts()
  /** By run type. */
  readonly counters = new Map<string, RunCounters>()
  readonly #ports: RunEnginePorts
  readonly #registry: Registry
  readonly limiter: ConcurrencyLimiter
  readonly #quarantine: Quarantine
  readonly overdueLeases: OverdueLeases
  readonly shortRuns: ShortRuns
  readonly #settings: Record<keyof WorkerOptions, number>
  /** By row. One worker per run, so that a process never takes over its own running call. */
  readonly #workers = new Map<string, WorkerEntry>()
  /** The leases whose jobs run without a worker. */
  readonly #chunks = new Set<LeasedChunk>()
  #publishAtMs = Number.NEGATIVE_INFINITY

  constructor(registry: Registry, ports: RunEnginePorts) {
    this.#registry = registry
    this.#ports = ports
    this.#settings = workerSettings(ports)
    this.limiter = new ConcurrencyLimiter(ports.budget.runs, ports.environment)
    this.#quarantine = new Quarantine(ports.environment)
    this.overdueLeases = new OverdueLeases({
      environment: ports.environment,
      log: ports.log,
      leaseMs: this.#settings.leaseMs,
      workers: () => this.#allWorkers().map(({ name, worker }) => ({ name, client: worker.client })),
      sender: ports.renewalSender,
    })
    this.shortRuns = new ShortRuns({
      engine: this,
      store: ports.store,
      writes: ports.shortWrites,
      environment: ports.environment,
      leaseMs: this.#settings.leaseMs,
      isOpen: () => !this.#isNodeFenced && !this.shutdown.hasDeadline && !ports.budget.storage.rejectsNewData,
      portsOf: runType => ({
        ...this.#callPorts(runType),
        startSpan: (journal, origin) => this.#startSpan(runType, journal, jobTask, origin),
        handOver: ({ key, row, group, job: { owner }, stored, ...origin }, adopted) => {
          const journal = group.journals.decode(row, stored.row) as StoredJournal
          return this.#startWorker({ ...origin, runType, key, journal, owner, adopted })
        },
        onCompleted: () => void this.#countersOf(runType.type).completed++,
      }),
    })
    this.outcomes = new Outcomes(ports.store, ports.environment)
    this.shutdown = new RunShutdown({
      environment: ports.environment,
      drainMs: this.#settings.drainMs,
      outcomes: this.outcomes,
      workers: () => this.#allWorkers(),
    })
    for (const type of registry.runTypes.keys()) this.#countersOf(type)
  }

  /** The runs that have a worker in this process. */
  get activeCount(): number {
    return this.#workers.size + this.shortRuns.active.size
  }

  get #isNodeFenced(): boolean {
    return this.#ports.isNodeFenced?.() === true
  }

  get #handoverLeaseMs(): number | undefined {
    return this.#ports.expectsHandover?.() ? Math.max(handoverLeaseMs, this.#settings.leaseMs) : undefined
  }

  /** The duration of a lease that starts now. */
  get leaseMs(): number {
    return this.#handoverLeaseMs ?? this.#settings.leaseMs
  }

  hasWorker(row: string): boolean {
    return this.#workers.has(row) || this.shortRuns.active.has(row)
  }

  workerEnded(row: string): Promise<void> | undefined {
    return (this.#workers.get(row) ?? this.shortRuns.active.get(row))?.ended
  }

  /** [QU6] For a worker that polls, so that a deployment changes the limits of a backlog. */
  publishQueues(): void {
    const { queues, log, environment } = this.#ports
    // Polls follow each other quickly, also while the cluster is unavailable.
    if (environment.nowMs() < this.#publishAtMs) return
    this.#publishAtMs = environment.nowMs() + publishCheckMs
    for (const queue of new Set([...this.#registry.runTypes.values()].flatMap(queuesOf))) {
      queues.publish(queue)?.catch((error: unknown) => {
        if (!this.shutdown.hasStopped)
          log('warn', `the limits of queue ${queue.name} will be stored later: ${messageOf(error)}`)
      })
    }
  }

  /** [SG41] The free slots of each lane, with which this process polls for ready runs. */
  lanes(): LaneCapacity[] {
    if (this.#ports.isWorker === false || this.shutdown.hasDeadline) return []
    return [...this.#registry.runTypes.values()].flatMap(runType =>
      lanesOf(runType).map(pool => ({
        name: pool.name,
        version: runType.workflow?.version ?? 0,
        // The leader subtracts the ready steps from this, but waiting suspects use no capacity.
        free: this.limiter.freeSlots(pool) + this.#quarantine.waitingIn(pool.name),
      })),
    )
  }

  claimFor({ specs, onFailure }: Saga, owner: string, isLastResort = false): Claim {
    const leaseMs = this.#handoverLeaseMs ?? this.#ports.leaseMs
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
    return journal !== undefined && (!journal.isDue || readinessOf(type, journal) !== undefined)
  }

  canRunFirstStep(runType: Saga): boolean {
    const task = firstTask(runType)
    return task !== undefined && this.canRun(runType, task)
  }

  canRun(runType: Saga, task: Task): boolean {
    return this.#mayClaim && this.limiter.hasFreeSlot(poolOf(runType, task))
  }

  get #mayClaim(): boolean {
    return this.#ports.isWorker !== false && !this.#ports.runPause.isActive && !this.shutdown.hasDeadline
  }

  /** Handles the due timers of a row. Returns false if it is not a journal. */
  async onTimer(name: RunName, item?: WorkItem): Promise<boolean> {
    const { store, environment } = this.#ports
    const { row, group } = store.locate(name)
    const { kept: offered, version } = item ?? {}
    const known = this.#registry.runTypes.get(name.type)
    if (
      known &&
      version &&
      this.#mayClaim &&
      this.shortRuns.pull(known, name.key, row, { row: offered, version })
    )
      return true
    const kept = offered ?? group.changeStream.stored(row)?.row
    if (!group.journals.isJournal(row, kept)) return false
    const overdueMs = (timer: keyof typeof timerNames): number =>
      timerOverdueMs(kept, timerNames[timer], group.now())
    const needsCommit = overdueMs('deadline') >= 0 || overdueMs('expire') >= 0 || overdueMs('wait') >= 0
    // The wake timer fires with the claim. If this process does not claim, it stays due, and others will try (AP20).
    const stored = group.journals.decode(row, kept)
    const isPulled =
      offered !== undefined && stored !== undefined && readinessOf(name.type, stored) !== undefined
    if (!needsCommit && !isPulled && (this.hasWorker(row) || overdueMs('wake') < 0)) return true
    const journal = stored && preview(stored, { type: 'wake' })
    if (needsCommit || journal === undefined || (!isPulled && this.wakesWithoutWorker(name.type, stored))) {
      await store.apply(name, { id: '', events: [] })
      await this.#logExpiredSignals(name, kept)
      return true
    }
    const isLastResort = overdueMs('wake') > runLimits.definitionWaitMs
    const runType =
      known ??
      (isLastResort && !awaitsReporter(journal) ? { type: name.type, steps: {}, specs: [] } : undefined)
    if (runType !== undefined) {
      this.assign(
        {
          runType,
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

  /** [SG24] Reports the signals whose run has not started within the retention period. */
  async #logExpiredSignals({ type, key }: RunName, before: Row): Promise<void> {
    const { store, log } = this.#ports
    const signals = bufferedSignals(treeIn(before))
    if (signals === undefined || (await store.read({ type, key })) !== undefined) return
    for (const { name } of signals) {
      log('warn', `signal ${name} expired, because run ${type} ${key} did not start`, { saga: type, key })
    }
  }

  /** [JB76] Undefined while the leases of this process permit no new calls. */
  leaseChunk(
    granted: Omit<ChunkGrant, 'renewalDueMs'>,
    { sinceMs, durationMs }: Grant,
    onOutcome: (leased: LeasedChunk) => void,
  ): LeasedChunk | undefined {
    if (this.#isNodeFenced || hasKeyRate(granted.runType)) return undefined
    const { runType, chunkKey, fence } = granted
    const renewalDueMs = sinceMs + renewIntervalOf(Math.min(durationMs, this.#settings.leaseMs))
    return new LeasedChunk(
      { ...granted, renewalDueMs },
      {
        ...this.#callPorts(runType),
        limiter: this.limiter,
        replica: this.#ports.store.locate({ type: chunkType, key: chunkKey }).group.journals,
        active: this.#chunks,
        startSpan: (journal, task) => this.#startSpan(runType, journal, task, {}),
        handOver: (journal, adopted) =>
          this.#startWorker({
            runType,
            key: journal.id,
            journal,
            owner: fence.owner,
            sinceMs,
            isInChunk: true,
            adopted,
          }),
        onOutcome,
        onCompleted: count => {
          this.#countersOf(runType.type).completed += count
        },
      },
    )
  }

  #callPorts(runType: Saga): CallPorts {
    const { environment, transactions, pacer, traced } = this.#ports
    const label = labelOf(runName(runType))
    return {
      environment,
      transactions,
      pacer,
      overdueLeases: this.overdueLeases,
      stats: this.#statsOf(runType),
      traced: (step, key, span, run) => inSpan(span, () => traced(step, key, run, span, label)),
    }
  }

  #startSpan(runType: Saga, journal: StoredJournal, task: Task, origin: StepOrigin): CallSpan | undefined {
    const { spanAttributes } = this.#ports
    if (spanAttributes === undefined || !isTracing()) return undefined
    return startStepSpan(runType.type, journal, task, origin, {
      ...spanAttributes,
      ...originAttributes(runName(runType)),
    })
  }

  assign(assignment: Assignment, isLastResort = false): void {
    const { runType, key, journal, owner, isPulled = false } = assignment
    if (this.#ports.isWorker === false && this.#registry.runTypes.has(runType.type)) return
    if (this.#ports.runPause.isActive && journal.lease?.owner !== owner) return
    if (this.shutdown.hasDeadline && journal.id === owner && journal.lease?.task.type === 'execute') {
      this.shutdown.track(this.decline(assignment))
      return
    }
    const row = rowKey(runType.type, key)
    if (journal.isDue) this.shortRuns.active.get(row)?.handOver()
    const current = this.#workers.get(row)
    if (journal.lease?.owner !== owner && (!journal.isDue || current !== undefined)) {
      if (current === undefined || !isPulled || current.worker.client.isAheadOf(journal)) return
      // The hint must not be lost, because the leader would wait before it sends the row again.
      if (!current.worker.takeHint(journal)) current.next = assignment
      return
    }
    this.#startWorker(assignment, isLastResort)
  }

  /** [SG71] Returns a first claim that no worker of this process will use. Never rejects. */
  async decline({ runType: { type }, key, journal, owner }: Assignment): Promise<void> {
    const events = [{ type: 'decline', owner, attempt: journal.attempt }] as const
    try {
      await this.#ports.store.command({ type, key }, journal, { events })
    } catch (error) {
      const text = `${nounOf(journal)} ${type} ${key} may wait until its lease expires: ${messageOf(error)}`
      this.#ports.log('warn', text, { saga: type, key })
    }
  }

  #startWorker(assignment: Assignment, isLastResort = false): JournalClient {
    const { runType, key, journal, owner, sinceMs, context, isAwaited, deferred, adopted } = assignment
    const { store, environment, log, transaction } = this.#ports
    const name = { type: runType.type, key }
    const { row, group } = store.locate(name)
    const onError = (error: unknown): void => {
      const text = `its journal could not be updated, and another worker will retry: ${messageOf(error)}`
      log('warn', `${nounOf(client.journal)} ${runType.type} ${key}: ${text}`, { saga: runType.type, key })
    }
    const label = labelOf(runName(runType))
    const client = new JournalClient(
      {
        environment,
        apply: (batch, tx) => store.apply(name, batch, tx),
        promote: () => store.promote(name),
        readWithArgs: () => store.readWithArgs(name),
        transaction: (step, span, body) => inSpan(span, () => transaction(step, key, body, span, label)),
        onCommitted: committed => group.journals.publish(row, committed),
        leaseMs: this.#settings.leaseMs,
        handoverLeaseMs: () => this.#handoverLeaseMs,
        storage: this.#ports.budget.storage,
        isPaused: () => this.#isNodeFenced,
        // A fenced node commits nothing, so a shutdown does not wait for that.
        hasStopped: () => this.shutdown.hasStopped || (this.shutdown.hasDeadline && this.#isNodeFenced),
        onError,
      },
      journal,
      owner,
      sinceMs,
      deferred,
    )
    client.isInChunk = assignment.isInChunk === true
    const worker = new Worker(runType, key, client, {
      ...this.#callPorts(runType),
      log,
      limiter: this.limiter,
      quarantine: this.#quarantine,
      isExclusive: runType.exclusiveAttempts === true,
      planner:
        runType.workflow === undefined
          ? stepListPlanner(runType, key)
          : this.#ports.workflowPlanner(runType, key, client),
      claim: isOverdue => this.claimFor(runType, owner, isOverdue),
      throttle: this.#ports.throttle,
      takeKeyRate: this.#ports.takeKeyRate,
      hasRate: queue => this.#ports.queues.hasRate(queue),
      storage: this.#ports.budget.storage,
      notify: (tx, child) => notifyParent(store, tx, key, child),
      shutdownMs: () => this.shutdown.deadlineMs,
      isShuttingDown: () => this.shutdown.isLeaving,
      startSpan: task => this.#startSpan(runType, client.journal, task, { context, isAwaited }),
      report: (failed, span) => this.#report(runType, key, failed, span),
      count: event => void this.#countersOf(runType.type)[event]++,
      onError,
    })
    const unsubscribe = store.subscribe(name, newer => client.observe(newer))
    const unpin = store.pin(name)
    const running = this.callers.runWorker(journal.id, () => {
      const adoption =
        adopted && worker.adopt(adopted, journal.lease?.task as Task, { owner, attempt: journal.attempt })
      return worker.run(isLastResort, assignment.isPulled === true, adoption)
    })
    const ended = running.then(() => {
      unsubscribe()
      unpin()
      // The caller needs an outcome, even if the worker has stopped before its first commit.
      void deferred?.commit()
      const entry = this.#workers.get(row)
      if (entry?.worker !== worker) return
      this.#workers.delete(row)
      if (entry.next !== undefined && !client.isAheadOf(entry.next.journal)) this.assign(entry.next)
    })
    this.#workers.set(row, { name, worker, ended })
    return client
  }

  /** It first gives a worker to each job that runs without one, because only a worker can renew a lease or abort a call. */
  #allWorkers(): WorkerEntry[] {
    for (const leased of this.#chunks) leased.handOverAll()
    for (const run of this.shortRuns.active.values()) run.handOver()
    return [...this.#workers.values()]
  }

  /** [SG14] A failure or a parking is reported at least once, so `onFailure` may be called again. */
  async #report(runType: Saga, key: string, journal: StoredJournal, span?: CallSpan): Promise<void> {
    const { type, onFailure } = runType
    const { log } = this.#ports
    const status = statusOf(type, key, journal)
    const { state, failure, waitingFor } = status
    const isParked = status.steps.some(step => step.isParked)
    // It completed with a wait, or was retried before its parking was reported.
    if (!hasIncident(journal)) return
    const isCounted = journal.isReportDeferred === true
    if (failure !== undefined && !isCounted) this.#countersOf(type).failed += 1
    if (isParked && !isCounted) this.#countersOf(type).parked += 1
    if (isParked && !isCounted) this.#statsOf(runType)?.onError(`parked at ${waitingFor}`)
    else if (!isCounted) this.#statsOf(runType)?.onOutcome(journal)
    const fields = { saga: type, key, state, ...(status.stack && { stack: status.stack }) }
    const texts = [
      ...(failure === undefined ? [] : [`failed at step ${failure.step}: ${failure.message}`]),
      ...(isParked ? [`is parked at ${waitingFor}`] : []),
      ...(journal.lease?.isProvisional && journal.hasOnFailure
        ? ['waits for a process that defines its onFailure']
        : []),
    ]
    // A drain cancels a whole backlog, and its result has the count.
    const [first] = journal.steps
    const isDequeued =
      failure?.cause === 'cancelled' && first?.queuedAt !== undefined && first.state === 'pending'
    log(
      isParked ? 'error' : isDequeued ? 'debug' : 'warn',
      `${nounOf(journal)} ${type} ${key} ${texts.join('; it ')}`,
      fields,
    )
    try {
      if (onFailure) await this.#ports.transactions.during(undefined, () => onFailure(status))
    } catch (error) {
      span?.fail(error)
      log('error', `${nounOf(journal)} ${type} ${key}: onFailure threw: ${messageOf(error)}`, fields)
    }
  }

  #statsOf(runType: Saga): RunStats | undefined {
    const { stats } = this.#ports
    // A feed counts the calls of its own function.
    return stats && runType.feed === undefined ? new RunStats(stats, runName(runType)) : undefined
  }

  #countersOf(type: string): RunCounters {
    const counters = this.counters.get(type) ?? { completed: 0, failed: 0, parked: 0, failedAttempt: 0 }
    this.counters.set(type, counters)
    return counters
  }
}
