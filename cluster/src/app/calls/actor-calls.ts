/**
 * The calls of this process to one actor wait for each other, and those that wait together share a commit. So many calls
 * at once cost little, and do not conflict. Calls of other processes are found by the version of the row, and then
 * they wait for each other at the leader (../../client/optimistic-retry.ts).
 */
import type { Operation } from '@synod/actors'
import { heapSizeOf } from '@synod/actors'
import { ChurnMap } from '@synod/runtime/protocol'
import { type AsyncContext, currentContext, inEmptyContext } from '../../client/async-context.ts'
import {
  type Ahead,
  type Attempt,
  type Found,
  placeOf,
  untilCommitted,
} from '../../client/optimistic-retry.ts'
import { inSpan } from '../../client/tracing.ts'
import type { Groups } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import { Draft, type Method } from '../model/actors/draft.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Kept, Row } from '../model/actors/row.ts'
import { type Caller, callerOf, dueSecond } from '../model/environment.ts'
import { splitOrReject } from '../store/commit-batcher.ts'
import { countersOf, keptOf, type Store } from '../store/store.ts'
import type { DropRecorder } from './dropped-runs.ts'
import { LargeStateQueues, StateReservation } from './large-states.ts'
import { type CacheEntry, RowCache } from './row-cache.ts'
import { BacklogGate } from './timer-backlog.ts'
import { commitOperations, counterClaims } from './validated-reads.ts'

interface Call {
  readonly method: Method | undefined
  readonly caller: Caller
  /** [CX1] The method runs in this context. What the calls of a batch share runs in none. */
  readonly context: AsyncContext
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

/** The calls to one actor. */
interface ActorQueue {
  readonly entry: CacheEntry
  readonly waiting: Call[]
  /** A rejected batch runs again in parts. A waiting call must not overtake any of them. */
  isSplitting: boolean
}

/** Calls that share a commit. */
interface Batch {
  readonly queue: ActorQueue
  readonly entry: CacheEntry
  readonly actor: Actor
  readonly key: string
  /** [AP119] Later calls may join. */
  readonly calls: Call[]
  readonly gate: BacklogGate
  readonly reservation: StateReservation
  /** Asks for all of them. */
  readonly caller: Caller
}

type ReadKind = 'linearizable' | 'stale'

interface Ran {
  readonly draft: Draft
  /** Tell the callers once the changes are kept. */
  readonly ends: readonly (() => void)[]
}

const maxBatchCalls = 100
const noRows: Ahead = new Map()

export class ActorCalls {
  readonly cache: RowCache
  readonly #store: Store
  readonly #groups: Groups
  readonly #drops: DropRecorder
  readonly #level: () => number
  readonly #queues: LargeStateQueues
  /** Separate, because a call may wait for a transaction that reads, and only stale reads work without a quorum. */
  readonly #readQueues: Readonly<Record<ReadKind, LargeStateQueues>>
  /** Of the busy actors. */
  readonly #waiting = new ChurnMap<CacheEntry, Call[]>()
  /** The methods that changed their actor in their last call to a group elsewhere, like `seats.hold`. */
  readonly #changing = new Set<string>()

  constructor(store: Store, groups: Groups, level: () => number, drops: DropRecorder) {
    this.#drops = drops
    this.#level = level
    this.#store = store
    this.#queues = new LargeStateQueues(store.outside, 'calls')
    this.#readQueues = {
      linearizable: new LargeStateQueues(store.outside, 'calls'),
      stale: new LargeStateQueues(store.outside, 'calls'),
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
      waiting.push({ method, caller, context: currentContext(), resolve, reject })
      if (!entry.isBusy) void inEmptyContext(() => this.#work({ entry, waiting, isSplitting: false }, key))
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
    const queue = isHere ? queues.forSize(heapSizeOf(feed.kept(row)?.row?.state)) : undefined
    return queue === undefined ? read() : queues.run(queue, caller, read)
  }

  /** [TB3] Whether a row exists, from the cheapest source. The result may be stale. */
  async mayExist(row: string, caller: Caller): Promise<boolean> {
    const store = this.#store
    const isResponsive = store.isResponsive(row)
    const local = isResponsive ? this.cache.local(row) : undefined
    if (local !== undefined) return local.version !== 0
    const read = isResponsive ? store.guessRows : store.readRows
    const [found] = await store.line.run(caller, () => read([{ keyspace, key: row }], caller))
    const { value, version } = found as Found
    this.cache.pinned.update(row, () => ({
      row: version === 0 ? undefined : (value as unknown as Row),
      version,
    }))
    return version !== 0
  }

  async #work(queue: ActorQueue, key: string): Promise<void> {
    const { entry, waiting } = queue
    entry.isBusy = true
    this.#waiting.set(entry, waiting)
    for (let first = waiting[0]; first !== undefined; first = waiting[0]) {
      await this.#serve(queue, entry.actor, key, takeCalls(waiting, first.caller, maxBatchCalls, true))
      queue.isSplitting = false
    }
    this.#waiting.delete(entry)
    entry.isBusy = false
    if (entry.group.isHere) return
    // Nothing would tell that others have changed the row, and a conflict costs more than a read.
    entry.known = undefined
    entry.isContended = false
  }

