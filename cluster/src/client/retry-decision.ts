/** [CL18] Decides whether a response ends a request. Routing, backoff and deadlines belong to the callers. */
import type { Operation } from '@synod/actors'
import type { CallResponse } from './responses.ts'

/**
 * - `final`: the response is the result of the request.
 * - `retry`: no attempt has had an effect, and another one may succeed.
 * - `retryInDoubt`: an attempt may have committed. A caller that stops now must report an unknown outcome.
 */
export type RetryDecision = 'final' | 'retry' | 'retryInDoubt'

/** A member's response to a client whose token lacks a permission. */
export interface Denied {
  readonly type: 'denied'
  readonly detail: string
}

/** `isInDoubt`: whether an earlier attempt may have committed. It is always false for a read. */
export function retryDecision(response: CallResponse | Denied, isInDoubt: boolean): RetryDecision {
  switch (statusOf(response)) {
    // Every attempt with the same ID gets this outcome.
    case 'ok':
    case 'committed':
    case 'refused':
    case 'expired':
      return 'final'
    case 'unknown':
      return 'retryInDoubt'
    case 'unavailable':
    case 'overloaded':
      return isInDoubt ? 'retryInDoubt' : 'retry'
    // A rejection before the ID was looked up. It depends on the node's release, tokens and free space.
    default:
      return isInDoubt ? 'retryInDoubt' : 'final'
  }
}

function statusOf(response: CallResponse | Denied): string {
  if (response.type === 'transacted') return response.outcome.status
  if (response.type === 'noAnswer') return response.sent ? 'unknown' : 'unavailable'
  return response.type === 'denied' ? 'denied' : response.status
}

/** The result of a commit that is still in doubt after its `last` response. */
export function unknownOutcome(last: CallResponse | Denied): CallResponse {
  if (last.type === 'noAnswer') return { ...last, sent: true }
  if (last.type !== 'denied' && statusOf(last) === 'unknown') return last
  const cause = last.type === 'transacted' ? last.outcome : last
  return { type: 'noAnswer', sent: true, trouble: 'detail' in cause ? cause.detail : undefined }
}

/** [CL40] Without writes, a transaction whose token was rejected in flight has had no effect. */
export function hasWrites(operations: readonly Operation[]): boolean {
  return operations.some(({ op }) => op !== 'get' && op !== 'scan' && op !== 'check')
}
