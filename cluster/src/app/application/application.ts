/** An application's way to its actors. */

import { getHeapStatistics } from 'node:v8'
import type { Attributes } from '@opentelemetry/api'
import { newestLevel } from '@synod/runtime/host'
import { type Budget, milliseconds, type Request } from '@synod/runtime/protocol'
import { Bodies } from '../../client/bodies.ts'
import type { ReadOptions } from '../../client/read-options.ts'
import type { StuckSaga } from '../../node/admin/admin.ts'
import { oldLimitBytes, oldUsedBytes } from '../../node/capacity/heap-limit.ts'
import type { Log } from '../../node/logging/log.ts'
import { applicationBudget } from '../budget/application-budget.ts'
import { ActorCalls } from '../calls/actor-calls.ts'
import type { CallLog } from '../calls/call-log.ts'
import { CallRunner } from '../calls/call-runner.ts'
import { withCallSite } from '../calls/call-site.ts'
import { DropRecorder, type DropReport } from '../calls/dropped-runs.ts'
import { checkInitialStates } from '../calls/initial-state.ts'
import { LargeStateQueues } from '../calls/large-states.ts'
import { asBody, refuseInBody } from '../calls/nested-calls.ts'
import { argumentBytesOf } from '../calls/open-calls.ts'
import { type EraseOptions, type EraseResult, type ErasurePorts, erase } from '../erasure/erase.ts'
import { catchUp, mark, type Points } from '../groups/catch-up.ts'
import { type Group, Groups } from '../groups/groups.ts'
import { markAsClient } from '../groups/log-position.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import { type ResponderPorts, respond } from '../groups/remote/responder.ts'
import type { AnyQuestion } from '../groups/remote/server.ts'
import { Retention } from '../idempotency/retention.ts'
import {
  type Actor,
  byType,
  type CollectionOf,
  type EntryOf,
  type IndexOf,
  type Methods,
  type Ref,
  type StateOf,
  type ValueOf,
} from '../model/actors/definition.ts'
import { actorIn, checkKey, keyspace } from '../model/actors/keys.ts'
import { refTo } from '../model/actors/ref.ts'
import { Registry } from '../model/actors/registry.ts'
import type { Row } from '../model/actors/row.ts'
import type { Caller, Outside, SessionNode } from '../model/environment.ts'
import { type OnceActor, onceActor, onceType, runOnce } from '../model/idempotency/once.ts'
import {
  type IdempotencyLimits,
  type IdempotencyOptions,
  idempotencyLimits,
} from '../model/idempotency/records.ts'
import type { ResultsOf, RunInput, RunOptions, Saga, Steps } from '../model/sagas/definition.ts'
import { type EntriesOptions, type EntryPage, readEntries } from '../queries/entries.ts'
import { find, type Listing, type ListOptions, list } from '../queries/list.ts'
import type { IndexRange } from '../queries/query.ts'
import { type ReadResult, readState } from '../queries/read.ts'
import type { ListPorts } from '../queries/sources.ts'
import type { OpenSaga } from '../replica/journal-index.ts'
import type { Replica } from '../replica/replicas.ts'
import { RetainedChanges } from '../replica/retained-changes.ts'
import { type SagaControl, sagaControl } from '../sagas/control.ts'
import { SagaEngine } from '../sagas/engine.ts'
import { JournalStore } from '../sagas/journal-store.ts'
import { AccessDenied, whileAllowed } from '../store/access-errors.ts'
import { type NoRoom, Store } from '../store/store.ts'
import { entryAdmission } from '../store/version-gate.ts'
import type { Transaction } from '../transactions/drafts.ts'
import { transact } from '../transactions/execution.ts'
import { Sequencer } from '../transactions/sequencer.ts'
import type { MergePorts } from '../watch/merge.ts'
import { type Update, type WatchOptions, watch, watchGroups } from '../watch/watch.ts'
import { BackgroundWork } from './background.ts'

