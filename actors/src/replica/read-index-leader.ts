/** The leader's part of follower reads: it issues read indexes, and announces commits to the members that wait for them. */
import { type Address, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { groupTime } from '../replicated/group-clock.ts'
import type { ToLead } from '../replicated/log.ts'
import { sendRouted } from '../replicated/relay-routes.ts'
import type { Of } from './messages.ts'
import { type ReplicaState, type Side, toLead } from './state.ts'

/** Volatile. */
export interface IndexIssuer {
  /** The index requests that wait for a quorum, by token. */
  readonly confirming: Map<number, { readonly from: Address; readonly message: Of<'replica.readIndexAsked'> }>
  /** Counts down from below `cutToken`. */
  nextToken: number
  /** Until when each member gets a notice of every commit, by the monotonic clock. */
  readonly subscribers: Map<NodeId, number>
}

const maxConfirming = 256
/** A subscription asks for a read point every second. */
const subscriptionMs = 3_000

export function newIndexIssuer(): IndexIssuer {
  return { confirming: new Map(), nextToken: -2, subscribers: new Map() }
}

/** [FR4] The log decides whether an endorsement replaces its own round of confirmations. */
export function onReadIndexAsked(
  state: ReplicaState,
  from: Address,
  message: Of<'replica.readIndexAsked'>,
  out: Outbox,
): void {
  const { side, followerReads: issuer, place, clock, detours } = state
  if (side === undefined) return
  const token = issuer.nextToken--
  issuer.confirming.set(token, { from, message })
  issuer.confirming.delete(token + maxConfirming)
  if (message.subscribes && from !== detours.self)
    issuer.subscribers.set(nodeOf(from), clock.now.monotonicMs + subscriptionMs)
  const { endorsement } = message
  const reads =
    endorsement && place.beside.endorsesReads
      ? { endorsed: [[token, endorsement] as const] }
      : { tokens: [token] }
  toLead(state, { ...emptyProposal(state, side), ...reads }, out)
}

/** A quorum has confirmed this leader since the reads of the request began, and everything chosen before is applied. */
export function onReadIndexConfirmed(state: ReplicaState, side: Side, token: number, out: Outbox): void {
  const { followerReads: issuer, host, detours } = state
  const asked = issuer.confirming.get(token)
  if (asked === undefined) return
  issuer.confirming.delete(token)
  const { id, applied = host.applied } = asked.message
  const index: Of<'replica.readIndex'> = {
    type: 'replica.readIndex',
    id,
    slot: host.applied,
    position: host.index,
  }
  sendRouted(detours, out, asked.from, index)
  // Otherwise the reader would wait for the next write or heartbeat.
  if (applied < host.applied && asked.from !== detours.self)
    toLead(state, { ...emptyProposal(state, side), announce: true, announceTo: [nodeOf(asked.from)] }, out)
}

/** [FR11] Called after slots were applied. */
export function notifySubscribers(state: ReplicaState, out: Outbox): void {
  const { side, clock } = state
  const { subscribers } = state.followerReads
  if (subscribers.size === 0) return
  for (const [node, untilMs] of subscribers) if (untilMs < clock.now.monotonicMs) subscribers.delete(node)
  if (side !== undefined && subscribers.size > 0)
    toLead(state, { ...emptyProposal(state, side), announce: true, announceTo: [...subscribers.keys()] }, out)
}

function emptyProposal({ clock }: ReplicaState, { term, id }: Side): Extract<ToLead, { type: 'propose' }> {
  return { type: 'propose', term, side: id, commands: [], tokens: [], timeMs: groupTime(clock) }
}
