/** The requests of a backup to the replicas of a group. */
import { type GroupQuery, replicaAddress } from '@synod/actors'
import type { Address, NodeId } from '@synod/runtime/protocol'

type Asked =
  | { readonly outcome: 'answered'; readonly result: unknown }
  | { readonly outcome: 'refused' | 'timeout' }

/** Sends requests to actors: a running node, or a node of a simulation. */
export interface Asking {
  ask(to: Address, message: unknown, timeoutMs: number): Promise<Asked>
  readonly outside: {
    /** Milliseconds since any origin. */
    nowMs(): number
    sleep(ms: number): Promise<void>
    /** A name that was never used before. */
    unique(): string
  }
  /** The node that sends the requests. Its replicas are preferred, because they need no network. */
  readonly localNode?: NodeId | undefined
  /** Starts a periodic timer, and returns the function that stops it. Without it, all timeouts are fixed. */
  readonly every?: (intervalMs: number, run: () => void) => () => void
  /** Set during a shutdown: the last slot of each group that a reachable replica has applied. */
  readonly lastSlots?: (() => Promise<Readonly<Record<string, number>>>) | undefined
}

export const answerMs = 3_000
export const pauseMs = 50
/** Leaders may change in the middle of a cut. */
export const maxTries = 10
/** Enough for the largest log entry at 1 Mbit/s. A broken link fails the next probe at once. */
const silenceTimeoutMs = 180_000

/** Undefined if there is no response. */
export async function ask<Answer>(
  asker: Asking,
  node: NodeId,
  group: string,
  query: GroupQuery,
  timeoutMs: number = answerMs,
): Promise<Answer | undefined> {
  const answer = await asker.ask(replicaAddress(node, group), query, timeoutMs)
  return answer.outcome === 'answered' ? (answer.result as Answer) : undefined
}

/**
 * [BU46] Like `ask`, for a response that can take long to transmit. After `waitMs`, small probes follow the request. Links
 * deliver in order, so the request counts as lost only when a probe returns first.
 */
export async function askForData<Answer>(
  asker: Asking,
  node: NodeId,
  group: string,
  query: GroupQuery,
  waitMs: number = answerMs,
): Promise<Answer | undefined> {
  if (asker.every === undefined) return ask(asker, node, group, query, waitMs)
  const lost = Promise.withResolvers<undefined>()
  const stop = asker.every(waitMs, () => {
    ask(asker, node, group, { type: 'group.status' }, silenceTimeoutMs).then(
      () => lost.resolve(undefined),
      lost.reject,
    )
  })
  return Promise.race([ask<Answer>(asker, node, group, query, silenceTimeoutMs), lost.promise]).finally(stop)
}
