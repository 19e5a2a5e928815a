/**
 * The session actor of a node, `<node>/session/main`, through which clients and services reach the groups. It knows the
 * shard map and the leaders, retries until the deadline, and answers every caller exactly once (SPEC.md).
 */

import {
  type ActorType,
  ChurnMap,
  type Event,
  type NodeId,
  nodeOf,
  unreachable,
} from '@synod/runtime/protocol'
import { cutLastsMs, markIn } from '../replicated/cut-mark.ts'
import type { Endorsed } from '../replicated/endorsement.ts'
import type { HasGroupEnded } from '../replicated/group-lifecycle.ts'
import { unwrapRelayed } from '../replicated/relay-routes.ts'
import { firstRequestNumber } from '../request-numbers.ts'
import type { MapAnswer } from '../sharding/messages.ts'
import type { ToSession } from '../transactions/messages.ts'
import { txKey } from '../transactions/rows.ts'
import { onBulk, onBulkDeadline } from './bulk.ts'
import { type Caller, respond } from './caller.ts'
import {
  keepTicking,
  onEndorsed,
  onLeaderElected,
  onNotLeader,
  onOverloaded,
  onPeer,
  retryCalls,
} from './calls.ts'
import { stopAwaitingEndorsements } from './endorsements.ts'
import { check, describe } from './invariants.ts'
import { onLookedUp, onLookup, onLookupDeadline } from './lookup.ts'
import type { LeaderElected, SessionRequest } from './messages.ts'
import { onHasGroupEnded, onMap, onWrongEpoch } from './new-map.ts'
import { onKeysRead, onRead, onReadDeadline } from './read.ts'
import { noteQuorumLoss, passBySilent, routesOf } from './routes.ts'
import { onKeysScanned, onScan, onScanDeadline } from './scan.ts'
import {
  type Ask,
  defaultLimits,
  type SessionCall,
  type SessionConfig,
  type SessionContext,
  type SessionState,
} from './state.ts'
import { giveUp, onSubmitted, onTransact, onTransactDeadline } from './transact.ts'
import { openSession } from './transaction-ids.ts'

export type SessionMessage = SessionRequest | ToSession | MapAnswer | HasGroupEnded | LeaderElected | Endorsed

export const session: ActorType<SessionState, SessionMessage, SessionConfig> = {
  type: 'session',
  start: (start, _rows, out) => ({
    node: start.node,
    limits: { ...defaultLimits, ...start.config.limits },
    map: start.config.map,
    own: openSession(start, out),
    leaders: new Map(),
    heardAt: new Map(),
    confirmedLeaders: new Map(),
    endorsingLogs: start.config.endorsingLogs ?? {},
    silentLogs: new Map(),
    detours: { self: start.self, over: new Map(), isLinked: new Map() },
    cut: undefined,
    down: new Set(),
    asks: new ChurnMap(),
    calls: new ChurnMap(),
    answerTimes: new Map(),
    submits: new ChurnMap(),
    mapCall: undefined,
    firstTag: firstRequestNumber(out.random()),
    nextNumber: 1,
    ticking: false,
  }),
  receive(state, event, out) {
    const context: SessionContext = { state, nowMs: event.now.monotonicMs, out }
    const others = unwrapRelayed(state.detours, event)
    if (others === undefined) onEvent(context, event)
    else for (const one of others) onEvent(context, one)
    keepTicking(context)
  },
  check,
  describe,
  observesPeers: true,
}

function onEvent(context: SessionContext, event: Event<SessionMessage>) {
  const cut = markIn(event)
  if (cut !== undefined && cut > (context.state.cut?.cut ?? 0)) {
    context.state.cut = { cut, untilMs: context.nowMs + cutLastsMs }
  }
  switch (event.kind) {
    case 'timer':
      return onTick(context)
    case 'peer':
      return onPeer(context, event.node, event.reachable)
    case 'request':
      if (isRequest(event.message))
        onRequest(context, { kind: 'request', request: event.request }, event.message)
      return
    case 'message': {
      const { from, message } = event
      if (!isRequest(message)) return onAnswer(context, nodeOf(from), message)
      return onRequest(context, { kind: 'actor', address: from, tag: message.tag }, message)
    }
    default:
      return unreachable(event)
  }
}

