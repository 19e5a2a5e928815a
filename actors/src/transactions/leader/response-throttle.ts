/**
 * [TX28] Limits the large values that this leader sends to other nodes, both at once and per second. A link also
 * carries the votes and heartbeats of its groups. Hundreds of megabytes ahead of them would cost the leader its lead.
 */
import { type Address, nodeOf, type Request } from '@synod/runtime/protocol'
import { sizeOfResult } from '../limits.ts'
import type { KeysRead, KeysScanned } from '../messages.ts'
import type { OperationResult } from '../operations.ts'
import type { Turn } from './state.ts'

export const outflow = {
  /** Answers up to this size are always sent. */
  smallBytes: 16 << 10,
  burstBytes: 8 << 20,
  bytesPerMs: 64 << 10,
} as const

/** `rejected`: the response would be too much at the moment. `large`: it needs a `dedupKey`. */
export function admitResponse(
  turn: Turn,
  to: Address | Request,
  results: readonly OperationResult[],
): 'small' | 'large' | 'rejected' {
  const { state, seat } = turn
  if ((typeof to === 'string' ? nodeOf(to) : to.node) === seat.node) return 'small'
  let bytes = 0
  for (const result of results) bytes += sizeOfResult(result)
  if (bytes <= outflow.smallBytes) return 'small'
  const { outflow: left } = state
  left.bytes = Math.max(0, left.bytes - (state.nowMs - left.atMs) * outflow.bytesPerMs)
  left.atMs = state.nowMs
  if (left.bytes >= outflow.burstBytes) return 'rejected'
  left.bytes += bytes
  return 'large'
}

export function resultsOf(read: KeysRead | KeysScanned): readonly OperationResult[] {
  return read.type === 'keysRead' ? read.values : [read]
}
