/** One attempt of a transaction: the drafts of the actors that its body uses, and the checks of what it has read. */

import { defaultSessionLimits, type Operation } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import {
  type Found,
  isUnderHold,
  type OnKey,
  type PrefetchedRows,
} from '@synod/cluster/client/optimistic-retry.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import type { StartInput, StartOptions } from '../../runs/jobs/model/definition.ts'
import type {
  RescheduleOptions,
  RunInput,
  RunOptions,
  Saga,
  SignalOptions,
  Steps,
} from '../../runs/journal/definition.ts'
import type { SignalOutcome } from '../../runs/journal/waits.ts'
import type { Pace } from '../budget/time-slices.ts'
import type { TransactionBacklogs } from '../calls/timer-backlog.ts'
import { loadDefaults } from '../calls/version-record.ts'
import { foldTombstoneChecks, needsLeaderRead } from '../erasure/model/tombstones.ts'
import { type AttachmentPorts, attach, detach } from '../files/model/attachments.ts'
import type { StoredFile } from '../files/model/format.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { Actor, IndexOf, Methods, Ref, Taken, ValueOf } from '../model/actors/definition.ts'
import { Draft, type Method } from '../model/actors/draft.ts'
import { actorIn, checkKey, keyspace, rowKey } from '../model/actors/keys.ts'
import { refTo } from '../model/actors/ref.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Row, StoredActor } from '../model/actors/row.ts'
import { foundIn, rowsOf, storedActorOf } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import type { IndexedValue } from '../model/indexes/encoding.ts'
import type { Obligations } from '../model/indexes/entry-changes.ts'
import { matchedValue } from '../model/indexes/index-values.ts'
import { TimerUniqueness, uniqueEntriesAddedBy } from '../model/indexes/uniqueness.ts'
import type { Database, Listing, ListOptions } from '../model/reads.ts'
import type { TakeOptions, Transaction } from '../model/transaction.ts'
import { find } from '../queries/list.ts'
import { findQuery, type Query } from '../queries/query.ts'
import { rejectSearch } from '../snapshots/search.ts'
import { type QueryPorts, TransactionQueries } from './queries.ts'
import type { Taking } from './take.ts'

const checkTakeOptions = optionCheck<TakeOptions>(
  'take',
  { validate: is.boolean },
  { serializable: 'validate' },
)

/** Far below the number of rows that `checks` can validate. */
const maxGuessedRows = 500
/** Far above the number of rows that can commit. It bounds the memory of a body that never ends. */
const maxDrafts = 10 * defaultSessionLimits.operations
/** Branches of a body that has ended get an error for this many calls. Only a loop that catches it makes more (CY2). */
const maxLateCalls = 10_000

/** `mayBeStale`: as for `guess`. */
type ReadRows = (rows: readonly OnKey[], mayBeStale?: boolean) => Promise<readonly Found[]>

interface WriteBuffer {
  /** It must call its methods before it awaits anything. */
  flush(): Promise<unknown>
}

/** `stored` returns a row as the commit has written it. */
export type AfterCommit = (stored: (row: string) => StoredActor | undefined) => void

export interface RunTarget {
  readonly tx: Transaction
  readonly runType: Saga
  readonly key: string
  /** Registers work that starts if `tx` commits. */
  afterCommit(work: AfterCommit): void
  /** Registers work that starts when this attempt of `tx` has ended in any way. */
  afterAttempt(work: () => void): void
  /** Registers writes that are buffered until the body has returned. Throws if it has. */
  beforeEnd(buffer: WriteBuffer): void
}

/** The saga engine implements the saga methods of `Transaction`. */
export interface RunCommands {
  start(target: RunTarget, args?: object, options?: RunOptions, span?: CallSpan): Promise<void>
  enqueue(
    target: Omit<RunTarget, 'key'>,
    args?: object,
    options?: StartOptions,
    span?: CallSpan,
  ): Promise<string>
  signal(target: RunTarget, name: string, value: unknown, options?: SignalOptions): Promise<SignalOutcome>
  reschedule(target: RunTarget, options: RescheduleOptions): Promise<void>
}

