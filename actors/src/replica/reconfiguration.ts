/**
 * Reconfiguration: a group continues from the next slot with other members and a new log (RP11 to RP16). After Lamport,
 * Malkhi, Zhou, "Reconfiguring a State Machine" (SIGACT News 2010): the next configuration is a command of the current one.
 * Stored and sent fields call a reconfiguration, and its number, `succession`.
 */
import { type Address, address, type NodeId, nodeOf, type Outbox, type Rows } from '@synod/runtime/protocol'
import { type GroupConfig, majority, successionOf, successionOfLog } from '../replicated/group.ts'
import type { HasGroupEnded } from '../replicated/group-lifecycle.ts'
import type { FormerLog } from '../replicated/log.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import { checkpointWhenDue } from './checkpoint.ts'
import { placeIn } from './config.ts'
import { askAgain } from './group-time.ts'
import { stopSide } from './leader-side.ts'
import type { Of } from './messages.ts'
import { onNeedSnapshot } from './snapshots/fetching.ts'
import { discardState } from './snapshots/installing.ts'
import { askForReplay, type ReplicaState, toLead, toLog, toOtherReplica, upstreamRow } from './state.ts'

export interface Reconfiguration {
  readonly after: FormerLog
  /** The nodes that no longer need the former log. Once `isOver`, those that have acknowledged that. */
  readonly done: Set<NodeId>
  /** [RP14] The former log can be erased. */
  isOver: boolean
  /** The last announcement to all nodes, by the monotonic clock. */
  announcedMs: number
}

/** After this many, a replica stops waiting for the rest of the former log, and fetches a snapshot. */
const maxAnnouncements = 20

/** A member with a replaced disk knows only the initial members, and may have no other source for the current ones. */
const reannounceMs = 60_000

/** Stores the configuration if no state does: the replica has left its group (RP15), or the group is new (RP17). */
export const leftRow = 'left'
export interface Left {
  readonly group: GroupConfig
  readonly after: FormerLog
}

/** Stores `otherLogs`. A replica that restarts alone gets no further message from an idle log. */
const otherLogsRow = 'logs'

/** [RP11] The configuration in the state, if it is later than the known one. */
export function latestConfig(
  machine: StateMachine,
  { host }: Pick<ReplicaState, 'host'>,
  known: GroupConfig,
) {
  const stored = machine.groupIn?.(new StoreReader(host.store), known.group)
  return stored !== undefined && successionOf(stored) > successionOf(known) ? stored : known
}

/** Called after each slot. Returns true if the group continues with a new log. */
export function reconfigureWhenDue(state: ReplicaState, machine: StateMachine, out: Outbox): boolean {
  const { place, host, term, leader } = state
  const next = latestConfig(machine, state, place.config)
  if (next === place.config) return false
  // [RR5] A reconfiguration concerns a read replica only once it has been promoted.
  if (
    state.upstream !== undefined &&
    !next.members.includes(place.node) &&
    !next.former?.includes(place.node)
  )
    return false
  const staying = next.members.filter(member => place.config.members.includes(member))
  const heir = staying.find(member => member === leader) ?? staying[0]
  switchConfig(state, machine, next, { slot: host.applied, term, heir }, out)
  checkpointWhenDue(state, machine, out)
  return true
}

function switchConfig(
  state: ReplicaState,
  machine: StateMachine,
  group: GroupConfig,
  after: FormerLog,
  out: Outbox,
): void {
  const { place, clock } = state
  const former = place.config.members.join(' ')
  stopSide(state, machine, out)
  // [RP19] The leader announces the end at once, because no later slot will.
  if (state.lead !== undefined) toLead(state, { type: 'begin', group, after }, out)
  if (place.isMember) for (const log of [place.log, place.lead]) rememberLog(state, log, out)
  if (state.upstream !== undefined) out.erase(upstreamRow)
  state.upstream = undefined
  state.place = placeIn(group, place)
  state.lead = undefined
  state.leader = undefined
  // The new log reports whether this member votes in it.
  state.votes = false
  state.chosen = state.host.applied
  // [RP11] These values came from the former log.
  state.pending = undefined
  state.calls = 0
  for (const known of [clock.others, clock.walls])
    for (const node of known.keys()) if (!group.members.includes(node)) known.delete(node)
  // Only the heir emits the note.
  if (after.slot === 0) out.save(leftRow, { group, after } satisfies Left)
  else if (after.heir === place.node)
    out.note('other members', { group: place.group, members: group.members.join(' '), former })
  startReconfiguration(state, after, out)
  askAgain(state, out)
}

