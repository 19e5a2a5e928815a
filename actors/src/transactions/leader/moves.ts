/**
 * Both sides of a shard that moves (../../sharding/SPEC.md, SH11). The leader of its new group asks for the rows, portion
 * by portion. The leader of the old one waits until nobody uses them.
 */
import type { Address } from '@synod/runtime/protocol'
import type { MovingShard } from '../../sharding/shard-map.ts'
import type { MoveResult, ReleaseRows } from '../commands.ts'
import type { MovedRows, TakeRows } from '../messages.ts'
import { arrivalOf, isInUse, isNext, rowsAfter } from '../migration/moved-rows.ts'
import { assignmentOf } from '../rows.ts'
import { verifyForMove } from './move-check.ts'
import { heardFrom, isSilentSince, toLeader, transitTimeoutMs, turnTo } from './routes.ts'
import { armTick, type Turn, tuning } from './state.ts'

/** The shard whose rows this group still lacks. */
export function comingShard({ seat }: Turn): MovingShard | undefined {
  const moving = assignmentOf(seat.store)?.moving
  if (moving?.group !== seat.group) return undefined
  return arrivalOf(seat.store, moving.source.since)?.isOver === true ? undefined : moving
}

export function askForRows(turn: Turn): void {
  const { state, seat } = turn
  const moving = comingShard(turn)
  if (moving === undefined) return
  const { group, since } = moving.source
  const { after = null, last = null, items } = arrivalOf(seat.store, since) ?? {}
  state.rowsAskedAt = state.nowMs
  toLeader(turn, group, { type: 'takeRows', since, after, last, ...(items && { items }) } satisfies TakeRows)
  armTick(turn)
}

export function onTakeRows(turn: Turn, from: Address, message: TakeRows): void {
  const { state, seat, out } = turn
  const { since, after, last, items } = message
  const { epoch = 0, moving } = assignmentOf(seat.store) ?? {}
  state.taker = undefined
  if (moving?.source.since === since && !isInUse(seat.store, moving) && verifyForMove(turn)) {
    out.propose({ type: 'release', since, after, last, ...(items && { items }), to: from })
  } else if (moving?.source.since === since || epoch < since) {
    state.taker = { from, message }
    armTick(turn)
  }
}

export function onReleased(turn: Turn, { since, last, to }: ReleaseRows, result: MoveResult | null): void {
  const { state, seat, out } = turn
  const moving = assignmentOf(seat.store)?.moving
  if (result === null || moving?.source.since !== since) return
  if (!verifyForMove(turn)) return
  const portion = rowsAfter(seat.store, moving, last, state.portion)
  const { group } = seat
  const { position } = result
  const message: MovedRows = {
    type: 'movedRows',
    since,
    group,
    ...portion,
    isItemized: true,
    position,
    timeMs: out.timeMs,
  }
  out.send(to, message)
}

export function onMovedRows(turn: Turn, from: Address, message: MovedRows): void {
  const { type: _type, group, ...portion } = message
  heardFrom(turn, from, group)
  if (isNext(turn.seat.store, message)) turn.out.propose({ type: 'adopt', ...portion })
}

/** Once a tick. */
export function moveOn(turn: Turn): void {
  const { state } = turn
  if (state.taker !== undefined) onTakeRows(turn, state.taker.from, state.taker.message)
  const moving = comingShard(turn)
  if (moving === undefined) return
  armTick(turn)
  if (state.nowMs < state.rowsAskedAt + tuning.rowsAgainMs) return
  // [MS50] The rows may be in transit from their source, or to the replicas of this group.
  const groups = [moving.source.group, turn.seat.group]
  if (groups.some(group => state.nowMs - state.rowsAskedAt < transitTimeoutMs(turn, group))) return
  if (isSilentSince(turn, moving.source.group, state.rowsAskedAt)) turnTo(turn, moving.source.group)
  askForRows(turn)
}
