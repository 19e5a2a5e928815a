/** A launcher lists every node that it has ever started. The shard map says which of them are still members (ME8). */
import { hasLeft, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { answered, askAll } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'

/** The cluster without the nodes that have left, by the latest map of any node. Unchanged if no node responds. */
export async function currentMembers(found: FoundCluster): Promise<FoundCluster> {
  const maps = answered(await askAll<ShardMap>(found, '/map')).map(({ answer }) => answer)
  const [map] = maps.sort((a, b) => b.epoch - a.epoch)
  return map === undefined
    ? found
    : { ...found, nodes: found.nodes.filter(({ id }) => !hasLeft(map, id as NodeId)) }
}
