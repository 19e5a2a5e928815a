/** The status of the replica sets of quorum keyspaces. */
import { isStrict, quorumReplicaNow, quorumReplicaType, type ShardMap } from '@synod/actors'
import type { Kernel } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import { scenarioReplicaSet } from '../../config/scenario-keyspace.ts'
import type { ReplicaSetStatus } from './node-status.ts'

export function replicaSetStatuses(
  kernel: Pick<Kernel, 'state'> | undefined,
  registers: ShardMap['registers'] = {},
): readonly ReplicaSetStatus[] {
  return Object.values(registers)
    .flat()
    .flatMap(({ set, votes, read, write }): ReplicaSetStatus[] => {
      const state = kernel?.state(actorId(quorumReplicaType, set))
      const replica = state === undefined ? undefined : quorumReplicaNow(state)
      // Hidden until its fault scenario has run.
      if (set === scenarioReplicaSet && (replica?.keys ?? 0) === 0) return []
      const weak = isStrict({ votes, read, write }) ? {} : { eventual: true as const }
      return [{ set, votes, read, write, ...weak, ...(replica && { replica: replicaOf(replica) }) }]
    })
}

function replicaOf({ keys, deleted, counter, recovering }: ReturnType<typeof quorumReplicaNow>) {
  return { keys, deleted, version: counter, ...(recovering && { recovering }) }
}
