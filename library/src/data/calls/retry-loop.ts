/**
 * Runs the attempts of one batch until one is validated. The first attempt uses the row that this process has. After a conflict,
 * the batch claims the row at its leader, which makes processes take turns, and runs again (cluster/src/client/optimistic-retry.ts).
 */

import { heapSizeOf, type Operation } from '@synod/actors'
import {
  type Attempt,
  type Committer,
  checksOf,
  isUnderHold,
  type PrefetchedRows,
  qualifiedKey,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { type StoredActor, treeIn } from '../model/actors/row.ts'
import { countersOf, storedActorOf } from '../model/actors/stored-actor.ts'
import { type Caller, callerOf } from '../model/environment.ts'
import {
  TimerUniqueness,
  type UniqueEntry,
  type UniqueViolation,
  violationOf,
} from '../model/indexes/uniqueness.ts'
import type { Store } from '../store/store.ts'
import {
  type ActorQueue,
  type Batch,
  type BatchExecutor,
  type Call,
  type Execution,
  maxBatchCalls,
  takeCalls,
  type UniquePorts,
  versionIn,
} from './actor-batch.ts'
import { commitOperations, counterClaims } from './commit-operations.ts'
import { LargeStateQueues, StateReservation } from './large-states.ts'
import type { RowCache } from './row-cache.ts'

/** The row on which an attempt runs. */
interface Snapshot {
  readonly stored: StoredActor
  /** Whether it was current at some time after the last call of the batch began. */
  readonly isValidated: boolean
}

interface Executed extends Omit<Execution, 'added'> {
  /** The operations only validate it, and the calls are not settled. */
  readonly violation?: UniqueViolation
}

const noRows: PrefetchedRows = new Map()

export class RetryLoop {
  readonly #store: Store
  readonly #cache: RowCache
  readonly #executor: BatchExecutor
  readonly #unique: UniquePorts
  readonly #largeStates: LargeStateQueues
  /** [AP78] The methods, like `seats.hold`, whose last call to a remote group changed its actor. */
  readonly #remoteWriters = new Set<string>()

  constructor(store: Store, cache: RowCache, executor: BatchExecutor, unique: UniquePorts) {
    this.#store = store
    this.#cache = cache
    this.#executor = executor
    this.#unique = unique
    this.#largeStates = new LargeStateQueues(store.environment, 'calls')
  }

  serve(queue: ActorQueue, actor: Actor, calls: Call[], caller: Caller): Promise<void> {
    const { entry, key } = queue
    return this.#commit({
      queue,
      entry,
      actor,
      key,
      calls,
      caller,
      reservation: undefined,
      hasLookedUp: false,
    })
  }

  /** [AP19, CQ5] A batch that waits for its place or for memory holds no state, and none of its methods has run. */
  async #commit(batch: Batch, recoveries?: number): Promise<void> {
    const { entry, actor, caller } = batch
    const { callQueue, environment } = this.#store
    if (!callQueue.tryAcquire()) await callQueue.wait(caller)
    const startedMs = environment.nowMs()
    let failure: unknown
    try {
      let known = this.#cache.latest(entry)
      const reserved = this.#reserve(batch, bytesOf(batch, known))
      if (reserved !== undefined) {
        known = undefined
        await reserved
        known = this.#cache.latest(entry)
      }
      const nowMs = reserved === undefined ? startedMs : environment.nowMs()
      const mustClaim = entry.pace.mustClaim(nowMs, entry.isContended) || entry.hasMissedRuns
      if (mustClaim) entry.pace.hadTurn(nowMs)
      // A method that wrote last time will probably commit, which validates the row without a linearizable read (AP78).
      const remote = entry.group.isHere ? undefined : `${actor.type}.${batch.calls[0]?.method?.name}`
      const mayGuess = remote !== undefined && this.#remoteWriters.has(remote) && !mustClaim
      const candidate = known ?? (mayGuess ? await this.#guess(batch) : undefined)
      let version = 0
      const committer: Committer = {
        ...this.#store.committer(caller),
        paces: undefined,
        contendedWith: counterClaims,
        onCommitted: results => (version = versionIn(results)),
      }
      const attempts = this.#attempts(batch, candidate, known?.version)
      const claims = mustClaim ? [{ keyspace, key: entry.row }] : undefined
      const { draft, settlers, violation } = await untilCommitted(attempts, committer, claims)
      if (violation !== undefined) throw violation
      if (remote !== undefined) this.#remoteWriters[draft.isChanged ? 'add' : 'delete'](remote)
      return this.#executor.onCommitted(batch, draft, settlers, version)
    } catch (error) {
      failure = error
    } finally {
      callQueue.end(startedMs)
      batch.reservation?.release()
      batch.reservation = undefined
      batch.hasLookedUp = false
    }
    return this.#commit(batch, await this.#unique.recover(failure, [actor], caller, recoveries))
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
    return this.#reserve(batch, heapSizeOf(treeIn(stored.row)))?.then(() => undefined) ?? stored
  }

  /** Returns the function that makes the next attempt. */
  #attempts(
    batch: Batch,
    first: StoredActor | undefined,
    cachedVersion: number | undefined,
  ): (prefetched: PrefetchedRows) => Promise<Attempt<Executed>> {
    const { entry, actor, calls } = batch
    let candidate = first
    let isRetry = false
    return prefetched => {
      if (isRetry) for (const { caller } of calls) if (caller.usage) caller.usage.retries += 1
      isRetry = true
      const claimed = prefetched.size > 0 && prefetched.get(qualifiedKey({ keyspace, key: entry.row }))
      if (claimed) {
        entry.isContended = claimed.version !== cachedVersion
        // The claim has read the row before the late calls began, so it may be stale for them.
        candidate = addLateCalls(batch) ? storedActorOf(actor, [claimed]) : undefined
      }
      const snapshot = candidate && { stored: candidate, isValidated: false }
      // If there is another attempt, this row was stale.
      candidate = undefined
      entry.known = undefined
      return this.#attempt(batch, prefetched, snapshot)
    }
  }

  /** Without a snapshot, it uses the claimed row, or else a linearizable read. */
  async #attempt(batch: Batch, prefetched: PrefetchedRows, snapshot?: Snapshot): Promise<Attempt<Executed>> {
    const { entry, actor, key, calls, caller } = batch
    const stored = snapshot?.stored ?? (await this.#store.readActor(actor, key, caller, prefetched))
    const isValidated = snapshot?.isValidated ?? true
    const reloaded = isValidated ? this.#retryIfLarger(batch, prefetched, treeIn(stored.row)) : undefined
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
    let executed = this.#executor.execute(batch, stored, timers, obligations)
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

/** The heap that the batch will hold. The result of a saga step has passed no admission control (CQ1). */
function bytesOf({ entry, actor, calls }: Batch, known: StoredActor | undefined): number {
  const stored = known ?? (entry.group.isHere ? entry.group.changeStream.stored(entry.row) : undefined)
  const argumentBytes = actor.isInternal ? heapSizeOf(calls.map(({ method }) => method?.args)) : 0
  return heapSizeOf(treeIn(stored?.row)) + argumentBytes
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
  if (!isOpen || queue.isSplitting || countersOf(actor).length > 0) return false
  const late = takeCalls(queue.waiting, caller, maxBatchCalls - calls.length, false)
  if (late.length === 0) return false
  calls.push(...late)
  // The committer holds this object, and must apply the later deadline.
  Object.assign(caller, callerOf(calls))
  return true
}