export interface DraftPorts {
  readonly pace: Pace
  readonly read: ReadRows
  /** [TB13] `Group.timeFor`, counted as a read. */
  readonly timeFor: (group: Group, row: Row | undefined) => Promise<void> | undefined
  /** [TB2] The row of an actor without a request. It may be stale, so the commit must validate it. */
  readonly guess: ((row: string, mayBeLocal: boolean) => Found | undefined) | undefined
  /** [CQ6] Returns a promise if the transaction must wait for memory, without holding the row. */
  readonly reserve: (row: string, found: Found | undefined) => Promise<void> | undefined
  readonly ahead: PrefetchedRows
  readonly groups: Groups
  readonly lists: QueryPorts['lists']
  readonly taking: Taking
  readonly registry: Registry
  readonly runs: RunCommands
  readonly caller: Caller
  readonly backlogs: TransactionBacklogs
  /** [UQ9] The recorded constraints that a write must obey, although its definition lacks them. */
  readonly obligationsOf: (actor: Actor) => Obligations | undefined
}

/** The actors that the body of a transaction has used. */
export class Drafts implements Transaction {
  readonly #ports: DraftPorts
  readonly #drafts = new Map<string, Promise<Draft>>()
  readonly #taken = new Set<string>()
  readonly #checks: { readonly own: Operation[]; readonly counters: Operation[] } = { own: [], counters: [] }
  readonly #withCounters: Draft[] = []
  readonly afterCommit: AfterCommit[] = []
  readonly afterAttempt: (() => void)[] = []
  /** The operations of `rewrite`, `remove` and `inspect`. */
  readonly rewrites: Operation[] = []
  /** The drafts that are open, which `#queries` needs when it is created. */
  readonly #opened: Draft[] = []
  #queries: TransactionQueries | undefined
  #buffers: Set<WriteBuffer> | undefined
  #hasEnded = false
  #usesTake = false
  /** [VD5] Whether the commit checks a `take` only because the transaction writes. `end` sets it. */
  checksEmptyTake = false

  constructor(ports: DraftPorts) {
    this.#ports = ports
  }

  get pace(): Pace {
    return this.#ports.pace
  }

  get usage(): Caller['usage'] {
    return this.#ports.caller.usage
  }

  get<On extends Methods>(given: Actor<On>, key: string): Ref<On> {
    const actor = this.#ports.registry.prefer(given)
    if (actor.isRateLimit)
      throw usageError(
        `a failed transaction would refund the rate limit ${actor.type}: pass it to the mutation as \`limit\`, or call it through app.get before the transaction`,
      )
    checkKey(actor.type, key)
    return refTo(given, method => this.call(actor, key, method))
  }

  /** `actor` must be the copy that this process uses. */
  async call(actor: Actor, key: string, method: Method): Promise<unknown> {
    const { backlogs, caller, pace } = this.#ports
    try {
      this.#requireOpen()
      const draft = await this.#draftOf(actor, key)
      this.#queries?.own.onRun(draft)
      return backlogs.run(draft, method, caller.spans?.[0])
    } finally {
      // The pause follows the method, so methods still run in the order of their calls.
      const pause = pace.pause()
      if (pause !== undefined) await pause
    }
  }

  get read(): Database['read'] {
    return this.#database.read
  }

  get list(): Database['list'] {
    return this.#database.list
  }

  get find(): Database['find'] {
    return this.#database.find
  }

  get count(): Database['count'] {
    return this.#database.count
  }

  get aggregate(): Database['aggregate'] {
    return this.#database.aggregate
  }

  get entries(): Database['entries'] {
    return this.#database.entries
  }

  get exists(): Database['exists'] {
    return this.#database.exists
  }

