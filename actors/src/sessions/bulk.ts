/**
 * Bulks are split into chunks within one group. Each chunk is a separate transaction, and a few are in flight per
 * group.
 */
import type { Operation, Outcome } from '../transactions/operations.ts'
import { sharesOf } from '../transactions/shares.ts'
import { type Caller, respond } from './caller.ts'
import { closeCall } from './calls.ts'
import type { BulkAnswer, SessionRequest } from './messages.ts'
import { planChunks } from './plan.ts'
import { type BulkAsk, type SessionContext, takeNumber } from './state.ts'
import { outcomeAtDeadline, submit } from './submit.ts'
import { closeId, rotateSession } from './transaction-ids.ts'

export function onBulk(
  context: SessionContext,
  asker: Caller,
  request: Extract<SessionRequest, { type: 'bulk' }>,
) {
  const { state } = context
  const chunks = planChunks(state.map, request.operations, state.limits.chunk)
  if ('misplaced' in chunks) return say(context, asker, 'refused', chunks.detail)
  let left = 0
  for (const list of chunks.values()) {
    list.reverse()
    left += list.length
  }
  if (left === 0) return say(context, asker, 'ok', 'nothing to do')
  const number = takeNumber(state)
  const deadlineAt = context.nowMs + request.deadlineMs
  const ask: BulkAsk = { kind: 'bulk', number, asker, deadlineAt, waiting: chunks, left }
  state.asks.set(number, ask)
  for (const group of chunks.keys()) {
    for (let sent = 0; sent < state.limits.window; sent++) sendChunk(context, ask, group)
  }
}

function sendChunk(context: SessionContext, ask: BulkAsk, group: string) {
  const operations: readonly Operation[] | undefined = ask.waiting.get(group)?.pop()
  if (operations === undefined) return
  const shares = sharesOf(context.state.map, operations)
  if ('misplaced' in shares) return endBulk(context, ask, 'refused', shares.detail)
  submit(context, [ask.number], operations, shares, { deadlineMs: ask.deadlineAt - context.nowMs })
}

export function onChunkOutcome(context: SessionContext, ask: BulkAsk, group: string, outcome: Outcome) {
  if (outcome.status !== 'committed') {
    const status =
      outcome.status === 'refused' || outcome.status === 'overloaded' ? outcome.status : 'unavailable'
    return endBulk(context, ask, status, outcome.detail)
  }
  ask.left -= 1
  if (ask.left === 0) return endBulk(context, ask, 'ok', 'done')
  sendChunk(context, ask, group)
}

export function onBulkDeadline(context: SessionContext, ask: BulkAsk): void {
  endBulk(context, ask, 'unavailable', `${ask.left} chunks timed out; it is safe to retry`)
}

/** Chunks in flight are abandoned. They may or may not happen; repeating the bulk corrects that. */
function endBulk(context: SessionContext, ask: BulkAsk, status: BulkAnswer['status'], detail: string): void {
  const { state } = context
  state.asks.delete(ask.number)
  for (const call of state.calls.values()) {
    if (call.work.kind !== 'submit' || !call.work.asks.includes(ask.number)) continue
    closeCall(context, call)
    if (outcomeAtDeadline(call, call.work).status === 'unknown') {
      state.own = rotateSession(state.own, call.work.id)
    } else closeId(state.own, call.work.id)
  }
  const result: BulkAnswer = { type: 'bulkDone', status, detail, begun: true }
  respond(ask.asker, result, context.out)
}

function say(context: SessionContext, asker: Caller, status: BulkAnswer['status'], detail: string): void {
  const result: BulkAnswer = { type: 'bulkDone', status, detail }
  respond(asker, result, context.out)
}