  async #serve(queue: ActorQueue, actor: Actor, key: string, calls: Call[]): Promise<void> {
    const { entry } = queue
    try {
      const caller = callerOf(calls)
      const { line, outside } = this.#store
      const gate = new BacklogGate(calls.some(({ method }) => method !== undefined))
      const commit = async (): Promise<void> => {
        const reservation = new StateReservation(this.#queues, caller)
        try {
          await line.run(caller, () =>
            this.#start({ queue, entry, actor, key, calls, gate, caller, reservation }),
          )
        } finally {
          reservation.release()
        }
      }
      await gate.run(outside, caller, commit, () => releaseScheduler(calls, queue.waiting))
    } catch (error) {
      entry.known = undefined
      queue.isSplitting = true
      for (const half of splitOrReject(calls, error)) await this.#serve(queue, actor, key, half)
    }
  }

  /** [CQ5] A batch that waits must not hold its state, so it loads the state again. */
  #start(batch: Batch): Promise<void> {
    const { entry, reservation } = batch
    const row = rowKey(batch.actor.type, batch.key)
    const known = this.cache.latest(entry, row)
    const stored = known ?? (entry.group.isHere ? entry.group.feed.kept(row) : undefined)
    // The result of a saga step has passed no admission control (CQ1).
    const argumentBytes = batch.actor.isInternal
      ? heapSizeOf(batch.calls.map(({ method }) => method?.args))
      : 0
    const reserved = reservation.growTo(heapSizeOf(stored?.row?.state) + argumentBytes)
    return reserved === undefined
      ? this.#run(batch, known)
      : reserved.then(() => this.#run(batch, this.cache.latest(entry, row)))
  }

  /** [AP78] Undefined if the batch had to wait for memory. */
  async #guess({ actor, key, caller, reservation }: Batch): Promise<Kept | undefined> {
    const kept = await this.#store.guessActor(actor, key, caller)
    return reservation.growTo(heapSizeOf(kept.row?.state))?.then(() => undefined) ?? kept
  }

  async #run(batch: Batch, initial: Kept | undefined): Promise<void> {
    const { entry, actor, key, caller } = batch
    const at = { keyspace, key: rowKey(actor.type, key) }
    let known = initial
    const before = known?.version
    let version = 0
    const committer = this.#store.committer(caller)
    const commit = async (operations: readonly Operation[], hasClaims: boolean) => {
      const results = await committer.commit(operations, hasClaims)
      const written = results.at(-1)
      if (written !== undefined && 'version' in written) version = written.version
      return results
    }
    const attempt = (ahead: Ahead) => {
      const claimed = ahead.get(placeOf(at))
      if (claimed !== undefined) entry.isContended = claimed.version !== before
      let first = known
      if (claimed !== undefined) first = addLateCalls(batch) ? keptOf(actor, [claimed]) : undefined
      // If this attempt fails, the row was outdated.
      known = undefined
      entry.known = undefined
      return this.#attempt(batch, ahead, first)
    }
    const ways = { ...committer, commit, paces: undefined, contendedWith: counterClaims }
    const nowMs = this.#store.outside.nowMs()
    const mustClaim = entry.pace.mustClaim(nowMs, entry.isContended)
    if (mustClaim) entry.pace.hadTurn(nowMs)
    const remote = entry.group.isHere ? undefined : `${actor.type}.${batch.calls[0]?.method?.name}`
    // [AP78]
    if (remote !== undefined && this.#changing.has(remote) && !mustClaim) known ??= await this.#guess(batch)
    const { draft, ends } = await untilCommitted(attempt, ways, mustClaim ? [at] : [])
    if (remote !== undefined) this.#changing[draft.isChanged ? 'add' : 'delete'](remote)
    this.cache.store(entry, draft, version)
    this.#drops.record(draft)
    for (const { caller: own } of batch.calls) {
      if (own.open !== undefined) own.open.transaction = caller.open?.transaction
    }
    for (const end of ends) end()
  }

