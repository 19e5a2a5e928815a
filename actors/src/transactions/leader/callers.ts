/** Responds to the callers of a transaction: to an actor by message, and to an external caller by reply. */
import type { Address, Request } from '@synod/runtime/protocol'
import type { Submitted } from '../messages.ts'
import type { Outcome, TxId } from '../operations.ts'
import { admitResponse } from './response-throttle.ts'
import type { Caller, Running, Turn } from './state.ts'

export function respond(
  { out }: Turn,
  to: Address | Request,
  message: unknown,
  dedupKey?: string | number,
): void {
  if (typeof to === 'string') out.send(to, message, dedupKey)
  else out.reply(to, message)
}

interface Echoed {
  readonly send?: number | undefined
  readonly tag?: number | undefined
}

/** Echoes the caller's send number or lookup tag, so that it can match the response. */
export function echo({ send, tag }: Echoed): { readonly send?: number; readonly tag?: number } {
  if (send !== undefined) return { send }
  return tag === undefined ? {} : { tag }
}

/** `closed`: with a definite outcome that is not final, the last attempt that the log has closed. */
export function sendOutcome(turn: Turn, caller: Caller, id: TxId, outcome: Outcome, closed?: number): void {
  const size = outcome.status === 'committed' ? admitResponse(turn, caller.to, outcome.results) : 'small'
  // The outcome is recorded, so the caller can retry.
  if (size === 'rejected') return
  const { send } = caller
  const message: Submitted =
    send === undefined
      ? { type: 'submitted', id, outcome, ...echo(caller) }
      : { type: 'submitted', id, outcome, send }
  const dedupKey = size === 'large' ? JSON.stringify([id, caller.tag]) : undefined
  respond(turn, caller.to, closed === undefined ? message : { ...message, closed }, dedupKey)
}

export function callerOf(to: Address | Request, { send, tag }: Echoed): Caller {
  return { to, send, tag }
}

export function unusableIdOutcome(status: 'expired' | 'conflictingRequest'): Outcome {
  if (status === 'conflictingRequest') {
    return { status, detail: 'this id was used for another request' }
  }
  return { status: 'expired', detail: 'the result for this id is no longer stored; it cannot execute again' }
}

/** A retry replaces the caller's entry, so that each caller gets one response. Each lookup gets its own. */
export function attach(running: Pick<Running, 'askers'>, { to, send, tag }: Caller): void {
  const key = callerKey(to, tag)
  const at = running.askers.findIndex(caller => caller.who === key)
  const before = running.askers[at]?.send
  const highest = send === undefined ? before : Math.max(send, before ?? 0)
  running.askers[at < 0 ? running.askers.length : at] = { to, send: highest, tag, who: key }
}

export function callerKey(to: Address | Request, tag: number | undefined): string {
  const who = typeof to === 'string' ? to : `${to.node}#${to.id}`
  return tag === undefined ? who : `lookup ${tag} ${who}`
}

export function respondToAll(
  turn: Turn,
  running: Pick<Running, 'askers' | 'submit'>,
  outcome: Outcome,
  closed?: number,
): void {
  const { id, row } = running.submit
  const reported = outcome.status === 'refused' && row !== undefined ? { ...outcome, row } : outcome
  for (const caller of running.askers) sendOutcome(turn, caller, id, reported, closed)
}

/** Sends a definite rejection that is not an outcome. The session then plans again, or waits. */
export function rejectAll(turn: Turn, running: Pick<Running, 'askers' | 'tx'>, message: object): void {
  for (const caller of running.askers) {
    respond(turn, caller.to, { ...message, group: turn.seat.group, tx: running.tx, ...echo(caller) })
  }
}
