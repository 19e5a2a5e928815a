/** The log actor: holds all durable state of a member, and acts as a backup (VR Revisited §4.1), also on the primary. */

import {
  type ActorType,
  assert,
  type NodeId,
  type Now,
  nodeOf,
  type Outbox,
  unreachable,
} from '@synod/runtime/protocol'
import { abstain, abstainsFrom } from '../replicated/abstention.ts'
import type { LogConfig } from '../replicated/log.ts'
import { recordFlushed } from '../replicated/log-backpressure.ts'
import { isEvicted } from '../replicated/log-eviction.ts'
import { eraseLog } from '../replicated/log-lifecycle.ts'
import { advanceBase, advanceCommit, chunkOf, compact, deliver, type LogState, loadLog } from './log-state.ts'
import { initialView, logType, primaryOf, termOf, toPrimary, toReplica } from './member.ts'
import type { LogMessage, Of, Position } from './messages.ts'
import {
  acknowledge,
  advance,
  onGetState,
  onNewState,
  onRecovery,
  onSummary,
  requestRecovery,
  requestState,
  retryTransfer,
} from './transfer.ts'
import {
  alignViews,
  enterView,
  extendTimeout,
  nominate,
  onPrimaryStarted,
  onStartViewChange,
  reportFollowing,
  resetTimeout,
  resign,
  sendDoViewChange,
  suspect,
} from './view-change.ts'

export const vrLog: ActorType<LogState, LogMessage, LogConfig> = {
  type: logType,
  observesPeers: true,
  mailboxLimit: 50_000,

  start(start, rows, out) {
    const state = loadLog(start, rows, out)
    const { member } = state
    if (state.hasEnded) return state
    toReplica(member, { type: 'log.started' }, out)
    reportFollowing(state, out)
    resetTimeout(state)
    out.setTimer('tick', member.tuning.heartbeatMs)
    if (!state.votes) {
      out.note('acceptor has lost its memory', { group: member.config.group })
      requestRecovery(state, out)
    }
    return state
  },

  receive(state, event, out) {
    if (state.hasEnded || abstainsFrom(state, event, state.member.node)) return undefined
    switch (event.kind) {
      case 'message':
        return onMessage(state, nodeOf(event.from), event.message, event.now, out)
      case 'timer':
        if (event.name === 'tick') return onTick(state, out)
        state.isDeliveryScheduled = false
        return deliver(state, out)
      case 'peer':
        if (event.reachable || event.node !== state.leader) return undefined
        if (event.now.monotonicMs - state.heardMs < 3 * state.member.tuning.heartbeatMs)
          state.cause = { why: 'link closed' }
        return suspect(state, out)
      case 'request':
        return out.reply(event.request, { error: `${logType} does not accept requests` })
      default:
        return unreachable(event)
    }
  },

  urgent: message => message.type === 'commit',

  // [VR30] These messages promise nothing about the rows of this member, so they do not wait for its disk.
  bypassesGate: ({ type, op, hasLed }: { type: string; op?: number; hasLed?: true }) =>
    type === 'log.decided' || (type === 'follow' && hasLed === true) || (type === 'commitOk' && op === 0),

  readsRows(state, event) {
    if (!isEvicted(state)) return false
    if (event.kind !== 'message')
      return event.kind === 'timer' && event.name === 'tick' && state.isTrimming === true
    const { message } = event
    return message.type === 'flushed' || ('from' in message && isEvicted(state, message.from))
  },

  check({ base, commit, matched, op, entries, eviction, view, lastNormal }) {
    assert(base <= commit && commit <= matched && matched <= op, 'VR6: committed entries are in the log')
    assert(entries.size === op - Math.max(base, eviction.slot), 'VR2: the log has no gaps')
    assert(lastNormal <= view, 'VR3: the view never decreases')
  },

  describe({ view, lastNormal, base, commit, op, bytes, leader, votes, lives, transfer }) {
    const status = !votes ? 'recovering' : lastNormal === view ? 'normal' : 'view-change'
    return {
      status,
      view,
      lastNormal,
      base,
      commit,
      op,
      logBytes: bytes,
      lives,
      primary: leader ?? null,
      copyingFrom: transfer?.node ?? null,
    }
  },
}

function onMessage(state: LogState, from: NodeId, message: LogMessage, now: Now, out: Outbox): void {
  switch (message.type) {
    case 'prepareOp':
      onPrepare(state, from, message, now, out)
      return
    case 'startView':
    case 'commit':
    case 'confirm':
      onHeartbeat(state, from, message, now, out)
      return
    case 'chosen':
      if (message.view === state.view) state.announced = Math.max(state.announced, message.commit)
      advanceCommit(state, out)
      return
    case 'startViewChange':
      onStartViewChange(state, from, message.view, out)
      return
    case 'doViewChange':
      if (alignViews(state, from, message.view, out)) onSummary(state, from, message, now, out)
      return
    case 'getState':
      onGetState(state, from, message.from, out)
      return
    case 'newState':
      onNewState(state, from, message, now, out)
      return
    case 'recovery':
      onRecovery(state, from, message, out)
      return
    case 'recoveryResponse':
      if (!state.votes && message.nonce === state.nonce) onSummary(state, from, message, now, out)
      return
    case 'primaryStarted':
      onPrimaryStarted(state, out)
      return
    case 'resign':
      if (message.view === state.view) resign(state, out)
      return
    case 'takeOver':
      onTakeOver(state, message, out)
      return
    case 'replay':
      onReplay(state, message, now, out)
      return
    case 'abstain':
      abstain(state, message.durationMs, out)
      return
    case 'flushed':
      state.flushed = message.slot
      recordFlushed(state, message.slot, message.retention)
      if (message.retention !== undefined)
        toReplica(state.member, { type: 'log.compacted', base: state.base }, out)
      // Otherwise the replica would be ahead after a restart, and the log would lose its tail.
      out.save('commit', state.commit)
      compact(state, out)
      return
    case 'readLog':
      onReadLog(state, message, out)
      return
    case 'begin':
      return
    case 'end':
      end(state, out)
      return
    default:
      unreachable(message)
  }
}

