/** The transactions that run, wait or are in doubt, and the last that ended. */
import { isRead } from '@synod/cli'
import { z } from 'zod'
import { type Sources, Unreadable, view } from '../views/view.ts'
import { cursorOf, cursorPattern, pageBefore, pageSize } from './paging.ts'
import { momentOf, rowsAt } from './past.ts'
import { endedUntil, readTransactions, type TransactionsNow } from './read.ts'
import { endedRow, openRows, type TransactionRow } from './rows.ts'
import { type Promised, promisedIn, type Queue, queuesOf, waitersIn } from './waits.ts'

export interface TransactionsView {
  readonly atMs: number
  /** By transaction; ended ones by the span of their request. */
  readonly rows: Readonly<Record<string, TransactionRow>>
  /** How many there are of those that have not ended. */
  readonly counts: { readonly inDoubt: number; readonly underWay: number }
  /** By the key that is waited for. */
  readonly queues: Readonly<Record<string, Queue>>
  /** By key: numbers that undecided transactions may still change. Nobody waits for them. */
  readonly promised: Readonly<Record<string, Promised>>
  /** Nodes that did not answer. */
  readonly silent: readonly string[]
  /** The `before` of the next page of completed transactions. Absent on the last page, and with a group filter. */
  readonly older?: string
}

const maxOpen = 40

export const transactions = view({
  query: z.strictObject({
    at: z.coerce.number().optional(),
    /** Only those that touch this group. */
    group: z.string().optional(),
    /** `open` omits the completed ones, and so does not read the logs of the groups. */
    only: z.enum(['checkouts', 'others', 'open']).optional(),
    /** Returns only completed transactions, from this cursor on. */
    before: z.string().regex(cursorPattern).optional(),
  }),
  everyMs: 1_000,
  isFinal: (_: TransactionsView, { before }) => before !== undefined,
  async read({ at, group, only, before }, sources): Promise<TransactionsView> {
    const isOfKind = ({ title, state }: TransactionRow) =>
      only === 'open'
        ? state !== 'ended'
        : only === undefined || title.startsWith('checkout') === (only === 'checkouts')
    if (before !== undefined) {
      if (group !== undefined)
        throw new Unreadable(400, 'the groups of older transactions are not recorded: omit `group`')
      return olderPage(sources, before, isOfKind)
    }
    if (at !== undefined) return past(sources, at, isOfKind)
    const told = await readTransactions(sources, only !== 'open')
    if (told.nodes === 0) throw new Unreadable(503, 'No node is available.')
    const isWanted = (row: TransactionRow) => isOfKind(row) && (group === undefined || group in row.groups)
    const open = [...openRows(told)].filter(([, row]) => isWanted(row))
    const inDoubt = open.filter(([, { state }]) => state === 'inDoubt')
    const underWay = open.filter(([, { state }]) => state === 'underWay')
    const completed = firstPage(told, isWanted)
    return {
      atMs: told.atMs,
      ...(group === undefined && { older: completed.older }),
      rows: Object.fromEntries([
        ...inDoubt.slice(0, maxOpen),
        ...underWay.slice(0, maxOpen),
        ...completed.rows,
      ]),
      counts: { inDoubt: inDoubt.length, underWay: underWay.length },
      queues: queuesOf(waitersIn(told), new Map(open), told.atMs),
      promised: promisedIn(told),
      silent: told.silent,
    }
  },
})

/** Without the groups of ended ones, which only the newest slots of the logs tell, and without what was promised. */
async function past(
  sources: Sources,
  atMs: number,
  isWanted: (row: TransactionRow) => boolean,
): Promise<TransactionsView> {
  const [moment, ended] = await Promise.all([momentOf(sources, atMs), endedUntil(sources.requests, atMs)])
  const open = [...rowsAt(moment, atMs)].filter(([, row]) => isWanted(row))
  const over = ended.filter(request => request.atMs + request.tookMs <= atMs)
  const inDoubt = open.filter(([, { state }]) => state === 'inDoubt').length
  const completed = firstPage({ atMs, ended: over, logged: new Map() }, isWanted)
  return {
    atMs,
    older: completed.older,
    rows: Object.fromEntries([...open.slice(0, maxOpen), ...completed.rows]),
    counts: { inDoubt, underWay: open.length - inDoubt },
    queues: queuesOf([...moment.waits.values()], new Map(open), atMs),
    promised: {},
    silent: [],
  }
}

function firstPage(
  told: Pick<TransactionsNow, 'atMs' | 'ended' | 'logged'>,
  isWanted: (row: TransactionRow) => boolean,
): { readonly rows: readonly [string, TransactionRow][]; readonly older: string } {
  const page = told.ended.filter(request => isWanted(endedRow(request, told))).slice(0, pageSize)
  return {
    rows: page.map(request => [request.spanId, endedRow(request, told)]),
    older: cursorOf(page.at(-1) ?? { atMs: told.atMs, spanId: '' }),
  }
}

async function olderPage(
  sources: Sources,
  before: string,
  isWanted: (row: TransactionRow) => boolean,
): Promise<TransactionsView> {
  const unlogged = { logged: new Map() }
  const { requests, older, missing } = await pageBefore(
    sources.requests,
    before,
    request => !isRead(request) && isWanted(endedRow(request, unlogged)),
  )
  return {
    atMs: sources.cluster.nowMs,
    rows: Object.fromEntries(requests.map(request => [request.spanId, endedRow(request, unlogged)])),
    counts: { inDoubt: 0, underWay: 0 },
    queues: {},
    promised: {},
    silent: missing,
    ...(older !== undefined && { older }),
  }
}
