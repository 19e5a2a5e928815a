/** What a request waited for while it made no progress. A cause is named only if the recording supports it. */
import type { Handled, Noted } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import { refusals } from '../calls.ts'
import { describe, quorumLossOf } from '../causes.ts'
import { eventText } from '../event-log/event-text.ts'
import type { Message } from '../messages.ts'
import { actorTypeOf, groupOf, isAccept, isRequester, nodeOf, replicaType, transactionKey } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { Segment } from './critical-path.ts'
import type { RequestRecords } from './request-records.ts'

export interface Wait {
  /** For example `a lock`, after "wait for". */
  readonly why: string
  /** The group had no leader. */
  readonly isLeaderless?: boolean
  /** The reason why it took so long, if it is known: `n1 did not respond for 2.6 s`. */
  readonly because?: string
  /** The actor at which the request waited. */
  readonly actor: string
  /** The group whose response or leader was awaited. */
  readonly group?: string
  /** The node whose records would explain the wait. */
  readonly missing?: string
}

export const unknownReason = 'an unknown reason'

/** The `because` of a wait whose `why` is a node. The wait cannot be explained without that node's records. */
export const missingPart = 'cause unknown, its records are missing'

export function waitForResponse(actor: string, group: string): Wait {
  return { actor, why: `a response from ${group}`, group }
}

/** After `own`, the request made no progress until `trigger`, an event outside the request, led to `now`. */
export function waitOf(recording: Recording, own: Handled, now: Handled, trigger?: Handled): Wait {
  const { actor } = own
  if (now.cause < 0 && recording.sentFor(now) === undefined) {
    const missing = nodeOf(now.from)
    return { actor, why: missing, because: missingPart, missing }
  }
  if (trigger?.type === 'log.confirmed') return { actor, why: 'leadership confirmation' }
  if (trigger?.type === 'map') return { actor, why: 'the shard map' }
  // A prepared participant that receives no decision asks the coordinator.
  if (isRequester(actor) || now.type === 'inquire') return waitForResponse(actor, groupOf(now.actor))
  if (recording.life(own).proposed.has(own.event)) return { actor, why: 'replication' }
  if ((trigger ?? now).cause === 0 && (trigger ?? now).from === '') return { actor, why: 'a timer' }
  // A leader prepares or proposes as soon as it has the locks.
  const wasQueued = ['submit', 'prepare'].includes(own.type) && (isAccept(now.type) || now.type === 'prepare')
  if (!wasQueued || nodeOf(now.from) !== own.node) return { actor, why: unknownReason }
  const because = trigger === undefined ? undefined : holderOf(recording, own, trigger)
  return { actor, why: 'a lock', ...(because !== undefined && { because }) }
}

/** The transaction whose end let the request go on. A slot with several does not say which one. */
function holderOf(recording: Recording, own: Handled, trigger: Handled): string | undefined {
  const ended = recording.life(trigger).concerns.get(trigger.event) ?? []
  const others = ended.flatMap(({ subject }) => transactionKey(subject) ?? [])
  const [holder] = others
  return others.length === 1 && holder !== transactionKey(own.subject) ? `${holder} held it` : undefined
}

