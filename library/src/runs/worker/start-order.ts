/** Orders the concurrent starts of one transaction (../jobs/SPEC.md, JB2). */
import type { Transaction } from '../../data/model/transaction.ts'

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
