/**
 * The data that each step of a flow works with, and the two ways to end a step: a request to the session, or the
 * answer.
 */
import type { Outbox } from '@synod/runtime/protocol'
import { respond } from '../sessions/caller.ts'
import type { SessionRequest } from '../sessions/messages.ts'
import type { Operation, OperationResult, Outcome, TxId } from '../transactions/operations.ts'
import { anchorKey } from './anchor.ts'
import type { Logic } from './logic.ts'
import type { AnyRequest, ServiceAnswer } from './messages.ts'
import { type Flow, roundId, type ServicePhase, type ServiceState } from './state.ts'

export interface FlowContext {
  readonly state: ServiceState
  readonly logic: Logic<AnyRequest>
  readonly nowMs: number
  readonly out: Outbox
}

export function left(context: FlowContext, flow: Flow): number {
  return Math.max(0, flow.deadlineAt - context.nowMs)
}

export function ask(context: FlowContext, flow: Flow, phase: ServicePhase, request: SessionRequest): void {
  const { state, out } = context
  const tag = state.nextTag
  state.nextTag += 1
  state.waiting.set(tag, flow.number)
  flow.phase = phase
  out.send(state.session, { ...request, tag: state.firstTag + tag })
}

/** Sends a transaction, under the id of its round if the request has an id. */
export function transact(
  context: FlowContext,
  flow: Flow,
  phase: ServicePhase,
  operations: readonly Operation[],
): void {
  const { id, fingerprint, retainMs } = flow.request
  ask(context, flow, phase, {
    type: 'transact',
    operations,
    ...(id === undefined ? {} : { id: roundId(id, flow.round) }),
    ...(fingerprint === undefined ? {} : { fingerprint }),
    ...(retainMs === undefined ? {} : { retainMs }),
    deadlineMs: left(context, flow),
  })
}

export function finish(context: FlowContext, flow: Flow, result: ServiceAnswer): void {
  context.state.flows.delete(flow.number)
  respond(flow.asker, result, context.out)
}

/** [SV11] `id`: the transaction that did it; a batch has none. */
export function committed(
  context: FlowContext,
  flow: Flow,
  results: readonly OperationResult[],
  id?: TxId,
): ServiceAnswer {
  const body = context.logic.done(flow.request, results.at(-1), flow.unique)
  return id === undefined ? { status: 'ok', body } : { status: 'ok', body, transaction: { id } }
}

export function ended(
  context: FlowContext,
  flow: Flow,
  outcome: Exclude<Outcome, { status: 'committed' | 'refused' }>,
  transaction?: Exclude<ServiceAnswer, { status: 'ok' | 'refused' }>['transaction'],
): ServiceAnswer {
  const { status, detail } = outcome
  if (outcome.committed) return { status, detail, committed: true }
  const { id } = flow.request
  const known =
    transaction ?? (id && { id: roundId(id, flow.round), ...anchorKey(context.state.anchors, id) })
  return status === 'unknown' && known !== undefined
    ? { status, detail, transaction: known }
    : { status, detail }
}
