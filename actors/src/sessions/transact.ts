/** Transactions run exactly once, however often they are sent (SPEC.md, EX). */
import type { NodeId } from '@synod/runtime/protocol'
import type { Share, Submitted, TxKey } from '../transactions/messages.ts'
import { isRead, type Operation, type Outcome, type TxId } from '../transactions/operations.ts'
import { txKey } from '../transactions/rows.ts'
import { sharesOf } from '../transactions/shares.ts'
import { onChunkOutcome } from './bulk.ts'
import { type Caller, respond } from './caller.ts'
import { answered, closeCall, closedUpTo, heardBy, troubleOf, waitAfter } from './calls.ts'
import { onTried } from './lookup.ts'
import type { TransactAnswer } from './messages.ts'
import {
  type Ask,
  openSubmit,
  type SessionCall,
  type SessionContext,
  type SubmitWork,
  takeNumber,
} from './state.ts'
import { outcomeAtDeadline, submit, type Transact } from './submit.ts'
import { closeId, rotateSession } from './transaction-ids.ts'

export function onTransact(context: SessionContext, asker: Caller, request: Transact) {
  const { state } = context
  const id = request.id ?? { session: state.own.id, sequence: 0 }
  const say = (outcome: Outcome) => respond(asker, { type: 'transacted', id, outcome }, context.out)
  const shares = planOrRefuse(context, request.operations)
  if ('status' in shares) return say(shares)
  const open = request.id === undefined ? undefined : openSubmit(state, txKey(request.id))
  if (open !== undefined && !sameRequest(open.work, request)) {
    return say({ status: 'conflictingRequest', detail: 'this id is in use for another request' })
  }
  const deadlineAt = context.nowMs + request.deadlineMs
  const number = takeNumber(state)
  if (open !== undefined) {
    state.asks.set(number, { kind: 'transact', number, asker, deadlineAt, id })
    open.work.asks.push(number)
    open.call.deadlineAt = Math.max(open.call.deadlineAt, deadlineAt)
    return
  }
  // [TX50] A service plans each retry again, and might then write. So its keyed requests always need a record.
  const isReadOnly =
    request.operations.every(isRead) && (asker.kind === 'request' || request.id === undefined)
  const work = submit(context, [number], request.operations, shares, request, isReadOnly)
  state.asks.set(number, { kind: 'transact', number, asker, deadlineAt, id: work.id })
}

/** Refuses transactions that no group needs to be asked about. */
function planOrRefuse(context: SessionContext, operations: readonly Operation[]): readonly Share[] | Outcome {
  const { map, limits } = context.state
  if (operations.length === 0) {
    return {
      status: 'refused',
      reason: 'invalid',
      operation: 0,
      detail: 'a transaction needs at least one operation',
    }
  }
  if (operations.length > limits.operations) {
    const detail = `${operations.length} operations; at most ${limits.operations} fit in one transaction`
    return { status: 'refused', reason: 'tooLarge', operation: limits.operations, detail }
  }
  const shares = sharesOf(map, operations)
  if (!('misplaced' in shares)) return shares
  return { status: 'refused', reason: 'invalid', operation: shares.misplaced, detail: shares.detail }
}

function sameRequest(work: SubmitWork, request: Transact): boolean {
  if (work.fingerprint !== undefined || request.fingerprint !== undefined) {
    return work.fingerprint === request.fingerprint
  }
  return JSON.stringify(work.operations) === JSON.stringify(request.operations)
}

/** The caller gets only outcomes that are final, or that certainly had no effect. */
export function onSubmitted(context: SessionContext, from: NodeId, tx: TxKey, message: Submitted) {
  const open = openSubmit(context.state, tx)
  if (open === undefined) return
  const { call, work } = open
  const { outcome } = message
  if (outcome.status === 'unknown') return heardBy(context, call, from)
  if (outcome.status !== 'unavailable' && outcome.status !== 'overloaded') {
    answered(context, call, from)
    return finishSubmit(context, call, work, outcome)
  }
  heardBy(context, call, from)
  if (!closedUpTo(call, message.closed)) return
  waitAfter(context, call, outcome.detail, outcome.status)
}

export function finishSubmit(
  context: SessionContext,
  call: SessionCall,
  work: SubmitWork,
  outcome: Outcome,
): void {
  const { state } = context
  closeCall(context, call)
  if (outcome.status === 'unknown') state.own = rotateSession(state.own, work.id)
  else closeId(state.own, work.id)
  for (const number of work.asks) {
    const ask = state.asks.get(number)
    if (ask !== undefined) onOutcome(context, ask, call.group, work.id, outcome)
  }
}

function onOutcome(context: SessionContext, ask: Ask, group: string, id: TxId, outcome: Outcome) {
  if (ask.kind === 'bulk') return onChunkOutcome(context, ask, group, outcome)
  if (ask.kind === 'lookup') return onTried(context, ask, outcome)
  context.state.asks.delete(ask.number)
  const result: TransactAnswer = { type: 'transacted', id, outcome }
  respond(ask.asker, result, context.out)
}

/** [EX5] If a retry cannot succeed, the call ends before its deadline. */
export function giveUp(context: SessionContext, call: SessionCall): void {
  if (call.work.kind === 'submit') finishSubmit(context, call, call.work, troubleOf(call))
}

/** One caller's deadline has passed. The transaction goes on while another caller waits. */
export function onTransactDeadline(context: SessionContext, ask: Ask & { readonly id: TxId }) {
  const open = openSubmit(context.state, txKey(ask.id))
  if (open === undefined) return
  const { call, work } = open
  const outcome = outcomeAtDeadline(call, work)
  // A lookup alone does not keep the transaction going.
  const others = work.asks.filter(
    number => number !== ask.number && context.state.asks.get(number)?.kind === 'transact',
  )
  if (others.length === 0) return finishSubmit(context, call, work, outcome)
  work.asks.splice(work.asks.indexOf(ask.number), 1)
  // The transaction may still be sent for the other callers, so this caller cannot get a definite answer.
  const unknown: Outcome = { status: 'unknown', detail: 'the transaction is still in progress' }
  onOutcome(context, ask, call.group, work.id, unknown)
}
