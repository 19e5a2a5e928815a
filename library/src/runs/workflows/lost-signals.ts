/**
 * The signals that losers of `Promise.race` and `Promise.any` have taken (WF26). JavaScript does not stop a loser, and nothing shows
 * whether the function will await it again. So the loser gets its signal, and the run parks only when that would do harm.
 */
import type { Json } from '@synod/runtime/protocol'
import { storedBytes } from './context.ts'
import {
  confirmableError,
  type HistoryEntry,
  type Operation,
  type StoredError,
  workflowLimits,
} from './model/state.ts'
import type { LossTest } from './promise-graph.ts'

/** What `skip` confirms: that losers may consume signals in this run. */
export const lostSignalsCode = 'Promise.race'

export interface LostSignal {
  readonly entry: HistoryEntry
  /** The code has changed since the entry was recorded, and `ctx.race` now withdraws its `receive`. */
  readonly isWithdrawn: boolean
  readonly isLost: LossTest
  /** A callback of the loser would start an operation because of it. Only an async function may continue. */
  readonly isInCallback: boolean
}

/** Whether the journal could not take all of them back. */
export function exceedsLimits(signals: readonly LostSignal[]): boolean {
  const bytes = storedBytes(signals.map(({ entry }) => entry.result ?? null) as Json)
  return (
    signals.length > workflowLimits.lostReceives || (signals.length > 1 && bytes > workflowLimits.inboxBytes)
  )
}

export function lostSignalError({ name, received }: Operation, isUsed = false): StoredError {
  const harm = isUsed
    ? `has consumed the signal ${received}, so a later receive or continueAs would miss it`
    : `would still consume the signal ${received}`
  return {
    name: confirmableError,
    code: lostSignalsCode,
    message: `${name} has lost a race, but ${harm}. The signal is kept. To deliver it${isUsed ? ' again' : ''}, use ctx.race instead of Promise.race or Promise.any, and call each helper inside a function, as in () => helper(ctx). A helper that was called before the race still consumes the signal. To let losers consume signals in this run, use skip`,
  }
}
