/**
 * Other members succeed those of a group: it goes on under them from the next slot, with a new log (SPEC.md, RP11 to
 * RP16). After Lamport, Malkhi, Zhou, "Reconfiguring a State Machine" (SIGACT News 2010): the next configuration is a
 * command of the present one.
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

/** The last succession of the group. */
export interface Succession {
  readonly after: FormerLog
  /** Those who need the former log no longer, and then those who know that it is over. */
  readonly done: Set<NodeId>
  /** Nobody needs the former log any more (RP14). */
  isOver: boolean
  /** When everybody was last told, by the monotonic clock. */
  toldMs: number
}

/** After so many calls, a replica gives up the rest of the former log, and takes a snapshot. */
const patience = 20

/** A member whose disk was replaced knows only the first members, and may have no other way to hear of the present ones. */
const tellAgainMs = 60_000

/** Names the members where no state does: a replica has left its group (RP15), or the group has just begun (RP17). */
export const leftRow = 'left'
export interface Left {
  readonly group: GroupConfig
  readonly after: FormerLog
}

/** Holds `otherLogs`. A replica that restarts alone does not hear from an idle log again. */
const otherLogsRow = 'logs'

/** [RP11] The configuration that a state names, if it is later than the known one. */
export function latest(machine: StateMachine, { host }: Pick<ReplicaState, 'host'>, known: GroupConfig) {
  const held = machine.groupIn?.(new StoreReader(host.store), known.group)
  return held !== undefined && successionOf(held) > successionOf(known) ? held : known
}

/** Called after each slot. Returns true if the group goes on with another log from here. */
export function succeedWhenDue(state: ReplicaState, machine: StateMachine, out: Outbox): boolean {
  const { place, host, term, leader } = state
  const next = latest(machine, state, place.config)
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
  goOn(state, machine, next, { slot: host.applied, term, heir }, out)
  checkpointWhenDue(state, machine, out)
  return true
}

function goOn(
  state: ReplicaState,
  machine: StateMachine,
  group: GroupConfig,
  after: FormerLog,
  out: Outbox,
): void {
  const { place, clock } = state
  const former = place.config.members.join(' ')
  stopSide(state, machine, out)
  // [RP19]
  if (state.lead !== undefined) toLead(state, { type: 'begin', group, after }, out)
  if (place.isMember) for (const log of [place.log, place.lead]) rememberLog(state, log, out)
  if (state.upstream !== undefined) out.erase(upstreamRow)
  state.upstream = undefined
  state.place = placeIn(group, place)
  state.lead = undefined
  state.leader = undefined
  // The new log says whether this member votes in it.
  state.votes = false
  state.chosen = state.host.applied
  // [RP11] These values came from the former log.
  state.pending = undefined
  state.calls = 0
  for (const node of clock.others.keys()) if (!group.members.includes(node)) clock.others.delete(node)
  // One member tells it for all.
  if (after.slot === 0) out.save(leftRow, { group, after } satisfies Left)
  else if (after.heir === place.node)
    out.note('other members', { group: place.group, members: group.members.join(' '), former })
  beginSuccession(state, after, out)
  askAgain(state, out)
}

/** A crash may have come before the new log began here, or before all others heard of it. */
export function restartSuccession(state: ReplicaState, rows: Rows, out: Outbox): void {
  const { place, flushed, rebuild } = state
  for (const log of (rows.get(otherLogsRow) ?? []) as Address[]) state.otherLogs.add(log)
  if (successionOf(place.config) === 0) return
  const left = rows.get(leftRow) as Left | undefined
  // [RP21] The row may be of an earlier succession than the state names.
  const hasLeft =
    !place.isMember && left !== undefined && successionOf(left.group) === successionOf(place.config)
  beginSuccession(
    state,
    hasLeft ? left.after : { slot: rebuild?.slot ?? flushed, term: '0', heir: undefined },
    out,
  )
  // [RP18] Nobody is left who could say so.
  if (place.members.length === 0 && state.succession !== undefined) state.succession.isOver = true
}

function beginSuccession(state: ReplicaState, after: FormerLog, out: Outbox): void {
  const { since, succession } = state.place.config
  // [RP17] There is no former log to wait for.
  const isOver = since !== undefined && succession === 1
  state.succession = { after, done: new Set(), isOver, toldMs: state.clock.now.monotonicMs }
  beginLog(state, out)
  tellOthers(state, out)
}

/** [RP12, RP13] The actor that leads begins when the state is here. */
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

/** After a snapshot. Its state may name still later members. */
export function onInstalled(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  if (succeedWhenDue(state, machine, out)) return
  beginLog(state, out)
  tellOthers(state, out)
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
  tellOthers(state, out)
  endWhenDone(state, machine, out)
}

