/** Who waits for whom, and what is promised although nobody waits for it. */
import { transactionName } from './names.ts'
import type { TransactionsNow } from './read.ts'
import type { TransactionRow } from './rows.ts'

export interface Queue {
  readonly group: string
  /** The titles of those that hold it. */
  readonly holders: readonly string[]
  /** By transaction. */
  readonly waiting: Readonly<Record<string, { readonly title: string; readonly sinceMs: number }>>
}

export interface Promised {
  readonly group: string
  readonly value: number
  /** What undecided transactions may take from it, and add to it. */
  readonly down: number
  readonly up: number
  readonly count: number
}

const maxQueues = 5
const maxWaiting = 5
const maxPromised = 5

export interface Waiter {
  readonly tx: string
  readonly group: string
  readonly items: readonly string[]
  readonly holders: readonly string[]
  readonly waitedMs: number
}

export function waitersIn({ leaders }: Pick<TransactionsNow, 'leaders'>): readonly Waiter[] {
  return leaders.flatMap(({ group, waiting }) => waiting.map(waiter => ({ ...waiter, group })))
}

/** `rows`: for the titles of transactions. */
export function queuesOf(
  waiters: readonly Waiter[],
  rows: ReadonlyMap<string, TransactionRow>,
  atMs: number,
): Record<string, Queue> {
  const titleOf = (tx: string) => rows.get(tx)?.title ?? transactionName(tx)
  const byKey = Map.groupBy(waiters, ({ items }) => items[0] ?? '')
  const longest = [...byKey].sort(([, one], [, other]) => other.length - one.length).slice(0, maxQueues)
  return Object.fromEntries(
    longest.map(([key, queue]) => {
      const waiting = queue.slice(0, maxWaiting).map(({ tx, waitedMs }) => {
        return [tx, { title: titleOf(tx), sinceMs: Math.round(atMs - waitedMs) }]
      })
      const holders = [...new Set(queue.flatMap(one => one.holders))].map(titleOf)
      return [key, { group: queue[0]?.group ?? '', holders, waiting: Object.fromEntries(waiting) }]
    }),
  )
}

export function promisedIn({ leaders }: TransactionsNow): Record<string, Promised> {
  const all = leaders.flatMap(({ group, promised }) => promised.map(promise => ({ ...promise, group })))
  const numbers = all.filter(({ value }) => typeof value === 'number').slice(0, maxPromised)
  return Object.fromEntries(
    numbers.map(({ item, value, ...rest }) => [item, { ...rest, value: value as number }]),
  )
}
