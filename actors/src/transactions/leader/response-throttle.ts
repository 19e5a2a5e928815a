/**
 * [TX28] Throttles large responses to other nodes with a leaky bucket. A link also carries votes and heartbeats, and
 * hundreds of megabytes ahead of them would cause a loss of leadership.
 */
import { type Address, nodeOf, type Request } from '@synod/runtime/protocol'
import { sizeOfResult } from '../limits.ts'
import type { KeysRead, KeysScanned } from '../messages.ts'
import type { OperationResult } from '../operations.ts'
import type { Turn } from './state.ts'

export const outflow = {
  /** Responses up to this size are always sent. */
  smallBytes: 16 << 10,
  burstBytes: 8 << 20,
  bytesPerMs: 64 << 10,
} as const

/** `rejected`: the bucket is full. `large`: the response needs a `dedupKey`. */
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
  const { outflow: bucket } = state
  bucket.bytes = Math.max(0, bucket.bytes - (state.nowMs - bucket.atMs) * outflow.bytesPerMs)
  bucket.atMs = state.nowMs
  if (bucket.bytes >= outflow.burstBytes) return 'rejected'
  bucket.bytes += bytes
  return 'large'
}

export function resultsOf(read: KeysRead | KeysScanned): readonly OperationResult[] {
  return read.type === 'keysRead' ? read.values : [read]
}
