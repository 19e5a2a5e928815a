/** A group that goes on under other members (../replica/SPEC.md). */
import type { NodeId } from '@synod/runtime/protocol'
import { type GroupConfig, successionOf } from '../replicated/group.ts'
import { directoryGroup, type ShardMap } from './shard-map.ts'

/** An earlier one that returns with its old disk would not hear of the present members. */
const maxFormerMembers = 32

/**
 * [SH9] `born`: member → its present incarnation. `groups`: those of the map. Throws a `RangeError` if no member stays,
 * because then nobody has the state.
 */
export function successorOf(
  config: GroupConfig,
  members: readonly NodeId[],
  born: GroupConfig['born'],
  groups: ShardMap['groups'] = {},
): GroupConfig {
  const { group, protocol, since } = config
  const staying = members.filter(member => config.members.includes(member))
  if (staying.length === 0) throw new RangeError(`${group}: at least one of its members must stay`)
  const others = Object.values(groups).filter(
    other => other.group !== group && other.group !== directoryGroup,
  )
  const leads = (node: NodeId) => others.filter(other => other.preferred === node).length
  // Of equal ones, the first is taken: no lead moves in vain.
  const preferred = [...staying.filter(node => node === config.preferred), ...staying, ...members].reduce(
    (best, node) => (leads(node) < leads(best) ? node : best),
  )
  const all = new Set([...(config.former ?? []), ...config.members])
  const former = [...all].filter(node => !members.includes(node)).slice(-maxFormerMembers)
  const succession = successionOf(config) + 1
  return {
    group,
    protocol,
    members,
    preferred,
    succession,
    former,
    ...(born && { born }),
    ...(since && { since }),
  }
}