/** A crash may have preceded the start of the new log, or its announcement. */
export function resumeReconfiguration(state: ReplicaState, rows: Rows, out: Outbox): void {
  const { place, flushed, rebuild } = state
  for (const log of (rows.get(otherLogsRow) ?? []) as Address[]) state.otherLogs.add(log)
  if (successionOf(place.config) === 0) return
  const left = rows.get(leftRow) as Left | undefined
  // [RP21] The row may predate the configuration in the state.
  const hasLeft =
    !place.isMember && left !== undefined && successionOf(left.group) === successionOf(place.config)
  startReconfiguration(
    state,
    hasLeft ? left.after : { slot: rebuild?.slot ?? flushed, term: '0', heir: undefined },
    out,
  )
  // [RP18] No member is left to announce the end.
  if (place.members.length === 0 && state.succession !== undefined) state.succession.isOver = true
}

function startReconfiguration(state: ReplicaState, after: FormerLog, out: Outbox): void {
  const { since, succession } = state.place.config
  // [RP17] There is no former log to wait for.
  const isOver = since !== undefined && succession === 1
  state.succession = { after, done: new Set(), isOver, announcedMs: state.clock.now.monotonicMs }
  beginLog(state, out)
  announceConfig(state, out)
}

/** [RP12, RP13] The log's leader actor starts only once the state has arrived. */
function beginLog(state: ReplicaState, out: Outbox): void {
  const { place, succession, host } = state
  if (succession === undefined) return
  const { after } = succession
  const begin = { type: 'begin', group: place.config, after } as const
  toLog(state, begin, out)
  // [RP26] A log replays only what a leader has declared chosen, and a sole member has no other leader.
  const rebuildsAlone = state.rebuild !== undefined && place.others.length === 0
  if (host.applied < after.slot && !rebuildsAlone) return
  toLead(state, begin, out)
  askForReplay(state, out)
  toLead(state, { type: 'replicaStarted' }, out)
}

/** After a snapshot, whose state may contain an even later configuration. */
export function onInstalled(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  if (reconfigureWhenDue(state, machine, out)) return
  beginLog(state, out)
  announceConfig(state, out)
}

/** [RP14] `before`: the slot of the previous checkpoint. */
export function onCheckpointed(
  state: ReplicaState,
  machine: StateMachine,
  before: number,
  out: Outbox,
): void {
  const slot = state.succession?.after.slot
  if (slot === undefined || before >= slot || state.flushed < slot) return
  announceConfig(state, out)
  endWhenDone(state, machine, out)
}

/** [RP16] Repeats until each node has acknowledged. Only a replica that has the state announces. */
export function announceConfig(state: ReplicaState, out: Outbox): void {
  const { succession, place, host } = state
  if (succession === undefined || host.applied < succession.after.slot || host.applied === 0) return
  const { config, node: own, tuning } = place
  for (const node of [...config.members, ...(config.former ?? [])]) {
    if (node !== own && !succession.done.has(node)) announceTo(state, succession, node, out)
  }
  if (!succession.isOver) out.setTimer('succession', tuning.retryMs)
}

/** Called periodically. */
export function reannounceConfig(state: ReplicaState, out: Outbox): void {
  const { succession, clock } = state
  if (succession?.isOver !== true) return
  if (clock.now.monotonicMs >= succession.announcedMs + reannounceMs) {
    succession.announcedMs = clock.now.monotonicMs
    succession.done.clear()
  }
  announceConfig(state, out)
}

/** [RP16] Its disk may have been replaced. */
export function onPeerReconnected(state: ReplicaState, node: NodeId, out: Outbox): void {
  if (state.succession?.done.delete(node)) announceConfig(state, out)
}

function announceTo(
  state: ReplicaState,
  { after, isOver }: Reconfiguration,
  node: NodeId,
  out: Outbox,
): void {
  const isOnDisk = state.flushed >= after.slot
  toOtherReplica(
    state,
    node,
    { type: 'replica.succeeds', group: state.place.config, after, isOnDisk, isOver },
    out,
  )
}

/** [RP17] A dynamic group starts with a reconfiguration after slot 0. */
export function onBegins(state: ReplicaState, machine: StateMachine, group: GroupConfig, out: Outbox): void {
  if (successionOf(state.place.config) > 0) return
  switchConfig(state, machine, group, { slot: 0, term: '0', heir: group.preferred }, out)
}

/** [RP18] Called periodically. */
export function pollGroupEnded({ place }: ReplicaState, out: Outbox): void {
  const { group, since } = place.config
  if (since === undefined) return
  out.send(address(place.node, 'session', 'main'), {
    type: 'hasGroupEnded',
    group,
    since,
  } satisfies HasGroupEnded)
}

/** [RP18] The final configuration, which has no members. */
export function onEnds(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { group, protocol, preferred, since } = state.place.config
  if (since === undefined) return
  if (state.lead !== undefined) out.note('lost the lead', { group, why: 'the group has ended' })
  const empty = { group, protocol, preferred, members: [], succession: Number.MAX_SAFE_INTEGER }
  switchConfig(state, machine, empty, { slot: 0, term: '0', heir: undefined }, out)
  end(state, machine, out)
}

