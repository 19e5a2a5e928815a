/** Routes a read with `maxAgeMs` to the replica on this node, and combines the ages of its parts (SPEC.md, FR). */

import type { FollowerRead } from '../replicated/follower-read.ts'
import { replicaAddress } from '../replicated/group.ts'
import { hostsReplica } from '../sharding/shard-map.ts'
import type { ReadKeys, ScanKeys } from '../transactions/messages.ts'
import { messageOf } from './call-message.ts'
import type { Staleness } from './messages.ts'
import type { SessionCall, SessionContext, SessionState } from './state.ts'

/** After this time, or half of the remaining time, the leader is asked as well. */
const localTimeoutMs = 500

/** [FR6] Returns false if the call must go to the leader. */
export function sendLocally(context: SessionContext, call: SessionCall, maxAgeMs: number): boolean {
  const { state, nowMs, out } = context
  if (!hostsReplica(state.map, state.node, call.group)) return false
  call.phase = 'local'
  call.retryAt = nowMs + Math.min(localTimeoutMs, (call.deadlineAt - nowMs) / 2)
  const query = messageOf(context, call) as ReadKeys | ScanKeys
  out.send(replicaAddress(state.node, call.group), {
    type: 'replica.read',
    tag: query.tag,
    query,
    maxAgeMs,
  } satisfies FollowerRead)
  return true
}

export const noStaleness: Staleness = { ageMs: 0, local: true }

/** [FR8] A part without an age is a linearizable read by the leader. */
export function withPart({ ageMs, local }: Staleness, part: { readonly ageMs?: number }): Staleness {
  return { ageMs: Math.max(ageMs, part.ageMs ?? 0), local: local && part.ageMs !== undefined }
}

export function timeoutDetail({ node }: SessionState, maxAgeMs: number | undefined, detail: string): string {
  if (maxAgeMs === undefined) return detail
  return `${node} cannot confirm that its data is at most ${maxAgeMs} ms old (${detail}): retry, use another node, or raise maxAgeMs`
}
