/** The messages of a request: each with the moment it left, the moment it arrived, or the reason why it did not. */
import type { Handled, Lost, Sent, Subject } from '@synod/runtime/host'
import { groupOf, nodeOf } from './names.ts'
import type { Recording } from './recording.ts'
import type { CriticalPath } from './trace/critical-path.ts'
import type { RequestRecords } from './trace/request-records.ts'

export interface Message {
  readonly type: string
  readonly from: string
  readonly to: string
  readonly sentMs: number
  /** Missing if the message was lost, or if the recording of its receiver is. */
  readonly arrivedMs?: number
  readonly lost?: string
  readonly slot?: number
  /** Names the transaction or the call that the message belongs to. */
  readonly subject?: Subject
  readonly sentBy?: Handled
  /** The message's own record, which also tells the event if the recording has no more of it, such as a timer's. */
  readonly sent?: Sent
  readonly handledBy?: Handled
  /** The process that sent it. Missing if the sender's record is missing: then `sentMs` is only an upper bound. */
  readonly process?: string
}

/** A message as pictures show it. */
export interface Passage extends Pick<Message, 'type' | 'from' | 'to' | 'sentMs' | 'arrivedMs' | 'lost'> {
  /** The slot of the group's log that it is about. */
  readonly slot?: number
  /** The caller waited for it. */
  readonly isCritical: boolean
}

/** Those between nodes, and those between groups, or a group and its caller, on the same node. */
export function passagesOf(messages: readonly Message[], path: CriticalPath): readonly Passage[] {
  return messages.flatMap(({ handledBy, sentBy, sent, process, subject, ...message }) => {
    if (placeOf(message.from) === placeOf(message.to)) return []
    const isOnPath = handledBy !== undefined && path.events.has(handledBy)
    // A log sends a slot in an event that serves many requests.
    const hasSender = sentBy === undefined || message.slot !== undefined || path.events.has(sentBy)
    return [{ ...message, isCritical: isOnPath && hasSender }]
  })
}

function placeOf(address: string): string {
  return `${nodeOf(address)} ${groupOf(address)}`
}

/** In the order in which they left. */
export function messagesOf(recording: Recording, story: RequestRecords): readonly Message[] {
  const steps = story.slots.flatMap(slot => slot.steps)
  const handled = new Set([...story.events, ...steps].filter(({ from }) => from !== ''))
  const messages = [...handled].map(event => arrived(recording, event))
  const positions = new Set<string>()
  for (const { node, cause } of handled) if (cause < 0) positions.add(`${node} ${cause}`)
  const aboutSlots = story.slots.flatMap(
    ({ group, slot }) => recording.slotsSent.get(`${group} ${slot}`) ?? [],
  )
  const entries = new Set([...story.entries, ...aboutSlots])
  const losses = new Map<string, Lost>()
  for (const entry of entries) {
    if (entry.kind === 'lost') losses.set(`${entry.node} ${entry.cause}`, entry)
  }
  for (const entry of entries) {
    if (entry.kind !== 'sent') continue
    const place = `${nodeOf(entry.to)} ${entry.position}`
    if (!positions.has(place)) messages.push(missing(recording, entry, losses.get(place)?.reason))
    losses.delete(place)
  }
  for (const entry of losses.values()) messages.push(missing(recording, entry, entry.reason))
  return messages.sort((one, other) => one.sentMs - other.sentMs)
}

function arrived(recording: Recording, event: Handled): Message {
  const { type, from, actor: to } = event
  const about = { type, from, to, ...subjectOf(event), handledBy: event }
  const handledMs = recording.at(event)
  const sent = recording.sentFor(event)
  if (sent !== undefined) {
    const sentBy = recording.life(sent).events.get(sent.event)
    const arrivedMs = recording.arrivalOf(event.cause, event.node) ?? handledMs
    return {
      ...about,
      sent,
      process: sent.process,
      sentMs: recording.at(sent),
      arrivedMs,
      ...(sentBy && { sentBy }),
    }
  }
  const sentBy = event.cause > 0 ? recording.life(event).events.get(event.cause) : undefined
  const sentMs = sentBy === undefined ? handledMs : Math.min(handledMs, recording.at(sentBy) + sentBy.tookMs)
  return {
    ...about,
    sentMs,
    arrivedMs: sentMs,
    ...(event.cause >= 0 && { process: event.process }),
    ...(sentBy && { sentBy }),
  }
}

function subjectOf({ subject }: Handled | Sent | Lost): Pick<Message, 'slot' | 'subject'> {
  return { subject, ...(subject.slot !== undefined && { slot: subject.slot }) }
}

function missing(recording: Recording, entry: Sent | Lost, lost?: string): Message {
  const { type, from, to } = entry
  const event = entry.kind === 'sent' ? entry.event : entry.cause
  const sentBy = recording.life(entry).events.get(event)
  return {
    type,
    from,
    to,
    ...subjectOf(entry),
    sentMs: recording.at(entry),
    ...(entry.node === nodeOf(from) && { process: entry.process }),
    ...(entry.kind === 'sent' && { sent: entry }),
    ...(lost !== undefined && { lost }),
    ...(sentBy && { sentBy }),
  }
}