export interface ApplicationPorts {
  readonly actors: readonly Actor[]
  readonly sagas?: readonly Saga[] | undefined
  readonly doors: readonly SessionNode[]
  readonly outside: Outside
  /** One for each group. */
  readonly replicas: readonly Replica[]
  /** Whether a process may lack the replica of a group. */
  readonly isPartial: boolean
  /** The reason why the node of this process does not take part yet. */
  readonly waits?: (() => string | undefined) | undefined
  /** Whether it fires the timers of the groups that its node leads; by default it does. */
  readonly mayLead?: boolean | undefined
  /** Whether it runs saga steps; by default it does. */
  readonly worker?: boolean | undefined
  /** Only in a client. The signal is aborted while the members reject its token. */
  readonly access?: (() => AbortSignal) | undefined
  /** Timers fire and sagas resume only after this. Their code may use variables that are set once `join` has resolved. */
  readonly started?: Promise<void> | undefined
  readonly deadlineMs?: number | undefined
  readonly noRoom?: NoRoom | undefined
  /** That of the node, if this process has one. */
  readonly budget?: Budget | undefined
  /** Records the calls. */
  readonly log?: CallLog | undefined
  /** The attributes of all spans. Without them it creates no spans, as in a simulation (OT9). */
  readonly spanAttributes?: Attributes | undefined
  /** Writes to the log of the process. */
  readonly logger?: Log | undefined
  /** Shows a warning to the developer; by default it is logged. */
  readonly warn?: ((code: string, message: string) => void) | undefined
  /** A reloaded definition has replaced another one on its first use. */
  readonly onReplaced?: (() => void) | undefined
  readonly idempotency?: IdempotencyOptions | undefined
  /** In a client, in place of `idempotency`. */
  readonly memberLimits?: (() => IdempotencyLimits) | undefined
  /** The cluster level that this process may write; by default the newest. */
  readonly level?: (() => number) | undefined
  /** A restored cluster has a new ID. Undefined until this process knows it. */
  readonly clusterId?: (() => string | undefined) | undefined
  /** The same object for all applications of this cluster that share a process, as in a simulation. */
  readonly cluster?: object | undefined
}

const defaultDeadlineMs = 10_000
/** More than the store waits for an answer after the deadline. */
const bodyGraceMs = 600
/** How long a list waits until this process has caught up. Then it asks the other members. */
const patienceMs = 1_000
/** Of one attempt to check the initial states. It is short, because it can delay the exit of a process that has left. */
const checkTimeoutMs = 2_000

export class Application {
  /** Inspects, cancels and retries the sagas of all processes. */
  readonly sagas: SagaControl
  readonly #store: Store
  readonly #sequencer: Sequencer
  readonly #cells: ActorCalls
  readonly #drops: DropRecorder
  readonly #groups: Groups
  readonly #registry: Registry
  readonly #sagas: SagaEngine
  readonly #journals: JournalStore
  readonly #retention: Retention
  readonly #erasure: Omit<ErasurePorts, 'call'>
  readonly #level: () => number
  readonly #members: RemoteClient
  readonly #largeStates: LargeStateQueues
  readonly #backlogs = new RetainedChanges()
  readonly #once: OnceActor
  readonly #deadlineMs: number
  /** What a call waits for, if not for the time. */
  readonly #isReady: (() => boolean) | undefined
  readonly #calls: CallRunner
  readonly #bodies: Bodies
  readonly #cluster: object
  readonly #responder: ResponderPorts
  readonly #access: ApplicationPorts['access']

