/** Orders the concurrent starts of one transaction (../jobs/SPEC.md, JB2), and of one process (../queues/SPEC.md, QU26). */
import { IndefiniteError } from '@synod/cluster/client/errors.ts'
import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import { copyOf } from '../../data/model/actors/copy.ts'
import { type Caller, callerOf, dueSecond, shareTransactionId } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { chunkLimits } from '../jobs/model/chunks.ts'

export interface OrderedStart {
  /** Starts with the same name use the same rows, so only the first of them prefetches. */
  readonly name: string
  /** What must precede `write`, in any order. */
  readonly prepared: Promise<void>
  /** Reads the rows of `write`, so that a bulk does not take a round trip for each run. */
  prefetch(): Promise<void>
  write(): Promise<string>
}

const starts = new WeakMap<Transaction, { readonly last: Promise<unknown>; readonly names: Set<string> }>()

/**
 * Applies the starts in the order of the calls. Otherwise their tickets would have the order in which their reads return,
 * and two starts with one deduplication ID would each find no run.
 */
export function inCallOrder(
  tx: Transaction,
  { name, prepared, prefetch, write }: OrderedStart,
): Promise<string> {
  const { last, names = new Set<string>() } = starts.get(tx) ?? {}
  const result = Promise.all([prepared, last, last !== undefined && !names.has(name) && prefetch()]).then(
    write,
  )
  starts.set(tx, { last: Promise.allSettled([last, result]), names: names.add(name) })
  return result
}

/**
 * Each call takes the next place in the order of arrival. The cluster's clock may be unknown until a start is written, so the
 * first place that is used then gives times to all that have been taken.
 */
export function placeTaker(settings: RecordSettings): () => (wallMs: number) => number {
  let open: { count: number; first?: number } = { count: 0 }
  return () => {
    if (open.first !== undefined) open = { count: 0 }
    const [places, at] = [open, open.count++]
    return wallMs => {
      places.first ??= settings.order(wallMs, places.count)
      return places.first + at
    }
  }
}

interface Call<Run> extends PromiseWithResolvers<string[]> {
  readonly runs: readonly Run[]
  readonly caller: Caller
}

interface Batch<Run> {
  readonly calls: Call<Run>[]
  /** The number of further runs that can join. It is 0 once the commit has begun. */
  capacity: number
  readonly ended: Promise<void>
}

/** [QU26] Commits the starts of a queue key one after another. Those that wait together share a transaction. */
export class KeyOrder<Run extends { readonly orderedKey: string | undefined }> {
  readonly #commit: (runs: readonly Run[], caller: Caller) => Promise<string[]>
  /** By queue key, until the batch has ended. */
  readonly #last = new Map<string, Batch<Run>>()

  constructor(commit: (runs: readonly Run[], caller: Caller) => Promise<string[]>) {
    this.#commit = commit
  }

  /** Resolves to the keys of the runs. */
  start(runs: readonly Run[], caller: Caller): Promise<string[]> {
    if (runs[0]?.orderedKey === undefined) return this.#commit(runs, caller)
    const keys = runs.map(({ orderedKey }) => orderedKey as string)
    const earlier = [...new Set(keys.map(key => this.#last.get(key)))]
    const last = earlier.length === 1 ? earlier[0] : undefined
    const fits =
      last &&
      last.capacity >= runs.length &&
      last.calls.every(one => dueSecond(one.caller) === dueSecond(caller))
    const batch = fits ? last : this.#open(keys, earlier)
    const call = { ...Promise.withResolvers<string[]>(), runs, caller }
    batch.calls.push(call)
    batch.capacity -= runs.length
    return call.promise
  }

  #open(keys: readonly string[], earlier: readonly (Batch<Run> | undefined)[]): Batch<Run> {
    const ended = Promise.all(earlier.map(one => one?.ended)).then(async () => {
      batch.capacity = 0
      await this.#settle(batch.calls)
      for (const key of keys) if (this.#last.get(key) === batch) this.#last.delete(key)
    })
    const batch: Batch<Run> = { calls: [], capacity: chunkLimits.jobs, ended }
    for (const key of keys) this.#last.set(key, batch)
    return batch
  }

  async #settle(calls: readonly Call<Run>[]): Promise<void> {
    const [all, caller] = [calls.flatMap(({ runs }) => runs), callerOf(calls)]
    try {
      const keys = await this.#commit(all, caller).finally(() => shareTransactionId(calls, caller))
      for (const { runs, resolve } of calls) resolve(keys.splice(0, runs.length))
    } catch (error) {
      // A start that is rejected must fail alone.
      if (calls.length > 1 && !(error instanceof IndefiniteError))
        for (const call of calls) await this.#settle([call])
      else for (const { reject } of calls) reject(calls.length > 1 ? copyOf(error) : error)
    }
  }
}
