/**
 * Hosts the leader side of the group's state machine on the member that leads. The leader side starts when the state is
 * current, and stops when the lead is lost. On all other members, the replica refuses messages on behalf of the
 * machine.
 */

import type { Event, Outbox } from '@synod/runtime/protocol'
import { lastingMark, markIn } from '../replicated/cut-mark.ts'
import { groupTime } from '../replicated/group-clock.ts'
import { HostedLeaderOutbox, leaderTimer } from '../replicated/leader-outbox.ts'
import type { Applied, LeaderSide, Seat, StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import { confirmCuts, cutToken, rejectCuts, takeCut } from './consistent-cut.ts'
import { settleTime } from './group-time.ts'
import type { Of } from './messages.ts'
import { onReadIndexConfirmed } from './read-index-leader.ts'
import { type ReplicaState, type Side, toLead } from './state.ts'

export type Leader = LeaderSide<unknown, unknown, unknown, unknown>

function boxFor(
  { clock, detours, side }: ReplicaState,
  timers: Set<string>,
  out: Outbox,
): HostedLeaderOutbox {
  const cut = lastingMark(side?.cut, clock.now.monotonicMs)
  return new HostedLeaderOutbox(out, groupTime(clock), timers, detours, cut)
}

export function onLead(
  state: ReplicaState,
  machine: StateMachine,
  message: Of<'log.lead'>,
  out: Outbox,
): void {
  const { term, slot } = message
  if (state.lead?.term === term) return
  stopSide(state, machine, out)
  state.lead = { term, slot }
  state.leader = state.place.node
  state.term = term
  state.votes = true
  startSideWhenCurrent(state, machine, out)
  settleTime(state, machine, out)
}

export function onFollow(
  state: ReplicaState,
  machine: StateMachine,
  message: Of<'log.follow'>,
  out: Outbox,
): void {
  state.lead = undefined
  state.leader = message.leader
  state.term = message.term
  state.votes = message.votes
  stopSide(state, machine, out)
}

/** Once a slot of our own term is applied, the store holds everything that was chosen before (PX13). */
export function startSideWhenCurrent(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { lead, side, host } = state
  if (machine.leader === undefined || lead === undefined || side !== undefined || host.applied < lead.slot)
    return
  const started: Side = {
    id: Math.floor(out.random() * 2 ** 48),
    term: lead.term,
    seat: { ...seatOf(state), away: [...state.away] },
    timers: new Set(),
    reads: [],
    cut: undefined,
    cutAskers: [],
    state: undefined,
  }
  const box = boxFor(state, started.timers, out)
  started.state = machine.leader.start(started.seat, box)
  state.side = started
  release(state, started, box, out)
}

function seatOf(state: ReplicaState): Seat {
  const { group, node, members } = state.place
  return {
    group,
    node,
    members: members.map(member => member.node),
    store: new StoreReader(state.host.store),
  }
}

/** Runs one step of the leader side, and passes on its proposals and read tokens. */
export function withSide(
  state: ReplicaState,
  side: Side,
  out: Outbox,
  step: (box: HostedLeaderOutbox) => void,
): void {
  const box = boxFor(state, side.timers, out)
  step(box)
  release(state, side, box, out)
}

function release(state: ReplicaState, side: Side, box: HostedLeaderOutbox, out: Outbox): void {
  const { commands, tokens, endorsed, timeMs } = box
  const { term, id } = side
  if (endorsed !== undefined)
    toLead(state, { type: 'propose', term, side: id, commands, tokens, timeMs, endorsed }, out)
  else if (commands.length + tokens.length > 0)
    toLead(state, { type: 'propose', term, side: id, commands, tokens, timeMs }, out)
}

export function stopSide(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { side } = state
  if (side === undefined) return
  state.side = undefined
  rejectCuts(side, out)
  const box = boxFor(state, side.timers, out)
  machine.leader?.stop(side.state, side.seat, box)
  box.cancelAllTimers()
}

/** Passes every event that is not for the replica itself to the machine. */
export function onMachineEvent(
  state: ReplicaState,
  machine: StateMachine,
  event: Event<unknown>,
  out: Outbox,
): void {
  const { leader } = machine
  const { side } = state
  if (leader === undefined) {
    if (event.kind === 'request') out.reply(event.request, { error: `${machine.name} takes no requests` })
    return
  }
  if (side !== undefined) {
    const cut = markIn(event)
    if (cut !== undefined) takeCut(state, side, cut)
    withSide(state, side, out, box => leader.receive(side.state, side.seat, own(event, side), box))
  } else if (event.kind === 'message' || event.kind === 'request') {
    const box = boxFor(state, new Set(), out)
    leader.refuse(seatOf(state), event, state.leader, box)
  }
}

/** Renames a timer event to the name that the leader side gave the timer. */
function own(event: Event<unknown>, side: Side): Event<unknown> {
  if (event.kind !== 'timer') return event
  const name = leaderTimer(event.name) ?? event.name
  side.timers.delete(name)
  return { ...event, name }
}

/** Reports each command that is applied while the leader side runs. */
export function tellApplied(
  leader: Leader,
  side: Side,
  box: HostedLeaderOutbox,
): (command: unknown, applied: Applied<unknown>) => void {
  return (command, applied) => leader.applied(side.state, side.seat, command, applied, box)
}

/** A command that the log cannot hold ends like a command that threw: it changed nothing (PX27). */
export function onRefused(
  state: ReplicaState,
  machine: StateMachine,
  { side: id, command, why }: Of<'log.refused'>,
  out: Outbox,
): void {
  const { side } = state
  const { leader } = machine
  if (side === undefined || leader === undefined || side.id !== id) return
  withSide(state, side, out, box => tellApplied(leader, side, box)(command, { ok: false, failed: why }))
}

/** A quorum confirmed that we still led when these tokens were requested. */
export function onConfirmed(
  state: ReplicaState,
  machine: StateMachine,
  message: Of<'log.confirmed'>,
  out: Outbox,
): void {
  const { side } = state
  if (side === undefined || side.id !== message.side) return
  side.reads.push({ chosen: message.chosen, tokens: message.tokens })
  answerReads(state, machine, out)
}

/** A read point is valid once everything is applied that was chosen when it was requested (PX14). */
export function answerReads(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { side, host } = state
  const { leader } = machine
  if (side === undefined || leader === undefined) return
  while (side.reads[0] !== undefined && side.reads[0].chosen <= host.applied) {
    const { tokens } = side.reads[0]
    side.reads.shift()
    withSide(state, side, out, box => {
      for (const token of tokens) {
        if (token === cutToken) confirmCuts(side, out)
        else if (token < cutToken) onReadIndexConfirmed(state, side, token, out)
        else leader.confirmed(side.state, side.seat, token, box)
      }
    })
  }
}
