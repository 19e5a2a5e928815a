/**
 * Selecting a log and copying it in chunks. One mechanism serves a new primary (VR Revisited §4.2), a recovering member
 * (§4.3) and a backup that is behind (§5.2).
 */
import { linkTimeoutMs, type NodeId, type Now, type Outbox } from '@synod/runtime/protocol'
import { type Incarnations, mergeIncarnations } from '../replicated/incarnations.ts'
import { pausesFetching, recordFetched } from '../replicated/log-backpressure.ts'
import {
  advanceCommit,
  chunkOf,
  type LogState,
  saveView,
  storeNext,
  summaryOf,
  type Transfer,
  truncate,
} from './log-state.ts'
import { dropStaleVotes, primaryOf, toLog, toPrimary, toReplica } from './member.ts'
import type { LogSummary, Of } from './messages.ts'
import { causeOf, enterView, nominate, reportFollowing, resetTimeout, resign } from './view-change.ts'

/** A recovering member selects another source after this many ticks without a usable response. */
const maxIdleTicks = 20

function learnLives(state: LogState, reported: Incarnations, out: Outbox): void {
  const lives = mergeIncarnations(state.lives, reported)
  if (lives !== state.lives) out.save('lives', lives)
  state.lives = lives
}

export function requestRecovery(state: LogState, out: Outbox): void {
  const { member, nonce } = state
  state.summaries ??= new Map()
  for (const node of member.others) toLog(member, node, { type: 'recovery', nonce, life: member.life }, out)
}

/** [VR9] The sender's new life is durable before the response leaves. */
export function onRecovery(
  state: LogState,
  from: NodeId,
  { nonce, life }: Of<'recovery'>,
  out: Outbox,
): void {
  if (!state.votes) return
  learnLives(state, { [from]: life }, out)
  toLog(state.member, from, { type: 'recoveryResponse', nonce, ...summaryOf(state) }, out)
}

/** [VR5, VR8] Counts a `doViewChange` or a `recoveryResponse`. With enough of them, copies the most recent log. */
export function onSummary(state: LogState, from: NodeId, summary: LogSummary, now: Now, out: Outbox): void {
  const { summaries, member, votes } = state
  if (summaries === undefined) return
  learnLives(state, summary.lives, out)
  if (votes) summaries.set(member.node, summaryOf(state))
  if (from !== member.node) summaries.set(from, summary)
  dropStaleVotes(summaries, state.lives)
  if (summaries.size < (votes ? member.quorum : member.config.members.length - member.quorum + 1)) return
  state.summaries = undefined
  const [node, best] = [...summaries].reduce((one, other) => (isMoreRecent(other[1], one[1]) ? other : one))
  if (votes && state.commit < Math.max(best.base, best.commit - member.tuning.candidateLagSlots)) {
    // [VR12] The group does not wait for a long transfer.
    nominate(state, node, out)
    return
  }
  const view = Math.max(...Array.from(summaries.values(), one => one.view))
  if (view > state.view) enterView(state, view, out)
  state.matched = node === member.node ? state.op : state.commit
  state.transfer = { node, view: best.view, lastNormal: best.lastNormal, op: best.op, idleTicks: 0 }
  advance(state, now, out)
  requestState(state, out)
}

function isMoreRecent(one: LogSummary, other: LogSummary): boolean {
  return one.lastNormal === other.lastNormal ? one.op > other.op : one.lastNormal > other.lastNormal
}

export function requestState({ member, transfer, matched }: LogState, out: Outbox): void {
  if (transfer === undefined) return
  transfer.isPending = true
  toLog(member, transfer.node, { type: 'getState', from: matched + 1 }, out)
}

export function retryTransfer(state: LogState, transfer: Transfer, out: Outbox): void {
  if (pausesFetching(state, state.member.tuning.heartbeatMs)) return
  const waitedMs = transfer.idleTicks++ * state.member.tuning.heartbeatMs
  // [VR20] The response may still be on its way over a slow link.
  if (transfer.isPending && waitedMs < linkTimeoutMs(out, transfer.node)) return
  if (!state.votes && transfer.idleTicks > maxIdleTicks) state.transfer = undefined
  else if (transfer.idleTicks % 2 === 0) requestState(state, out)
}

