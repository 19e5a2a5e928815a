/**
 * The quorum keyspace `lesson`, which a fault scenario writes. Every cluster with fault injection and a shop has it. It
 * is in no configuration, shard map or data folder, so folders of any age have it too.
 */
import { hasShop, initialMap, quorums, type ShardMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import type { NodeConfig } from './config.ts'

export const scenarioKeyspace = 'lesson'
export const scenarioReplicaSet = `${scenarioKeyspace}.0`
const replicas = 3

/** The replica sets that a node serves. A user's keyspace of the same name takes precedence. */
export function servedRegisters(
  map: ShardMap,
  { faults, members }: Pick<NodeConfig, 'faults' | 'members'>,
): ShardMap['registers'] {
  const isTaken =
    map.keyspaces[scenarioKeyspace] !== undefined || map.registers?.[scenarioKeyspace] !== undefined
  if (!faults || !hasShop(map) || isTaken) return map.registers
  const { registers } = initialMap({
    nodes: members.map(({ id }) => nodeId(id)),
    keyspaces: { [scenarioKeyspace]: { shards: 1, groups: 1, replicas, replication: quorums } },
  })
  return { ...map.registers, ...registers }
}