  /** @internal */
  constructor({
    actors,
    sagas = [],
    doors,
    outside,
    replicas,
    isPartial,
    waits,
    mayLead = true,
    worker = true,
    access,
    started,
    deadlineMs,
    log,
    spanAttributes,
    logger = () => undefined,
    warn = (code, message) => logger('warn', message, { code }),
    onReplaced = () => undefined,
    idempotency,
    memberLimits,
    level = () => newestLevel,
    noRoom,
    budget: nodeBudget,
    clusterId = () => 'simulation',
    cluster,
  }: ApplicationPorts) {
    this.#deadlineMs = milliseconds('deadlineMs', deadlineMs ?? defaultDeadlineMs, { least: 1 })
    this.#registry = new Registry({ warn, replaced: onReplaced })
    this.define(actors, sagas)
    const budget = applicationBudget(nodeBudget, noRoom)
    const limits = idempotencyLimits(idempotency)
    const { retentionMs } = limits
    const send = async (dropped: DropReport): Promise<object | undefined> =>
      this.#groups.asking?.round(this.#groups.all[0], { type: 'work', types: [], limit: 0, dropped })
    this.#drops = new DropRecorder({ log: logger, outside, send: access && send })
    this.#responder = {
      onWorkerWanted: (group, type) => background.onWorkerWanted(group, type),
      drops: this.#drops,
      outside,
      actors: this.#registry.actors,
      retentionMs,
      node: doors[0] as SessionNode,
      log: logger,
    }
    this.#access = access
    this.#members = new RemoteClient(doors, this.#responder)
    const asking = isPartial ? this.#members : undefined
    const groups = new Groups(replicas, {
      outside,
      asking,
      waits,
      isActorType: type => this.#registry.actors.has(type),
    })
    this.#groups = groups
    this.#isReady = asking && (() => waits?.() === undefined)
    this.#store = new Store(
      doors,
      outside,
      noRoom,
      replicas.length > 1 ? row => groups.of(row) : undefined,
      entryAdmission(outside, level),
    )
    this.#sequencer = new Sequencer(this.#store, level)
    this.#level = level
    this.#cells = new ActorCalls(this.#store, groups, level, this.#drops)
    this.#largeStates = new LargeStateQueues(outside, 'transactions')
    this.#bodies = new Bodies(outside, this.#deadlineMs, bodyGraceMs)
    this.#cluster = cluster ?? this
    this.#calls = new CallRunner({
      cluster: this.#cluster,
      log,
      spanAttributes,
      outside,
      deadlineMs: this.#deadlineMs,
      heap: {
        limitBytes: oldLimitBytes(),
        usedBytes: () => getHeapStatistics().used_heap_size,
        oldUsedBytes,
      },
      begin: waitedMs => this.#begin(waitedMs),
    })
    const expireResult = (row: string): Promise<void> => this.#expireResult(row)
    this.#retention = new Retention({
      groups,
      get limits(): IdempotencyLimits {
        return memberLimits?.() ?? limits
      },
      level,
      expireResult,
      log: logger,
    })
    this.#once = onceActor(this.#retention)
    this.#journals = this.#journalStore()
    this.#sagas = new SagaEngine(this.#registry, {
      store: this.#journals,
      budget,
      isWorker: worker,
      outside,
      log: logger,
      spanAttributes,
      traced: (name, key, run, span) => (log === undefined ? run() : log.run(name, key, run, span)),
      transaction: (name, key, body, span) =>
        this.#calls.record(name, key, this.#transact(body, { hasFastReads: true }), span),
      transact: (body, caller, skipsQueue) => this.#transact(body, { skipsQueue })(caller),
    })
    this.sagas = sagaControl(this.#journals, (name, key, call) =>
      withCallSite(() => this.#calls.run(name, key, call)),
    )
    this.#erasure = {
      activity: budget.erasure,
      store: this.#store,
      groups,
      settings: this.#retention,
      journals: this.#journals,
      log: logger,
      level,
      clusterId,
    }
    const background = new BackgroundWork({
      budget,
      node: this.#responder.node,
      remote: this.#members,
      store: this.#store,
      groups,
      registry: this.#registry,
      calls: this.#calls,
      cells: this.#cells,
      engine: this.#sagas,
      retention: this.#retention,
      once: this.#once,
      erasure: this.#erasure,
      log: logger,
      isWorker: worker,
      begin: () => this.#begin(),
      transact: body => this.#transact(body),
    })
    const startTimers = (): void => {
      for (const group of groups.all) {
        if (access === undefined) background.schedule(group, mayLead)
        else if (worker) background.poll(group)
      }
    }
    if (started === undefined) startTimers()
    else void started.then(startTimers)
  }

  /** [AP91] Adds or replaces definitions. @internal */
  define(actors: readonly Actor[], sagas: readonly Saga[] = []): void {
    byType([...actors, ...sagas, { type: onceType }])
    this.#registry.register([...actors, ...sagas])
  }

  /** [AP82] @internal */
  async checkInitialStates(report: (message: string) => void): Promise<void> {
    const caller = { dueAt: this.#store.outside.nowMs() + checkTimeoutMs }
    await checkInitialStates(this.#store, [...this.#registry.actors.values()], caller, report)
  }

  #journalStore(): JournalStore {
    const { asking } = this.#groups
    return new JournalStore({
      groups: this.#groups,
      settings: this.#retention,
      cells: this.#cells,
      definitionOf: type => this.#registry.sagas.get(type)?.specs,
      get: (actor, key) => this.#internalRef(actor, key),
      read: async key => {
        const [found] = await this.#store.readRows([{ keyspace, key }], { dueAt: await this.#begin() })
        return (found?.value ?? undefined) as Row | undefined
      },
      watch:
        asking &&
        ((journal, key, signal) => this.#watchGroups(asking, journal, key, { signal, lasts: true })),
    })
  }

  /** Like `get`, but its calls are not traced, and work while the process leaves. */
  #internalRef<On extends Methods>(actor: Actor<On>, key: string): Ref<On> {
    return refTo(actor, async method => this.#cells.call(actor, key, method, { dueAt: await this.#begin() }))
  }

  #expireResult(row: string): Promise<void> {
    const { type = '', key = '' } = actorIn(row) ?? {}
    if (type === onceType) return this.#internalRef(this.#once, key).expireResult()
    return this.#internalRef(this.#journals.actor(type), key).expireResult()
  }

  /**
   * Returns a reference to the actor with this key (1 to 900 characters, not starting with `/`). Actors need not be
   * created. A call that resolves has taken effect exactly once, and is durable on a majority of the replicas.
   */
  get<On extends Methods>(actor: Actor<On>, key: string): Ref<On> {
    checkKey(actor.type, key)
    return refTo(actor, method =>
      withCallSite(() =>
        this.#calls.run(
          `${actor.type}.${method.name}`,
          key,
          caller => this.#cells.call(this.#registry.require(actor), key, method, caller),
          { argumentBytes: argumentBytesOf(method.args) },
        ),
      ),
    )
  }

  /**
   * Runs `body` as a serializable transaction: all of its changes commit, or none do. After a conflict the body runs
   * again, so it must have no side effects. If it throws, no changes are applied.
   */
  transaction<Result>(body: (tx: Transaction) => Promise<Result>): Promise<Result> {
    return withCallSite(() =>
      this.#calls.run('transaction', '', this.#transact(body), { kind: 'transaction' }),
    )
  }

  /**
   * Runs a saga, and resolves to the results of its steps, whichever process completes it. The same key again returns the
   * same outcome until it expires, by default a day after the saga has finished.
   *
   * Throws `Undone` if the saga failed, `SagaParked` if it needs an operator, `ResultExpired` if it completed but its
   * large results were dropped, and `IndefiniteError` if this process stops waiting while the saga continues.
   */
  run<Of extends Steps>(saga: Saga<Of>, key: string, ...input: RunInput<Of>): Promise<ResultsOf<Saga<Of>>> {
    const [args, options] = input as [args?: object, options?: RunOptions]
    const run = (caller: Caller): Promise<ResultsOf<Saga<Of>>> =>
      this.#sagas.run(caller, saga, key, args, options) as Promise<ResultsOf<Saga<Of>>>
    const cost = { argumentBytes: argumentBytesOf(args), kind: 'saga' } as const
    return withCallSite(() => this.#calls.run(saga.type, key, run, cost, `${saga.type} run`))
  }

  /**
   * Runs a transaction with an idempotency key. Repeating the key returns the first result, on any process, until the
   * key expires (by default after 24 hours). If the body throws, no changes are applied, and the key remains unused.
   *
   * Throws `ResultExpired` if the key is known but its large result has expired, and `CapacityExceeded` if no more
   * keys can be stored.
   */
  once<Result>(key: string, body: (tx: Transaction) => Promise<Result>): Promise<Result> {
    const attempt = this.#transact(tx => runOnce(tx, this.#once, key, body))
    return withCallSite(() => this.#calls.run('once', key, attempt, { kind: 'transaction' }))
  }

  /**
   * Erases a tenant. `erase('acme/')` deletes the actors, timers, collections, sagas and stored results whose key is
   * `acme` or starts with `acme/`. It works in batches, so stop the tenant's requests first.
   *
   * Throws `ErasureBlocked` if the tenant has unfinished sagas, and `ErasureIncomplete` if it was interrupted. An
   * interrupted erasure resumes automatically, and the call is safe to repeat.
   */
  erase(prefix: string, options?: EraseOptions): Promise<EraseResult> {
    const call = <Result>(step: (caller: Caller) => Promise<Result>): Promise<Result> =>
      this.#calls.run('erase', '', step)
    return withCallSite(() => erase({ ...this.#erasure, call }, prefix, options))
  }

  /** The sources of the application's metrics. @internal */
  get monitored(): {
    readonly drops: DropRecorder
    readonly engine: SagaEngine
    readonly retention: Retention
    readonly groups: Groups
  } {
    return { drops: this.#drops, engine: this.#sagas, retention: this.#retention, groups: this.#groups }
  }

  /** The unfinished sagas in the groups of this process. @internal */
  openSagas(): readonly OpenSaga[] {
    return this.#groups.all.flatMap(({ journals, now }) => [...journals.open(now().earliestMs)])
  }

  /** Those that are parked, or have made no progress for a minute. @internal */
  stuck(): readonly StuckSaga[] {
    return this.openSagas()
      .filter(({ isStuck }) => isStuck)
      .map(({ type, key, waitingFor, stalledMs }) => ({
        saga: `${type} ${key}`,
        why: waitingFor,
        forMs: stalledMs,
      }))
  }

  /** Answers the question of another process. @internal */
  serve(name: string, question: AnyQuestion, request: Request): void {
    const group = this.#groups.all.find(one => one.name === name)
    // The node is in the middle of a turn.
    if (group !== undefined) queueMicrotask(() => void respond(group, question, request, this.#responder))
  }

  #transact<Result>(
    body: (tx: Transaction) => Promise<Result>,
    {
      hasFastReads = false,
      skipsQueue = false,
    }: Partial<Record<'hasFastReads' | 'skipsQueue', boolean | undefined>> = {},
  ): (caller: Caller) => Promise<Result> {
    const parts = {
      store: this.#store,
      registry: this.#registry,
      cells: this.#cells,
      sequencer: this.#sequencer,
      drops: this.#drops,
      bodies: this.#bodies,
      largeStates: this.#largeStates,
      level: this.#level,
      groups: this.#groups,
      catchUp: (caller: Caller) => this.#catchUp(caller),
      sagas: this.#sagas,
      hasFastReads,
      skipsQueue,
    }
    const own = (tx: Transaction) => asBody(this.#cluster, () => body(tx))
    return caller => transact(parts, own, caller)
  }

  /**
   * Reads the stored state of an actor. With `maxAgeMs`, the replica in this process serves it; otherwise the read is
   * linearizable. Unlike a method call, it does not fire due timers.
   *
   * Throws `Unavailable` if no state within the bound can be read in time.
   */
  read<On extends Methods, State extends object>(
    actor: Actor<On, State>,
    key: string,
    options: ReadOptions = {},
  ): Promise<ReadResult<State>> {
    const read = (caller: Caller) =>
      readState(this.#store, this.#cells, this.#registry.prefer(actor), key, options, caller)
    return withCallSite(() => this.#calls.run(`${actor.type} read`, key, read))
  }

  /**
   * Lists the stored actors whose keys start with `prefix`, in key order. The prefix ends with a slash
   * (`abba/`), or is `''` for the whole type. The result includes every change that was acknowledged before the call,
   * unless `maxAgeMs` allows older data.
   *
   * Throws a `RangeError` if the states exceed 32 MiB, or if there is no `limit` and more than 10,000 actors match.
   */
  list<On extends Methods, State extends object>(
    actor: Actor<On, State>,
    prefix: string,
    options: ListOptions = {},
  ): Promise<Listing<State>> {
    const read = (caller: Caller) =>
      list(this.#listPorts(caller), this.#registry.prefer(actor), prefix, options, caller)
    return withCallSite(() => this.#calls.run(`${actor.type} list`, prefix, read))
  }

  /**
   * Lists the actors that match a value or a range of a secondary index, ordered by value and then by key:
   * `find(Courier, 'free', 'north')`, `find(Invoice, 'due', { lt: now })`. It has the options and limits of `list`. Once
   * the index is built, the cost depends on the size of the result. Until then it waits, and throws `Unavailable` at
   * its deadline.
   */
  find<Type extends Actor, Name extends IndexOf<Type>>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options: ListOptions = {},
  ): Promise<Listing<StateOf<Type>>> {
    const read = (caller: Caller) =>
      find(this.#listPorts(caller), this.#registry.require(actor), index, value, options, caller)
    return withCallSite(() =>
      this.#calls.run(`${actor.type} find`, typeof value === 'object' ? index : `${index} ${value}`, read),
    )
  }

  /**
   * Reads a page of a collection, from its oldest entry or, with `reverse`, its newest. The read is linearizable, and
   * does not fire due timers. Throws a `RangeError` if the collection was cleared since the cursor was returned.
   */
  entries<Type extends Actor, Name extends CollectionOf<Type>>(
    actor: Type,
    key: string,
    field: Name,
    options: EntriesOptions = {},
  ): Promise<EntryPage<EntryOf<Type, Name>>> {
    const read = (caller: Caller) =>
      readEntries(this.#store, { actor: this.#registry.prefer(actor), key, field }, options, caller)
    return withCallSite(() => this.#calls.run(`${actor.type} entries`, key, read)) as Promise<
      EntryPage<EntryOf<Type, Name>>
    >
  }

  #listPorts(caller: Caller): ListPorts {
    const dueAt = Math.min(caller.dueAt, this.#store.outside.nowMs() + patienceMs)
    return {
      store: this.#store,
      groups: this.#groups,
      members: this.#members,
      catchUp: prefix => catchUp(this.#store, this.#groups, { ...caller, dueAt }, prefix),
    }
  }

  /**
   * Subscribes to actors: yields a snapshot, and then each change. `keys` is one key, a prefix that ends with a
   * slash, or `''` for the whole type.
   *
   * Throws `NewerState` if `keys` names one actor and newer code has written it, and `Unavailable` if this process
   * cannot catch up to `after` in time.
   */
  watch<On extends Methods, State extends object>(
    given: Actor<On, State>,
    keys: string,
    options: WatchOptions = {},
  ): AsyncGenerator<Update<State>, void, undefined> {
    const actor = this.#registry.prefer(given)
    refuseInBody(this.#cluster, `${actor.type} watch`)
    const { all, asking } = this.#groups
    if (asking !== undefined) return this.#watchGroups(asking, actor, keys, options)
    const caughtUp = () => this.#calls.run(`${actor.type} watch`, keys, caller => this.#catchUp(caller))
    const ports = { group: all[0], outside: this.#store.outside, catchUp: caughtUp, backlogs: this.#backlogs }
    return watch(ports, actor, keys, options)
  }

  #watchGroups<On extends Methods, State extends object>(
    asking: RemoteClient,
    actor: Actor<On, State>,
    keys: string,
    options: WatchOptions & { readonly lasts?: boolean },
  ): AsyncGenerator<Update<State>, void, undefined> {
    const [store, groups] = [this.#store, this.#groups]
    const locate = this.#access === undefined ? mark : markAsClient
    const marked = (group: Group) =>
      this.#calls.run(`${actor.type} watch`, keys, caller => locate(store, groups, group, caller))
    const ports: MergePorts = {
      groups,
      asking,
      outside: store.outside,
      mark: marked,
      backlogs: this.#backlogs,
    }
    if (this.#access === undefined) return watchGroups(ports, actor, keys, options)
    return whileAllowed(this.#access(), options.signal, signal =>
      watchGroups(ports, actor, keys, { ...options, signal }),
    )
  }

  #catchUp(caller: Caller): Promise<Points> {
    return catchUp(this.#store, this.#groups, caller)
  }

  /** Ends the subscriptions and refuses later calls. Resolves when the present ones have ended. @internal */
  async end(): Promise<void> {
    for (const { feed } of this.#groups.all) feed.end()
    const ended = this.#calls.end()
    await this.#sagas.leave()
    await ended
    await this.#drops.end()
  }

  /** Returns the time by which a call that begins now must end. */
  async #begin(waitedMs = 0): Promise<number> {
    const access = this.#access?.()
    if (access?.aborted) throw new AccessDenied(access.reason.message)
    const dueAt = this.#store.outside.nowMs() + this.#deadlineMs - waitedMs
    await this.#groups.all[0].clock.known(dueAt, this.#isReady)
    return dueAt
  }
}

/** The operations on actors and sagas. `join`, `connect` and `simulate` provide this interface. */
export interface App
  extends Pick<
    Application,
    | 'get'
    | 'transaction'
    | 'run'
    | 'once'
    | 'read'
    | 'entries'
    | 'list'
    | 'find'
    | 'watch'
    | 'erase'
    | 'sagas'
  > {}
