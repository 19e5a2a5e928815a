/** The shard manager assigns shards to this group, and is told when the group has followed (../../sharding/SPEC.md). */
import type { Address, Request } from '@synod/runtime/protocol'
import type { Assign, Assigned } from '../../sharding/messages.ts'
import { assignmentOf, table, talliesIn } from '../rows.ts'
import { respond } from './callers.ts'
import { askForRows, comingShard } from './moves.ts'
import type { Turn } from './state.ts'

export function onAssign(turn: Turn, from: Address | Request, { assignment }: Assign): void {
  const { state, seat, out } = turn
  const isNews = (assignmentOf(seat.store)?.epoch ?? 0) < assignment.epoch
  if (!isNews && hasFollowed(turn)) {
    respond(turn, from, assigned(turn))
    return
  }
  if (typeof from === 'string') state.assigners.add(from)
  if (isNews) out.propose({ type: 'assign', assignment })
}

/** An assignment was applied, or a portion of rows. */
export function onAssigned(turn: Turn): void {
  askForRows(turn)
  if (!hasFollowed(turn)) return
  for (const to of turn.state.assigners) turn.out.send(to, assigned(turn))
  turn.state.assigners.clear()
}

/** [SH11, TX38] A shard that comes here is complete, and a group that ends has finished all its transactions. */
function hasFollowed(turn: Turn): boolean {
  const { store } = turn.seat
  if (assignmentOf(store)?.ends) return table.prepared(store).size + table.unfinished(store).size === 0
  return comingShard(turn) === undefined
}

function assigned({ seat: { group, store } }: Turn): Assigned {
  const { epoch = 0, ends } = assignmentOf(store) ?? {}
  return { type: 'assigned', group, epoch, ...(ends && { tallies: talliesIn(store) }) }
}