/** [RP16] Again and again, to all who have not answered. Only a replica that has the state tells. */
export function tellOthers(state: ReplicaState, out: Outbox): void {
  const { succession, place, host } = state
  if (succession === undefined || host.applied < succession.after.slot || host.applied === 0) return
  const { config, node: own, tuning } = place
  for (const node of [...config.members, ...(config.former ?? [])]) {
    if (node !== own && !succession.done.has(node)) tell(state, succession, node, out)
  }
  if (!succession.isOver) out.setTimer('succession', tuning.retryMs)
}

/** Called now and then. */
export function tellAgain(state: ReplicaState, out: Outbox): void {
  const { succession, clock } = state
  if (succession?.isOver !== true) return
  if (clock.now.monotonicMs >= succession.toldMs + tellAgainMs) {
    succession.toldMs = clock.now.monotonicMs
    succession.done.clear()
  }
  tellOthers(state, out)
}

/** [RP16] Its disk may be a new one. */
export function onPeerBack(state: ReplicaState, node: NodeId, out: Outbox): void {
  if (state.succession?.done.delete(node)) tellOthers(state, out)
}

function tell(state: ReplicaState, { after, isOver }: Succession, node: NodeId, out: Outbox): void {
  const isOnDisk = state.flushed >= after.slot
  toOtherReplica(
    state,
    node,
    { type: 'replica.succeeds', group: state.place.config, after, isOnDisk, isOver },
    out,
  )
}

/** [RP17] */
export function onBegins(state: ReplicaState, machine: StateMachine, group: GroupConfig, out: Outbox): void {
  if (successionOf(state.place.config) > 0) return
  goOn(state, machine, group, { slot: 0, term: '0', heir: group.preferred }, out)
}

/** [RP18] Called now and then. */
export function askWhetherEnded({ place }: ReplicaState, out: Outbox): void {
  const { group, since } = place.config
  if (since === undefined) return
  out.send(address(place.node, 'session', 'main'), {
    type: 'hasGroupEnded',
    group,
    since,
  } satisfies HasGroupEnded)
}

/** [RP18] Nobody succeeds the members, and no succession can follow. */
export function onEnds(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { group, protocol, preferred, since } = state.place.config
  if (since === undefined) return
  if (state.lead !== undefined) out.note('lost the lead', { group, why: 'the group has ended' })
  const nobody = { group, protocol, preferred, members: [], succession: Number.MAX_SAFE_INTEGER }
  goOn(state, machine, nobody, { slot: 0, term: '0', heir: undefined }, out)
  end(state, machine, out)
}

export function onSucceeds(
  state: ReplicaState,
  machine: StateMachine,
  from: Address,
  { group, after, isOnDisk, isOver }: Of<'replica.succeeds'>,
  out: Outbox,
): void {
  const sender = nodeOf(from)
  const told = successionOf(group)
  const before = successionOf(state.place.config)
  if (told > before) {
    const next = placeIn(group, state.place)
    // [RP13] Its vote counts before the state is here.
    if (next.isMember) out.send(next.log, { type: 'begin', group, after })
    // A member of the former log gets the rest of it there, which is usually one slot, as long as the others have it.
    state.calls++
    const isNear = told === before + 1 && state.calls < patience
    // [RP22]
    const mayWait = state.place.isMember && (isNear || !isOnDisk)
    // [RR5] A promoted read replica pulls the rest, which saves a snapshot.
    const isPulling = state.upstream !== undefined && next.isMember && state.calls < patience
    // [RP24] The missing slots may already be waiting here.
    if (!isPulling && state.pending === undefined && (isOver || !mayWait)) {
      goOn(state, machine, group, after, out)
      if (next.isMember)
        onNeedSnapshot(state, machine, { type: 'log.needSnapshot', node: sender, slot: after.slot }, out)
    }
  }
  const { succession, place, incoming } = state
  // The one that was asked for a snapshot may have none, and may be the only other one that this replica knows.
  incoming?.asked.add(sender)
  const known = successionOf(place.config)
  if (told < known && succession !== undefined) tell(state, succession, sender, out)
  if (told !== known) return
  if (isOver) end(state, machine, out)
  const answer = { isDone: isDone(state), isOver: state.succession?.isOver === true }
  toOtherReplica(state, sender, { type: 'replica.succeeded', succession: known, ...answer }, out)
}

/** [RP14] Whether this replica needs the former log no longer. */
function isDone({ place, succession, flushed, host }: ReplicaState): boolean {
  if (!place.isMember) return host.applied === 0
  return succession === undefined || flushed >= succession.after.slot
}

export function onSucceeded(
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

/** [RP14] */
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
  tellOthers(state, out)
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

/** Another log than the present one speaks. It may be a later one, which has begun here before the state came that far. */
export function onOtherLog(state: ReplicaState, log: Address, out: Outbox): void {
  rememberLog(state, log, out)
  if (state.succession?.isOver) endIfFormer(state, log, out)
}

/** [RP15] */
function leave(state: ReplicaState, machine: StateMachine, left: Left, out: Outbox): void {
  out.save(leftRow, left)
  discardState(state, machine, out)
}
