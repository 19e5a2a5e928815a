/** Lookups ask the coordinating group for the outcome of a transaction. */
import type { NodeId } from '@synod/runtime/protocol'
import { locate } from '../sharding/shard-map.ts'
import type { Submitted } from '../transactions/messages.ts'
import type { Outcome } from '../transactions/operations.ts'
import { txKey } from '../transactions/rows.ts'
import { unknownKeyspace } from '../transactions/shares.ts'
import { type Caller, respond } from './caller.ts'
import { answered, closeCall, openCall } from './calls.ts'
import type { SessionRequest, TransactAnswer } from './messages.ts'
import { type LookupAsk, openSubmit, type SessionCall, type SessionContext, takeNumber } from './state.ts'

type LookupRequest = Extract<SessionRequest, { type: 'lookup' }>

export function onLookup(context: SessionContext, asker: Caller, request: LookupRequest) {
  const { state } = context
  const { id, keyspace, key } = request
  const say = (outcome: Outcome) => respond(asker, { type: 'transacted', id, outcome }, context.out)
  const group = locate(state.map, keyspace, key)?.group
  if (group === undefined) {
    const detail = unknownKeyspace(state.map, keyspace)
    return say({ status: 'refused', reason: 'invalid', operation: 0, detail })
  }
  const tx = txKey(id)
  const open = openSubmit(context.state, tx)
  const { fingerprint } = request
  if (open !== undefined && open.work.fingerprint !== fingerprint && fingerprint !== undefined) {
    return say({ status: 'conflictingRequest', detail: 'this id is in use for another request' })
  }
  const number = takeNumber(state)
  const deadlineAt = context.nowMs + request.deadlineMs
  const call = undefined
  const ask: LookupAsk = { kind: 'lookup', number, asker, deadlineAt, id, keyspace, key, fingerprint, call }
  state.asks.set(number, ask)
  // If the transaction is running here, its own outcome is the answer.
  if (open !== undefined) open.work.asks.push(number)
  else askGroup(context, ask, group)
}

function askGroup(context: SessionContext, ask: LookupAsk, group: string): void {
  const { number, id, fingerprint, deadlineAt } = ask
  const { epoch } = context.state.map
  const work = { kind: 'lookup', ask: number, id, tx: txKey(id), fingerprint, epoch } as const
  ask.call = openCall(context, work, group, deadlineAt).number
}

/**
 * `unavailable` means that the group knows nothing of the transaction. That is an answer, not a reason to ask again.
 */
export function onLookedUp(
  context: SessionContext,
  call: SessionCall,
  from: NodeId,
  { outcome }: Submitted,
): void {
  if (call.work.kind !== 'lookup' || call.target !== from || outcome.status === 'overloaded') return
  answered(context, call, from)
  endLookup(context, call.work.ask, outcome)
}

/** [EX12] The transaction that the lookup waited for has ended. Without a final outcome, only the group can tell. */
export function onTried(context: SessionContext, ask: LookupAsk, outcome: Outcome): void {
  const open = ['unavailable', 'overloaded', 'unknown'].includes(outcome.status)
  const group = locate(context.state.map, ask.keyspace, ask.key)?.group
  if (open && group !== undefined) askGroup(context, ask, group)
  else endLookup(context, ask.number, outcome)
}

export function onLookupDeadline(context: SessionContext, ask: LookupAsk): void {
  endLookup(context, ask.number, {
    status: 'unknown',
    detail: 'the coordinating group did not respond in time',
  })
}

export function replanLookup(context: SessionContext, call: SessionCall): void {
  if (call.work.kind !== 'lookup') return
  const ask = context.state.asks.get(call.work.ask)
  closeCall(context, call)
  if (ask?.kind !== 'lookup') return
  const group = locate(context.state.map, ask.keyspace, ask.key)?.group
  if (group !== undefined) askGroup(context, ask, group)
}

function endLookup(context: SessionContext, number: number, outcome: Outcome): void {
  const { state } = context
  const ask = state.asks.get(number)
  if (ask?.kind !== 'lookup') return
  state.asks.delete(number)
  const call = ask.call === undefined ? undefined : state.calls.get(ask.call)
  if (call !== undefined) closeCall(context, call)
  const asks = openSubmit(state, txKey(ask.id))?.work.asks
  if (asks?.includes(number)) asks.splice(asks.indexOf(number), 1)
  const result: TransactAnswer = { type: 'transacted', id: ask.id, outcome }
  respond(ask.asker, result, context.out)
}
