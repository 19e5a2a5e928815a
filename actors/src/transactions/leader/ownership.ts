/** Whether keys lie in this group, according to the shard manager's assignment. */
import { type Assignment, placement } from '../../sharding/shard-map.ts'
import type { Numbered } from '../messages.ts'
import { mayHold } from '../migration/moved-rows.ts'
import type { LeaderState } from './state.ts'
import { sampleWrite } from './write-samples.ts'

export function owns(assignment: Assignment, group: string, keyspace: string, key: string): boolean {
  return shardAt(assignment, group, keyspace, placement(key)) !== undefined
}

function shardAt(assignment: Assignment, group: string, keyspace: string, at: number) {
  return assignment.shards.find(
    shard => at >= shard.from && at < shard.to && shard.group === group && shard.keyspace === keyspace,
  )
}

/** [SH12] Whether keys with this prefix come or go. */
export function isMoving({ moving }: Assignment, keyspace: string, prefix: string): boolean {
  return moving !== undefined && mayHold(moving, keyspace, prefix)
}

/**
 * [SH12] The epoch that a refusal names. While a shard comes or goes, it is the one before. So callers wait, as if the new
 * map had not reached this group yet.
 */
export function reportedEpoch(assignment: Assignment | undefined): number {
  const { epoch = 0, moving } = assignment ?? {}
  return moving === undefined ? epoch : epoch - 1
}

/** [TX11] Notes the changes that are asked for. */
export function ownsAll(
  assignment: Assignment,
  group: string,
  operations: readonly Numbered[],
  { changes, heat, nowMs }: Pick<LeaderState, 'changes' | 'heat' | 'nowMs'>,
): boolean {
  return operations.every(({ operation }) => {
    const { op, keyspace, key } = operation
    const at = placement(key)
    const shard = shardAt(assignment, group, keyspace, at)?.shard
    if (shard === undefined) return false
    if (operation.op === 'scan' && isMoving(assignment, keyspace, operation.prefix)) return false
    if ('ranges' in operation && isMoving(assignment, keyspace, '')) return false
    if (op === 'get' || op === 'scan' || op === 'check') return true
    changes.set(shard, (changes.get(shard) ?? 0) + 1)
    sampleWrite(heat, keyspace, at, nowMs)
    return true
  })
}
