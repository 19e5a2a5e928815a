/** [RP33] Verifies this leader's state file before the rows of a shard leave it. */
import { checkFileStep, releaseFileCheck } from '../../replicated/file-check.ts'
import { dataOf } from '../../replicated/store.ts'
import type { Turn } from './state.ts'

/** Takes one step of the check for the move that began in epoch `since`. A timer takes the others. */
export function verifyForMove({ state, seat, out }: Turn, since: number): boolean {
  if (state.moveCheck?.since !== since) {
    if (state.moveCheck !== undefined) releaseFileCheck(state.moveCheck)
    state.moveCheck = { since }
  }
  if (checkFileStep(state.moveCheck, dataOf(seat.store))) return true
  out.setTimer('moveCheck', 0)
  return false
}
