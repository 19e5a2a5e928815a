/** [RP33] Verifies this leader's state file before the rows of a shard leave it: once for all pieces of a move. */
import { checkFileStep, releaseFileCheck } from '../../replicated/store/file-check.ts'
import { dataOf } from '../../replicated/store/store.ts'
import type { OutgoingStatus } from '../messages.ts'
import { outgoingStatus } from '../migration/placement-index.ts'
import { assignmentOf } from '../rows.ts'
import type { Turn } from './state.ts'

/** Takes one step of the check. A timer takes the others. */
export function verifyForMove(turn: Turn): boolean {
  const { state, seat, out } = turn
  state.moveCheck ??= { move: currentMove(turn) }
  if (checkFileStep(state.moveCheck, dataOf(seat.store))) return true
  out.setTimer('moveCheck', 0)
  return false
}

/** [MV4] The mover waits for the row counts, so withholding them keeps all keys available during the check. */
export function verifiedOutgoingStatus(turn: Turn): OutgoingStatus {
  const { rows, ...status } = outgoingStatus(turn.seat.store)
  return rows !== undefined && verifyForMove(turn) ? { ...status, rows } : status
}

/** Called after each assignment. */
export function dropOutdatedCheck(turn: Turn): void {
  const { state } = turn
  if (state.moveCheck === undefined || state.moveCheck.move === currentMove(turn)) return
  releaseFileCheck(state.moveCheck)
  state.moveCheck = undefined
}

/** An assignment without `outgoing` names only the piece, by its epoch. */
function currentMove({ seat }: Turn): string | number | undefined {
  const { outgoing, moving } = assignmentOf(seat.store) ?? {}
  return outgoing?.shard ?? moving?.source.since
}
