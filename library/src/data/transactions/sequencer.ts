/** [TB4, TB5] Commits uncontended transactions at once, and queues the others for batches (contended-batch.ts). */
import { AsyncResource } from 'node:async_hooks'
import { Refused, Unavailable } from '@synod/cluster/client/errors.ts'
import { hasRanges, isConflict } from '@synod/cluster/client/optimistic-retry.ts'
import { assert } from '@synod/runtime/protocol'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import { type BatchMember, ContendedBatch, maxSharedWaitMs, type Outcome } from './contended-batch.ts'
import { type RowOperation, writtenKeys } from './write-batch.ts'

const limits = {
  /** Per batch. */
  members: 100,
  claimedRows: 500,
  /** [AP12] Between the deadlines in a batch. */
  deadlineSpreadMs: 400,
  /** The number of queued transactions that one dispatch considers. */
  window: 1_000,
  hotRows: 10_000,
  /** How long a row is claimed after a conflict. */
  hotMs: 500,
  /** [TB14] The same while batches are slow. */
  maxHotMs: 3_000,
  /** After this time, a commit or batch no longer delays others on its rows. */
  stalledMs: 1_000,
  pollMs: 50,
  /** [TB8] The share of contended transactions above which unrelated ones share a batch. */
  contendedShare: 0.3,
  /** How long they stay apart after such a batch has stalled. */
  separateMs: 1_000,
} as const

/** [TB8] Stands for a row that all transactions have in common. No real row has this key. */
const anyRow = ''

interface Reservation {
  readonly untilMs: number
}

export class Sequencer {
  readonly #store: Store
  /** The rows of this process's running commits and batches. */
  readonly #busy = new Map<string, Reservation>()
  readonly #hotUntilMs = new Map<string, number>()
  readonly #queue: BatchMember[] = []
  #isScheduled = false
  #isPolling = false
  #version = 0
  /** A moving average over the recent transactions. */
  #contendedShare = 0
  /** A moving average of the duration of batches. */
  #batchMs = 0
  #separateUntilMs = 0

  constructor(store: Store) {
    this.#store = store
  }

  /** Commits the first attempt of a transaction that writes, or a later one from `rerun`. */
  async commit(
    operations: readonly RowOperation[],
    caller: Caller,
    rerun: BatchMember['rerun'],
    refreshClocks?: BatchMember['refreshClocks'],
  ): Promise<Outcome> {
    const store = this.#store
    const keys = writtenKeys(operations)
    const nowMs = store.environment.nowMs()
    const isContended = keys.some(key => this.#busy.has(key) || this.#isHot(key, nowMs))
    this.#contendedShare += (Number(isContended) - this.#contendedShare) / 64
    const joinsBatch = isContended || (this.#busy.has(anyRow) && this.#combines(nowMs))
    let hasStaleRange = false
    if (!joinsBatch && !store.paces.mustClaim(operations)) {
      const release = this.#reserve(keys)
      try {
        return { results: await store.callQueue.run(caller, () => store.commitAnywhere(operations, caller)) }
      } catch (error) {
        if (!(error instanceof Refused)) throw error
        const { key } = operations[error.operation] ?? {}
        // [TB2] A stale row may have made the transaction too large.
        if (key === undefined || !isConflict(error)) return { contended: [] }
        hasStaleRange = hasRanges(operations[error.operation] as RowOperation)
        if (!keys.includes(key)) keys.push(key)
        this.#markHot(key)
      } finally {
        release()
      }
    }
    if (store.spansGroups(operations)) {
      // [TB14] A conflict would cost it all its claims, so it also claims the contended rows that it only reads.
      const read = operations.filter(({ op, key }) => op === 'check' && this.#isHot(key, nowMs))
      for (const { key } of read) if (!keys.includes(key)) keys.push(key)
    }
    const context = new AsyncResource('synod.transaction')
    return new Promise((resolve, reject) => {
      this.#queue.push({
        caller,
        keys,
        operations,
        hasStaleRange,
        resolve,
        reject,
        refreshClocks,
        rerun: batch => context.runInAsyncScope(rerun, undefined, batch),
      })
      this.#schedule()
    })
  }

  #isHot(key: string, nowMs: number): boolean {
    return (this.#hotUntilMs.get(key) ?? 0) > nowMs
  }

  /** [TB8] A long queue fills its batches anyway, and needs them to run in parallel. */
  #combines(nowMs: number): boolean {
    return (
      this.#store.hasOneGroup &&
      this.#contendedShare > limits.contendedShare &&
      nowMs >= this.#separateUntilMs &&
      this.#queue.length <= limits.members
    )
  }

