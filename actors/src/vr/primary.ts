/**
 * The primary actor: assigns op-numbers and counts acknowledgements (VR Revisited §4.1). It writes no rows, so its
 * messages wait for no commit, and all members write to their disks concurrently.
 */

import {
  type ActorType,
  ChurnMap,
  type DelayCause,
  type Delays,
  linkTimeoutMs,
  type NodeId,
  type Now,
  nodeOf,
  type Outbox,
  unreachable,
} from '@synod/runtime/protocol'
import { type Abstention, abstain, abstainsFrom } from '../replicated/abstention.ts'
import { nextValue } from '../replicated/batching.ts'
import { type Incarnations, mergeIncarnations } from '../replicated/incarnations.ts'
import type { LogConfig } from '../replicated/log.ts'
import { eraseLog, hasEnded } from '../replicated/log-lifecycle.ts'
import { clusterVersionOf, encodeBatch } from '../replicated/machine-host.ts'
import { isSlowerThanLeader, successorOfSlowLeader } from '../replicated/slow-leader.ts'
import {
  dropStaleVotes,
  type Member,
  memberOf,
  primaryOf,
  primaryType,
  termOf,
  toLog,
  toPrimary,
  toReplica,
} from './member.ts'
import type { Cause, LogMessage, Of, PrimaryMessage } from './messages.ts'

/** A primary resigns after this many ticks without responses from a quorum. */
const maxSilentTicks = 9
/** Proposals wait this many ticks for a leadership transfer. */
const transferTicks = 5

export interface PrimaryState extends Abstention {
  readonly member: Member
  hasEnded: boolean
  /** The last report of the log actor. */
  following: Pick<Of<'follow'>, 'view' | 'leader' | 'votes'>
  leading: Leading | undefined
}

interface Leading {
  readonly member: Member
  readonly view: number
  readonly term: string
  op: number
  commit: number
  /** The leader side starts when this slot is applied. */
  readyAt: number
  /** Uncommitted op-number → its size. */
  readonly inFlight: Map<number, number>
  bytesInFlight: number
  readonly progress: Map<NodeId, Progress>
  lives: Incarnations
  /** The leader side that proposed last, and its pending commands and read tokens. */
  side: number
  waiting: unknown[]
  tokens: number[]
  timeMs: number
  /** Proposals since the last flush. */
  proposals: number
  round: number
  readonly reads: {
    readonly round: number
    readonly side: number
    readonly tokens: number[]
    readonly chosen: number
  }[]
  ticks: number
  commitAtLastTick: number
  /** An operator chose this primary, so leadership does not return to the preferred member. */
  isPinned: boolean
  preferredReadyTicks: number
  /** See `successorOfSlowLeader`. */
  slowTicks: number
  pausedUntilTick: number
}

/** What a member has acknowledged, and when it last responded. */
interface Progress {
  readonly life: number
  readonly op: number
  readonly round: number
  readonly tick: number
  readonly delays: Delays | undefined
}

export const vrPrimary: ActorType<PrimaryState, PrimaryMessage, LogConfig> = {
  type: primaryType,
  mailboxLimit: 50_000,

  start(start, rows, out) {
    const member = memberOf(start)
    const following = { view: 0, votes: !start.amnesiac }
    const state = { member, hasEnded: hasEnded(rows), following, leading: undefined }
    if (state.hasEnded) return state
    toLog(member, member.node, { type: 'primaryStarted' }, out)
    reportRole(state, out)
    return state
  },

  receive(state, event, out) {
    if (state.hasEnded || abstainsFrom(state, event, state.member.node)) return
    if (event.kind === 'message') onMessage(state, nodeOf(event.from), event.message, event.now, out)
    else if (event.kind === 'request')
      out.reply(event.request, { error: `${primaryType} does not accept requests` })
    else if (event.kind === 'timer' && state.leading) onTick(state, state.leading, event.now, out)
  },

  describe({ leading, following }) {
    return {
      role: leading === undefined ? 'backup' : 'primary',
      view: (leading ?? following).view,
      ...(leading && { op: leading.op, commit: leading.commit, waiting: leading.waiting.length }),
    }
  },
}

function onMessage(state: PrimaryState, from: NodeId, message: PrimaryMessage, now: Now, out: Outbox): void {
  const { member, leading } = state
  switch (message.type) {
    case 'propose':
      if (leading?.term === message.term) onPropose(leading, message, out)
      return
    case 'flush':
      if (leading) onFlush(leading, message.seen, now, out)
      return
    case 'prepareOk':
    case 'commitOk':
      if (leading?.view === message.view) onAcknowledged(leading, from, message, now, out)
      return
    case 'lead':
      // [VR30] The report of a later view may have overtaken it.
      if (message.view >= state.following.view) startView(state, message, now, out)
      return
    case 'follow':
      onFollow(state, message, out)
      return
    case 'handOver':
      if (message.abstainMs !== undefined) {
        abstain(state, message.abstainMs, out)
        toLog(state.member, state.member.node, { type: 'abstain', durationMs: message.abstainMs }, out)
      } else if (leading) handOver(leading, message.to, true, out)
      return
    case 'takeOver':
      // It passes through this actor, which runs only on members that have the group's state (RP13).
      toLog(member, member.node, message, out)
      return
    case 'replicaStarted':
      // The next leader side must see everything that the previous one proposed.
      if (leading) state.leading = { ...leading, waiting: [], tokens: [], readyAt: leading.op }
      reportRole(state, out)
      return
    case 'begin':
      // [RP19] No later entry will announce that the last one is committed.
      if (leading) startRound(leading, 'commit', out)
      return
    case 'end':
      state.hasEnded = true
      state.leading = undefined
      eraseLog(member.after, out)
      return
    default:
      unreachable(message)
  }
}

