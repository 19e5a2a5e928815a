/** Lists the current transactions of a group, for operators. */

import type { Figures, Json } from '@synod/runtime/protocol'
import { isIndexLock, type LockRequest } from '../../concurrency/lock-modes.ts'
import { conflicting } from '../../concurrency/lock-table.ts'
import type { Age } from '../../concurrency/waiting.ts'
import type { ReadonlyStore } from '../../replicated/state-machine.ts'
import { retainedBytes } from '../dedup/capacity.ts'
import type { TxKey } from '../messages.ts'
import { firstKeys } from '../operations.ts'
import { table } from '../rows.ts'
import type { LeaderState, Turn } from './state.ts'

export interface TransactionsStatus {
  readonly type: 'transactions'
  readonly group: string
  /** Submitted here: their phases, votes and running times. */
  readonly running: readonly {
    readonly tx: TxKey
    readonly attempt: number
    readonly phase: string
    readonly groups: readonly string[]
    readonly votes: readonly string[]
    /** The first of its keys, such as `orders/7`. */
    readonly keys: readonly string[]
    readonly ranMs: number
  }[]
  /** Waiting here for locks or amounts, and for how long. */
  readonly waiting: readonly {
    readonly tx: TxKey
    readonly items: readonly string[]
    /** Some of the transactions that hold its locks. */
    readonly holders: readonly TxKey[]
    readonly waitedMs: number
  }[]
  /** What undecided adds may take from a number (`down`) or add to it (`up`): the largest sums. */
  readonly promised: readonly {
    readonly item: string
    /** Without them. */
    readonly value: Json
    readonly down: number
    readonly up: number
    readonly count: number
  }[]
  /** Prepared here; their coordinators decide. */
  readonly inDoubt: readonly {
    readonly tx: TxKey
    readonly attempt: number
    readonly coordinator: string
    readonly participants: readonly string[]
    /** The first of its keys in this group. */
    readonly keys: readonly string[]
    readonly age: Age
    /** Since this leader was asked for the vote; 0 if an earlier leader voted. */
    readonly preparedMs: number
  }[]
  /** Decided here, not yet replicated by these groups. */
  readonly unfinished: readonly {
    readonly tx: TxKey
    readonly commit: boolean
    readonly groups: readonly string[]
  }[]
}

/** The most entries in each list. */
const shown = 200
const shownHolders = 3
const shownPromises = 20
/** Finding the holders takes longer than all the rest. */
const shownWaiters = 20
/** A leader holds a hundred thousand locks at most times of stress. Looking through all would take too long. */
const maxExaminedLocks = 1_000

export function statusOf({ state, seat }: Turn): TransactionsStatus {
  const running = first(state.running.values()).map(({ tx, attempt, phase, submit, beganAt }) => ({
    tx,
    attempt,
    phase: phase.at,
    groups: submit.shares.map(share => share.group),
    votes: phase.at === 'preparing' ? [...phase.votes.keys()] : [],
    keys: firstKeys(submit.shares.flatMap(share => share.operations.map(({ operation }) => operation))),
    ranMs: state.nowMs - beganAt,
  }))
  const waiting = first(state.queue.waiters.values()).map(({ tx, request, arrivedAt }, at) => ({
    tx,
    holders: at < shownWaiters ? holdersOf(state, request, tx) : [],
    items: [...request.items.keys(), ...request.prefixes.map(rangeName)],
    waitedMs: state.nowMs - arrivedAt,
  }))
  const prepared = [...state.shares.values()].filter(share => share.phase === 'prepared')
  const inDoubt = first(prepared).map(({ prepare, askedAt }) => {
    const { tx, attempt, coordinator, participants, operations, age } = prepare
    const keys = firstKeys(operations.map(({ operation }) => operation))
    const preparedMs = askedAt === 0 ? 0 : state.nowMs - askedAt
    return { tx, attempt, coordinator, participants, keys, age, preparedMs }
  })
  const unfinished = first(state.owed.values()).map(({ attempt, commit, groups }) => {
    return { tx: attempt.tx, commit, groups: [...groups.keys()] }
  })
  const promised = promises({ state, seat })
  return { type: 'transactions', group: seat.group, running, waiting, promised, inDoubt, unfinished }
}

