/** The recorded events that explain a slow or failed request: node exits, closed links, elections, and loss of quorum. */
import type { Noted } from '@synod/runtime/host'
import { listed } from '../text/format.ts'
import { wasClosedByPeer } from '../upgrade/recording/link-notes.ts'
import { roundingMs } from './clock-alignment.ts'
import { eventText } from './event-log/event-text.ts'
import type { Message } from './messages.ts'
import { groupOf, isRequester, nodeOf } from './names.ts'
import type { Recording } from './recording.ts'
import type { SpanEvent } from './span.ts'
import type { RequestRecords } from './trace/request-records.ts'

/** The names of span events, by the name of the note. */
const eventNames: ReadonlyMap<string, string> = new Map([
  ['leads', 'leader elected'],
  ['lost the lead', 'leader stepped down'],
  ['ended', 'node exited'],
  ['paused', 'node paused'],
  ['link down', 'peer disconnected'],
])
const maxEvents = 32
/** How late a busy launcher may record an exit. */
const maxExitDelayMs = 2_000

/** The time of a note. An exit is dated by its first observer: a peer may see the connection close before the launcher acts. */
export function timeOf(recording: Recording, note: Noted): number {
  const atMs = recording.at(note)
  if (note.name !== 'ended') return atMs
  const links = recording
    .notesWithin(atMs - maxExitDelayMs, atMs)
    .filter(one => one.attributes.peer === note.actor)
  const closed = links
    .slice(links.findLastIndex(({ name }) => name === 'link up') + 1)
    .find(({ attributes }) => wasClosedByPeer(attributes))
  if (closed === undefined) return atMs
  const aliveMs = recording.lives
    .filter(({ node }) => node === note.actor)
    .map(life => recording.lastSeenMs(life))
  return Math.max(recording.at(closed), ...aliveMs.filter(ms => ms <= atMs))
}

export function describe(note: Noted): string {
  const { text, why } = eventText(note)
  return why === undefined ? text : `${text}: ${why}`
}

/** The exit or disconnection that interrupted a call. The launcher records exits, and each node its links. */
export function interruptionOf(
  recording: Recording,
  { from, to, sentMs }: Message,
  untilMs: number,
): Noted | undefined {
  const pair = [nodeOf(from), nodeOf(to)]
  return recording.notesWithin(sentMs, untilMs).find(({ name, node, actor, attributes }) => {
    if (name === 'ended') return pair.includes(actor)
    return name === 'link down' && pair.includes(node) && pair.includes(String(attributes.peer))
  })
}

/** Node failures during a request, and leader changes in its groups. */
export function eventsDuring(
  recording: Recording,
  story: RequestRecords,
  messages: readonly Message[],
): SpanEvent[] {
  const groups = new Set(messages.map(({ to }) => groupOf(to)))
  return recording
    .notesWithin(story.beganMs, story.endedMs)
    .filter(({ name, attributes: { group } }) => {
      return eventNames.has(name) && (group === undefined || groups.has(String(group)))
    })
    .slice(0, maxEvents)
    .map(note => spanEventOf(recording, note))
    .filter(({ atMs }) => atMs >= story.beganMs)
}

export function spanEventOf(recording: Recording, note: Noted): SpanEvent {
  const { group, peer } = note.attributes
  return {
    name: eventNames.get(note.name) ?? note.name,
    atMs: timeOf(recording, note),
    attributes: {
      'synod.node': note.node || note.actor,
      ...(group !== undefined && { 'synod.group': String(group) }),
      ...(peer !== undefined && { 'synod.peer': String(peer) }),
      'synod.description': describe(note),
    },
  }
}

/** Says which members of a group were unreachable, if the request timed out without a quorum. */
export function quorumLossOf(recording: Recording, story: RequestRecords, group: string): string | undefined {
  const note = recording.notesWithin(story.beganMs, story.endedMs + roundingMs).findLast(one => {
    if (one.name !== 'no quorum' || one.attributes.group !== group) return false
    // The same timer event responded to this request, or to the service that handles it.
    return story.entries.some(entry => {
      if (entry.process !== one.process) return false
      if (entry.kind === 'replied') return entry.event === one.event
      return entry.kind === 'handled' && isRequester(entry.actor) && entry.cause === one.event
    })
  })
  if (note === undefined) return undefined
  const nodes = String(note.attributes.unreachable).split(' ')
  return `no quorum: ${note.node} could not reach ${listed(nodes)}, ${nodes.length} of the ${note.attributes.replicas} replicas of ${group}`
}
