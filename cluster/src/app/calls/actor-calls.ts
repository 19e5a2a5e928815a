/**
 * Runs method calls with optimistic concurrency control. The calls of this process queue per actor, and those that wait
 * together form a batch with one commit, so they do not conflict with each other.
 *
 * A batch runs on the cheapest copy of the actor's row, which may be stale. Its results reach the callers only when that
 * copy is validated. If the methods changed the actor, the commit does that, because it requires the row's version.
 * Otherwise a linearizable read does. After a conflict, the batch claims the row at its leader, which makes processes take
 * turns, and runs again (../../client/optimistic-retry.ts). A rejected batch runs again in halves, so that only the
 * offending call fails.
 *
 * Most batches simply commit. `#commitAtOnce` serves them in one synchronous step, and `#serve` is for those that wait or repeat.
 */

import { heapSizeOf, type Operation, type OperationResult } from '@synod/actors'
import { ChurnMap } from '@synod/runtime/protocol'
import { type AsyncContext, currentContext, inEmptyContext } from '../../client/async-context.ts'
import {
  type Attempt,
  checksOf,
  type Found,
  isConflict,
  isRejection,
  isUnderHold,
  type OnKey,
  type PrefetchedRows,
  qualifiedKey,
  untilCommitted,
} from '../../client/optimistic-retry.ts'
import { inSpan } from '../../client/tracing.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import type { Groups } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import { Draft, type Method } from '../model/actors/draft.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { recordMethodOf } from '../model/actors/records.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Row, StoredActor } from '../model/actors/row.ts'
import {
  countersOf,
  isStoredPart,
  rowsOf,
  stateWithCounters,
  storedActorOf,
} from '../model/actors/stored-actor.ts'
import { collectionsOf } from '../model/collections/fields.ts'
import { type Caller, callerOf, dueSecond, shareTransactionId } from '../model/environment.ts'
import type { Obligations } from '../model/indexes/entry-changes.ts'
import {
  TimerUniqueness,
  type UniqueEntry,
  type UniqueViolation,
  uniqueEntriesAddedBy,
  violationOf,
} from '../model/indexes/uniqueness.ts'
import { OutboxFull } from '../model/schedules/agenda.ts'
import { splitOrReject } from '../store/commit-batcher.ts'
import type { Store } from '../store/store.ts'
import { KnownBacklogs } from './backlog-wait.ts'
import { commitOperations, counterClaims } from './commit-operations.ts'
import type { DropRecorder } from './dropped-runs.ts'
import { LargeStateQueues, StateReservation } from './large-states.ts'
import { OutboxWait } from './outbox-wait.ts'
import { type CacheEntry, RowCache } from './row-cache.ts'
import { BacklogGate } from './timer-backlog.ts'
import { loadDefaults } from './version-record.ts'

