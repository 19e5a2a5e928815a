/** [CO5] Deletes the entries of generations that no actor refers to any more. */
import type { Operation } from '@synod/actors'
import { type Attempt, untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import type { SharedActivity } from '../budget/shared-activity.ts'
import { isChunkKey } from '../files/model/format.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { CallQueue } from '../store/call-queue.ts'
import type { Store } from '../store/store.ts'
import { maxFiring } from '../timers/timer-scheduler.ts'
import { entryKey, type Marker, rowStart } from './model/format.ts'

const maxBatchRows = 250
/** [FL11] A replica reads each row that it deletes. */
const maxBatchChunks = 8
const maxConcurrentBatches = 8
/** A marker occupies a slot of the timer scheduler until it is gone. Further ones stay due. */
const maxActiveMarkers = maxFiring / 2
const noDeadline: Caller = { dueAt: Number.MAX_SAFE_INTEGER }

/** Runs one batch as a call with its own timeout. */
type RunBatch = (batch: (caller: Caller) => Promise<boolean>) => Promise<boolean>

export class GarbageCollector {
  readonly #store: Store
  readonly #run: RunBatch
  readonly #activity: SharedActivity
  readonly #queue: CallQueue
  readonly #active = new Set<string>()

  constructor(store: Store, run: RunBatch, activity: SharedActivity) {
    this.#activity = activity
    this.#store = store
    this.#run = run
    this.#queue = new CallQueue(() => store.environment.nowMs(), maxConcurrentBatches)
  }

  /** Works until the marker is gone, or `leads` is false. After an error, the marker's timer fires again. */
  async collect(key: string, leads: () => boolean): Promise<undefined> {
    if (this.#active.has(key) || this.#active.size >= maxActiveMarkers) return
    this.#active.add(key)
    const batch = async (): Promise<boolean> => leads() && this.#run(caller => this.#deleteBatch(key, caller))
    try {
      await this.#activity.run(async () => {
        while (leads() && (await this.#queue.run(noDeadline, batch))) this.#activity.advance(maxBatchRows)
      })
    } finally {
      this.#active.delete(key)
    }
  }

  #deleteBatch(key: string, caller: Caller): Promise<boolean> {
    const attempt = async (): Promise<Attempt<boolean>> => {
      const [found] = await this.#store.readRows([{ keyspace, key }], caller)
      if (found === undefined || found.version === 0) return { result: false, operations: [] }
      return nextBatch(key, found.value as Marker, found.version)
    }
    return untilCommitted(attempt, this.#store.committer(caller))
  }
}

/** Its result is whether entries remain. */
function nextBatch(key: string, { state, timers }: Marker, version: number): Attempt<boolean> {
  const operations: Operation[] = []
  let { length } = state
  const maxRows = isChunkKey(state.prefix) ? maxBatchChunks : maxBatchRows
  while (length > 0 && operations.length < maxRows) {
    length = rowStart(state, length - 1)
    operations.push({ op: 'delete', keyspace, key: entryKey(state.prefix, state, length) })
  }
  const row = { keyspace, key, version }
  const value: Marker = { state: { ...state, length }, timers }
  operations.push(length > 0 ? { op: 'put', ...row, value } : { op: 'delete', ...row })
  return { result: length > 0, operations }
}