  readonly #separate = (): void => {
    this.#separateUntilMs = this.#store.environment.nowMs() + limits.separateMs
  }

  readonly #markHot = (key: string): void => {
    if (this.#hotUntilMs.size >= limits.hotRows) this.#hotUntilMs.clear()
    this.#hotUntilMs.set(
      key,
      this.#store.environment.nowMs() + Math.min(limits.hotMs + 4 * this.#batchMs, limits.maxHotMs),
    )
  }

  #reserve(keys: readonly string[], forMs: number = limits.stalledMs): () => void {
    const reservation = { untilMs: this.#store.environment.nowMs() + forMs }
    for (const key of keys) this.#busy.set(key, reservation)
    return () => {
      for (const key of keys) if (this.#busy.get(key) === reservation) this.#busy.delete(key)
      this.#schedule()
    }
  }

  readonly #schedule = (): void => {
    if (this.#isScheduled || this.#queue.length === 0) return
    this.#isScheduled = true
    this.#store.defer(() => {
      this.#isScheduled = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    const { environment } = this.#store
    const nowMs = environment.nowMs()
    const combines = this.#combines(nowMs)
    const window = this.#queue.splice(0, limits.window)
    const live = window.filter(({ caller, reject, keys }) => {
      if (caller.dueAt <= nowMs) reject(timedOut(keys))
      return caller.dueAt > nowMs
    })
    const { batches, waiting } = planBatches(
      live,
      combines,
      key => (this.#busy.get(key)?.untilMs ?? 0) > nowMs,
    )
    if (waiting.length < window.length) this.#schedule()
    this.#queue.unshift(...waiting)
    for (const members of batches) void this.#run(members, combines)
    if (this.#queue.length === 0 || this.#isPolling) return
    this.#isPolling = true
    environment.schedule(limits.pollMs, () => {
      this.#isPolling = false
      this.#schedule()
    })
  }

  async #run(members: readonly BatchMember[], isCombined: boolean): Promise<void> {
    const release = this.#reserve(members.flatMap(({ keys }) => keys))
    const releaseAny = this.#reserve(isCombined ? [anyRow] : [], maxSharedWaitMs)
    const ports = {
      store: this.#store,
      nextVersion: () => --this.#version,
      onContended: this.#markHot,
      onStalled: isCombined ? this.#separate : undefined,
    }
    const startedMs = this.#store.environment.nowMs()
    this.#queue.unshift(...(await new ContendedBatch(members, ports).run()))
    this.#batchMs += (this.#store.environment.nowMs() - startedMs - this.#batchMs) / 4
    releaseAny()
    release()
  }
}

/** Groups the transactions that are connected by common rows. None overtakes an earlier one on the same row. */
function planBatches(
  queue: readonly BatchMember[],
  combines: boolean,
  isBusy: (key: string) => boolean,
): { batches: Iterable<readonly BatchMember[]>; waiting: readonly BatchMember[] } {
  const waiting: BatchMember[] = []
  const blocked = new Set<string>()
  const batches = new Set<BatchMember[]>()
  const batchOf = new Map<string, BatchMember[]>()
  for (const member of queue) {
    const keys = combines ? [anyRow, ...member.keys] : member.keys
    const isBlocked = keys.some(key => blocked.has(key) || isBusy(key))
    const related = isBlocked
      ? []
      : [...new Set(keys.map(key => batchOf.get(key)))].filter(one => one !== undefined)
    if (isBlocked || !fits(member, related)) {
      waiting.push(member)
      for (const key of member.keys) blocked.add(key)
      continue
    }
    const [batch = [], ...others] = related
    for (const other of others) batches.delete(other)
    batches.add(batch)
    batchOf.set(anyRow, batch)
    for (const added of [...others.flat(), member]) {
      batch.push(added)
      for (const key of added.keys) batchOf.set(key, batch)
    }
  }
  const planned = [...batches].reduce((count, { length }) => count + length, waiting.length)
  assert(planned === queue.length, 'each transaction waits, or is in exactly one batch')
  return { batches, waiting }
}

function fits({ keys, caller }: BatchMember, batches: readonly (readonly BatchMember[])[]): boolean {
  let [members, rows] = [1, keys.length]
  for (const batch of batches) {
    for (const other of batch) {
      members += 1
      rows += other.keys.length
      if (Math.abs(other.caller.dueAt - caller.dueAt) > limits.deadlineSpreadMs) return false
    }
  }
  return members === 1 || (members <= limits.members && rows <= limits.claimedRows)
}

function timedOut([key]: readonly string[]): Unavailable {
  return new Unavailable(
    `the transaction timed out waiting for conflicting transactions (first key: ${key}); no changes were applied`,
  )
}