interface Call {
  readonly method: Method | undefined
  readonly caller: Caller
  readonly startMs: number
  /** [CX1] The method runs in this context. What the calls of a batch share runs in none. */
  readonly context: AsyncContext
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

/** The calls to one actor. */
interface ActorQueue {
  readonly entry: CacheEntry
  readonly key: string
  readonly waiting: Call[]
  /** [WT25] A call that waits for the outbox, and the later calls of its batch. */
  readonly deferred: Call[]
  /** A rejected batch runs again in parts. A waiting call must not overtake any of them. */
  isSplitting: boolean
}

/** Calls that share a commit. */
interface Batch {
  readonly queue: ActorQueue
  readonly entry: CacheEntry
  readonly actor: Actor
  readonly key: string
  /** Later calls join while the batch waits for a claim (AP119). */
  readonly calls: Call[]
  /** Only an actor with timers can have a backlog, and only a large state needs a reservation. */
  readonly gate: BacklogGate | undefined
  reservation: StateReservation | undefined
  /** Whether an attempt has looked up unique values. A retry then needs a read point. */
  hasLookedUp: boolean
  readonly first: FirstAttempt | undefined
  /** Represents all calls in requests. */
  readonly caller: Caller
}

type ReadKind = 'linearizable' | 'stale'

/** The row on which an attempt runs. */
interface Snapshot {
  readonly stored: StoredActor
  /** Whether it was current at some time after the last call of the batch began. */
  readonly isValidated: boolean
  /** Set if the methods have already run on it. */
  readonly execution?: Execution | undefined
}

interface Execution {
  readonly draft: Draft
  /** They settle the calls after the commit. */
  readonly settlers: readonly (() => void)[]
  readonly added: readonly UniqueEntry[]
}

/** What `#commitAtOnce` leaves to `#serve`. */
interface FirstAttempt extends Pick<Snapshot, 'execution'> {
  readonly caller: Caller
  readonly stored: StoredActor | undefined
  readonly hasConflict?: boolean
}

interface Executed extends Omit<Execution, 'added'> {
  /** The operations only validate it, and the calls are not settled. */
  readonly violation?: UniqueViolation
}

/** [UQ1] Looks up the values that calls add to unique indexes. The commit must include the checks. */
export type UniqueLookup = (
  entries: readonly UniqueEntry[],
  caller: Caller,
  mode: { readonly mayBeStale: boolean; readonly isHeld: boolean },
) => Promise<{ readonly checks: readonly Operation[]; readonly duplicates: readonly UniqueEntry[] }>

export interface UniquePorts {
  readonly lookUp: UniqueLookup
  /** [UQ17] Returns the checks for the commit, if the local replicas show at once that the values are free. */
  probe(entries: readonly UniqueEntry[], caller: Caller): readonly Operation[] | undefined
  /** [UQ3] Returns a promise if the constraints of the draft's type must be recorded before its commit. */
  beforeWrite(draft: Draft, caller: Caller): Promise<void> | undefined
  isRecorded(draft: Draft): boolean
  /** [UQ9] The recorded constraints that a write must obey, although its definition lacks them. */
  obligationsOf(actor: Actor): Obligations | undefined
  /** [UQ10] Throws unless the write should run again. The next call for the same write gets the result as `earlier`. */
  recover(error: unknown, actors: readonly Actor[], caller: Caller, earlier?: number): Promise<number>
}

const maxBatchCalls = 100
const noRows: PrefetchedRows = new Map()

export class ActorCalls {
  readonly cache: RowCache
  readonly backlogs = new KnownBacklogs()
  readonly #store: Store
  readonly #groups: Groups
  readonly #registry: Registry
  readonly #drops: DropRecorder
  readonly #unique: UniquePorts
  readonly #largeStates: LargeStateQueues
  /** Separate, because a call may wait for a transaction that reads, and only stale reads work without a quorum. */
  readonly #readQueues: Readonly<Record<ReadKind, LargeStateQueues>>
  /** Of the busy actors. */
  readonly #waiting = new ChurnMap<CacheEntry, Call[]>()
  /** [AP78] The methods, like `seats.hold`, whose last call to a remote group changed its actor. */
  readonly #remoteWriters = new Set<string>()

  constructor(store: Store, groups: Groups, registry: Registry, drops: DropRecorder, unique: UniquePorts) {
    this.#registry = registry
    this.#unique = unique
    this.#drops = drops
    this.#store = store
    this.#largeStates = new LargeStateQueues(store.environment, 'calls')
    this.#readQueues = {
      linearizable: new LargeStateQueues(store.environment, 'calls'),
      stale: new LargeStateQueues(store.environment, 'calls'),
    }
    this.#groups = groups
    this.cache = new RowCache(groups)
  }

