/**
 * Handles a new shard map: calls that were planned with the old map, and refused for it, are planned again. The directory
 * also tells a new map unasked.
 */
import type { NodeId } from '@synod/runtime/protocol'
import { replicaAddress } from '../replicated/group.ts'
import type { GroupEnds, HasGroupEnded } from '../replicated/group-lifecycle.ts'
import type { MapAnswer } from '../sharding/messages.ts'
import type { WrongEpoch } from '../transactions/messages.ts'
import { sharesOf } from '../transactions/shares.ts'
import { answered, closeCall, closedUpTo, fetchMap, sendTo, settle, waitAfter } from './calls.ts'
import { replanLookup } from './lookup.ts'
import { replanRead } from './read.ts'
import { firstTarget } from './routes.ts'
import { replanScan } from './scan.ts'
import type { SessionCall, SessionContext, SubmitWork } from './state.ts'
import { finishSubmit } from './transact.ts'

/** [EX8] The rejection is definite, so the call can be planned again under the same ID. */
export function onWrongEpoch(context: SessionContext, call: SessionCall, message: WrongEpoch): void {
  settle(context, call, message.send)
  closedUpTo(call, message.closed)
  waitAfter(context, call, `${call.group} does not have the current shard map yet`)
  const { epoch } = context.state.map
  if ('epoch' in call.work && call.work.epoch < epoch && message.epoch <= epoch) replan(context, call)
  else if (message.epoch >= epoch) {
    call.phase = 'stale'
    fetchMap(context)
  }
}

export function onMap(context: SessionContext, from: NodeId, message: MapAnswer): void {
  const { state } = context
  if (message.tag === undefined) {
    if (message.map.epoch <= state.map.epoch) return
    state.map = message.map
    for (const stale of staleCalls(context)) replan(context, stale)
    return
  }
  const call = state.mapCall === undefined ? undefined : state.calls.get(state.mapCall)
  if (call === undefined || message.tag !== state.firstTag + call.number) return
  closeCall(context, call)
  state.mapCall = undefined
  answered(context, call, from)
  const news = message.map.epoch >= state.map.epoch
  if (news) state.map = message.map
  for (const stale of staleCalls(context)) {
    if (news) replan(context, stale)
    else waitAfter(context, stale, 'the shard map is being changed')
  }
}

/** Planning one of them again may end another. */
function* staleCalls({ state }: SessionContext): Iterable<SessionCall> {
  for (const call of [...state.calls.values()])
    if (call.phase === 'stale' && state.calls.has(call.number)) yield call
}

/** [RP18] A member may have been down when its group ended. */
export function onHasGroupEnded({ state, out }: SessionContext, { group, since }: HasGroupEnded): void {
  if (state.map.epoch < since || group in state.map.groups) return
  out.send(replicaAddress(state.node, group), { type: 'replica.ends' } satisfies GroupEnds)
}

function replan(context: SessionContext, call: SessionCall) {
  switch (call.work.kind) {
    case 'submit':
      return replanSubmit(context, call, call.work)
    case 'read':
      return replanRead(context, call)
    case 'scan':
      return replanScan(context, call)
    case 'lookup':
      return replanLookup(context, call)
    case 'map':
      return
  }
}

/** The id stays the same: whichever group coordinates now, it is the same transaction. */
function replanSubmit(context: SessionContext, call: SessionCall, work: SubmitWork) {
  const shares = sharesOf(context.state.map, work.operations)
  if ('misplaced' in shares) {
    const { misplaced: operation, detail } = shares
    return finishSubmit(context, call, work, { status: 'refused', reason: 'invalid', operation, detail })
  }
  const group = shares[0]?.group
  if (group === undefined) return
  work.shares = shares
  work.epoch = context.state.map.epoch
  call.group = group
  sendTo(context, call, firstTarget(context.state, group))
}
