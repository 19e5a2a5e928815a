/**
 * The locks of this leader's transactions and shares, and the queue for them. Freed locks are collected, and the queue
 * is served once at the end of each event (../leader-side.ts). So no handler has to remember it.
 */
import { type LockRequest, locksOf } from '../../../concurrency/lock-modes.ts'
import { acquire, conflicting, release } from '../../../concurrency/lock-table.ts'
import { type Age, candidates, dequeue, enqueue, mayGo, type Waiter } from '../../../concurrency/waiting.ts'
import { evaluate, outsideLog } from '../../evaluate.ts'
import type { Numbered, TxKey } from '../../messages.ts'
import { table } from '../../rows.ts'
import { workOf } from '../../work.ts'
import { armTick, type Turn, tuning } from '../state.ts'

/**
 * A transaction or share that wants locks here. Its `operations` determine which locks, and whether pending adds leave
 * enough room.
 */
export interface Entrant {
  readonly tx: TxKey
  readonly age: Age
  readonly operations: readonly Numbered[]
  /** Whether the locks are kept in memory until they are released. */
  readonly holds: boolean
}

function requestOf(operations: readonly Numbered[]): LockRequest {
  return locksOf(operations.map(({ operation }) => operation))
}

/** True if the entrant may continue, with its locks if it holds any. False if it waits in the queue. */
export function enter(turn: Turn, entrant: Entrant): boolean {
  const { state } = turn
  // If nothing is held and nobody waits, any locks are free. So there is no need to work them out, unless they must be
  // kept.
  if (!entrant.holds && state.table.held.size === 0 && state.queue.waiters.size === 0) return true
  const request = requestOf(entrant.operations)
  const free = mayGo(state.table, state.queue, { age: entrant.age, request })
  const escrow = free ? openAdds(turn, entrant.operations, request) : []
  if (!free || escrow.length > 0) {
    lineUp(turn, entrant, request, escrow)
    return false
  }
  if (entrant.holds) acquire(state.table, entrant.tx, request)
  return true
}

/** The log refused a command for now: prepared locks are in the way, or pending adds. */
export function waitAgain(turn: Turn, entrant: Entrant): void {
  const request = requestOf(entrant.operations)
  const escrow = openAdds(turn, entrant.operations, request)
  const { table, queue, nowMs } = turn.state
  // If our in-memory locks do not explain the refusal, retry later; otherwise the disagreement would flood the log.
  const puzzling = escrow.length === 0 && mayGo(table, queue, { age: entrant.age, request })
  lineUp(turn, entrant, request, escrow, puzzling ? nowMs + tuning.puzzledMs : 0)
}

/**
 * Frees the waiters that were refused by the log although memory showed no conflict, once it is time for their next
 * try.
 */
export function retryPuzzled({ state }: Turn): void {
  for (const { retryAt, request } of state.queue.waiters.values()) {
    if (retryAt > 0 && retryAt <= state.nowMs) state.freed.push(request)
  }
}

/** The items whose pending adds leave open whether these operations are possible. */
function openAdds(
  { seat, out }: Turn,
  operations: readonly Numbered[],
  request: LockRequest,
): readonly string[] {
  const pending = [...request.items].some(
    ([item, mode]) => mode === 'add' && table.escrow(seat.store).get(item),
  )
  if (!pending) return []
  const evaluation = evaluate(seat.store, workOf(operations), outsideLog(out))
  return evaluation.verdict === 'wait' ? evaluation.items : []
}

function lineUp(
  turn: Turn,
  { tx, age }: Entrant,
  request: LockRequest,
  escrow: readonly string[],
  retryAt = 0,
): void {
  const { state } = turn
  enqueue(state.queue, { tx, age, request, escrow, arrivedAt: state.nowMs, retryAt })
  armTick(turn)
}

/** Releases the locks that `tx` held or waited for. */
export function leave({ state }: Turn, tx: TxKey): void {
  state.woundAt.delete(tx)
  const waited = dequeue(state.queue, tx)?.request
  const held = release(state.table, tx)
  if (waited !== undefined) state.freed.push(waited)
  if (held !== undefined) state.freed.push(held)
}

/**
 * A command changed values here without holding locks in memory. Amounts that other transactions wait for may now be
 * there.
 */
export function changed({ state }: Turn, operations: readonly Numbered[]): void {
  if (state.queue.waiters.size > 0) state.freed.push(requestOf(operations))
}

/**
 * Takes the locks of a share that was prepared by another leader's command. Conflicting transactions lose their locks
 * in memory.
 */
export function hold(turn: Turn, tx: TxKey, operations: readonly Numbered[]): TxKey[] {
  const { table } = turn.state
  release(table, tx)
  const request = requestOf(operations)
  const evicted = [...conflicting(table, request, tx)]
  for (const other of evicted) release(table, other)
  acquire(table, tx, request)
  return evicted
}

/**
 * Lets every waiter continue that can, the oldest first. `go` continues it; a waiter that turns out to be blocked has
 * queued again.
 */
export function serveQueue(
  turn: Turn,
  entrantOf: (tx: TxKey) => Entrant | undefined,
  go: (tx: TxKey) => void,
): void {
  const { state } = turn
  for (let request = state.freed.pop(); request !== undefined; request = state.freed.pop()) {
    for (const waiter of candidates(state.queue, request)) {
      const entrant = entrantOf(waiter.tx)
      if (entrant === undefined || !state.queue.waiters.has(waiter.tx)) continue
      if (mayLeaveQueue(turn, waiter, entrant)) go(waiter.tx)
    }
  }
}

function mayLeaveQueue(turn: Turn, waiter: Waiter, entrant: Entrant): boolean {
  const { state } = turn
  if (waiter.retryAt > state.nowMs || !mayGo(state.table, state.queue, waiter)) return false
  const escrow = openAdds(turn, entrant.operations, waiter.request)
  dequeue(state.queue, waiter.tx)
  if (escrow.length > 0) {
    enqueue(state.queue, { ...waiter, escrow })
    return false
  }
  state.woundAt.delete(waiter.tx)
  if (entrant.holds) acquire(state.table, waiter.tx, waiter.request)
  // A transaction that keeps no locks, or that waited for amounts, no longer blocks anybody.
  if (!entrant.holds || waiter.escrow.length > 0) state.freed.push(waiter.request)
  return true
}