  /** Without a method, it only fires the due timers, and resolves to a `TimerFailure` if one stays due. */
  call(actor: Actor, key: string, method: Method | undefined, caller: Caller): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const entry = this.cache.entryOf(actor, rowKey(actor.type, key))
      if (entry.actor !== actor) entry.known = undefined
      entry.actor = actor
      const waiting = this.#waiting.get(entry) ?? []
      const startMs = this.#store.environment.nowMs()
      waiting.push({ method, caller, startMs, context: currentContext(), resolve, reject })
      if (entry.isBusy) return
      entry.isBusy = true
      this.#waiting.set(entry, waiting)
      this.#next({ entry, key, waiting, deferred: [], isSplitting: false })
    })
  }

  /** [CQ5] Runs a read within the limit for large states. A remote state is in use only once it arrives. */
  admitRead<Result>(
    row: string,
    kind: ReadKind,
    caller: Caller,
    read: () => Promise<Result>,
  ): Promise<Result> {
    const { isHere, feed } = this.#groups.of(row)
    const queues = this.#readQueues[kind]
    const queue = isHere ? queues.forSize(feed.heapSizeOf(row)) : undefined
    return queue === undefined ? read() : queues.run(queue, caller, read)
  }

  /** [TB3] Whether a row exists, from the cheapest source. The result may be stale. */
  async mayExist(row: string, caller: Caller): Promise<boolean> {
    const store = this.#store
    const isResponsive = store.isResponsive(row)
    const local = isResponsive ? this.cache.local(row) : undefined
    if (local !== undefined) return local.version !== 0
    const read = isResponsive ? store.guessRows : store.readRows
    const [found] = await store.callQueue.run(caller, () => read([{ keyspace, key: row }], caller))
    const { value, version } = found as Found
    const stored = { row: version === 0 ? undefined : (value as unknown as Row), version }
    this.cache.pinned.update(row, () => stored)
    return version !== 0
  }

  /** Starts the next batch of a busy actor. */
  #next(queue: ActorQueue): void {
    const { entry, waiting } = queue
    const first = waiting[0]
    if (first !== undefined) {
      const calls = takeCalls(waiting, first.caller, maxBatchCalls, true)
      inEmptyContext(() => this.#commitAtOnce(queue, entry.actor, calls))
      return
    }
    this.#waiting.delete(entry)
    entry.isBusy = false
    if (entry.group.isHere) return
    // No change feed invalidates a remote row, and a conflict costs more than a read.
    entry.known = undefined
    entry.isContended = false
  }

  /** [AP214] Runs the calls on the local row, and adds their change to the commit of this tick. Otherwise `#serve` takes over. */
  #commitAtOnce(queue: ActorQueue, actor: Actor, calls: Call[]): void {
    const { entry, key } = queue
    const store = this.#store
    const serve = (first: FirstAttempt): void => void this.#serveAndContinue(queue, actor, calls, first)
    const caller = callerOf(calls)
    // [AP19] The methods of a batch that waits must not run yet, or it would hold all that they have created.
    if (!store.callQueue.tryAcquire()) return void serve({ stored: undefined, caller })
    let stored: StoredActor | undefined
    let execution: Execution | undefined
    let operations: readonly Operation[] | undefined
    try {
      stored = this.#localRow(queue, actor, calls)
      const batch = { queue, entry, actor, key, calls, gate: undefined }
      execution = stored && this.#execute(batch, stored, undefined, this.#unique.obligationsOf(actor))
      operations = execution && this.#operationsAtOnce(execution, caller)
    } catch {
      // `#serve` gets the same error, and knows which calls it concerns.
    }
    if (execution === undefined || operations === undefined) {
      store.callQueue.release()
      return void serve({ stored, execution, caller })
    }
    const { draft, settlers } = execution
    entry.known = undefined
    store.commitBatcher.add({
      operations,
      caller,
      resolve: results => {
        store.callQueue.release()
        this.#onCommitted({ entry, calls, caller }, draft, settlers, versionIn(results))
        this.#afterBatch(queue)
      },
      reject: error => {
        store.callQueue.release()
        if (isRejection(error))
          return inEmptyContext(() => serve({ stored, caller, hasConflict: isConflict(error) }))
        splitOrReject(calls, error)
        this.#next(queue)
      },
    })
  }

  /** Undefined unless the methods can run on it without a read, a claim, a timer or a reservation of memory. */
  #localRow({ entry, key }: ActorQueue, actor: Actor, calls: readonly Call[]): StoredActor | undefined {
    if (!entry.group.isHere || actor.definition.timers !== undefined || actor.isInternal) return undefined
    if (actor.earlierDefaults?.isLoaded === false) return undefined
    if (calls.every(({ method }) => isRecordRead(actor, method))) return undefined
    const stored = this.cache.latest(entry, rowKey(actor.type, key))
    if (heapSizeOf(stored?.row?.state) > smallRowBytes || !entry.group.has(0)) return undefined
    const mustClaim = entry.pace.mustClaim(this.#store.environment.nowMs(), entry.isContended)
    return mustClaim || entry.hasMissedRuns ? undefined : stored
  }

  /** Undefined unless a commit validates the results, and needs no request before it. */
  #operationsAtOnce({ draft, added }: Execution, caller: Caller): readonly Operation[] | undefined {
    if (!draft.isChanged || draft.isDoubtful || !this.#unique.isRecorded(draft)) return undefined
    this.#store.requireCapacity([draft])
    if (added.length === 0) return commitOperations(draft, false)
    return this.#unique.probe(added, caller)?.concat(commitOperations(draft, false))
  }

  #onCommitted(
    { entry, calls, caller }: Pick<Batch, 'entry' | 'calls' | 'caller'>,
    draft: Draft,
    settlers: Execution['settlers'],
    version: number,
  ): void {
    this.cache.store(entry, draft, version)
    entry.hasMissedRuns = draft.timers.hasMissedRuns
    this.#drops.record(draft)
    shareTransactionId(calls, caller)
    for (const settle of settlers) settle()
  }

  async #serveAndContinue(
    queue: ActorQueue,
    actor: Actor,
    calls: Call[],
    first: FirstAttempt,
  ): Promise<void> {
    await this.#serve(queue, actor, calls, first)
    queue.isSplitting = false
    this.#afterBatch(queue)
  }

  #afterBatch(queue: ActorQueue): void {
    const { entry, waiting, deferred } = queue
    if (deferred.length === 0) {
      entry.outboxWait?.resetBackoff()
      return void this.#next(queue)
    }
    waiting.unshift(...deferred.splice(0))
    // The scheduler drains the outbox, so it must not wait behind these calls. Their attempts fire the due timers.
    release(undefined, [], waiting)
    void inEmptyContext(async () => {
      await entry.outboxWait?.pause()
      this.#next(queue)
    })
  }

  async #serve(queue: ActorQueue, actor: Actor, calls: Call[], firstAttempt?: FirstAttempt): Promise<void> {
    const { entry, key } = queue
    let first = firstAttempt
    try {
      const caller = first?.caller ?? callerOf(calls)
      const loading = loadDefaults(this.#store, actor, caller)
      if (loading !== undefined) await loading
      const isRead = queue.deferred.length === 0 && calls.every(({ method }) => isRecordRead(actor, method))
      if (isRead && (await this.#read(actor, key, calls, caller))) return
      const gate =
        actor.definition.timers && new BacklogGate(this.backlogs, this.#store.environment, caller, calls)
      const commit = async (earlier?: number): Promise<void> => {
        const batch: Batch = {
          queue,
          entry,
          actor,
          key,
          calls,
          gate,
          caller,
          reservation: undefined,
          hasLookedUp: first?.hasConflict === true,
          first,
        }
        first = undefined
        let failure: unknown
        try {
          return await this.#store.callQueue.run(caller, () => this.#start(batch))
        } catch (error) {
          failure = error
        } finally {
          batch.reservation?.release()
        }
        return commit(await this.#unique.recover(failure, [actor], caller, earlier))
      }
      await (gate?.run(commit, method => release(method, calls, queue.waiting)) ?? commit())
    } catch (error) {
      entry.known = undefined
      queue.isSplitting = true
      for (const half of splitOrReject(calls, error)) await this.#serve(queue, actor, half)
    }
  }

  /** [AP213] Serves a batch of a record's `get` without a draft. Resolves to false if the row has timers, which may be due. */
  async #read(actor: Actor, key: string, calls: readonly Call[], caller: Caller): Promise<boolean> {
    const rows = rowsOf(actor, key)
    const row = (rows[0] as OnKey).key
    const found = await this.admitRead(row, 'linearizable', caller, () => this.#store.readRows(rows, caller))
    const stored = storedActorOf(actor, found)
    if ((stored.row?.timers ?? stored.row?.dates) !== undefined) return false
    const exists = found.some(isStoredPart)
    // Each caller gets its own copy, and either all succeed or none does.
    const results = calls.map(() => (exists ? stateWithCounters(actor, key, stored) : undefined))
    for (const [at, call] of calls.entries()) call.resolve(results[at])
    return true
  }

  /** [CQ5] A batch that waits must not hold its state, so it loads the state again. */
  #start(batch: Batch): Promise<void> {
    const { entry } = batch
    const row = rowKey(batch.actor.type, batch.key)
    const known = batch.first?.stored ?? this.cache.latest(entry, row)
    const stored = known ?? (entry.group.isHere ? entry.group.feed.kept(row) : undefined)
    // The result of a saga step has passed no admission control (CQ1).
    const argumentBytes = batch.actor.isInternal
      ? heapSizeOf(batch.calls.map(({ method }) => method?.args))
      : 0
    const reserved = this.#reserve(batch, heapSizeOf(stored?.row?.state) + argumentBytes)
    return reserved === undefined
      ? this.#run(batch, known)
      : reserved.then(() => this.#run(batch, this.cache.latest(entry, row)))
  }

  /** Returns a promise if the batch must wait before it holds a value of this heap size. */
  #reserve(batch: Batch, bytes: number): Promise<void> | undefined {
    if (bytes <= smallRowBytes) return undefined
    batch.reservation ??= new StateReservation(this.#largeStates, batch.caller)
    return batch.reservation.growTo(bytes)
  }

  /** Reads the leader's row without a quorum round. Undefined if the batch had to wait for memory. */
  async #guess(batch: Batch): Promise<StoredActor | undefined> {
    const stored = await this.#store.guessActor(batch.actor, batch.key, batch.caller)
    return this.#reserve(batch, heapSizeOf(stored.row?.state))?.then(() => undefined) ?? stored
  }

  async #run(batch: Batch, cached: StoredActor | undefined): Promise<void> {
    const { entry, actor, key, caller } = batch
    const at = { keyspace, key: rowKey(actor.type, key) }
    const nowMs = this.#store.environment.nowMs()
    let isRetry = batch.first?.hasConflict === true
    const mustClaim = entry.pace.mustClaim(nowMs, entry.isContended) || entry.hasMissedRuns || isRetry
    if (mustClaim) entry.pace.hadTurn(nowMs)
    // A method that wrote last time will probably commit, which validates the row without a linearizable read (AP78).
    const remote = entry.group.isHere ? undefined : `${actor.type}.${batch.calls[0]?.method?.name}`
    const mayGuess = remote !== undefined && this.#remoteWriters.has(remote) && !mustClaim
    let candidate = cached ?? (mayGuess ? await this.#guess(batch) : undefined)
    const cachedVersion = cached?.version
    const attempt = (prefetched: PrefetchedRows): Promise<Attempt<Executed>> => {
      if (isRetry) for (const { caller } of batch.calls) if (caller.usage) caller.usage.retries += 1
      isRetry = true
      const claimed = prefetched.get(qualifiedKey(at))
      if (claimed !== undefined) {
        entry.isContended = claimed.version !== cachedVersion
        // The claim has read the row before the late calls began, so it may be stale for them.
        candidate = addLateCalls(batch) ? storedActorOf(actor, [claimed]) : undefined
      }
      const execution = candidate === batch.first?.stored ? batch.first?.execution : undefined
      const snapshot = candidate && { stored: candidate, isValidated: false, execution }
      // If there is another attempt, this row was stale.
      candidate = undefined
      entry.known = undefined
      return this.#attempt(batch, prefetched, snapshot)
    }
    let version = 0
    const committer = this.#store.committer(caller)
    if (isRetry) committer.onConflict?.()
    const commit: typeof committer.commit = async (operations, hasClaims) => {
      const results = await committer.commit(operations, hasClaims)
      version = versionIn(results)
      return results
    }
    const ports = { ...committer, commit, paces: undefined, contendedWith: counterClaims }
    const { draft, settlers, violation } = await untilCommitted(attempt, ports, mustClaim ? [at] : [])
    if (violation !== undefined) throw violation
    if (remote !== undefined) this.#remoteWriters[draft.isChanged ? 'add' : 'delete'](remote)
    this.#onCommitted(batch, draft, settlers, version)
  }

  /** Without a snapshot, it uses the claimed row, or else a linearizable read. */
  async #attempt(batch: Batch, prefetched: PrefetchedRows, snapshot?: Snapshot): Promise<Attempt<Executed>> {
    const { entry, actor, key, calls, caller } = batch
    const stored = snapshot?.stored ?? (await this.#store.readActor(actor, key, caller, prefetched))
    const isValidated = snapshot?.isValidated ?? true
    const reloaded = isValidated ? this.#retryIfLarger(batch, prefetched, stored.row?.state) : undefined
    if (reloaded !== undefined) return reloaded
    const time = entry.group.timeFor(stored.row, caller)
    if (time !== undefined) await time
    const mode = { mayBeStale: !batch.hasLookedUp, isHeld: isUnderHold(prefetched) }
    const checks: Operation[] = []
    const lookUp = async (entries: readonly UniqueEntry[]): Promise<readonly UniqueEntry[]> => {
      const found = await this.#unique.lookUp(entries, caller, mode)
      batch.hasLookedUp = true
      checks.push(...found.checks)
      return found.duplicates
    }
    const obligations = this.#unique.obligationsOf(actor)
    const timers = TimerUniqueness.of(actor, obligations)
    let executed = snapshot?.execution ?? this.#execute(batch, stored, timers, obligations)
    while (timers && (await timers.hasNewDuplicates(lookUp)))
      executed = this.#execute(batch, stored, timers, obligations)
    const { draft, settlers, added } = executed
    const isChecked = draft.isChanged && !draft.isDoubtful
    // No commit would detect that these results are stale.
    if (!isValidated && !isChecked) {
      const current = await this.#store.readActor(actor, key, caller, noRows)
      if (!givesSameResults(stored, current))
        return this.#attempt(batch, prefetched, { stored: current, isValidated: true })
    }
    if (draft.isChanged) this.#store.requireCapacity([draft])
    const declared = this.#unique.beforeWrite(draft, caller)
    if (declared !== undefined) await declared
    const violation = added.length > 0 ? violationOf(await lookUp(added)) : undefined
    const own = draft.isChanged || checks.length > 0 ? commitOperations(draft, prefetched.size > 0) : []
    const operations = checks.length === 0 ? own : [...checks, ...own]
    if (violation !== undefined)
      return { result: { draft, settlers, violation }, operations: checksOf(operations) }
    // Many small actors can grow at once, and a timer has no arguments that would predict it.
    const repeated =
      calls[0]?.method === undefined ? this.#retryIfLarger(batch, prefetched, operations) : undefined
    return repeated ?? { result: { draft, settlers }, operations }
  }

  /** Fires the due timers, and then runs the methods, unless a backlog of timers holds them. */
  #execute(
    batch: Pick<Batch, 'queue' | 'entry' | 'actor' | 'key' | 'calls' | 'gate'>,
    stored: StoredActor,
    timers: TimerUniqueness | undefined,
    obligations: Obligations | undefined,
  ): Execution {
    const added: UniqueEntry[] = []
    const {
      entry: { group },
      actor,
      key,
      calls,
      gate,
    } = batch
    if (gate === undefined) {
      const draft = new Draft(
        actor,
        key,
        stored,
        group.now,
        group.unique,
        undefined,
        undefined,
        undefined,
        obligations,
        this.#registry,
      )
      return { draft, settlers: this.#runMethods(batch, draft, added), added }
    }
    const { now, unique } = group
    const timerSpan = calls.find(({ method }) => method === undefined)?.caller.spans?.[0]
    const { draft, results } = gate.attempt(
      rowKey(actor.type, key),
      stored.row,
      shared =>
        new Draft(actor, key, stored, now, unique, timerSpan, shared, timers, obligations, this.#registry),
      draft => this.#runMethods(batch, draft, added),
    )
    // The timers commit even if a backlog holds the methods.
    return { draft, settlers: results, added: results.length > 0 ? added : uniqueEntriesAddedBy(draft) }
  }

  /**
   * Returns the functions that settle or defer the calls after the commit. `added` receives the unique values after each
   * call, because a call must fail even if a later one removes its duplicate.
   */
  #runMethods(
    { queue: { deferred }, entry, calls }: Pick<Batch, 'queue' | 'entry' | 'calls'>,
    draft: Draft,
    added: UniqueEntry[],
  ): (() => void)[] {
    let isBlocked = deferred.length > 0
    return calls.map(call => {
      if (isBlocked && call.method !== undefined) return () => deferred.push(call)
      try {
        const result = runMethod(draft, call)
        return () => call.resolve(result)
      } catch (error) {
        if (error instanceof OutboxFull) {
          entry.outboxWait ??= new OutboxWait(this.#store.environment)
          isBlocked = entry.outboxWait.shouldWait(draft.row?.outbox ?? [], call.startMs, call.caller.dueAt)
        }
        return isBlocked ? () => deferred.push(call) : () => call.reject(error)
      } finally {
        added.push(...uniqueEntriesAddedBy(draft))
      }
    })
  }

  /** [CQ5] Undefined if the batch may hold the value now. With claims it always may, because others wait for it. */
  #retryIfLarger(
    batch: Batch,
    prefetched: PrefetchedRows,
    value: unknown,
  ): Promise<Attempt<Executed>> | undefined {
    if (prefetched.size > 0) return undefined
    return this.#reserve(batch, heapSizeOf(value))?.then(() => this.#attempt(batch, prefetched))
  }
}

/** A due timer, a schema and a hidden counter would each change the result. A draft also puts counters before collections. */
function isRecordRead(actor: Actor, method: Method | undefined): boolean {
  const { on, timers, schema, enumerableCounters } = actor.definition
  if (method === undefined || recordMethodOf(on[method.name]) !== 'get') return false
  if (countersOf(actor).length > 0 && (enumerableCounters === false || collectionsOf(actor).length > 0))
    return false
  return timers === undefined && schema?.args?.[method.name] === undefined
}

/** The write of the actor's row is the last operation of its commit. */
function versionIn(results: readonly OperationResult[]): number {
  const written = results.at(-1)
  return written !== undefined && 'version' in written ? written.version : 0
}

/** Counters change without the row's version, and a timer may have become due during the read. */
function givesSameResults(known: StoredActor, { row, version, counters }: StoredActor): boolean {
  return (
    version === known.version &&
    counters === undefined &&
    row?.timers === undefined &&
    row?.dates === undefined
  )
}

/** Takes the next calls that can share a commit with `caller`. */
function takeCalls(waiting: Call[], caller: Caller, limit: number, takesTimers: boolean): Call[] {
  const second = dueSecond(caller)
  let count = 0
  for (const call of waiting) {
    if (count >= limit || dueSecond(call.caller) !== second || (!takesTimers && call.method === undefined))
      break
    count += 1
  }
  return waiting.splice(0, count)
}

/** [AP119] Moves waiting calls into a batch that has its claim. Returns whether there were any. */
function addLateCalls({ queue, entry, actor, calls, caller }: Batch): boolean {
  // Timers and saga journals reserve memory for their own batch (CQ5).
  const isOpen = entry.actor === actor && !actor.isInternal && calls[0]?.method !== undefined
  if (!isOpen || queue.isSplitting || countersOf(actor).length > 0) return false
  const late = takeCalls(queue.waiting, caller, maxBatchCalls - calls.length, false)
  if (late.length === 0) return false
  calls.push(...late)
  // The committer holds this object, and must apply the later deadline.
  Object.assign(caller, callerOf(calls))
  return true
}

/** [WT18] Resolves the calls with this method, in a batch that a backlog holds and in the queue behind it. */
function release(method: Method | undefined, calls: readonly Call[], waiting: Call[]): void {
  for (const call of calls) if (call.method === method) call.resolve(undefined)
  for (const call of waiting.splice(0)) {
    if (call.method === method) call.resolve(undefined)
    else waiting.push(call)
  }
}

function runMethod(draft: Draft, { method, caller, context }: Call): unknown {
  if (method === undefined) return draft.timers.stuck
  return context.runInAsyncScope(() => inSpan(caller.spans?.[0], () => draft.run(method, caller.spans?.[0])))
}
