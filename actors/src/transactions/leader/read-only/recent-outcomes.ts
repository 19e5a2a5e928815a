/** [TX54] The last outcomes of read-only transactions, which a leader keeps in memory for retries and lookups. */
import { chargedBytes } from '../../dedup/capacity.ts'
import { limits } from '../../limits.ts'
import type { TxKey } from '../../messages.ts'
import type { Outcome } from '../../operations.ts'
import type { RecordRow } from '../../rows.ts'
import type { ReadOnlyState, ReadOnlyTransaction } from './state.ts'

/** The heap that a result takes in addition to its value. */
const resultOverheadBytes = 48

export function recentOutcome({ recent }: ReadOnlyState, tx: TxKey): RecordRow | undefined {
  return recent.get(tx)
}

export function rememberOutcome(
  state: ReadOnlyState,
  { tx, submit: { fingerprint } }: ReadOnlyTransaction,
  outcome: Outcome,
): void {
  const results = outcome.status === 'committed' ? outcome.results.length : 0
  const bytes = chargedBytes(outcome, true) + results * resultOverheadBytes
  state.recentBytes += bytes - (state.recent.get(tx)?.bytes ?? 0)
  state.recent.delete(tx)
  for (const [oldest, record] of state.recent) {
    if (state.recentBytes <= limits.resultBytes) break
    state.recent.delete(oldest)
    state.recentBytes -= record.bytes
  }
  state.recent.set(tx, {
    outcome,
    bytes,
    closed: 0,
    timeMs: 0,
    ...(fingerprint !== undefined && { fingerprint }),
  })
}

export function forgetOutcomes(state: ReadOnlyState): void {
  state.recent.clear()
  state.recentBytes = 0
}