/** Adds the recorded cause to a wait for a group. The time in which the group had no leader becomes its own segment. */
export function withCause(
  recording: Recording,
  story: RequestRecords,
  messages: readonly Message[],
  segment: Segment,
): readonly Segment[] {
  const { wait, fromMs, toMs } = segment
  if (wait?.group === undefined) return [segment]
  const { group, actor } = wait
  const election = recording.notesWithin(fromMs, toMs).find(note => {
    return note.name === 'leads' && note.attributes.group === group && recording.at(note) > fromMs
  })
  if (election === undefined) {
    const because = quorumLossOf(recording, story, group) ?? setbackOf(recording, messages, segment)
    return [because === undefined ? segment : { ...segment, wait: { ...wait, because } }]
  }
  const electedMs = recording.at(election)
  const lastActive = messages.findLast(({ from, type, sentMs }) => {
    const isOfLeader = isAccept(type) || (actorTypeOf(from) === replicaType && !refusals.has(type))
    return isOfLeader && groupOf(from) === group && nodeOf(from) !== election.node && sentMs < electedMs
  })
  const { sinceMs, because } = vacancyBefore(recording, election)
  const lostMs = Math.max(fromMs, sinceMs, lastActive?.sentMs ?? fromMs)
  const forLeader = {
    actor,
    group,
    why: `a leader of ${group}`,
    isLeaderless: true,
    ...(because !== undefined && { because }),
  }
  return [
    { ...segment, toMs: lostMs },
    { ...segment, fromMs: lostMs, toMs: electedMs, wait: forLeader },
    ...withCause(recording, story, messages, { ...segment, fromMs: electedMs }),
  ].filter(part => part.toMs > part.fromMs)
}

/** What went wrong in the last exchange between the waiting actor and its group. Earlier ones were retried. */
function setbackOf(
  recording: Recording,
  messages: readonly Message[],
  { wait, toMs }: Segment,
): string | undefined {
  const last = messages.findLast(({ from, to, sentMs, handledBy }) => {
    if (sentMs >= toMs || (handledBy !== undefined && recording.at(handledBy) === toMs)) return false
    return [from, to].includes(wait?.actor ?? '') && [from, to].map(groupOf).includes(wait?.group ?? '')
  })
  if (last === undefined) return undefined
  if (last.lost !== undefined) return `${last.type} was lost: ${last.lost}`
  return refusals.has(last.type) ? `${nodeOf(last.from)} ${refusals.get(last.type)}` : undefined
}

/** Since when a group is known to have had no working leader before an election, and why. */
export function vacancyBefore(
  recording: Recording,
  election: Noted,
): { readonly sinceMs: number; readonly because: string | undefined } {
  const { from, group, why, silentMs } = election.attributes
  const electedMs = recording.at(election)
  const heardMs = why === 'silence' ? electedMs - Number(silentMs) : Number.NEGATIVE_INFINITY
  const before = recording.notesWithin(heardMs, electedMs)
  const state = before.findLast(({ name, actor }) => actor === from && processStates.has(name))
  const stop = state?.name === 'ended' || state?.name === 'paused' ? state : undefined
  const sign = before.findLast(({ name, node, attributes }) => {
    if (why === 'link closed')
      return name === 'link down' && node === election.node && attributes.peer === from
    return (name === 'hands over' || name === 'lost the lead') && attributes.group === group
  })
  const times = [stop, sign].flatMap(note => (note === undefined ? [] : [recording.at(note)]))
  const otherwiseMs = why === 'silence' || from === undefined ? heardMs : electedMs
  return {
    sinceMs: times.length > 0 ? Math.min(...times) : otherwiseMs,
    because: stop === undefined ? eventText(election).why : describe(stop),
  }
}

const processStates: ReadonlySet<string> = new Set(['ended', 'ready', 'paused', 'resumed'])

const holding: ReadonlySet<unknown> = new Set(['delay', 'reorder', 'duplicate'])
/** A shorter time between the arrival of a message and its event needs no explanation. */
const minHeldMs = 5

/** Whether a deliberate fault may have held back a message on its way to an actor. */
export function isHeld(recording: Recording, event: Handled, arrivedMs: number): boolean {
  if (recording.at(event) - arrivedMs < minHeldMs) return false
  const active = new Set<Json | undefined>()
  for (const note of recording.notes) {
    const { name, process, attributes } = note
    if (process !== event.process || recording.at(note) > arrivedMs) continue
    if (name === 'fault' && holding.has(attributes.action)) active.add(attributes.id)
    else if (name === 'fault over') active.delete(attributes.id)
  }
  return active.size > 0
}
