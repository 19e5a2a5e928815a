/** The transactions that are running, waiting or in doubt. The view `requests` lists the completed ones. */
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'
import { momentOf, rowsAt } from './past.ts'
import { readTransactions } from './read.ts'
import { openRows, type TransactionRow } from './rows.ts'
import { type Promised, promisedIn, type Queue, queuesOf, type Waiter, waitersIn } from './waits.ts'

export interface TransactionsView {
  readonly atMs: number
  /** By transaction. */
  readonly rows: Readonly<Record<string, TransactionRow>>
  /** These include the transactions that are not listed. */
  readonly counts: { readonly inDoubt: number; readonly underWay: number }
  /** By the key that is waited for. */
  readonly queues: Readonly<Record<string, Queue>>
  /** By key: numbers that undecided transactions may still change. Nobody waits for them. */
  readonly promised: Readonly<Record<string, Promised>>
  /** Nodes that did not answer. */
  readonly silent: readonly string[]
}

const maxOpen = 40

export const transactions = view({
  query: z.strictObject({
    at: z.coerce.number().optional(),
    /** Only those that touch this group. It is ignored for a past time, whose groups are not all recorded. */
    group: z.string().optional(),
  }),
  everyMs: 1_000,
  async read({ at, group }, sources): Promise<TransactionsView> {
    if (at !== undefined) {
      const moment = await momentOf(sources, at)
      return { ...listed([...rowsAt(moment, at)], [...moment.waits.values()], at), promised: {}, silent: [] }
    }
    const now = await readTransactions(sources.cluster)
    if (now.nodes === 0) throw new Unreadable(503, 'No node is available.')
    const open = [...openRows(now)].filter(([, row]) => group === undefined || group in row.groups)
    return { ...listed(open, waitersIn(now), now.atMs), promised: promisedIn(now), silent: now.silent }
  },
})

function listed(
  open: readonly (readonly [tx: string, row: TransactionRow])[],
  waiters: readonly Waiter[],
  atMs: number,
): Omit<TransactionsView, 'promised' | 'silent'> {
  const { inDoubt = [], underWay = [] } = Object.groupBy(open, ([, { state }]) => state)
  return {
    atMs,
    rows: Object.fromEntries([...inDoubt.slice(0, maxOpen), ...underWay.slice(0, maxOpen)]),
    counts: { inDoubt: inDoubt.length, underWay: underWay.length },
    queues: queuesOf(waiters, new Map(open), atMs),
  }
}
