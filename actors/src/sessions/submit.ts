/** Submits a planned transaction: a client's, or one chunk of a bulk. */
import { assert } from '@synod/runtime/protocol'
import type { Share } from '../transactions/messages.ts'
import type { Operation, Outcome } from '../transactions/operations.ts'
import { txKey } from '../transactions/rows.ts'
import { openCall, troubleOf } from './calls.ts'
import type { SessionRequest } from './messages.ts'
import type { SessionCall, SessionContext, SubmitWork } from './state.ts'
import { takeId } from './transaction-ids.ts'

export type Transact = Extract<SessionRequest, { type: 'transact' }>

/** Opens the call of a planned transaction. If the request has no id, this session assigns one. */
export function submit(
  context: SessionContext,
  asks: number[],
  operations: readonly Operation[],
  shares: readonly Share[],
  request: Pick<Transact, 'id' | 'firstIncomplete' | 'fingerprint' | 'retainMs' | 'deadlineMs'>,
  isReadOnly = false,
): SubmitWork {
  const { state } = context
  const coordinator = shares[0]
  assert(coordinator !== undefined, 'a planned transaction has a coordinating group')
  const taken =
    request.id === undefined
      ? takeId(state.own)
      : { id: request.id, firstIncomplete: request.firstIncomplete ?? 0 }
  const work: SubmitWork = {
    kind: 'submit',
    id: taken.id,
    tx: txKey(taken.id),
    firstIncomplete: taken.firstIncomplete,
    operations,
    shares,
    epoch: state.map.epoch,
    fingerprint: request.fingerprint,
    retainMs: request.retainMs,
    isReadOnly,
    asks,
    after: 0,
    unsettled: [],
  }
  const call = openCall(context, work, coordinator.group, context.nowMs + request.deadlineMs)
  state.submits.set(work.tx, call.number)
  return work
}

/** The outcome of a transaction at its deadline: definite if no send can have an effect any longer. */
export function outcomeAtDeadline(call: SessionCall, work: SubmitWork): Outcome {
  if (work.isReadOnly || work.unsettled.length === 0) return troubleOf(call)
  return { status: 'unknown', detail: `the response from ${call.group} did not arrive in time` }
}
