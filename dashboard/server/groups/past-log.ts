/**
 * What the members of a group had of its log at a past moment, from the messages that their acceptors had handled in the
 * second before. Heartbeats come several times in that time, and name the last slot that was chosen.
 */
import type { RecordingEntry } from '@synod/cli/edge'
import { groupOf, nodeOf } from '@synod/cluster/recording'
import type { MemberLog } from './cells.ts'

interface Member {
  chosen: number
  /** The first slot that it lacked, while it asked the others for it. */
  lacks?: number | undefined
  /** Slot → ballot. */
  readonly accepted: Map<number, string>
}

/** Their kinds are not recorded. */
const commands = [{ type: 'value' }] as const

/** Members without a record are missing. `entries`: in the order of time. */
export function pastLogs(entries: Iterable<RecordingEntry>, group: string): readonly MemberLog[] {
  const members = new Map<string, Member>()
  const memberAt = (node: string) => {
    const member: Member = members.get(node) ?? { chosen: 0, accepted: new Map() }
    members.set(node, member)
    return member
  }
  for (const entry of entries) {
    if (entry.kind !== 'handled' || groupOf(entry.actor) !== group) continue
    const { type, node, from, subject } = entry
    const { slot, term = '' } = subject
    if (slot === undefined) continue
    if (type === 'accept') memberAt(node).accepted.set(slot, term)
    if (type === 'prepareOp') memberAt(node).accepted.set(slot, `${term}.${nodeOf(from)}.vr`)
    if (type === 'heartbeat' || type === 'commit' || type === 'chosen') {
      const member = memberAt(node)
      member.chosen = Math.max(member.chosen, slot)
    }
    if (type === 'fetch' || type === 'getState') memberAt(nodeOf(from)).lacks = slot
    if (type === 'fetched' || type === 'newState') memberAt(node).lacks = undefined
  }
  return Array.from(members, ([node, { chosen, lacks = chosen + 1, accepted }]) => ({
    node,
    base: 0,
    applied: Math.min(chosen, lacks - 1),
    slots: Array.from(accepted, ([slot, ballot]) => ({ slot, ballot, chosen: false, commands })),
  }))
}