/** Handles what all messages of a primary have in common. Returns whether this member may respond. */
function followPrimary(
  state: LogState,
  from: NodeId,
  { view, commit }: Position,
  now: Now,
  out: Outbox,
): boolean {
  if (view > state.view) enterView(state, view, out)
  if (view < state.view) return alignViews(state, from, view, out)
  if (state.leader !== from) {
    if (from === state.member.node) {
      // [VR13] This member has resigned or restarted, and its primary actor may have missed the report.
      reportFollowing(state, out)
      return false
    }
    state.leader = from
    reportFollowing(state, out)
  }
  if (from === state.member.node) state.hasLed = true
  state.previousLeader = from
  state.heardMs = now.monotonicMs
  state.failedViews = 0
  state.cause = undefined
  resetTimeout(state)
  if (!state.votes) return false
  state.announced = Math.max(state.announced, commit)
  advanceCommit(state, out)
  return true
}

/** The primary's log reaches `op`. In normal status, missing entries may only be late, so a tick requests them. */
function catchUp(state: LogState, node: NodeId, op: number, now: Now, out: Outbox): void {
  const { view } = state
  const isNewView = state.lastNormal < view && state.transfer === undefined
  if (isNewView || op > state.matched) state.transfer ??= { node, view, lastNormal: view, op, idleTicks: 0 }
  advance(state, now, out)
  if (isNewView) requestState(state, out)
}

function onPrepare(state: LogState, from: NodeId, message: Of<'prepareOp'>, now: Now, out: Outbox): void {
  if (!followPrimary(state, from, message, now, out)) return
  const { view, op, value } = message
  if (from === state.member.node && op > state.op + 1) {
    // [VR13] The mailbox overflowed. Backups could not fetch the lost entry from this log.
    resign(state, out)
    return
  }
  state.early.set(op, { view, value })
  catchUp(state, from, op - 1, now, out)
  if (state.matched >= op) acknowledge(state, out)
}

function onHeartbeat(
  state: LogState,
  from: NodeId,
  message: Of<'startView' | 'commit' | 'confirm'>,
  now: Now,
  out: Outbox,
): void {
  if (!followPrimary(state, from, message, now, out)) return
  catchUp(state, from, message.op, now, out)
  const { member, view, lives } = state
  const delays = out.delays?.recent
  const response = {
    type: 'commitOk',
    view,
    op: 0,
    round: message.round,
    life: member.life,
    lives,
    ...(delays && { delays }),
  } as const
  const op = state.lastNormal === view && message.type !== 'confirm' ? state.op : 0
  // [VR30, VR32] A response that acknowledges no entry does not wait for the disk.
  if (op === 0 || op > message.commit) toPrimary(member, from, response, out)
  if (op > 0) toPrimary(member, from, { ...response, op }, out)
}

function onTakeOver(state: LogState, { view, isRequested }: Of<'takeOver'>, out: Outbox): void {
  if (!state.votes || view !== state.view) return
  state.cause = { why: isRequested ? 'asked to hand over' : 'handed over' }
  nominate(state, state.member.node, out)
}

function onTick(state: LogState, out: Outbox): void {
  const { member, transfer, view } = state
  state.ticks++
  out.setTimer('tick', member.tuning.heartbeatMs)
  compact(state, out)
  if (transfer !== undefined) retryTransfer(state, transfer, out)
  else if (!state.votes) requestRecovery(state, out)
  else if (state.lastNormal < view && view > initialView(member)) {
    sendDoViewChange(state, state.summaries === undefined ? [primaryOf(member, view)] : member.others, out)
  }
  if (state.ticks >= state.timeoutTick) extendTimeout(state, out)
  if (state.ticks >= state.timeoutTick) suspect(state, out)
}

function onReplay(state: LogState, { from, flushed }: Of<'replay'>, now: Now, out: Outbox): void {
  if (from <= state.base) {
    state.delivered = undefined
    toReplica(state.member, { type: 'log.needSnapshot', node: state.leader, slot: state.base }, out)
    return
  }
  const isAhead = flushed > state.commit
  // The replica has installed a snapshot.
  if (isAhead) advanceBase(state, flushed, out)
  state.delivered = Math.min(from - 1, state.commit)
  deliver(state, out)
  if (!isAhead) return
  advance(state, now, out)
  requestState(state, out)
}

function onReadLog(state: LogState, { from, to, request }: Of<'readLog'>, out: Outbox): void {
  const { member, base, commit } = state
  const first = Math.max(from, base + 1)
  const slots = chunkOf(state, first, to, out).map(({ view, value }, index) => ({
    slot: first + index,
    term: termOf(member, view),
    value,
  }))
  toReplica(member, { type: 'log.read', request, base, chosen: commit, slots }, out)
}

function end(state: LogState, out: Outbox): void {
  state.hasEnded = true
  state.entries.clear()
  state.early.clear()
  state.base = state.commit = state.matched = state.op
  state.bytes = 0
  eraseLog(state.member.after, out)
}
