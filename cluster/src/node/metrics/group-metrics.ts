/** The metrics of the groups with a member on this node. */
import { replicaType } from '@synod/actors'
import { type ActorId, actorId, type Figures } from '@synod/runtime/protocol'
import type { Metric, Sample } from './metric.ts'

/** Numbers of a group's member (`GroupFigures`) → metrics. Those of transactions come from the leader only. */
const metrics: readonly [figure: string, name: string, help: string][] = [
  ['leads', 'synod_group_leader', '1 if this node leads the group, else 0'],
  ['votes', 'synod_group_voter', '1 if this member votes, 0 while it recovers lost durable state'],
  ['chosen', 'synod_group_chosen_slot', 'Highest log slot that this member knows to be chosen'],
  ['applied', 'synod_group_applied_slot', 'Highest log slot that this member has applied'],
  ['keys', 'synod_group_rows', 'Rows stored in the group'],
  ['cacheBytes', 'synod_group_cache_bytes', 'Estimated heap used by cached rows'],
  ['dirtyBytes', 'synod_group_dirty_bytes', 'Estimated heap used by rows that await a checkpoint'],
  [
    'dirtyLimitBytes',
    'synod_group_dirty_limit_bytes',
    'Dirty bytes at which the replica applies backpressure',
  ],
  ['checkpoints', 'synod_group_checkpoints_total', 'Checkpoints committed to the state file'],
  ['checkpointed', 'synod_group_checkpointed_slot', 'Log slot of the last checkpoint'],
  ['running', 'synod_transactions_running', 'Transactions that the group coordinates'],
  ['waiting', 'synod_transactions_waiting', 'Transactions waiting for locks or escrow amounts'],
  ['longestWaitMs', 'synod_transactions_longest_wait_seconds', 'Longest wait among the waiting transactions'],
  ['inDoubt', 'synod_transactions_in_doubt', 'Prepared transactions awaiting the decision of another group'],
  [
    'longestDoubtMs',
    'synod_transactions_longest_doubt_seconds',
    'Time in doubt of the oldest prepared transaction',
  ],
  [
    'unfinished',
    'synod_transactions_unfinished',
    'Decided transactions not yet applied by every participant',
  ],
  ['idempotencyKeys', 'synod_idempotency_keys', 'Stored records of idempotency keys'],
  ['idempotencyBytes', 'synod_idempotency_bytes', 'Size of the records and results stored for retries'],
  ['idempotencyCapacity', 'synod_idempotency_capacity_bytes', 'Size at which new keys are rejected'],
  [
    'idempotencyExpiredResults',
    'synod_idempotency_expired_results_total',
    'Large results that expired before their keys',
  ],
  [
    'idempotencyRejections',
    'synod_idempotency_rejections_total',
    'Requests with a new key rejected at capacity',
  ],
]

export function groupMetrics(figures: ReadonlyMap<ActorId, Figures>): readonly Metric[] {
  const prefix = actorId(replicaType, '')
  const groups = [...figures].filter(([id]) => id.startsWith(prefix))
  return metrics.map(([figure, name, help]) => {
    const samples = groups.flatMap(([id, values]): Sample[] => {
      const value = values[figure]
      if (value === undefined) return []
      return [
        { labels: { group: id.slice(prefix.length) }, value: figure.endsWith('Ms') ? value / 1000 : value },
      ]
    })
    return { name, help, type: name.endsWith('_total') ? 'counter' : 'gauge', samples }
  })
}
