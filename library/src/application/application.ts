/** The API that `join`, `connect` and `simulate` return. `wiring.ts` builds the components behind it. */

import type { ReadOptions } from '@synod/cluster/client/read-options.ts'
import { checkOptions, describeValue, rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { withCallSite } from '../data/calls/call-site.ts'
import { refuseInBody } from '../data/calls/nested-calls.ts'
import { argumentBytesOf } from '../data/calls/open-calls.ts'
import { loadDefaults } from '../data/calls/version-record.ts'
import { type EraseOptions, type EraseResult, erase } from '../data/erasure/erase.ts'
import { type FeedControl, feedControl } from '../data/feeds/control.ts'
import { type Files, fileControl } from '../data/files/control.ts'
import { check, type DataCheck, type DataCheckOptions } from '../data/migration/check.ts'
import { type Migration, type MigrationOptions, migrate } from '../data/migration/migrate.ts'
import type { ScannerPorts } from '../data/migration/scanner.ts'
import { copyOf } from '../data/model/actors/copy.ts'
import type {
  Actor,
  CollectionOf,
  EntryOf,
  IndexOf,
  Methods,
  Ref,
  SearchOf,
  StateOf,
  ValueOf,
} from '../data/model/actors/definition.ts'
import { checkKey } from '../data/model/actors/keys.ts'
import { refTo } from '../data/model/actors/ref.ts'
import type { AggregateGroup, AggregateOptions, GroupingIn, TotalsIn } from '../data/model/aggregates.ts'
import type { Caller } from '../data/model/environment.ts'
import {
  type CallOptions,
  givenName,
  methodName,
  type ReadOperation,
  readName,
} from '../data/model/function-names.ts'
import type { FieldsOf } from '../data/model/indexes/field-types.ts'
import type { IndexRange } from '../data/model/indexes/range.ts'
import type {
  Database,
  EntriesOptions,
  EntryPage,
  FilterOptions,
  FoundState,
  ListedState,
  Listing,
  ListOptionsWith,
  ReadResult,
} from '../data/model/reads.ts'
import type { Transaction } from '../data/model/transaction.ts'
import { Aggregation } from '../data/queries/aggregate.ts'
import { count } from '../data/queries/count.ts'
import { fetchEntries } from '../data/queries/entries.ts'
import { filteredOptions, find, list, resultOf } from '../data/queries/list.ts'
import { countQuery, findQuery } from '../data/queries/query.ts'
import { exists, readState } from '../data/queries/read.ts'
import { readSnapshot } from '../data/queries/single-reads.ts'
import type { Searchable, SearchOptions, SearchResult, SearchWhere } from '../data/search/model/definition.ts'
import { type SearchScope, searchScope } from '../data/snapshots/search.ts'
import { type ConstraintControl, constraintControl } from '../data/transactions/constraint-control.ts'
import type { Update, WatchOptionsWith } from '../data/watch/update.ts'
import { type RunHandle, runHandle } from '../runs/jobs/handle.ts'
import {
  type RunResult,
  type StartInput,
  type StartOptions,
  startRules,
  typeOf,
  type WithArgs,
} from '../runs/jobs/model/definition.ts'
import { type QueueControl, queueControl } from '../runs/jobs/queue-control.ts'
import { type ScheduleControl, scheduleControl } from '../runs/jobs/schedules.ts'
import type { NotAnActor, ResultsOf, RunInput, RunOptions, Saga, Steps } from '../runs/journal/definition.ts'
import { runSynonyms } from '../runs/journal/option-rules.ts'
import { type RunCall, runControl, type SagaControl } from '../runs/worker/control.ts'
import type { Emitted, StreamOptions } from '../runs/workflows/histories.ts'
import type { Emitting, ReadableResult, WorkflowTypes } from '../runs/workflows/model/definition.ts'
import type { ApplicationPorts } from './ports.ts'
import { type Wiring, wire } from './wiring.ts'

export class Application {
  /** Inspects, cancels and retries the runs of all processes. */
  readonly sagas: SagaControl
  /** Pauses, resumes and drains queues, and changes their limits. */
  readonly queues: QueueControl
  /** Starts runs on cron schedules, and reports their status. */
  readonly schedules: ScheduleControl
  /** Lists, enforces and drops unique constraints. */
  readonly constraints: ConstraintControl
  /** Lists, reloads and drops feeds. */
  readonly feeds: FeedControl
  /** Stores uploads, and serves the files that are attached to actors. */
  readonly files: Files
  readonly #wiring: Wiring

  /** @internal */
  constructor(ports: ApplicationPorts) {
    this.#wiring = wire(ports, this)
    const run: RunCall = (name, key, call) => withCallSite(() => this.#wiring.calls.run(name, key, call))
    const { pacer } = this.#wiring
    this.sagas = pacer.paceMethods(runControl(this.#wiring, run))
    this.queues = pacer.paceMethods(queueControl(this.#wiring, run))
    this.schedules = pacer.paceMethods(scheduleControl(this.#wiring, run))
    const { constraints: record, registry, listPorts: lists } = this.#wiring
    this.constraints = pacer.paceMethods(
      constraintControl({ record, registry, lists, call: step => run('constraints', '', step) }),
    )
    this.feeds = pacer.paceMethods(
      feedControl({ lists, runs: this.#wiring, call: step => run('feeds', '', step) }),
    )
    this.files = pacer.paceMethods(fileControl(this.#wiring))
  }

  /** For the host of the application. @internal */
  get wiring(): Wiring {
    return this.#wiring
  }

  /**
   * Returns a reference to the actor with this key (1 to 900 characters, not starting with `/`). Actors need not be
   * created. A call that resolves has taken effect exactly once, and is durable on a majority of the replicas.
   */
  get<On extends Methods>(actor: Actor<On>, key: string): Ref<On> {
    checkActor('get', actor)
    checkKey(actor.type, key)
    const { calls, actorCalls, registry } = this.#wiring
    return refTo(actor, (method, argumentBytes = argumentBytesOf(method.args)) => {
      const named = methodName(actor.type, method.name)
      const call = (caller: Caller): Promise<unknown> =>
        actorCalls.call(registry.require(actor), key, method, caller)
      return withCallSite(() => calls.run(named.name, key, call, { argumentBytes, function: named }))
    })
  }

  /**
   * Runs `body` as a serializable transaction: all of its changes commit, or none do. After a conflict the body runs
   * again, so it must have no side effects. If it throws, no changes are applied.
   */
  transaction<Result>(body: (tx: Transaction) => Promise<Result>, options?: CallOptions): Promise<Result> {
    return withCallSite(() =>
      this.#wiring.calls.run('transaction', '', this.#wiring.transact(body), {
        kind: 'transaction',
        function: givenName('transaction', options),
      }),
    )
  }

  /** Runs a workflow like a saga, and resolves to the result of its function. */
  run<Of extends Steps, Result>(
    workflow: Saga<Of> & WorkflowTypes<unknown, Result> & ReadableResult<Of>,
    key: string,
    ...input: RunInput<Of>
  ): Promise<Result>
  /**
   * Runs a saga, and resolves to the results of its steps, whichever process completes it. The same key again returns the
   * same outcome until it expires, by default 7 days after the run has completed, or 30 after it has failed.
   *
   * Throws `Undone` if the run failed, `SagaParked` if it needs an operator, `ResultExpired` if it completed but its
   * large results were dropped, and `IndefiniteError` if this process stops waiting while the run continues.
   */
  run<Of extends Steps>(
    saga: Saga<Of> & NotAnActor & ReadableResult<Of>,
    key: string,
    ...input: RunInput<Of>
  ): Promise<ResultsOf<Saga<Of>>>
  run<Of extends Steps>(saga: Saga<Of>, key: string, ...input: RunInput<Of>): Promise<ResultsOf<Saga<Of>>> {
    const [args, options] = input as [args?: object, options?: RunOptions]
    const run = (caller: Caller): Promise<ResultsOf<Saga<Of>>> =>
      this.#wiring.runRequests.run(caller, saga, key, args, options) as Promise<ResultsOf<Saga<Of>>>
    const cost = { argumentBytes: argumentBytesOf(args), kind: 'run' } as const
    return withCallSite(() => this.#wiring.calls.run(typeOf('run', saga), key, run, cost, `${saga.type} run`))
  }

  /**
   * Starts a job, saga or workflow, and resolves to its handle once the start is durable. After an `IndefiniteError`, the
   * run may have started: retry only with the option `key`.
   */
  async start<Of extends Steps>(
    type: Saga<Of> & NotAnActor,
    ...input: StartInput<Of>
  ): Promise<RunHandle<RunResult<Of>>> {
    const [key] = await this.#wiring.pacer.pace(() => this.#startAll(type, [input]))
    return this.handle(type, key as string)
  }

  /** Starts several runs in one transaction: all of them, or none. It holds 1,000 runs, or 300 with `dedupe` or `debounce`. */
  startMany<Of extends Steps>(
    type: Saga<Of> & NotAnActor,
    runs: readonly (StartOptions & WithArgs<Of>)[],
  ): Promise<RunHandle<RunResult<Of>>[]>
  async startMany<Of extends Steps>(
    type: Saga<Of>,
    runs: readonly (StartOptions & WithArgs<Of>)[],
    surplus?: unknown,
  ): Promise<RunHandle<RunResult<Of>>[]> {
    const keys = await this.#wiring.pacer.pace(() => {
      rejectOptions('startMany, whose entries have their own options,', surplus)
      if (!Array.isArray(runs)) throw usageError('startMany needs an array, like [{ args, delayMs }]')
      const rules = { args: true, ...startRules } as const
      for (const [at, run] of runs.entries())
        checkOptions(`entry ${at} of startMany`, run ?? null, rules, runSynonyms)
      return this.#startAll(
        type,
        runs.map(({ args, ...options }) => [args, options] as StartInput<Of>),
      )
    })
    return keys.map(key => this.handle(type, key))
  }

  #startAll<Of extends Steps>(type: Saga<Of>, given: readonly StartInput<Of>[]): Promise<string[]> {
    // The transaction runs later. Until then, the caller may change its objects.
    const inputs = copyOf(given)
    const start = (caller: Caller): Promise<string[]> =>
      this.#wiring.runRequests.startAll(type, inputs as never, caller)
    const cost = { argumentBytes: argumentBytesOf(inputs), kind: 'transaction' } as const
    return withCallSite(() => this.#wiring.calls.run(`${typeOf('start', type)} start`, '', start, cost))
  }

  /** Returns the handle of the run with this key, without checking that it exists. */
  handle<Of extends Steps>(definition: Saga<Of>, key: string): RunHandle<RunResult<Of>> {
    const type = typeOf('handle', definition)
    const { calls, runRequests } = this.#wiring
    const wait = (): Promise<RunResult<Of>> => runRequests.result({ type, key }) as Promise<RunResult<Of>>
    return runHandle({ type, key }, this.sagas, () =>
      withCallSite(() => calls.run(`${type} result`, key, wait, { kind: 'run' })),
    )
  }

  /**
   * Runs a transaction with an idempotency key. Repeating the key returns the first result, on any process, until the
   * key expires (by default after 7 days). If the body throws, no changes are applied, and the key remains unused.
   * The key of a running job or step is recorded with its run instead, and lasts as long as that run can repeat it.
   *
   * Throws `ResultExpired` if the key is known but its large result has expired, and `CapacityExceeded` if no more
   * keys can be stored.
   */
  once<Result>(
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    options?: CallOptions,
  ): Promise<Result> {
    const { pacer, stepTransactions } = this.#wiring
    return withCallSite(() =>
      pacer.pace(() => stepTransactions.once(key, body, givenName('transaction', options))),
    )
  }

  /**
   * Yields the values that the steps of a workflow emit, and ends with the run. It waits for a run that has not started.
   * To resume on any process, pass the last `index` as `after`.
   */
  stream<Value = unknown>(
    workflow: Emitting<Value> | { readonly type: string },
    key: string,
    options?: StreamOptions,
  ): AsyncGenerator<Emitted<Value>, void, undefined> {
    refuseInBody(this.#wiring.cluster, `${workflow.type} stream`)
    const { fence, histories } = this.#wiring
    return fence.subscription(histories.stream({ type: workflow.type, key }, options)) as AsyncGenerator<
      Emitted<Value>,
      void,
      undefined
    >
  }

  /**
   * Erases a tenant. `erase('acme/')` deletes the actors, timers, collections, runs and stored results whose key is
   * `acme` or starts with `acme/`. It works in batches, so stop the tenant's requests first.
   *
   * Throws `ErasureBlocked` if the tenant has unfinished runs, and `ErasureIncomplete` if it was interrupted. An
   * interrupted erasure resumes automatically, and the call is safe to repeat.
   */
  erase(prefix: string, options?: EraseOptions): Promise<EraseResult> {
    const call = <Result>(step: (caller: Caller) => Promise<Result>): Promise<Result> =>
      this.#wiring.calls.run('erase', '', step)
    return withCallSite(() =>
      this.#wiring.pacer.pace(() => erase({ ...this.#wiring.erasure, call }, prefix, options)),
    )
  }

  /**
   * Reads all stored actors and open runs with this code, and reports those that it cannot use. It changes nothing, and a
   * read-only token is enough. It throws only if it cannot finish.
   */
  check(options?: DataCheckOptions): Promise<DataCheck> {
    const { registry, pacer } = this.#wiring
    const ports = { ...this.#scannerPorts('check'), registry, sagas: this.sagas }
    return withCallSite(() => pacer.pace(() => check(ports, options)))
  }

  /**
   * Rewrites the actors that older code has stored, and then enforces pending unique constraints. Code with a lower `version`
   * cannot read the rewritten actors, so it can no longer be rolled back to. After an error or a crash, call it again.
   *
   * Throws `DefiniteError` if a member has other definitions. Actors that fail are listed in the result.
   */
  migrate(options?: MigrationOptions): Promise<Migration> {
    const { registry, pacer, constraints: record } = this.#wiring
    const ports = { ...this.#scannerPorts('migrate'), registry, record }
    return withCallSite(() => pacer.pace(() => migrate(ports, options)))
  }

  #scannerPorts(name: string): ScannerPorts {
    const { listPorts: lists, pacer, calls, hasEnded } = this.#wiring
    return { lists, slicer: pacer.functions, call: step => calls.run(name, '', step), hasEnded }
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
    const { actorCalls, registry, store } = this.#wiring
    const read = (caller: Caller) =>
      readState(store, actorCalls.reads, registry.prefer(actor), key, options, caller)
    return this.#read(actor, 'read', key, read)
  }

  /**
   * Lists the stored actors whose keys start with `prefix`, in key order. The prefix ends with a slash
   * (`abba/`), or is `''` for the whole type. The result is one snapshot, and includes every change that was
   * acknowledged before the call, unless `maxAgeMs` allows older data.
   *
   * Throws a `RangeError` if the states exceed 32 MiB or a quarter of the heap limit, or if there is no `limit` and
   * more than 10,000 actors match.
   */
  list<On extends Methods, State extends object, Counters extends boolean = false>(
    actor: Actor<On, State>,
    prefix: string,
    options: ListOptionsWith<Counters> & FilterOptions<NoInfer<State>> = {},
  ): Promise<Listing<ListedState<State, Counters>>> {
    const { registry, queries, listPorts } = this.#wiring
    const read = (caller: Caller): Promise<Listing<object>> => {
      const filtered = filteredOptions('list', options)
      if (filtered === undefined) return list(listPorts, registry.prefer(actor), prefix, options, caller)
      return queries.run(async db => resultOf(await db.list(actor, prefix, filtered), options), caller)
    }
    return this.#read(actor, 'list', prefix, read) as Promise<never>
  }

  /**
   * Lists the actors that match a value or a range of a secondary index, ordered by value and then by key:
   * `find(Courier, 'free', 'north')`, `find(Invoice, 'due', range({ lt: now }))`. It has the options and limits of `list`. Once
   * the index is built, the cost depends on the size of the result. Until then it waits, and throws `Unavailable` at
   * its deadline.
   */
  find<Type extends Actor, Name extends IndexOf<Type>, Counters extends boolean = false>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options: ListOptionsWith<Counters> & FilterOptions<StateOf<Type>> = {},
  ): Promise<Listing<FoundState<Type, Counters>>> {
    const { registry, queries, listPorts } = this.#wiring
    const read = (caller: Caller): Promise<Listing<object>> => {
      const filtered = filteredOptions('find', options)
      if (filtered === undefined)
        return find(listPorts, registry.require(actor), index, value, options, caller)
      return queries.run(async db => resultOf(await db.find(actor, index, value, filtered), options), caller)
    }
    return this.#read(
      actor,
      'find',
      typeof value === 'object' ? index : `${index} ${value}`,
      read,
      index,
    ) as Promise<never>
  }

  /**
   * Counts the stored actors whose keys start with `prefix`, by default all. The result is of one snapshot,
   * and includes every change that was acknowledged before the call. It reads no state.
   */
  count(actor: Actor, prefix?: string): Promise<number>
  /** Counts the entries of an index that match a value or a range. It reads no state. */
  count<Type extends Actor, Name extends IndexOf<Type>>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
  ): Promise<number>
  count(actor: Actor, scope = '', ...match: unknown[]): Promise<number> {
    const { registry, listPorts, deadlineMs } = this.#wiring
    const read = (caller: Caller): Promise<number> => {
      const query = countQuery(registry, actor, scope, match)
      if (caller.usage !== undefined) caller.usage.rowsReturned = 1
      return readSnapshot(listPorts, { query, reads: 'entries', caller, stepMs: deadlineMs }, reader =>
        count(query, reader.read, caller.usage),
      )
    }
    return this.#read(actor, 'count', scope, read, match.length > 0 ? scope : undefined)
  }

  /**
   * Counts and adds up the entries of a field index that match a value or a range, in groups. Like `count`, it is of one snapshot,
   * and reads no state. Throws a `RangeError` above 250,000 entries or 10,000 groups.
   *
   * @example
   * await app.aggregate(Ticket, 'report', range({ prefix: [tenant] }), { by: ['status'], totals: { spent: { sum: 'minutes' } } })
   */
  aggregate<
    Type extends Actor,
    Name extends IndexOf<Type>,
    const By extends GroupingIn<Type, Name> = never,
    const Of extends FieldsOf<Type, Name> = never,
    const Named extends TotalsIn<Type, Name> = Record<never, never>,
  >(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options?: AggregateOptions<By, Of, Named>,
  ): Promise<AggregateGroup<StateOf<Type>, By, Of, Named>[]> {
    const { registry, listPorts } = this.#wiring
    const run = (caller: Caller): Promise<object[]> => {
      const query = findQuery(registry.require(actor), index, value, {})
      return readSnapshot(listPorts, { query, reads: 'entries', caller }, async reader => {
        const aggregation = new Aggregation(query, options)
        await count(query, reader.read, caller.usage, aggregation)
        return aggregation.result
      })
    }
    return this.#read(actor, 'aggregate', index, run, index) as Promise<never>
  }

  /**
   * Whether the actor is stored. With `alwaysStore: false`, an actor in its initial state is not. The read is linearizable, and does
   * not fire due timers.
   */
  exists(actor: Actor, key: string): Promise<boolean> {
    const { registry, store } = this.#wiring
    const read = (caller: Caller): Promise<boolean> => exists(store, registry.prefer(actor), key, caller)
    return this.#read(actor, 'exists', key, read)
  }

  /**
   * Runs `body` on one snapshot, which includes every change that was acknowledged before the call. It may run several times, so
   * it must have no side effects.
   *
   * @example
   * const page = await app.query(async db => ({ total: await db.count(Lot), lots: await db.list(Lot, '', { limit: 20 }) }))
   */
  query<Result>(
    body: (db: Database & Searchable) => Result | PromiseLike<Result>,
    options?: CallOptions,
  ): Promise<Result> {
    const { calls, queries } = this.#wiring
    return withCallSite(() =>
      calls.run('query', '', caller => queries.run(body, caller), { function: givenName('query', options) }),
    )
  }

  /**
   * Finds the actors of a prefix that contain every word of `text`, the last as the start of a word, with the best first. The
   * prefix ends with a slash (`acme/`), or is `''` for the whole type. `text` has no syntax, so it can come from a user. The
   * result includes every change that was acknowledged before the call. `where` restricts it by the filters of the index.
   *
   * The first search of a prefix in a process builds its index, and throws `Unavailable` if that lasts until its deadline.
   * Throws a `RangeError` if the prefix has more than 200,000 actors, or if its index does not fit into memory.
   */
  search<Type extends Actor, Index extends SearchOf<Type> = SearchOf<Type>>(
    actor: Type,
    index: Index,
    prefix: string,
    text: string,
    options?: SearchOptions<SearchWhere<Type, Index>>,
  ): Promise<SearchResult<StateOf<Type>>> {
    const { queries } = this.#wiring
    const read = (caller: Caller) => queries.run(db => db.search(actor, index, prefix, text, options), caller)
    return this.#read(actor, 'search', prefix, read, index)
  }

  /**
   * Builds a search index for a prefix in this process, so that its first search does not wait. It has no deadline, but throws
   * `Unavailable` if the cluster does not respond. Another call then continues the build.
   */
  prepareSearch<Type extends Actor>(actor: Type, index: SearchOf<Type>, prefix: string): Promise<void> {
    const { calls, registry, store, searches } = this.#wiring
    const begin = async (caller: Caller): Promise<SearchScope> => {
      const scope = searchScope(registry.require(actor), index, prefix)
      await loadDefaults(store, scope.actor, caller)
      return scope
    }
    // The build is not a part of the call, so that `leave` does not wait for it.
    return withCallSite(async () =>
      searches.prepare(await calls.run(`${actor.type} prepareSearch`, prefix, begin)),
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
    const { registry, listPorts } = this.#wiring
    const read = (caller: Caller) =>
      fetchEntries(listPorts, { actor: registry.prefer(actor), key, field }, options, caller)
    return this.#read(actor, 'entries', key, read) as Promise<EntryPage<EntryOf<Type, Name>>>
  }

  /**
   * Subscribes to actors: yields a snapshot, and then each change. `keys` is one key, a prefix that ends with a
   * slash, or `''` for the whole type.
   *
   * Throws `NewerState` if `keys` names one actor and newer code has written it, and `Unavailable` if this process
   * cannot catch up to `after` in time.
   */
  watch<On extends Methods, State extends object, Counters extends boolean = false>(
    given: Actor<On, State>,
    keys: string,
    options: WatchOptionsWith<Counters> = {},
  ): AsyncGenerator<Update<ListedState<State, Counters>>, void, undefined> {
    const { fence, registry, subscriptions, cluster } = this.#wiring
    checkActor('watch', given)
    refuseInBody(cluster, `${given.type} watch`)
    return fence.subscription(
      subscriptions.watch<ListedState<State, Counters>>(registry.prefer(given), keys, options),
    )
  }

  #read<Result>(
    actor: Actor,
    operation: ReadOperation,
    key: string,
    read: (caller: Caller) => Promise<Result>,
    index?: string,
  ): Promise<Result> {
    return withCallSite(() => {
      checkActor(operation, actor)
      const name = readName(actor, operation, index)
      return this.#wiring.calls.run(`${actor.type} ${operation}`, key, read, { function: name })
    })
  }
}

function checkActor(method: string, given: Actor): void {
  if (given?.definition === undefined)
    throw usageError(`${method}: the first argument must be an actor type, not ${describeValue(given)}`)
}

/** The operations on actors and runs. `join`, `connect` and `simulate` provide this interface. */
export interface App extends Pick<Application, Exclude<keyof Application, 'wiring'>> {}
