/** Infers the events that no process could log: sudden exits, stalls, and the expiry of faults. */

import { wasClosedByPeer } from './compat/link-notes.ts'
import type { EventLogNote } from './notes.ts'

const exitNotes: ReadonlySet<string> = new Set(['stops', 'fails'])
/** A launcher may log an exit this long before the node's last note. */
const slackMs = 2_000
/** A busy machine often delays a sample by a second. */
const minStallMs = 3_000

/** `logged` and the result are sorted by time. */
export function withImplied(logged: readonly EventLogNote[]): EventLogNote[] {
  const notes = logged.map((note, at) => {
    return note.node === '' && note.name === 'ended'
      ? { ...note, atMs: exitTime(note, logged.slice(0, at)) }
      : note
  })
  return [...notes, ...unloggedExits(notes), ...stalls(notes), ...expiredFaults(notes)].sort(
    (one, other) => one.atMs - other.atMs,
  )
}

/**
 * A busy launcher may log an exit after the peers have reacted, so the time at which they saw the connections close
 * takes precedence. Missed heartbeats are no evidence: a process keeps running after its last one.
 */
function exitTime({ actor, atMs }: EventLogNote, before: readonly EventLogNote[]): number {
  const near = before.slice(before.findLastIndex(note => note.atMs < atMs - slackMs) + 1)
  if (near.some(({ node, name, actor: of }) => node === '' && name === 'paused' && of === actor)) return atMs
  const lastNoteMs = Math.max(...near.filter(({ node }) => node === actor).map(note => note.atMs))
  return Math.max(lastNoteMs, Math.min(atMs, ...near.flatMap(note => noticedMs(note, actor))))
}

function noticedMs({ name, atMs, attributes }: EventLogNote, ended: string): readonly number[] {
  return name === 'link down' && attributes.peer === ended && wasClosedByPeer(attributes) ? [atMs] : []
}

function unloggedExits(notes: readonly EventLogNote[]): EventLogNote[] {
  const last = new Map<string, EventLogNote>()
  const exited = new Set<string>()
  const found: EventLogNote[] = []
  const ends = notes.filter(({ node, name }) => node === '' && name === 'ended')
  for (const note of notes) {
    const { node, process, name, atMs } = note
    if (node === '') continue
    const before = last.get(node)
    last.set(node, note)
    if (exitNotes.has(name)) exited.add(process)
    if (before === undefined || before.process === process || exited.has(before.process)) continue
    const isLogged = ends.some(end => {
      return end.actor === node && end.atMs > before.atMs - slackMs && end.atMs < atMs
    })
    if (!isLogged)
      found.push({ ...before, id: `${before.id}/end`, actor: node, name: 'vanished', attributes: {} })
  }
  return found
}

/** A node logs a sample every second unless it is stalled. */
function stalls(notes: readonly EventLogNote[]): EventLogNote[] {
  const pauses = notes.filter(({ node, name }) => node === '' && name === 'paused')
  return notes.flatMap(note => {
    const ms = note.name === 'second' ? Number((note.attributes.node as { ms?: number } | undefined)?.ms) : 0
    if (!(ms > minStallMs)) return []
    const atMs = note.atMs - ms
    const isLogged = pauses.some(({ actor, atMs: pausedAt }) => {
      return actor === note.node && pausedAt > atMs - slackMs && pausedAt < note.atMs
    })
    const stall = { id: `${note.id}/still`, actor: note.node, name: 'stood still', attributes: { ms } }
    return isLogged ? [] : [{ ...note, ...stall, atMs }]
  })
}

function expiredFaults(notes: readonly EventLogNote[]): EventLogNote[] {
  const nowMs = notes.at(-1)?.atMs ?? 0
  const over = notes.filter(({ name }) => name === 'fault over')
  return notes.flatMap(note => {
    const { id, durationMs } = note.attributes
    if (note.name !== 'fault' || typeof durationMs !== 'number') return []
    const atMs = note.atMs + durationMs
    const isEnded = over.some(end => {
      return end.attributes.id === id && end.process === note.process && end.atMs > note.atMs
    })
    return isEnded || atMs > nowMs ? [] : [{ ...note, id: `${note.id}/over`, atMs, name: 'fault over' }]
  })
}