export function onGetState(state: LogState, node: NodeId, from: number, out: Outbox): void {
  if (!state.votes) return
  if (node === state.member.node) {
    // [VR13] A heartbeat can overtake an entry in the mailbox, but this request cannot.
    if (state.transfer?.node === node && from > state.op) {
      state.transfer = undefined
      resign(state, out)
    }
    return
  }
  const entries = chunkOf(state, from, state.op, out)
  if (from + entries.length > state.op) state.leases.delete(node)
  else state.leases.set(node, { from, tick: state.ticks })
  const dedupKey = `${state.view} ${state.lastNormal} ${from}`
  toLog(state.member, node, { type: 'newState', from, entries, ...summaryOf(state) }, out, dedupKey)
}

export function onNewState(
  state: LogState,
  node: NodeId,
  message: Of<'newState'>,
  now: Now,
  out: Outbox,
): void {
  const { transfer, matched } = state
  if (transfer?.node !== node || transfer.view !== message.view || transfer.lastNormal !== message.lastNormal)
    return
  if (message.base > matched) {
    transfer.isPending = false
    transfer.idleTicks = 0
    toReplica(state.member, { type: 'log.needSnapshot', node, slot: message.base }, out)
    return
  }
  for (const [index, entry] of message.entries.entries()) {
    const op = message.from + index
    if (op !== state.matched + 1) continue
    storeNext(state, entry, out)
    if (op === state.commit + 1 && op <= message.commit) state.commit = op
  }
  if (state.matched === matched) return
  if (state.commit === state.matched) recordFetched(state, state.commit, message.entries)
  state.progressTick = state.ticks
  transfer.isPending = false
  transfer.idleTicks = 0
  advance(state, now, out)
  acknowledge(state, out)
  if (state.leader === node && state.matched < message.op) state.transfer ??= { ...transfer, op: message.op }
  if (!pausesFetching(state)) requestState(state, out)
}

/** Stores the entries that no longer follow a gap, completes the transfer if possible, and commits. */
export function advance(state: LogState, now: Now, out: Outbox): void {
  const { early, transfer } = state
  for (let next = early.get(state.matched + 1); next !== undefined; next = early.get(state.matched + 1)) {
    storeNext(state, next, out)
  }
  for (const op of early.keys()) if (op <= Math.max(state.matched, state.announced)) early.delete(op)
  if (transfer !== undefined && state.matched >= transfer.op) complete(state, transfer, now, out)
  advanceCommit(state, out)
}

function complete(state: LogState, transfer: Transfer, now: Now, out: Outbox): void {
  const { member, view, votes } = state
  state.transfer = undefined
  if (votes && state.lastNormal === view) return
  truncate(state, out)
  state.lastNormal = votes ? view : transfer.lastNormal
  saveView(state, out)
  resetTimeout(state)
  if (!votes) {
    state.votes = true
    if (state.lastNormal < view) state.matched = state.commit
    out.save('recovered', member.incarnation)
    out.note('acceptor has recovered', { group: member.config.group, slots: state.op - state.base })
    reportFollowing(state, out)
  } else if (primaryOf(member, view) === member.node) {
    const { op, commit } = state
    toPrimary(member, member.node, { type: 'lead', view, op, commit, cause: causeOf(state, now) }, out)
    state.leader = member.node
  }
}

/** [VR2] A member acknowledges entries only once it has the whole initial log of the view. */
export function acknowledge(
  { member, leader, votes, view, lastNormal, op, lives }: LogState,
  out: Outbox,
): void {
  if (!votes || leader === undefined || lastNormal !== view) return
  toPrimary(member, leader, { type: 'prepareOk', view, op, life: member.life, lives }, out)
}
