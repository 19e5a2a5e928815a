/** A group that goes on under other members (../replica/SPEC.md). */
import type { NodeId } from '@synod/runtime/protocol'
import { type GroupConfig, successionOf } from '../replicated/group.ts'

/** An earlier one that returns with its old disk would not hear of the present members. */
const mostFormer = 32

/**
 * [SH9] `born`: member → its present incarnation. Throws a `RangeError` if no member stays, because then nobody has the
 * state.
 */
export function successorOf(
  config: GroupConfig,
  members: readonly NodeId[],
  born: GroupConfig['born'],
): GroupConfig {
  const { group, protocol, since } = config
  const staying = members.filter(member => config.members.includes(member))
  const preferred = staying.find(member => member === config.preferred) ?? staying[0]
  if (preferred === undefined) throw new RangeError(`${group}: at least one of its members must stay`)
  const all = new Set([...(config.former ?? []), ...config.members])
  const former = [...all].filter(node => !members.includes(node)).slice(-mostFormer)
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
