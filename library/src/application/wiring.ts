/** Builds the components of an application, and connects its layers (../README.md). */

import { getHeapStatistics } from 'node:v8'
import type { Attributes } from '@opentelemetry/api'
import { Bodies } from '@synod/cluster/client/bodies.ts'
import type { WorkerProcess } from '@synod/cluster/node/admin/worker-messages.ts'
import { oldLimitBytes, oldUsedBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { getOrCreate } from '@synod/runtime/lookup'
import {
  type Budget,
  errorMessage,
  milliseconds,
  newestClusterVersion,
  type Request,
  supports,
} from '@synod/runtime/protocol'
import { applicationBudget } from '../data/budget/application-budget.ts'
import type { Pace } from '../data/budget/time-slices.ts'
import { ActorCalls } from '../data/calls/actor-calls.ts'
import type { CallLog } from '../data/calls/call-log.ts'
import { CallPacer } from '../data/calls/call-pacer.ts'
import { CallRunner } from '../data/calls/call-runner.ts'
import { DropRecorder } from '../data/calls/dropped-runs.ts'
import { FenceGuard } from '../data/calls/fence-guard.ts'
import { type CountsListener, FunctionStats } from '../data/calls/function-stats.ts'
import { checkInitialStates } from '../data/calls/initial-state.ts'
import { LargeStateQueues } from '../data/calls/large-states.ts'
import { asBody } from '../data/calls/nested-calls.ts'
import { loadDefaults } from '../data/calls/version-record.ts'
import type { ErasurePorts } from '../data/erasure/erase.ts'
import { FeedHost } from '../data/feeds/host.ts'
import { TenantFeeds } from '../data/feeds/tenants.ts'
import { Barriers } from '../data/groups/barriers.ts'
import { type Group, type GroupPorts, Groups } from '../data/groups/groups.ts'
import { ReadPoints } from '../data/groups/read-points.ts'
import { RemoteClient } from '../data/groups/remote/client.ts'
import { time } from '../data/groups/remote/handlers.ts'
import type { QueryResponses } from '../data/groups/remote/protocol.ts'
import { type ResponderPorts, respond } from '../data/groups/remote/responder.ts'
import type { AnyQuery } from '../data/groups/remote/server.ts'
import { type OnceActor, onceActor, onceType } from '../data/idempotency/model/once.ts'
import {
  type IdempotencyLimits,
  type IdempotencyOptions,
  idempotencyLimits,
} from '../data/idempotency/model/records.ts'
import { Retention } from '../data/idempotency/retention.ts'
import type { Actor, Methods, Ref } from '../data/model/actors/definition.ts'
import { withEarlierDefaults } from '../data/model/actors/earlier-defaults.ts'
import { actorIn, keyspace } from '../data/model/actors/keys.ts'
import { IncompatibleDefinition } from '../data/model/actors/misfits.ts'
import { refTo } from '../data/model/actors/ref.ts'
import { Registry } from '../data/model/actors/registry.ts'
import type { Row } from '../data/model/actors/row.ts'
import type { Caller, CapacityCheck, Environment, SessionNode } from '../data/model/environment.ts'
import type { Transaction } from '../data/model/transaction.ts'
import { Omissions } from '../data/queries/omissions.ts'
import type { ListPorts } from '../data/queries/sources.ts'
import type { OpenRun } from '../data/replica/journal-index.ts'
import type { Replica } from '../data/replica/replicas.ts'
import { SearchCache } from '../data/search/cache.ts'
import type { Rank } from '../data/snapshots/search.ts'
import { SingleQueries, type ValidatedReads } from '../data/snapshots/single-queries.ts'
import { AccessDenied } from '../data/store/access-errors.ts'
import { Store } from '../data/store/store.ts'
import type { DropReport } from '../data/timers/model/timer-pass.ts'
import { ConstraintRecord } from '../data/transactions/constraint-record.ts'
import type { Drafts } from '../data/transactions/drafts.ts'
import { type TransactionPorts, transact } from '../data/transactions/execution.ts'
import { Sequencer } from '../data/transactions/sequencer.ts'
import { uniqueLookup, uniqueProbe } from '../data/transactions/unique-lookup.ts'
import { validatedReads } from '../data/transactions/validated-query.ts'
import { Freshness } from '../data/watch/freshness.ts'
import { Subscriptions } from '../data/watch/watch.ts'
import { chunkType } from '../runs/jobs/model/chunks.ts'
import type { Saga } from '../runs/journal/definition.ts'
import { queueActor } from '../runs/queues/model/queue-actor.ts'
import { QueueStore } from '../runs/queues/queue-store.ts'
import { RunEngine } from '../runs/worker/engine.ts'
import { GrantedJobs } from '../runs/worker/granted-jobs.ts'
import { JournalStore } from '../runs/worker/journal-store.ts'
import { OutcomeSender } from '../runs/worker/outcome-sender.ts'
import { renewLeases } from '../runs/worker/overdue-leases.ts'
import { RunRequests } from '../runs/worker/requests.ts'
import { RunPause } from '../runs/worker/run-pause.ts'
import { StepTransactions } from '../runs/worker/step-transactions.ts'
import type { WorkerOptions } from '../runs/worker/worker-options.ts'
import { WorkerAnnouncer } from '../runs/worker-directory/announcer.ts'
import { WorkerDirectory } from '../runs/worker-directory/directory.ts'
import type { UnservedWork } from '../runs/worker-directory/unserved-work.ts'
import { Histories } from '../runs/workflows/histories.ts'
import { type PlannerPorts, WorkflowPlanner } from '../runs/workflows/planner.ts'
import { ReplayCache } from '../runs/workflows/replay-cache.ts'
import { type BackgroundPorts, BackgroundWork } from './background.ts'
import { warnOfConstraints } from './constraint-status.ts'
import { DefinitionCheck } from './definition-check.ts'
import { checkDefinitions } from './run-types.ts'
import { checkIndexes, onIndexFinding, runStartupCheck } from './startup-check.ts'

export interface ApplicationPorts extends WorkerOptions {
  /** [SC11] Whether calls wait until their definitions are known to fit. A simulation has no data of earlier code. */
  readonly checksDefinitions?: boolean | undefined
  /** [WF4] */
  readonly verifiesReplay?: boolean | undefined
  /** [SG54] Writes the queued requests to the network without waiting for the event loop. */
  readonly flush?: (() => void) | undefined
  /** Whether the kernel of this process's node is in a turn. */
  readonly isInTurn?: (() => boolean) | undefined
  readonly actors: readonly Actor[]
  readonly runs?: readonly Saga[] | undefined
  readonly sessionNodes: readonly SessionNode[]
  readonly environment: Environment
  /** One for each group. */
  readonly replicas: readonly Replica[]
  /** Whether a process may lack the replica of a group. */
  readonly isPartial: boolean
  /** Why the node of this process is not ready yet. */
  readonly waits?: (() => string | undefined) | undefined
  /** Whether it fires the timers of the groups that its node leads; by default it does. */
  readonly mayLead?: boolean | undefined
  /** Whether it runs saga steps; by default it does. */
  readonly worker?: boolean | undefined
  /** [WK1] A simulation has none, and neither announces its workers nor reports missing ones. */
  readonly process?: WorkerProcess | undefined
  /** Only in a client. The signal is aborted while the members reject its token. */
  readonly access?: (() => AbortSignal) | undefined
  readonly clockReading?: GroupPorts['clockReading']
  /** In a client: whether its member has announced a handover. */
  readonly expectsHandover?: (() => boolean) | undefined
  readonly runPause?: (() => string | undefined) | undefined
  /** [CF11] On a member, the time of the latest restore that may have lost writes. */
  readonly rewoundAtMs?: (() => number | undefined) | undefined
  /** Timers fire and sagas resume only after this. Their code may use variables that are set once `join` has resolved. */
  readonly started?: Promise<void> | undefined
  readonly deadlineMs?: number | undefined
  readonly capacityError?: CapacityCheck | undefined
  /** That of the node, if this process has one. */
  readonly budget?: Budget | undefined
  /** Records the calls. */
  readonly log?: (Pick<CallLog, 'run'> & Partial<Pick<CallLog, 'sample'>>) | undefined
  /** Without it, the functions are not counted, as in a simulation. */
  readonly onFunctionCounts?: CountsListener | undefined
  /** The attributes of all spans. Without them it creates no spans, as in a simulation (OT9). */
  readonly spanAttributes?: Attributes | undefined
  /** Writes to the log of the process. */
  readonly logger?: Log | undefined
  readonly onTimerError?: BackgroundPorts['onTimerError']
  /** Shows a warning to the developer; by default it is logged. */
  readonly warn?: ((code: string, message: string) => void) | undefined
  readonly idempotency?: IdempotencyOptions | undefined
  /** In a client, in place of `idempotency`. */
  readonly memberLimits?: (() => IdempotencyLimits) | undefined
  /** The cluster version whose formats this process may write. By default, it is the newest one. */
  readonly clusterVersion?: (() => number) | undefined
  /** [LV6] A new cluster may serve calls before it has the newest version, but it cannot be rolled back. */
  readonly isNewCluster?: (() => boolean) | undefined
  /** A restored cluster has a new ID. Undefined until this process knows it. */
  readonly clusterId?: (() => string | undefined) | undefined
  /** The same object for all applications of this cluster that share a process, as in a simulation. */
  readonly cluster?: object | undefined
}

const defaultDeadlineMs = 10_000
/** Longer than the store waits for a response after the deadline. */
const bodyGraceMs = 600
/** Of one attempt to check the initial states. It is short, because it can delay the exit of a process that has left. */
const checkTimeoutMs = 2_000

export class Wiring {
  readonly registry: Registry
  readonly definitions: DefinitionCheck
  readonly groups: Groups
  readonly store: Store
  readonly calls: CallRunner
  readonly stats: FunctionStats | undefined
  readonly pacer: CallPacer
  readonly fence: FenceGuard
  readonly actorCalls: ActorCalls
  readonly constraints: ConstraintRecord
  readonly drops: DropRecorder
  readonly retention: Retention
  readonly once: OnceActor
  readonly journals: JournalStore
  readonly queues: QueueStore
  readonly stepTransactions: StepTransactions
  readonly runPause: RunPause
  readonly engine: RunEngine
  readonly runRequests: RunRequests
  readonly histories: Histories
  readonly workers = new WorkerDirectory()
  readonly unserved: UnservedWork | undefined
  readonly erasure: Omit<ErasurePorts, 'call'>
  readonly #ports: ApplicationPorts
  readonly remote: RemoteClient
  readonly readPoints: ReadPoints
  readonly points: ReadPoints['all']
  readonly listPorts: ListPorts
  readonly #grants: GrantedJobs
  readonly #background: BackgroundWork
  readonly #responder: ResponderPorts
  readonly #transactions: TransactionPorts
  readonly freshness: Freshness
  readonly subscriptions: Subscriptions
  readonly searches: SearchCache
  readonly queries: SingleQueries
  readonly log: Log
  readonly callLog: ApplicationPorts['log']
  readonly spanAttributes: Attributes | undefined
  readonly #deadlineMs: number
  readonly #warn: NonNullable<ApplicationPorts['warn']>
  readonly cluster: object
  readonly #recordings = new WeakMap<Actor, Promise<void>>()
  readonly feeds: FeedHost
  #lastReload: Promise<unknown> = Promise.resolve()
  /** Whether `end` was called. */
  hasEnded = false

  /** Builds the layers from the bottom up. Callbacks connect a lower layer to a higher one. */
  constructor(ports: ApplicationPorts, application: object) {
    const {
      sessionNodes,
      environment,
      replicas,
      waits,
      access,
      capacityError,
      log: callLog,
      spanAttributes,
    } = ports
    const { worker: isWorker = true, logger: log = () => undefined } = ports
    const { warn = (code, message) => log('warn', message, { code }), clusterId = () => 'simulation' } = ports
    const deadlineMs = milliseconds('deadlineMs', ports.deadlineMs ?? defaultDeadlineMs, { least: 1 })
    const node = sessionNodes[0] as SessionNode
    this.#ports = ports
    this.log = log
    this.callLog = callLog
    this.spanAttributes = spanAttributes
    this.stats = ports.onFunctionCounts && new FunctionStats(environment, ports.onFunctionCounts)
    this.pacer = new CallPacer(environment)
    this.fence = new FenceGuard(node.fence, this.pacer)
    this.#deadlineMs = deadlineMs
    this.cluster = ports.cluster ?? this
    this.registry = new Registry(
      actor => this.#bind(actor),
      () => supports(clusterVersion(), 'messages') || ports.isNewCluster?.() === true,
    )
    this.#warn = warn
    this.feeds = new FeedHost({
      lists: () => this.listPorts,
      registry: this.registry,
      stats: this.stats,
      isWorker,
      warn,
      caller: async () => ({ dueAt: await this.#begin() }),
      isLeaving: () => this.hasEnded,
      retry: (step, warn, ...rest) => runStartupCheck(step, warn, () => this.hasEnded, environment, ...rest),
    })
    this.#register(ports.actors, ports.runs)
    const budget = applicationBudget(ports.budget, capacityError)
    const limits = idempotencyLimits(ports.idempotency)

    const send = async (dropped: DropReport): Promise<object | undefined> =>
      groups.remoteClient?.round(groups.all[0], { type: 'work', types: [], limit: 0, dropped })
    this.drops = new DropRecorder({ log, environment, send: access && send })
    const renewing = new Set<string>()
    const barriers = new Barriers(node, environment)
    this.#responder = {
      barriers,
      onWorkerWanted: (group, type) => background.onWorkerWanted(group, type),
      onWorkQuery: ports.process && (query => this.workers.record(query, environment.nowMs())),
      renew: renewals => renewLeases(journals, renewals, renewing),
      drops: this.drops,
      environment,
      actors: this.registry.actors,
      withRecordedIndexes: actor => this.#withRecordedIndexes(actor),
      retentionMs: limits.retentionMs,
      node,
      log,
    }
    this.remote = new RemoteClient(sessionNodes, this.#responder)
    const remoteClient = ports.isPartial ? this.remote : undefined
    const isActorType = (type: string): boolean => this.registry.actors.has(type)
    this.groups = new Groups(replicas, {
      environment,
      remoteClient,
      waits,
      isActorType,
      clockReading: ports.clockReading,
    })
    const groupOf = replicas.length > 1 ? (row: string): Group => groups.of(row) : undefined
    const lacksLeader = (row: string): boolean => {
      const { isHere, replica } = groups.of(row)
      return isHere && !replica.hasLeader
    }
    this.store = new Store(sessionNodes, environment, capacityError, groupOf, lacksLeader)
    const { groups, store, registry, drops } = this
    const readPoints = new ReadPoints({ store, groups, members: this.remote })
    this.readPoints = readPoints
    this.points = readPoints.all
    const omissions = new Omissions(log, environment)
    const { clusterVersion = () => newestClusterVersion } = ports
    this.listPorts = { store, groups, members: this.remote, barriers, readPoints, omissions, clusterVersion }
    this.definitions = new DefinitionCheck(this.listPorts, registry.actors)

    const constraints = new ConstraintRecord(this.listPorts, () => this.#defineRecordedIndexes())
    this.constraints = constraints
    for (const { indexes } of groups.all)
      indexes.onFinding = (index, finding) =>
        onIndexFinding(
          { constraints, environment, warn: this.#warn, hasEnded: () => this.hasEnded },
          index,
          finding,
        )
    this.actorCalls = new ActorCalls(store, groups, registry, drops, {
      lookUp: uniqueLookup(this.listPorts),
      probe: uniqueProbe(this.listPorts),
      beforeWrite: (draft, caller) => constraints.beforeWrite(draft, caller),
      isRecorded: draft => constraints.isRecorded(draft),
      obligationsOf: constraints.known.obligationsOf,
      recover: (...failed) => constraints.recover(...failed),
    })
    this.calls = new CallRunner({
      pacer: this.pacer,
      fence: this.fence,
      cluster: this.cluster,
      log: callLog,
      stats: this.stats,
      spanAttributes,
      environment,
      deadlineMs,
      heap: {
        limitBytes: oldLimitBytes(),
        usedBytes: () => getHeapStatistics().used_heap_size,
        oldUsedBytes,
      },
      begin: waitedMs => this.#begin(waitedMs),
      renewLeasesIfBlocked: () => this.engine.overdueLeases.renewIfBlocked(),
    })

    const following = { groups, members: this.remote, environment, readPoints }
    this.freshness = new Freshness({ ...following, log })
    const { freshness, cluster } = this
    this.subscriptions = new Subscriptions({
      ...following,
      store,
      freshness,
      cluster,
      access,
      omissions,
      calls: this.calls,
    })

    this.searches = new SearchCache(this, this.listPorts, this.pacer.functions)
    this.queries = new SingleQueries({
      reads: this,
      lists: this.listPorts,
      registry,
      cluster,
      slicer: this.pacer.functions,
      validatedReads: (pace, caller) => this.validatedReads(pace, caller),
    })

    this.retention = new Retention({
      groups,
      get limits(): IdempotencyLimits {
        return ports.memberLimits?.() ?? limits
      },
      expireResult: row => this.#expireResult(row),
      clusterVersion,
      log,
    })
    this.once = onceActor(this.retention)
    this.journals = this.#journalStore()
    const { journals, retention, calls, actorCalls } = this
    this.queues = new QueueStore({
      store,
      groups,
      remote: this.remote,
      journals,
      settings: retention,
      clusterVersion,
      latest: queue => registry.queue(queue),
      points: readPoints.all,
      pointOf: readPoints.of,
      isWorker,
      read: async row => (await this.#readRows([row]))[0],
      publish: (key, limits, role) => this.#internalRef(queueActor, key).publish({ limits, role }),
      transact: (body, caller) => this.transact(body)(caller),
    })
    this.stepTransactions = new StepTransactions({
      journals,
      records: this.once,
      cluster,
      pacer: this.pacer,
      run: (name, key, body, origin) =>
        calls.run(name, key, this.transact(body), { kind: 'transaction', ...origin }),
    })
    this.runPause = new RunPause({ store, log, runPause: ports.runPause })
    this.engine = new RunEngine(registry, {
      runPause: this.runPause,
      transactions: this.stepTransactions,
      stats: this.stats,
      pacer: this.pacer,
      renewalSender: ports.flush && {
        canSend: () => !ports.isInTurn?.(),
        send: renewals => {
          this.remote.notify(groups.all[0], { type: 'work', types: [], limit: 0, renewals })
          announcer?.announceIfDue()
          ports.flush?.()
        },
      },
      isNodeFenced: () => this.fence.reason !== undefined,
      expectsHandover: ports.expectsHandover,
      queues: this.queues,
      throttle: async (queue, delayMs) => {
        await this.#transactInternally(async tx => (await this.queues.slots(tx, queue)).throttle(delayMs))
      },
      drainMs: ports.drainMs,
      leaseMs: ports.leaseMs,
      workflowPlanner: (workflow, key, client) => new WorkflowPlanner(workflow, key, client, planning),
      store: journals,
      budget,
      isWorker,
      environment,
      log,
      spanAttributes,
      traced: (name, key, run, span, label) =>
        callLog === undefined ? run() : callLog.run(name, key, run, span, undefined, label, 'background'),
      transaction: (name, key, body, span, label) =>
        calls.record(name, key, this.transact(body), span, 0, { label, isBackground: true }),
    })
    this.#grants = new GrantedJobs({
      engine: this.engine,
      registry,
      journals,
      queues: this.queues,
      outcomes: new OutcomeSender({ groups, remote: this.remote, defer: store.defer, log }),
      environment,
      defer: store.defer,
      log,
    })
    this.runRequests = new RunRequests(registry, this.engine, {
      once: this.once,
      queues: this.queues,
      store: journals,
      settings: retention,
      environment,
      defer: store.defer,
      clusterVersion,
      syncClock: row => groups.of(row).timeFor(undefined, { dueAt: environment.nowMs() + deadlineMs }),
      transact: (body, caller, skipsQueue = false) => this.transact(body, { skipsQueue })(caller),
    })
    this.histories = new Histories({
      store,
      journals,
      slicer: this.pacer.functions,
      caller: async () => ({ dueAt: await this.#begin() }),
    })
    const planning = this.#plannerPorts()
    const shared = { store, groups, registry, actorCalls }
    this.#transactions = {
      ...shared,
      lists: this.listPorts,
      constraints,
      drops,
      slicer: this.pacer.functions,
      sequencer: new Sequencer(store),
      bodies: new Bodies(environment, deadlineMs, bodyGraceMs),
      largeStates: new LargeStateQueues(environment, 'transactions'),
      catchUp: readPoints.all,
      runs: this.runRequests,
    }
    this.erasure = {
      activity: budget.erasure,
      store,
      groups,
      settings: retention,
      journals,
      log,
      clusterId,
      feeds: new TenantFeeds({ store, groups, journals }),
      eraseDependents: async tenant => {
        for (const actor of this.registry.actors.values())
          await actor.eraseDependents?.(application as never, tenant)
      },
    }
    const background = new BackgroundWork({
      ...shared,
      fence: this.fence,
      runPause: this.runPause,
      budget,
      node,
      remote: this.remote,
      calls,
      engine: this.engine,
      journals,
      retention,
      once: this.once,
      queues: this.queues,
      grants: this.#grants,
      erasure: this.erasure,
      workers: ports.process && this.workers,
      onTimerError: ports.onTimerError,
      log,
      isWorker,
      begin: () => this.#begin(),
      stats: this.stats,
      transact: (body, options) => this.transact(body, options),
    })
    this.#background = background
    this.unserved = background.unserved
    const announcer =
      ports.process &&
      new WorkerAnnouncer({
        process: ports.process,
        node,
        groups,
        registry,
        environment,
        isWorker,
        workerId: () => this.#grants.workerId,
        leaseMs: () => this.engine.leaseMs,
      })
    const startTimers = (): void => {
      if (!this.hasEnded && (access === undefined || isWorker)) announcer?.start()
      for (const group of groups.all) {
        if (access === undefined) background.schedule(group, ports.mayLead ?? true)
        else if (isWorker) background.poll(group)
      }
    }
    if (ports.started === undefined) startTimers()
    else void ports.started.then(startTimers)
    this.#preloadDefaults()
    if (!ports.checksDefinitions) this.feeds.declare()
  }

  get rewoundAtMs(): number | undefined {
    return this.#ports.rewoundAtMs?.()
  }

  /** [AP91] Adds definitions. Returns whether the latest definition of a type has changed. */
  define(actors: readonly Actor[], runs?: readonly Saga[]): boolean {
    const isChanged = this.#register(actors, runs)
    if (isChanged) this.#preloadDefaults()
    return isChanged
  }

  /** [SC11] Like `define`, but throws `IncompatibleDefinition` instead of replacing the code that runs. The last call wins. */
  reload(actors: readonly Actor[], runs: readonly Saga[] = []): Promise<boolean> {
    const reload = async (): Promise<boolean> => {
      checkDefinitions(actors, runs)
      await this.requireFit(actors)
      return this.define(actors, runs)
    }
    const result = this.#lastReload.then(reload, reload)
    this.#lastReload = result
    return result
  }

  /** [SC11] Throws only `IncompatibleDefinition`. After any other failure, the calls and the host repeat the check, and report it. */
  async requireFit(actors: readonly Actor[]): Promise<void> {
    const dueAt = this.store.environment.nowMs() + Math.min(checkTimeoutMs, this.#deadlineMs)
    try {
      await this.definitions.checkAll(actors.map(this.registry.bind), { dueAt })
    } catch (error) {
      if (error instanceof IncompatibleDefinition) throw error
    }
  }

  /** [SC11] One attempt to check the registered definitions. */
  checkDefinitions(): Promise<void> {
    return this.definitions.checkRegistered({ dueAt: this.store.environment.nowMs() + checkTimeoutMs })
  }

  #bind<Type extends Actor>(actor: Type): Type {
    const { replicas, checksDefinitions } = this.#ports
    const bound = withEarlierDefaults(actor, replicas, checksDefinitions)
    if (checksDefinitions && bound.earlierDefaults !== undefined)
      bound.earlierDefaults.check ??= async caller => {
        await this.definitions.require(bound, caller)
        if (!this.registry.actors.has(bound.type))
          await getOrCreate(this.#recordings, bound, () => this.#recordUnregistered(bound))
      }
    return bound
  }

  /** [SC2] A transaction can write such a type. A read must not depend on the record, so after a while it continues in the background. */
  #recordUnregistered(actor: Actor): Promise<void> {
    const { environment } = this.store
    const record = (): Promise<void> =>
      this.#record([actor], true, message => this.#warn('SYNOD_INITIAL_STATE_CHANGED', message)).catch(
        (error: unknown) => {
          // A client that cannot write stores no actor either.
          if (!(error instanceof AccessDenied)) throw error
        },
      )
    const recorded = runStartupCheck(record, this.#warn, () => this.hasEnded, environment)
    return Promise.race([recorded, environment.sleep(checkTimeoutMs)])
  }

  #register(actors: readonly Actor[], runs: readonly Saga[] = []): boolean {
    const bound = runs.map(run => this.feeds.withDelivery(run))
    return this.registry.register([...actors, ...bound], checkDefinitions(actors, runs))
  }

  /** [SC3] A call loads the defaults that it needs, but an index build has no caller, and a read with `maxAgeMs` may have no quorum. */
  #preloadDefaults(): void {
    const { store } = this
    for (const actor of this.registry.actors.values()) {
      // A host that checks its definitions loads their defaults that way.
      if (actor.earlierDefaults?.isLoaded !== false || this.#ports.checksDefinitions) continue
      void runStartupCheck(
        async () => loadDefaults(store, actor, { dueAt: store.environment.nowMs() + checkTimeoutMs }),
        this.#warn,
        () => this.hasEnded || this.registry.actors.get(actor.type) !== actor,
        store.environment,
        `read the defaults of earlier versions of ${actor.type}`,
        // A member is not ready until its indexes are built.
        1_000,
      )
    }
  }

  validatedReads(pace: Pace, caller: Caller): ValidatedReads {
    const rank: Rank = request => this.searches.rank(request, caller.dueAt)
    const ports = { lists: this.listPorts, registry: this.registry, pace, caller, rank }
    return validatedReads(ports)
  }

  /** [AP82] Records the definitions of this process if they fit, and reports the changes that affect unstored actors. */
  async checkInitialStates(report: (message: string) => void): Promise<void> {
    // A reload during the check must not be recorded unchecked.
    const actors = [...this.registry.actors.values()]
    await this.checkDefinitions()
    await this.#record(actors, this.#ports.access !== undefined, report)
    // That check takes any row for existing data, so the records of feeds follow it.
    this.feeds.declare()
  }

  #record(actors: readonly Actor[], isClient: boolean, report: (message: string) => void): Promise<void> {
    const caller = { dueAt: this.store.environment.nowMs() + checkTimeoutMs }
    const { needsEmptyType } = this.definitions
    return checkInitialStates(this.store, { actors, isClient, needsEmptyType, report }, caller)
  }

  /** [UQ3] Records the constraints of types that this process has not written yet. */
  declareConstraints(): Promise<void> {
    return this.constraints.declareAll([...this.registry.actors.values()], checkTimeoutMs)
  }

  /** [OQ10] Checks the stored entries of index functions before a query needs them. */
  checkIndexes(): Promise<void> {
    return checkIndexes(this.listPorts, this.registry.actors)
  }

  /** [UQ11] Warns at startup, because the first rejected write may come much later. */
  async reportConstraints(): Promise<void> {
    const entries = await this.constraints.read({ dueAt: this.store.environment.nowMs() + checkTimeoutMs })
    for (const actor of this.registry.actors.values()) warnOfConstraints(entries, actor, this.#warn)
  }

  /** [UQ9] Builds the indexes of recorded constraints, which writers check even if their code lacks them. */
  #defineRecordedIndexes(): void {
    for (const actor of this.registry.actors.values()) {
      const recorded = this.constraints.known.obligationsOf(actor)?.actor
      for (const { changeStream } of this.groups.all) {
        if (recorded === undefined) changeStream.definitions.dropRecorded(actor.type)
        else changeStream.definitions.define(recorded)
      }
    }
  }

  /** [UQ9] For a query of an index that the code lacks. Its sender may know a later record, and scans until this process does. */
  #withRecordedIndexes(actor: Actor): Actor | undefined {
    this.constraints
      .refresh({ dueAt: this.store.environment.nowMs() + checkTimeoutMs }, checkTimeoutMs)
      ?.catch(error => this.log('debug', `cannot read the unique constraints: ${errorMessage(error)}`))
    return this.constraints.known.obligationsOf(actor)?.actor
  }

  #plannerPorts(): PlannerPorts {
    const { journals, runRequests, queues, histories } = this
    const { environment, verifiesReplay = false } = this.#ports
    return {
      environment,
      journals,
      runRequests,
      queues,
      histories,
      verifiesReplay,
      pacer: this.pacer,
      cache: new ReplayCache(),
      syncClock: name =>
        journals.locate(name).group.timeFor(undefined, { dueAt: environment.nowMs() + this.#deadlineMs }),
      wallMs: name => Math.ceil(journals.locate(name).group.now().wallMs),
    }
  }

  #journalStore(): JournalStore {
    const { remoteClient } = this.groups
    return new JournalStore({
      groups: this.groups,
      settings: this.retention,
      actorCalls: this.actorCalls,
      definitionOf: type => this.registry.runTypes.get(type)?.specs,
      get: (actor, key) => this.#internalRef(actor, key),
      read: rows => this.#readRows(rows),
      defer: this.store.defer,
      transact: body => this.#transactInternally(body),
      watch:
        remoteClient && ((journal, key, signal) => this.subscriptions.watch(journal, key, { signal }, true)),
    })
  }

  async #readRows(keys: readonly string[]): Promise<(Row | undefined)[]> {
    const found = await this.store.readRows(
      keys.map(key => ({ keyspace, key })),
      { dueAt: await this.#begin() },
    )
    return found.map(({ value }) => (value ?? undefined) as Row | undefined)
  }

  async #transactInternally<Result>(body: (tx: Transaction) => Promise<Result>): Promise<Result> {
    return this.transact(body)({ dueAt: await this.#begin() })
  }

  /** Like `get`, but its calls are not traced, and work while the process leaves. */
  #internalRef<On extends Methods>(actor: Actor<On>, key: string): Ref<On> {
    return refTo(actor, async method =>
      this.actorCalls.call(actor, key, method, { dueAt: await this.#begin() }),
    )
  }

  #expireResult(row: string): Promise<unknown> {
    const { type = '', key = '' } = actorIn(row) ?? {}
    if (type === onceType) return this.#internalRef(this.once, key).expireResult()
    if (type === chunkType) return this.journals.changeChunk(key, { expires: true })
    const isWorkflow = this.groups.of(row).journals.current(row)?.workflow !== undefined
    return this.#internalRef(this.journals.actor(type, isWorkflow), key).expireResult()
  }

  /** The unfinished sagas in the groups of this process. */
  openRuns(): readonly OpenRun[] {
    return this.groups.all.flatMap(({ journals, now }) => [...journals.open(now().earliestMs)])
  }

  /** Responds to the request of another process. */
  serve(name: string, query: AnyQuery, request: Request): void {
    const group = this.groups.all.find(one => one.name === name)
    // The node is in the middle of a turn.
    if (group !== undefined) queueMicrotask(() => void respond(group, query, request, this.#responder))
  }

  transact<Result>(
    body: (tx: Drafts) => Promise<Result>,
    options?: Pick<TransactionPorts, 'skipsQueue' | 'delivery'>,
  ): (caller: Caller) => Promise<Result> {
    const parts = options === undefined ? this.#transactions : { ...this.#transactions, ...options }
    return caller => transact(parts, tx => asBody(this.cluster, tx.pace, () => body(tx)), caller)
  }

  /** The clock of a group, for the handshake of a client. Undefined if this process does not know it. */
  clockOf(name: string): QueryResponses['time'] | undefined {
    const group = this.groups.all.find(one => one.name === name)
    return group && time(group, this.#responder)
  }

  /** Ends the subscriptions and rejects later calls. Resolves when the open ones have ended. */
  async end(): Promise<void> {
    this.hasEnded = true
    const drained = this.engine.drain()
    if (drained !== undefined) await drained
    const recorded = this.#background.leave()
    for (const { changeStream } of this.groups.all) changeStream.end()
    const ended = this.calls.end()
    await Promise.all([this.#grants.leave(), this.engine.leave(), recorded])
    await ended
    this.searches.end()
    this.stats?.flush()
    await this.drops.end()
  }

  /** Waits until the cluster's time is known, and returns the deadline of a call that starts now. */
  async #begin(waitedMs = 0): Promise<number> {
    const dueAt = this.store.environment.nowMs() + this.#deadlineMs - waitedMs
    if (this.fence.isRenewing) await this.fence.whenRenewed(this.#deadlineMs - waitedMs)
    this.fence.requireOpen()
    const access = this.#ports.access?.()
    if (this.subscriptions.starting.size > 0) await this.subscriptions.whenStarted(dueAt)
    const isReady = this.groups.remoteClient && (() => access?.aborted || this.#ports.waits?.() === undefined)
    const clock = this.groups.all[0].clock.known(dueAt, isReady, this.fence)
    if (clock !== undefined) await clock
    if (access?.aborted) throw new AccessDenied(access.reason.message)
    return dueAt
  }
}