function reportRole(
  { member, leading, following: { view, leader, votes } }: PrimaryState,
  out: Outbox,
): void {
  if (leading) toReplica(member, { type: 'log.lead', term: leading.term, slot: leading.readyAt }, out)
  else
    toReplica(
      member,
      { type: 'log.follow', term: termOf(member, view), votes, ...(leader && { leader }) },
      out,
    )
}

function startView(
  state: PrimaryState,
  { view, op, commit, cause }: Of<'lead'>,
  now: Now,
  out: Outbox,
): void {
  const { member } = state
  const leading: Leading = {
    ...{ member, view, term: termOf(member, view), op, commit, readyAt: op + 1 },
    ...{ inFlight: new ChurnMap(), bytesInFlight: 0, progress: new Map(), lives: {} },
    ...{ side: 0, waiting: [], tokens: [], timeMs: 0, proposals: 0, round: 0, reads: [] },
    ...{ ticks: 0, commitAtLastTick: commit, preferredReadyTicks: 0, slowTicks: 0, pausedUntilTick: 0 },
    isPinned: cause.why === 'asked to hand over',
  }
  state.leading = leading
  out.note('leads', { group: member.config.group, ballot: leading.term, chosen: commit, ...cause })
  reportRole(state, out)
  startRound(leading, 'startView', out)
  prepare(
    leading,
    encodeBatch({ timeMs: 0, wallMs: now.wallMs, commands: [], rules: clusterVersionOf(out) }),
    out,
  )
  out.setTimer('tick', member.tuning.heartbeatMs)
}

function onFollow(state: PrimaryState, message: Of<'follow'>, out: Outbox): void {
  const { member, leading } = state
  const { view } = message
  state.following = message
  if (leading === undefined) reportRole(state, out)
  else if (leading.view === view) stepDown(state, { why: 'its log was interrupted' }, out)
  else stepDown(state, { why: 'preempted', by: primaryOf(member, view), ballot: termOf(member, view) }, out)
}

function stepDown(state: PrimaryState, cause: Cause, out: Outbox): void {
  state.leading = undefined
  out.note('lost the lead', { group: state.member.config.group, ...cause })
  reportRole(state, out)
}

function broadcast({ member }: Leading, message: LogMessage, out: Outbox): void {
  for (const { log } of member.actors.values()) out.send(log, message)
}

function onPropose(
  leading: Leading,
  { side, commands, tokens, timeMs, announce }: Of<'propose'>,
  out: Outbox,
): void {
  if (side !== leading.side) leading.tokens = []
  leading.side = side
  leading.timeMs = timeMs
  for (const command of commands) leading.waiting.push(command)
  for (const token of tokens) leading.tokens.push(token)
  if (announce) startRound(leading, 'commit', out)
  if (++leading.proposals === 1) requestFlush(leading, out)
}

function requestFlush({ member, proposals }: Leading, out: Outbox): void {
  toPrimary(member, member.node, { type: 'flush', seen: proposals }, out)
}

/** The message circulates until no more proposals arrive, so that those of one turn share an entry. */
function onFlush(leading: Leading, seen: number, now: Now, out: Outbox): void {
  if (seen < leading.proposals && leading.waiting.length < leading.member.tuning.batchCommands) {
    requestFlush(leading, out)
    return
  }
  leading.proposals = 0
  if (leading.tokens.length > 0) startRound(leading, 'confirm', out)
  fillWindow(leading, now, out)
}

/** [VR10] Any round confirms the read tokens that were requested before it. */
function startRound(leading: Leading, type: 'startView' | 'commit' | 'confirm', out: Outbox): void {
  const { view, op, commit, side, tokens } = leading
  const round = ++leading.round
  if (tokens.length > 0) leading.reads.push({ round, side, tokens, chosen: commit })
  leading.tokens = []
  broadcast(leading, { type, view, op, commit, round }, out)
}

/** [VR7] Proposals wait while the window of uncommitted entries is full. */
function fillWindow(leading: Leading, now: Now, out: Outbox): void {
  const { member, side } = leading
  const { tuning } = member
  if (leading.proposals > 0 || leading.ticks < leading.pausedUntilTick) return
  while (leading.op - leading.commit < tuning.window && leading.bytesInFlight < tuning.windowBytes) {
    const value = nextValue(
      leading,
      { wallMs: now.wallMs, rules: clusterVersionOf(out) },
      tuning,
      (command, why) => toReplica(member, { type: 'log.refused', side, command, why }, out),
    )
    if (value === undefined) return
    prepare(leading, value, out)
  }
}

