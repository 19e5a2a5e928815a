/** [WT28] Records the jumps of the wall clock, so that the next restart of a group does not take them for downtime. */
import type { Operation } from '@synod/actors'
import type { Group, Groups } from '../groups/groups.ts'
import { keyspace } from '../model/actors/keys.ts'
import { jumpsOf } from '../model/environment.ts'
import { clockJumpKeys, clockJumpsIn, jumpToleranceMs } from './model/clock-jumps.ts'

/** For the leader. Returns no operations while the record is current. */
export function clockJumpWrites(group: Group, groups: Groups): Operation[] {
  const { changeStream, replica } = group
  const keys = clockJumpKeys.filter(key => groups.of(key) === group)
  const value = jumpsOf(replica.time)
  if (value === undefined) return []
  const changeMs = value - clockJumpsIn(key => changeStream.stored(key)?.row, keys.slice(0, 1))
  // The earlier of two clocks counts (WT2), so one slow clock looks like a jump back while another member is away.
  const hasJumped = changeMs > jumpToleranceMs || (changeMs < -jumpToleranceMs && changeStream.hearsAllClocks)
  return hasJumped ? keys.map(key => ({ op: 'put', keyspace, key, value })) : []
}
