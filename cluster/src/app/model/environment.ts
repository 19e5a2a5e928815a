/** The parts of the world that an application's actors need: time, waiting, names, and a way to the cluster. */
import type { Answer } from '@synod/runtime/host'
import type { Address } from '@synod/runtime/protocol'
import type { CallSpan } from '../../client/tracing.ts'
import type { OpenRequest } from '../../node/gateway/request-recorder.ts'

export interface Outside {
  /** Milliseconds since any origin. */
  nowMs(): number
  sleep(ms: number): Promise<void>
  /** Like `sleep`, but returns a function that cancels the timer. It may run early after very long delays. */
  schedule(ms: number, run: () => void): () => void
  /** Uniform in [0, 1). */
  random(): number
  /** A name that nobody else has or has ever had. */
  unique(): string
}

/** The call for which a node is asked. */
export interface Caller {
  /** When it must end, by `Outside.nowMs`. */
  readonly dueAt: number
  /** The call in the node's recording, if it has one. */
  readonly open?: OpenRequest | undefined
  /** The span of the call, or those of all calls in a batch, starting with the one that `open` belongs to. */
  readonly spans?: readonly CallSpan[] | undefined
}

/** [OT3] The caller for a batch. The nodes record its work under one call, preferably a sampled one. */
export function callerOf(parts: readonly { readonly caller: Caller }[]): Caller {
  let dueAt = Number.NEGATIVE_INFINITY
  let cause: Caller | undefined
  let spans: CallSpan[] | undefined
  for (const { caller } of parts) {
    dueAt = Math.max(dueAt, caller.dueAt)
    const isCause = cause === undefined || priorityOf(caller) > priorityOf(cause)
    if (isCause) cause = caller
    if (caller.spans === undefined) continue
    spans ??= []
    spans[isCause ? 'unshift' : 'push'](...caller.spans)
  }
  const ids = cause?.spans?.[0]?.ids
  if (ids !== undefined) for (const span of spans ?? []) span.link(ids, 'batch')
  return { dueAt, open: cause?.open, spans }
}

function priorityOf({ open }: Caller): number {
  return open === undefined ? 0 : open.isSampled ? 2 : 1
}

/** Calls share a commit only if they must end in the same second. So none waits much longer because of others. */
export function dueSecond({ dueAt }: Caller): number {
  return Math.floor(dueAt / 1_000)
}

/** A node that takes requests. */
export interface SessionNode {
  /** The node's session. */
  readonly session: Address
  ask(to: Address, message: unknown, timeoutMs: number, open?: OpenRequest, span?: CallSpan): Promise<Answer>
}

/**
 * The cluster's time lies between two moments, because every answer to the question for the time is a little old. What
 * is due at `earliestMs` is due by every clock. What begins at `latestMs` begins too early by none. So no timer fires
 * early, whichever process has armed it and whichever fires it (Spanner's TrueTime, OSDI 2012).
 */
export interface ClusterTime {
  readonly earliestMs: number
  readonly latestMs: number
  /** The cluster's wall clock (WT2), in Unix milliseconds. */
  readonly wallMs: number
}

/** The reason why the nodes do not take a change that leaves this much behind (`leaves`). */
export type NoRoom = (left: number) => string | undefined

export interface EventLoop {
  /** [TB1] Runs a function after the pending I/O callbacks. A simulation has none, and omits it. */
  readonly defer?: Defer
}

export type Defer = (run: () => void) => void