function isRequest(message: SessionMessage): message is SessionRequest {
  const { type } = message
  return (
    type === 'transact' ||
    type === 'read' ||
    type === 'routes' ||
    type === 'scan' ||
    type === 'bulk' ||
    type === 'lookup'
  )
}

function onRequest(context: SessionContext, asker: Caller, request: SessionRequest) {
  if (request.type === 'routes') return respond(asker, routesOf(context.state), context.out)
  if (context.state.asks.size >= context.state.limits.asks) return refuse(context, asker, request)
  switch (request.type) {
    case 'transact':
      return onTransact(context, asker, request)
    case 'read':
      return onRead(context, asker, request)
    case 'scan':
      return onScan(context, asker, request)
    case 'bulk':
      return onBulk(context, asker, request)
    case 'lookup':
      return onLookup(context, asker, request)
    default:
      return unreachable(request)
  }
}

/** [EX10] Requests beyond the limit are refused at once. The refusal is definite. */
function refuse(
  context: SessionContext,
  asker: Caller,
  request: Exclude<SessionRequest, { type: 'routes' }>,
) {
  const status = 'overloaded'
  const detail = `${context.state.limits.asks} requests are already waiting at this node`
  if (request.type === 'transact' || request.type === 'lookup') {
    const id = request.id ?? { session: context.state.own.id, sequence: 0 }
    return respond(asker, { type: 'transacted', id, outcome: { status, detail } }, context.out)
  }
  const types = { read: 'read', scan: 'scanned', bulk: 'bulkDone' } as const
  respond(asker, { type: types[request.type], status, detail }, context.out)
}

function onAnswer(context: SessionContext, from: NodeId, message: Exclude<SessionMessage, SessionRequest>) {
  switch (message.type) {
    case 'submitted':
      // [EX12] The answer to a lookup says nothing about a submit, which may be a different request.
      if (message.send !== undefined) return onSubmitted(context, from, txKey(message.id), message)
      return onCall(context, message, call => onLookedUp(context, call, from, message))
    case 'map':
      return onMap(context, from, message)
    case 'hasGroupEnded':
      return onHasGroupEnded(context, message)
    case 'leaderElected':
      return onLeaderElected(context, message.group, message.leader)
    case 'endorsed':
      return onCall(context, message, call => onEndorsed(context, call, message))
    case 'keysRead':
      return onCall(context, message, call => onKeysRead(context, call, from, message))
    case 'keysScanned':
      return onCall(context, message, call => onKeysScanned(context, call, from, message))
    case 'notLeader':
      return onCall(context, message, call => onNotLeader(context, call, from, message))
    case 'wrongEpoch':
      return onCall(context, message, call => onWrongEpoch(context, call, message))
    case 'overloaded':
      return onCall(context, message, call => {
        if (onOverloaded(context, call, message)) giveUp(context, call)
      })
    default:
      return unreachable(message)
  }
}

/** Finds the call that an answer belongs to: by tag, or as the submit of a transaction. */
function onCall(
  context: SessionContext,
  message: { readonly tag?: number; readonly tx?: string },
  handle: (call: SessionCall) => void,
) {
  const { state } = context
  if (message.tag !== undefined) {
    const call = state.calls.get(message.tag - state.firstTag)
    if (call !== undefined) handle(call)
    return
  }
  if (message.tx === undefined) return
  const submitted = state.calls.get(state.submits.get(message.tx) ?? 0)
  if (submitted !== undefined) handle(submitted)
}

function onTick(context: SessionContext): void {
  const { state, nowMs } = context
  state.ticking = false
  stopAwaitingEndorsements(context)
  passBySilent(state, nowMs)
  noteQuorumLoss(context)
  for (const ask of state.asks.values()) if (ask.deadlineAt <= nowMs) onDeadline(context, ask)
  retryCalls(context)
}

function onDeadline(context: SessionContext, ask: Ask) {
  switch (ask.kind) {
    case 'transact':
      return onTransactDeadline(context, ask)
    case 'lookup':
      return onLookupDeadline(context, ask)
    case 'read':
      return onReadDeadline(context, ask)
    case 'scan':
      return onScanDeadline(context, ask)
    case 'bulk':
      return onBulkDeadline(context, ask)
    default:
      return unreachable(ask)
  }
}