function prepare(leading: Leading, value: Uint8Array, out: Outbox): void {
  const { view, commit } = leading
  const op = ++leading.op
  leading.inFlight.set(op, value.length)
  leading.bytesInFlight += value.length
  broadcast(leading, { type: 'prepareOp', view, op, commit, value }, out)
}

function onAcknowledged(
  leading: Leading,
  from: NodeId,
  message: Of<'prepareOk' | 'commitOk'>,
  now: Now,
  out: Outbox,
): void {
  const { member, progress, view, reads } = leading
  const known = progress.get(from)
  const before = known?.life === message.life ? known : { op: 0, round: 0 }
  progress.set(from, {
    life: message.life,
    op: Math.max(before.op, Math.min(message.op, leading.op)),
    round: Math.max(before.round, message.type === 'commitOk' ? message.round : 0),
    tick: leading.ticks,
    delays: message.type === 'commitOk' ? message.delays : known?.delays,
  })
  leading.lives = mergeIncarnations(leading.lives, message.lives)
  dropStaleVotes(progress, leading.lives)
  while (reads[0] !== undefined && reads[0].round <= reachedByQuorum(leading, 'round')) {
    const { side, tokens, chosen } = reads[0]
    reads.shift()
    toReplica(member, { type: 'log.confirmed', side, tokens, chosen }, out)
  }
  const commit = reachedByQuorum(leading, 'op')
  if (commit <= leading.commit) return
  while (leading.commit < commit) {
    leading.bytesInFlight -= leading.inFlight.get(++leading.commit) ?? 0
    leading.inFlight.delete(leading.commit)
  }
  toLog(member, member.node, { type: 'chosen', view, commit }, out)
  fillWindow(leading, now, out)
}

function reachedByQuorum({ progress, member }: Leading, field: 'op' | 'round' | 'tick'): number {
  return (
    Array.from(progress.values(), one => one[field]).sort((one, other) => other - one)[member.quorum - 1] ?? 0
  )
}

/** [VR12] A primary without a quorum resigns, and leadership returns to the preferred member. */
function onTick(state: PrimaryState, leading: Leading, now: Now, out: Outbox): void {
  const { member, view } = leading
  const { heartbeatMs, handOverMs } = member.tuning
  const { preferred } = member.config
  if (++leading.ticks - reachedByQuorum(leading, 'tick') > maxSilentTicks && !isQuorumDelayed(leading, out)) {
    stepDown(state, { why: 'no majority', silentMs: maxSilentTicks * heartbeatMs }, out)
    toLog(member, member.node, { type: 'resign', view }, out)
    return
  }
  leaveIfSlow(leading, out)
  const mayReturn =
    preferred !== member.node &&
    !leading.isPinned &&
    isCaughtUp(leading, preferred) &&
    !isSlowerThanLeader(leading.progress.get(preferred)?.delays, out)
  leading.preferredReadyTicks = mayReturn ? leading.preferredReadyTicks + 1 : 0
  if (mayReturn && leading.preferredReadyTicks * heartbeatMs >= handOverMs)
    handOver(leading, preferred, false, out)
  leading.commitAtLastTick = leading.commit
  leading.proposals = 0
  fillWindow(leading, now, out)
  startRound(leading, 'commit', out)
  out.setTimer('tick', heartbeatMs)
}

/** [VR31] Hands leadership to an up-to-date member whose disk or event loop is much faster. */
function leaveIfSlow(leading: Leading, out: Outbox): void {
  const { others, config, tuning } = leading.member
  const candidates = others
    .filter(node => isCaughtUp(leading, node))
    .map(node => ({ node, delays: leading.progress.get(node)?.delays }))
  const successor = successorOfSlowLeader(leading, candidates, config.preferred, tuning, out)
  if (successor !== undefined) handOver(leading, successor.node, false, out, successor.cause)
}

/** [VR20] Whether busy links explain the silence of enough members. */
function isQuorumDelayed({ member, progress, ticks }: Leading, out: Outbox): boolean {
  const alive = member.config.members.filter(node => {
    const silentTicks = ticks - (progress.get(node)?.tick ?? 0)
    return silentTicks <= maxSilentTicks || silentTicks * member.tuning.heartbeatMs < linkTimeoutMs(out, node)
  })
  return alive.length >= member.quorum
}

function isCaughtUp({ progress, ticks, commitAtLastTick, member }: Leading, node: NodeId): boolean {
  const known = progress.get(node)
  return known !== undefined && ticks - known.tick <= 2 && known.op >= commitAtLastTick - member.tuning.window
}

function handOver(leading: Leading, to: NodeId, isRequested: boolean, out: Outbox, slow?: DelayCause): void {
  const { member, view } = leading
  if (to === member.node) leading.isPinned = true
  if (to === member.node || !isCaughtUp(leading, to)) return
  leading.preferredReadyTicks = 0
  leading.pausedUntilTick = leading.ticks + transferTicks
  out.note('hands over', { group: member.config.group, to, ...(slow && { slow }) })
  toPrimary(member, to, { type: 'takeOver', view, isRequested }, out)
}