/** The name of a lock on an index ends with the indexed value, which may be a credential. Viewers and recordings get this status. */
function rangeName(prefix: string): string {
  return isIndexLock(prefix) ? `an index of ${prefix.slice(1).split('/', 2).join('/')}` : `${prefix}*`
}

/** Without those within a range, because finding them means looking at all locks. */
function holdersOf({ table }: LeaderState, { items }: LockRequest, tx: TxKey): TxKey[] {
  return [...conflicting(table, { items, prefixes: [] }, tx)].slice(0, shownHolders)
}

function promises({ state, seat }: Pick<Turn, 'state' | 'seat'>): TransactionsStatus['promised'] {
  const found: { item: string; value: Json; down: number; up: number; count: number }[] = []
  let looked = 0
  for (const [item, { mode }] of state.table.items) {
    if (++looked > maxExaminedLocks) break
    const pending = mode === 'add' ? table.escrow(seat.store).get(item) : undefined
    if (pending === undefined) continue
    const value = table.values(seat.store).get(item)?.value ?? null
    found.push({ item, value, down: pending.down, up: pending.up, count: pending.count })
  }
  return found.sort((one, other) => other.up - other.down - one.up + one.down).slice(0, shownPromises)
}

function first<T>(items: Iterable<T>): T[] {
  const list: T[] = []
  for (const item of items) if (list.push(item) >= shown) break
  return list
}

export function describe(state: LeaderState) {
  return {
    running: Object.fromEntries(
      [...state.running].map(([tx, { attempt, phase }]) => [tx, `${phase.at} (attempt ${attempt})`]),
    ),
    shares: Object.fromEntries(
      [...state.shares].map(([tx, { prepare, phase }]) => [tx, `${phase} for ${prepare.coordinator}`]),
    ),
    waiting: [...state.queue.waiters.keys()],
    owed: Object.fromEntries([...state.owed].map(([key, { groups }]) => [key, [...groups.keys()]])),
    reads: state.reads.size,
    claims: [...state.claims.all.keys()],
  }
}

/**
 * All are numbers of transactions, or the longest time among them. `changes <shard>`: the changes that were asked for
 * since this leader began.
 */
export type TransactionFigures = Readonly<
  Record<'running' | 'waiting' | 'longestWaitMs' | 'inDoubt' | 'longestDoubtMs' | 'unfinished', number> &
    Record<`changes ${string}`, number>
>

export function figures(
  { running, queue, shares, owed, changes }: LeaderState,
  nowMs: number,
): TransactionFigures {
  let waitingSince = nowMs
  for (const { arrivedAt } of queue.waiters.values()) waitingSince = Math.min(waitingSince, arrivedAt)
  let inDoubt = 0
  let doubtSince = nowMs
  for (const { phase, askedAt } of shares.values()) {
    if (phase !== 'prepared') continue
    inDoubt++
    // 0: this leader has just taken it over.
    if (askedAt > 0) doubtSince = Math.min(doubtSince, askedAt)
  }
  return {
    running: running.size,
    waiting: queue.waiters.size,
    longestWaitMs: nowMs - waitingSince,
    inDoubt,
    longestDoubtMs: nowMs - doubtSince,
    unfinished: owed.size,
    ...Object.fromEntries(Array.from(changes, ([shard, count]) => [`changes ${shard}`, count])),
  }
}

/** [EO6] The counters start at 0 with each leadership. */
export function idempotencyFigures({ idempotency }: LeaderState, store: ReadonlyStore): Figures {
  return {
    ...(idempotency.keys !== undefined && { idempotencyKeys: idempotency.keys }),
    idempotencyBytes: retainedBytes(store),
    idempotencyCapacity: idempotency.capacityBytes,
    idempotencyExpiredResults: idempotency.expiredResults,
    idempotencyRejections: idempotency.rejections,
  }
}
