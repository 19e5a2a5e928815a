/**
 * Delayed wound-wait: a transaction wounds younger lock holders only after a delay, because most waits end without help,
 * while a deadlock persists. The victim's coordinator decides whether to abort.
 */
import { conflicting } from '../../../concurrency/lock-table.ts'
import { type Age, isHeadOfLine, isOlder, type Waiter } from '../../../concurrency/waiting.ts'
import type { TxKey } from '../../messages.ts'
import { close } from '../coordinator.ts'
import { abortReader } from '../read-only/participant.ts'
import { toLeader } from '../routes.ts'
import { type Turn, tuning } from '../state.ts'

/** [TX12, CC7] Older waiters wound younger holders, so the remaining waits form no cycle. */
export function woundAll(turn: Turn): void {
  const { state } = turn
  for (const waiter of state.queue.waiters.values()) {
    if (state.nowMs < waiter.arrivedAt + tuning.woundAfterMs) continue
    if (state.nowMs < (state.woundAt.get(waiter.tx) ?? 0) + tuning.woundAgainMs) continue
    // Only the first in the queue sends wounds; those behind it wait for it.
    if (!isHeadOfLine(state.queue, waiter)) continue
    state.woundAt.set(waiter.tx, state.nowMs)
    for (const victim of victimsOf(turn, waiter)) wound(turn, victim, waiter.tx)
  }
}

function victimsOf(turn: Turn, waiter: Waiter): TxKey[] {
  const { state } = turn
  const younger = (tx: TxKey) => {
    const age = ageOf(turn, tx)
    return age !== undefined && isOlder(waiter.age, age)
  }
  const blockers = [...conflicting(state.table, waiter.request, waiter.tx)].filter(younger)
  // Any of the pending adds may be the one that frees enough. So wound only one at a time, the youngest first.
  const adders = waiter.escrow
    .flatMap(item => [...(state.table.items.get(item)?.holders ?? [])])
    .filter(younger)
  const youngest = adders.reduce<TxKey | undefined>((best, tx) => {
    const [a, b] = [ageOf(turn, tx), best === undefined ? undefined : ageOf(turn, best)]
    return a !== undefined && (b === undefined || isOlder(b, a)) ? tx : best
  }, undefined)
  return youngest === undefined ? blockers : [...blockers, youngest]
}

function ageOf({ state }: Turn, tx: TxKey): Age | undefined {
  return (
    state.running.get(tx)?.age ??
    state.shares.get(tx)?.prepare.age ??
    state.readOnly.readers.get(tx)?.request.age
  )
}

function wound(turn: Turn, tx: TxKey, by: TxKey): void {
  const { state } = turn
  const reader = state.readOnly.readers.get(tx)
  if (reader !== undefined) {
    abortReader(turn, reader)
    return
  }
  const running = state.running.get(tx)
  if (running !== undefined) {
    if (running.phase.at === 'preparing') close(turn, running, 'retry')
    return
  }
  const prepare = state.shares.get(tx)?.prepare
  if (prepare === undefined) return
  toLeader(turn, prepare.coordinator, { type: 'wound', tx, attempt: prepare.attempt, by })
}