  /** [WF29] Reads like `app.find`, so later writes are no conflict. */
  findUnvalidated(
    actor: Actor,
    index: string,
    match: unknown,
    options: ListOptions,
  ): Promise<Listing<object>> {
    const { lists, registry, caller } = this.#ports
    return find(lists, registry.require(actor), index, match, options, caller)
  }

  /** [WF30] An actor after its due timers. The commit validates its row. */
  async currentDraft(actor: Actor, key: string): Promise<Draft> {
    const { backlogs, registry } = this.#ports
    return backlogs.requireCurrent(await this.#draftOf(registry.prefer(actor), key))
  }

  /** For programs that no compiler checks. */
  search(): never {
    return rejectSearch()
  }

  get #database(): Database {
    return this.#requireQueries().database
  }

  /** Most transactions make no query, and do not pay for them. */
  #requireQueries(): TransactionQueries {
    const { lists, caller, registry, pace, guess, ahead } = this.#ports
    this.#queries ??= new TransactionQueries(
      {
        lists,
        caller,
        registry,
        pace,
        mayBeStale: guess !== undefined,
        isHeld: isUnderHold(ahead),
        read: row => this.#find(row),
        requireOpen: () => this.#requireOpen(),
      },
      this.#opened,
    )
    return this.#queries
  }

  take<Type extends Actor, Name extends IndexOf<Type>>(
    given: Type,
    index: Name,
    value: ValueOf<Type, Name>,
    options?: TakeOptions,
  ): Promise<Taken<Type> | undefined> {
    return this.#paced(this.#take(given, index, value, options))
  }

  /** These calls can fail, or find nothing, without calling a method. */
  async #paced<Result>(call: Promise<Result>): Promise<Result> {
    try {
      return await call
    } finally {
      await this.#ports.pace.pause()
    }
  }

  async #take<Type extends Actor, Name extends IndexOf<Type>>(
    given: Type,
    index: Name,
    match: ValueOf<Type, Name>,
    options?: TakeOptions,
  ): Promise<Taken<Type> | undefined> {
    this.#requireOpen()
    const actor = this.#ports.registry.prefer(given)
    this.#usesTake = true
    const value = matchedValue(actor, index, match)
    const query = findQuery(actor, index, match, {})
    checkTakeOptions(options)
    // An attempt with a hold cannot search, and only the commit makes the result of its query current.
    const validate = options?.validate ?? (isUnderHold(this.#ports.ahead) || undefined)
    const loading = loadDefaults(this.#ports.lists.store, actor, this.#ports.caller)
    if (loading !== undefined) await loading
    let row = validate ? undefined : await this.#search(actor, index, value)
    if (row === undefined && validate !== false)
      row = await this.#searchValidated(query, index, value, validate === undefined)
    if (row === undefined) return undefined
    const key = actorIn(row)?.key ?? ''
    return { ...this.get(given, key), key } as unknown as Taken<Type>
  }

  #search(actor: Actor, index: string, value: IndexedValue): Promise<string | undefined> {
    return this.#ports.taking.take({
      actor,
      index,
      value,
      ahead: this.#ports.ahead,
      opened: this.#drafts,
      open: (one, found) => this.#openWith(actor, one, found, index, value),
      read: one => this.#ports.read(rowsOf(actor, actorIn(one)?.key ?? '')),
      own: () => this.#ownWith(actor, index, value),
    })
  }

  /** [VD3] The query decides whether there is a match. The search only chooses one that other transactions have not chosen. */
  async #searchValidated(
    query: Query,
    index: string,
    value: IndexedValue,
    isForWrites: boolean,
  ): Promise<string | undefined> {
    const { actor } = query
    const passed = new Set<string>()
    for (;;) {
      const match = await this.#requireQueries().firstExcept(
        query,
        new Set([...this.#taken, ...passed]),
        isForWrites,
      )
      if (match === undefined) return undefined
      // [TQ10] A search waits for prepared transactions, which may be waiting for this attempt's hold.
      const maySearch = passed.size === 0 && !isUnderHold(this.#ports.ahead)
      const chosen = maySearch ? await this.#search(actor, index, value) : undefined
      if (chosen !== undefined) return chosen
      const draft = this.#ports.backlogs.requireCurrent(await this.#draftOf(actor, actorIn(match)?.key ?? ''))
      passed.add(match)
      if (this.#taken.has(match) || !draft.hasValue(index, value)) continue
      this.#taken.add(match)
      return match
    }
  }

  /** Opens the actor as a replica knows it, if it has the value. A timer that is due may change it. */
  #openWith(actor: Actor, row: string, known: readonly Found[], index: string, value: IndexedValue): boolean {
    const { ahead, backlogs } = this.#ports
    const key = actorIn(row)?.key ?? ''
    const rows = rowsOf(actor, key)
    const claimed = foundIn(ahead, rows)
    const isNewer = (claimed?.[0]?.version ?? 0) > (known[0]?.version ?? 0)
    const found = isNewer && claimed !== undefined ? claimed : known
    const draft = backlogs.requireCurrent(this.#createDraft(actor, key, storedActorOf(actor, found)))
    if (!draft.hasValue(index, value)) return false
    this.#check(rows, found)
    if (rows.length > 1) this.#withCounters.push(draft)
    this.#drafts.set(row, Promise.resolve(this.#onOpened(draft)))
    this.#taken.add(row)
    return true
  }

  /** An actor with the value among those that this transaction has already read or changed. */
  async #ownWith(actor: Actor, index: string, value: IndexedValue): Promise<string | undefined> {
    for (const [row, opened] of this.#drafts) {
      const draft = this.#ports.backlogs.requireCurrent(await opened)
      if (this.#taken.has(row) || draft.actor !== actor || !draft.hasValue(index, value)) continue
      this.#taken.add(row)
      return row
    }
    return undefined
  }

  #requireOpen(): void {
    // A call that is not awaited would otherwise be lost silently.
    if (this.#hasEnded) throw usageError('this transaction has ended: await everything in its body')
  }

  async run<Of extends Steps>(runType: Saga<Of>, key: string, ...input: RunInput<Of>): Promise<void> {
    const [args, options] = input as [args?: object, options?: RunOptions]
    const { runs, caller } = this.#ports
    await this.#paced(runs.start(this.target(runType, key), args, options, caller.spans?.[0]))
  }

  start<Of extends Steps>(runType: Saga<Of>, ...[args, options]: StartInput<Of>): Promise<string> {
    const { runs, caller } = this.#ports
    return this.#paced(
      runs.enqueue(this.target(runType, ''), args as object | undefined, options, caller.spans?.[0]),
    )
  }

  signal(runType: Saga, key: string, name: string, ...[value, options]: unknown[]): Promise<SignalOutcome> {
    return this.#paced(
      this.#ports.runs.signal(this.target(runType, key), name, value, options as SignalOptions | undefined),
    )
  }

  reschedule(runType: Saga, key: string, options: RescheduleOptions): Promise<void> {
    return this.#paced(this.#ports.runs.reschedule(this.target(runType, key), options))
  }

  attach(owner: Actor, key: string, id: string): Promise<StoredFile> {
    return this.#paced(attach(this.#attachmentPorts(), owner, key, id))
  }

  detach(owner: Actor, key: string, id: string): Promise<boolean> {
    return this.#paced(detach(this.#attachmentPorts(), owner, key, id))
  }

  #attachmentPorts(): AttachmentPorts {
    return {
      registry: this.#ports.registry,
      beforeEnd: buffer => this.#beforeEnd(buffer),
      open: async (actor, key) => {
        this.#requireOpen()
        return this.#draftOf(actor, key)
      },
      run: (draft, method) => {
        this.#requireOpen()
        this.#queries?.own.onRun(draft)
        return this.#ports.backlogs.run(draft, method, undefined)
      },
    }
  }

  #beforeEnd(buffer: WriteBuffer): void {
    this.#requireOpen()
    this.#buffers = (this.#buffers ?? new Set()).add(buffer)
  }

  target(runType: Saga, key: string): RunTarget {
    const beforeEnd = (buffer: WriteBuffer): void => this.#beforeEnd(buffer)
    const afterCommit = (work: AfterCommit): void => void this.afterCommit.push(work)
    const afterAttempt = (work: () => void): void => void this.afterAttempt.push(work)
    return { tx: this, runType, key, beforeEnd, afterCommit, afterAttempt }
  }

  /**
   * [JB83] Replaces a record of the library without a draft, if `change` returns a row. Resolves to whether it has. The transaction
   * must not use this record afterwards.
   */
  async rewrite(row: string, change: (stored: Row | undefined) => Row | undefined): Promise<boolean> {
    if (this.#drafts.has(row)) return false
    const found = await this.#find(row)
    const stored = (found.value ?? undefined) as Row | undefined
    const clock = this.#ports.timeFor(this.#ports.groups.of(row), stored)
    if (clock !== undefined) await clock
    this.#requireOpen()
    const value = change(stored) as Json | undefined
    if (value !== undefined)
      this.rewrites.push({ op: 'put', keyspace, key: row, value, version: found.version })
    return value !== undefined
  }

  /** The same for a deletion. Resolves to whether the record exists, which the commit validates. */
  async remove(row: string): Promise<boolean> {
    const { version } = await this.#find(row)
    this.#requireOpen()
    this.rewrites.push({ op: 'delete', keyspace, key: row, version })
    return version !== 0
  }

  /** Reads any row without a draft. The commit validates it. */
  async inspect(row: string): Promise<Json> {
    const { value, version } = await this.#find(row)
    this.#requireOpen()
    this.rewrites.push({ op: 'check', keyspace, key: row, version })
    return value
  }

  async #find(row: string): Promise<Found> {
    const { guess, ahead, read } = this.#ports
    const rows = [{ keyspace, key: row }]
    return guess?.(row, true) ?? ((foundIn(ahead, rows) ?? (await read(rows, true)))[0] as Found)
  }

  /** [TB4] Counters and the search of `take` do not reflect the uncommitted writes of a batch. */
  get isShareable(): boolean {
    const { own, counters } = this.#checks
    return !this.#usesTake && counters.length === 0 && own.length <= maxGuessedRows
  }

  /** The operations of the drafts, preceded by the checks of the queries. */
  withQueryChecks(operations: readonly Operation[]): readonly Operation[] {
    return this.#queries?.withChecks(operations) ?? operations
  }

  /** [TQ7] For the result of `withQueryChecks`. */
  async refreshed(operations: readonly Operation[]): Promise<readonly Operation[]> {
    return (await this.#queries?.refreshed(operations)) ?? operations
  }

  /** The error of a query that has timed out. */
  get failure(): Error | undefined {
    return this.#queries?.reader.failure
  }

  close(): void {
    this.#hasEnded = true
    this.#ports.pace.close(maxLateCalls)
  }

  /** [UQ1] Unique indexes are checked only now, so that two actors can swap their values. */
  async end(): Promise<readonly Draft[]> {
    // A body can return after its deadline, when nothing would undo what a buffer reserves.
    this.#requireOpen()
    const flushed = this.#buffers && Promise.all(Array.from(this.#buffers, buffer => buffer.flush()))
    this.close()
    if (flushed !== undefined) await flushed
    const drafts = await Promise.all(this.#drafts.values())
    if (this.#queries !== undefined && drafts.some(draft => draft.isChanged))
      this.checksEmptyTake = this.#queries.validateEmptyTakes()
    const added = drafts.flatMap(uniqueEntriesAddedBy)
    if (added.length > 0) await this.#requireQueries().requireUnique(added)
    return drafts
  }

  /** Validates the rows that were read. Above the operation limit, the last unvalidated counters are omitted. */
  checks(minCount: number): readonly Operation[] {
    const { own, counters } = this.#checks
    const validated = this.#withCounters.flatMap(draft => draft.counterChecks)
    if (validated.length > 0) {
      const keys = new Set(validated.map(({ key }) => key))
      const { required = [], optional = [] } = Object.groupBy(counters, ({ key }) =>
        keys.has(key) ? 'required' : 'optional',
      )
      const checks = foldTombstoneChecks([...own, ...required])
      return [...checks, ...optional].slice(0, Math.max(checks.length, defaultSessionLimits.operations))
    }
    const checks = foldTombstoneChecks([...own, ...counters])
    const folded = own.length + counters.length - checks.length
    return checks.slice(0, Math.max(minCount - folded, defaultSessionLimits.operations))
  }

  #draftOf(actor: Actor, key: string): Promise<Draft> {
    const row = rowKey(actor.type, key)
    const known = this.#drafts.get(row)
    if (known !== undefined) return known
    if (this.#drafts.size >= maxDrafts)
      throw new Refused(
        'tooLarge',
        0,
        `a transaction can use at most ${defaultSessionLimits.operations} actors`,
      )
    const draft = this.#open(actor, key)
    this.#drafts.set(row, draft)
    return draft
  }

  async #open(actor: Actor, key: string, isReserved = false): Promise<Draft> {
    const rows = rowsOf(actor, key)
    const { ahead, guess, read, reserve, lists, caller } = this.#ports
    const loading = loadDefaults(lists.store, actor, caller)
    if (loading !== undefined) await loading
    const { key: row } = rows[0] as OnKey
    const canGuess = rows.length === 1 && this.#checks.own.length < maxGuessedRows
    const mayBeStale = canGuess && !needsLeaderRead(actor)
    const queried = rows.length === 1 ? this.#queries?.reader.known(row) : undefined
    const guessed = queried ?? (canGuess ? guess?.(row, mayBeStale) : undefined)
    const found = guessed === undefined ? (foundIn(ahead, rows) ?? (await read(rows, mayBeStale))) : [guessed]
    const reserved = isReserved ? undefined : reserve(row, found[0])
    if (reserved !== undefined) return reserved.then(() => this.#open(actor, key, true))
    this.#check(rows, found)
    const stored = storedActorOf(actor, found)
    const group = this.#ports.groups.of(rowKey(actor.type, key))
    // [AP17] Always yields, so that the body is awaiting the method, and appears in the stack of its error.
    await this.#ports.timeFor(group, stored.row)
    const obligations = this.#ports.obligationsOf(actor)
    const timers = TimerUniqueness.of(actor, obligations)
    let draft = this.#createDraft(actor, key, stored, timers, obligations)
    while (timers && (await timers.hasNewDuplicates(added => this.#requireQueries().duplicatesAmong(added))))
      draft = this.#createDraft(actor, key, stored, timers, obligations)
    if (rows.length > 1) this.#withCounters.push(draft)
    return this.#onOpened(draft)
  }

  #onOpened(draft: Draft): Draft {
    this.#opened.push(draft)
    this.#queries?.own.onRun(draft)
    return draft
  }

  #createDraft(
    actor: Actor,
    key: string,
    stored: StoredActor,
    timers?: TimerUniqueness,
    obligations = this.#ports.obligationsOf(actor),
  ): Draft {
    const row = rowKey(actor.type, key)
    const { groups, registry, backlogs } = this.#ports
    return backlogs.open(
      new Draft(actor, key, stored, groups.of(row), registry, obligations).fireTimers(timers),
    )
  }

  #check(rows: readonly OnKey[], found: readonly Found[]): void {
    const [own, ...counters] = rows.map((row, at): Operation => {
      return { op: 'check', ...row, version: found[at]?.version ?? 0 }
    })
    if (own !== undefined) this.#checks.own.push(own)
    this.#checks.counters.push(...counters)
  }
}
