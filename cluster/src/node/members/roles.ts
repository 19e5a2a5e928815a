/** How a request changes a node's role: voter or read replica (SPEC.md, ME16 and ME18). */
import type { MapNode, ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { refused } from '../gateway/problem.ts'
import type { MembersPorts } from './place.ts'

interface RoleRequest {
  readonly readReplica: true | undefined
  readonly promote: true | undefined
}

/** The node's entry with the requested role. Throws `HttpProblem` if the request is rejected. */
export function withRole(
  map: ShardMap,
  id: NodeId,
  { readReplica, promote }: RoleRequest,
  { clusterVersion, isApplication }: Pick<MembersPorts, 'clusterVersion' | 'isApplication'>,
): MapNode | undefined {
  const entry = map.nodes?.[id]
  if (promote) {
    if (entry?.leaves === true) throw refused(`${id} is drained: first run synod drain ${id} --back`)
    if (entry?.readReplica !== true) return entry
    if (!clusterVersion.incarnations().has(id))
      throw refused(`${id} is unreachable, so it remains a read replica: start it first`)
    const { readReplica: _, ...voter } = entry
    return voter
  }
  // A promoted node still announces itself with the role in its configuration.
  if (!readReplica || entry !== undefined) return entry
  if (isApplication === true) throw refused('the cluster of an application cannot have read replicas')
  if (Object.values(map.groups).some(({ former }) => former?.includes(id)))
    throw refused(`${id} was a voter of this cluster: choose another name for the read replica`)
  return { readReplica }
}