  /** `known`: a row that may be stale. `read`: one from a linearizable read. */
  async #attempt(batch: Batch, ahead: Ahead, known?: Kept, read?: Kept): Promise<Attempt<Ran>> {
    const { entry, actor, key, calls, caller } = batch
    const kept = known ?? read ?? (await this.#store.readActor(actor, key, caller, ahead))
    const reloaded = known === undefined ? this.#retryIfLarger(batch, ahead, kept.row?.state) : undefined
    if (reloaded !== undefined) return reloaded
    const time = entry.group.timeFor(kept.row, caller)
    if (time !== undefined) await time
    // Due timers fire here.
    const timerSpan = calls.find(({ method }) => method === undefined)?.caller.spans?.[0]
    const draft = new Draft(actor, key, kept, entry.group.now, entry.group.unique, timerSpan)
    const ends = batch.gate.holds(draft) ? [] : calls.map(call => endOf(draft, call))
    const isChecked = draft.isChanged && !draft.isDoubtful
    // No commit would show that these answers are outdated.
    if (known !== undefined && !isChecked) {
      const current = await this.#store.readActor(actor, key, caller, noRows)
      if (!givesSameResults(known, current)) return this.#attempt(batch, ahead, undefined, current)
    }
    if (draft.isChanged)
      this.#store.requireRoom(
        () => draft.isLarger,
        () => draft.isSmaller,
      )
    const operations = draft.isChanged ? commitOperations(draft, this.#level(), ahead.size > 0) : []
    // Many small actors can grow at once, and a timer has no arguments that would predict it.
    const repeated =
      calls[0]?.method === undefined ? this.#retryIfLarger(batch, ahead, operations) : undefined
    return repeated ?? { result: { draft, ends }, operations }
  }

  /** [CQ5] Undefined if the batch may hold the value now. With claims it always may, because others wait for it. */
  #retryIfLarger(batch: Batch, ahead: Ahead, value: unknown): Promise<Attempt<Ran>> | undefined {
    if (ahead.size > 0) return undefined
    return batch.reservation.growTo(heapSizeOf(value))?.then(() => this.#attempt(batch, ahead))
  }
}

/** Counters change without the row's version, and a timer may have become due during the read. */
function givesSameResults(known: Kept, { row, version, counters }: Kept): boolean {
  return (
    version === known.version &&
    counters === undefined &&
    row?.timers === undefined &&
    row?.dates === undefined
  )
}

/** Takes the next calls that can share a commit with `caller`. */
function takeCalls(waiting: Call[], caller: Caller, limit: number, takesTimers: boolean): Call[] {
  const fits = (call: Call): boolean =>
    dueSecond(call.caller) === dueSecond(caller) && (takesTimers || call.method !== undefined)
  const end = waiting.slice(0, limit).findIndex(call => !fits(call))
  return waiting.splice(0, end < 0 ? limit : end)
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

/** [WT18] The scheduler must not wait for a backlog, because it drains the outbox that the backlog fills. */
function releaseScheduler(calls: readonly Call[], waiting: Call[]): void {
  const index = waiting.findIndex(({ method }) => method === undefined)
  const queued = index < 0 ? [] : waiting.splice(index, 1)
  for (const { method, resolve } of [...calls, ...queued]) if (method === undefined) resolve(undefined)
}

/** Runs the method now, and returns the function that tells its caller once the changes are kept. */
function endOf(draft: Draft, { method, caller, context, resolve, reject }: Call): () => void {
  try {
    const answer =
      method === undefined
        ? draft.timerFailure
        : context.runInAsyncScope(() => inSpan(caller.spans?.[0], () => draft.run(method, caller.spans?.[0])))
    return () => resolve(answer)
  } catch (error) {
    return () => reject(error)
  }
}