export function onConfigAnnounced(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  { group, after, isOnDisk, isOver }: Of<'replica.succeeds'>,
  out: Outbox,
): void {
  const sender = nodeOf(from)
  const announced = successionOf(group)
  const before = successionOf(state.place.config)
  if (announced > before) {
    const next = placeIn(group, state.place)
    // [RP13] Its vote counts before the state has arrived.
    if (next.isMember) out.send(next.log, { type: 'begin', group, after })
    // A member of the former log gets the remaining slots, usually one, from that log while its peers retain it.
    state.calls++
    const isNear = announced === before + 1 && state.calls < maxAnnouncements
    // [RP22] A member gives up its log for a snapshot only if that state is on a disk; a crash could otherwise lose
    // it.
    const mayWait = state.place.isMember && (isNear || !isOnDisk)
    // [RR5] A promoted read replica pulls the rest, which saves a snapshot.
    const isPulling = state.upstream !== undefined && next.isMember && state.calls < maxAnnouncements
    // [RP24] The missing slots may already be waiting here.
    if (!isPulling && state.pending === undefined && (isOver || !mayWait))
      switchConfig(state, machine, group, after, out)
  }
  const { succession, place, incoming } = state
  // The snapshot's source may have none, and may be the only peer that this replica knows.
  incoming?.asked.add(sender)
  const known = successionOf(place.config)
  if (announced < known && succession !== undefined) announceTo(state, succession, sender, out)
  if (announced !== known) return
  // A transfer that was already running may have brought an older state, and the new log has no leader to notice that.
  const slot = succession?.after.slot ?? 0
  const isWaiting = incoming !== undefined || state.rebuild !== undefined
  if (place.isMember && (known > before || (state.host.applied < slot && !isWaiting)))
    onNeedSnapshot(state, machine, { type: 'log.needSnapshot', node: sender, slot }, out)
  if (isOver) end(state, machine, out)
  const progress = { isDone: isDone(state), isOver: state.succession?.isOver === true }
  toOtherReplica(state, sender, { type: 'replica.succeeded', succession: known, ...progress }, out)
}

/** [RP14] Whether this replica no longer needs the former log. */
function isDone({ place, succession, flushed, host }: ReplicaState): boolean {
  if (!place.isMember) return host.applied === 0
  return succession === undefined || flushed >= succession.after.slot
}

export function onConfigAcknowledged(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  message: Of<'replica.succeeded'>,
  out: Outbox,
): void {
  const { succession, place } = state
  if (succession === undefined || message.succession !== successionOf(place.config)) return
  if (!message.isDone || (succession.isOver && !message.isOver)) return
  succession.done.add(nodeOf(from))
  endWhenDone(state, machine, out)
}

/** [RP14] The former log stays until a majority of the new members, and this one, have the state on disk. */
export function endWhenDone(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { succession, place } = state
  if (succession === undefined || succession.isOver) return
  const has = (node: NodeId) => (node === place.node ? isDone(state) : succession.done.has(node))
  const done = place.members.filter(({ node }) => has(node)).length
  if (done >= majority(place.members.length)) end(state, machine, out)
}

/** [RP14, RP15] A majority has the state on disk. */
function end(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { succession, place } = state
  if (succession === undefined || succession.isOver || (place.isMember && !isDone(state))) return
  succession.isOver = true
  succession.done.clear()
  out.cancelTimer('succession')
  for (const log of state.otherLogs) endIfFormer(state, log, out)
  if (!place.isMember) leave(state, machine, { group: place.config, after: succession.after }, out)
  announceConfig(state, out)
}

function rememberLog({ otherLogs }: ReplicaState, log: Address, out: Outbox): void {
  if (!otherLogs.has(log)) out.save(otherLogsRow, [...otherLogs.add(log)])
}

function endIfFormer(state: ReplicaState, log: Address, out: Outbox): void {
  if (successionOfLog(log) >= successionOf(state.place.config)) return
  state.otherLogs.delete(log)
  if (state.otherLogs.size === 0) out.erase(otherLogsRow)
  else out.save(otherLogsRow, [...state.otherLogs])
  out.send(log, { type: 'end' })
}

/** The sender is a former log, or a later one that started before the state reached its configuration. */
export function onOtherLog(state: ReplicaState, log: Address, out: Outbox): void {
  rememberLog(state, log, out)
  if (state.succession?.isOver) endIfFormer(state, log, out)
}

/** [RP15] Erases the state, and stores one row that records the departure. */
function leave(state: ReplicaState, machine: StateMachine, left: Left, out: Outbox): void {
  out.save(leftRow, left)
  discardState(state, machine, out)
}
