/** What a host provides to the library: clocks, timers, randomness, and the nodes that accept requests. */

import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { FenceView } from '@synod/cluster/node/fence.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import type { Answer } from '@synod/runtime/host'
import type { Address } from '@synod/runtime/protocol'
import { jumpToleranceMs } from '../timers/model/clock-jumps.ts'

export interface Environment {
  /** Monotonic, with an arbitrary origin. */
  nowMs(): number
  sleep(ms: number): Promise<void>
  /** Like `sleep`, but returns a function that cancels the timer. It may run early after very long delays. */
  schedule(ms: number, run: () => void): () => void
  /** Uniform in [0, 1). */
  random(): number
  /** A globally unique ID. */
  unique(): string
}

/** The API call on whose behalf a request is sent. */
export interface Caller {
  /** Its deadline, by `Environment.nowMs`. */
  readonly dueAt: number
  /** The call in the node's recording, if it has one. */
  readonly open?: OpenRequest | undefined
  /** The span of the call, or those of all calls in a batch, starting with the one that `open` belongs to. */
  readonly spans?: readonly CallSpan[] | undefined
  /** The number of calls in a batch. Default: 1. */
  readonly calls?: number | undefined
  /** Undefined unless the call is counted as a function. A batch has none. */
  readonly usage?: CallUsage | undefined
}

/** [FC2, FC3] The work of one call, which the layers below it add up. */
export interface CallUsage {
  retries: number
  rowsRead: number
  /** Set if the result of the call is not the value that the application's code has returned. */
  rowsReturned: number | undefined
}

export function addRowsRead(usage: CallUsage | undefined, rows: number): void {
  if (usage !== undefined) usage.rowsRead += rows
}

/** [OT3] The caller for a batch. The nodes record its work under one call, preferably a sampled one. */
export function callerOf(parts: readonly { readonly caller: Caller }[]): Caller {
  let dueAt = Number.NEGATIVE_INFINITY
  let cause: Caller | undefined
  let spans: CallSpan[] | undefined
  let calls = 0
  for (const { caller } of parts) {
    calls += caller.calls ?? 1
    dueAt = Math.max(dueAt, caller.dueAt)
    const isCause = cause === undefined || priorityOf(caller) > priorityOf(cause)
    if (isCause) cause = caller
    if (caller.spans === undefined) continue
    spans ??= []
    spans[isCause ? 'unshift' : 'push'](...caller.spans)
  }
  const ids = cause?.spans?.[0]?.ids
  if (ids !== undefined) for (const span of spans ?? []) span.link(ids, 'batch')
  return { dueAt, open: cause?.open, spans, calls }
}

/** Records the transaction of a batch in each of its calls. */
export function shareTransactionId(parts: readonly { readonly caller: Caller }[], { open }: Caller): void {
  for (const { caller } of parts) {
    if (caller.open === undefined) continue
    caller.open.transaction = open?.transaction
    caller.open.sharedBy = open?.sharedBy
  }
}

function priorityOf({ open }: Caller): number {
  return open === undefined ? 0 : open.isSampled ? 3 : open.label?.startsWith('internal ') ? 1 : 2
}

/** Calls share a commit only if their deadlines are in the same second, so that none waits much longer than its own. */
export function dueSecond({ dueAt }: Caller): number {
  return Math.floor(dueAt / 1_000)
}

/** A node that accepts requests, and the address of its session. */
export interface SessionNode {
  readonly session: Address
  /** Only for the node of this process. */
  readonly fence?: FenceView | undefined
  ask(to: Address, message: unknown, timeoutMs: number, open?: OpenRequest, span?: CallSpan): Promise<Answer>
}

/**
 * An interval that contains the cluster's time, because every reading is slightly stale (Spanner's TrueTime, OSDI 2012).
 * Timers count from `latestMs` and fire by `earliestMs`, so none fires early, whichever processes set and fire it.
 */
export interface ClusterTime {
  readonly earliestMs: number
  readonly latestMs: number
  /** The cluster's wall clock (WT2), in Unix milliseconds. */
  readonly wallMs: number
  /** [WT27] The steady clock, which includes downtime, minus the group's clock. Undefined while the clock is unknown. */
  readonly steadyOffsetMs?: number | undefined
}

/** [WT28] The wall clock minus the steady clock. It is exactly 0 until a clock has jumped, so that nothing needs to store it. */
export function jumpsOf(now: ClusterTime | undefined): number | undefined {
  if (now?.steadyOffsetMs === undefined) return undefined
  const jumpsMs = Math.round(now.wallMs - now.earliestMs - now.steadyOffsetMs)
  return Math.abs(jumpsMs) > jumpToleranceMs / 4 ? jumpsMs : 0
}

/** Why the nodes lack the capacity for a change, if they do. `growth`: its class in cluster/src/node/capacity/growth.ts. */
export type CapacityCheck = (growth: number) => string | undefined

export interface EventLoop {
  /** [TB1] Runs a function after the pending I/O callbacks. A simulation has none, and omits it. */
  readonly defer?: Defer
}

export type Defer = (run: () => void) => void
