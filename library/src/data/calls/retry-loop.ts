/**
 * Serves the batches that must wait or repeat. After a conflict, a batch claims the row at its leader, which makes processes
 * take turns, and runs again (cluster/src/client/optimistic-retry.ts). A rejected batch runs again in halves, so that only the
 * offending call fails.
 */

import { heapSizeOf, type Operation } from '@synod/actors'
import {
  type Attempt,
  checksOf,
  isUnderHold,
  type OnKey,
  type PrefetchedRows,
  qualifiedKey,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { StoredActor } from '../model/actors/row.ts'
import {
  countersOf,
  isStoredPart,
  rowsOf,
  stateWithCounters,
  storedActorOf,
} from '../model/actors/stored-actor.ts'
import { type Caller, callerOf } from '../model/environment.ts'
import {
  TimerUniqueness,
  type UniqueEntry,
  type UniqueViolation,
  violationOf,
} from '../model/indexes/uniqueness.ts'
import { splitOrReject } from '../store/commit-batcher.ts'
import type { Store } from '../store/store.ts'
import {
  type ActorQueue,
  type Batch,
  type BatchExecutor,
  type Call,
  type Execution,
  type FirstAttempt,
  isRecordRead,
  maxBatchCalls,
  release,
  takeCalls,
  type UniquePorts,
  versionIn,
} from './actor-batch.ts'
import { KnownBacklogs } from './backlog-wait.ts'
import { commitOperations, counterClaims } from './commit-operations.ts'
import { LargeStateQueues, type ReadAdmission, StateReservation } from './large-states.ts'
import type { RowCache } from './row-cache.ts'
import { BacklogGate } from './timer-backlog.ts'
import { loadDefaults } from './version-record.ts'

/** The row on which an attempt runs. */
interface Snapshot {
  readonly stored: StoredActor
  /** Whether it was current at some time after the last call of the batch began. */
  readonly isValidated: boolean
  /** Set if the methods have already run on it. */
  readonly execution?: Execution | undefined
}

interface Executed extends Omit<Execution, 'added'> {
  /** The operations only validate it, and the calls are not settled. */
  readonly violation?: UniqueViolation
}

const noRows: PrefetchedRows = new Map()

export class RetryLoop {
  readonly backlogs = new KnownBacklogs()
  readonly #store: Store
  readonly #cache: RowCache
  readonly #executor: BatchExecutor
  readonly #unique: UniquePorts
  readonly #largeStates: LargeStateQueues
  readonly #reads: ReadAdmission
  /** [AP78] The methods, like `seats.hold`, whose last call to a remote group changed its actor. */
  readonly #remoteWriters = new Set<string>()

  constructor(
    store: Store,
    reads: ReadAdmission,
    cache: RowCache,
    executor: BatchExecutor,
    unique: UniquePorts,
  ) {
    this.#store = store
    this.#reads = reads
    this.#cache = cache
    this.#executor = executor
    this.#unique = unique
    this.#largeStates = new LargeStateQueues(store.environment, 'calls')
  }

  async serve(queue: ActorQueue, actor: Actor, calls: Call[], firstAttempt?: FirstAttempt): Promise<void> {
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
          hasLookedUp: first?.conflicts !== undefined,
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
      queue.phase = 'splitting'
      for (const half of splitOrReject(calls, error)) await this.serve(queue, actor, half)
    }
  }

  /** [AP213] Serves a batch of a record's `get` without a draft. Resolves to false if the row has timers, which may be due. */
  async #read(actor: Actor, key: string, calls: readonly Call[], caller: Caller): Promise<boolean> {
    const rows = rowsOf(actor, key)
    const row = (rows[0] as OnKey).key
    const found = await this.#reads.run(row, 'linearizable', caller, () => this.#store.readRows(rows, caller))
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
    const known = batch.first?.stored ?? this.#cache.latest(entry)
    const stored = known ?? (entry.group.isHere ? entry.group.changeStream.stored(entry.row) : undefined)
    // The result of a saga step has passed no admission control (CQ1).
    const argumentBytes = batch.actor.isInternal
      ? heapSizeOf(batch.calls.map(({ method }) => method?.args))
      : 0
    const reserved = this.#reserve(batch, heapSizeOf(stored?.row?.state) + argumentBytes)
    return reserved === undefined
      ? this.#run(batch, known)
      : reserved.then(() => this.#run(batch, this.#cache.latest(entry)))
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
    const { entry, actor, caller } = batch
    const at = { keyspace, key: entry.row }
    const nowMs = this.#store.environment.nowMs()
    let isRetry = batch.first?.conflicts !== undefined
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
    const ports = {
      ...committer,
      commit,
      paces: undefined,
      conflicts: batch.first?.conflicts,
      contendedWith: counterClaims,
    }
    const { draft, settlers, violation } = await untilCommitted(attempt, ports, mustClaim ? [at] : [])
    if (violation !== undefined) throw violation
    if (remote !== undefined) this.#remoteWriters[draft.isChanged ? 'add' : 'delete'](remote)
    this.#executor.onCommitted(batch, draft, settlers, version)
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
    let executed = snapshot?.execution ?? this.#executor.execute(batch, stored, timers, obligations)
    while (timers && (await timers.hasNewDuplicates(lookUp)))
      executed = this.#executor.execute(batch, stored, timers, obligations)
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

/** Counters change without the row's version, and a timer may have become due during the read. */
function givesSameResults(known: StoredActor, { row, version, counters }: StoredActor): boolean {
  return (
    version === known.version &&
    counters === undefined &&
    row?.timers === undefined &&
    row?.dates === undefined
  )
}

/** [AP119] Moves waiting calls into a batch that has its claim. Returns whether there were any. */
function addLateCalls({ queue, entry, actor, calls, caller }: Batch): boolean {
  // Timers and saga journals reserve memory for their own batch (CQ5).
  const isOpen = entry.actor === actor && !actor.isInternal && calls[0]?.method !== undefined
  if (!isOpen || queue.phase === 'splitting' || countersOf(actor).length > 0) return false
  const late = takeCalls(queue.waiting, caller, maxBatchCalls - calls.length, false)
  if (late.length === 0) return false
  calls.push(...late)
  // The committer holds this object, and must apply the later deadline.
  Object.assign(caller, callerOf(calls))
  return true
}
