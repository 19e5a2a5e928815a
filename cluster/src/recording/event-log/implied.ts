/** Infers the events that no process could log: sudden exits, stalls, and the expiry of faults. */

import { wasClosedByPeer } from '../../upgrade/recording/link-notes.ts'
import type { EventLogNote } from './notes.ts'

const exitNotes: ReadonlySet<string> = new Set(['stops', 'fails'])
/** A launcher may log an exit this long before the node's last note. */
const slackMs = 2_000
/** A busy machine often delays a sample by a second. */
const minStallMs = 3_000
const sampleEveryMs = 1_000
/** Peers notice a failure within this time. */
const maxDetectionMs = 10_000

/** `logged` and the result are sorted by time. */
export function withImplied(
  logged: readonly EventLogNote[],
  nowMs = logged.at(-1)?.atMs ?? 0,
): EventLogNote[] {
  const notes = logged.map((note, at) => {
    return note.node === '' && note.name === 'ended'
      ? { ...note, atMs: exitTime(note, logged.slice(0, at)) }
      : note
  })
  return [...withExpiries(notes, nowMs), ...unloggedExits(notes), ...stalls(notes)].sort(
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

/**
 * When a node failed, if its last sign of life is from `aliveMs`, and it was back at `backMs`. The time between
 * two samples does not count as downtime unless a peer's record shows that it was. Otherwise a failover would look like
 * an outage.
 */
function failureTime(notes: readonly EventLogNote[], node: string, aliveMs: number, backMs: number): number {
  const untilMs = Math.min(backMs, aliveMs + maxDetectionMs)
  const noticed = notes.flatMap(note => {
    const { name, atMs, attributes } = note
    if (atMs < aliveMs || atMs > untilMs) return []
    const isElection = name === 'leads' && attributes.why === 'silence' && attributes.from === node
    return isElection ? [Math.max(aliveMs, atMs - Number(attributes.silentMs ?? 0))] : noticedMs(note, node)
  })
  return noticed[0] ?? Math.min(aliveMs + sampleEveryMs, (aliveMs + backMs) / 2)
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
    if (isLogged) continue
    const exit = { id: `${before.id}/end`, actor: node, name: 'vanished', attributes: {} }
    found.push({ ...before, ...exit, atMs: failureTime(notes, node, before.atMs, atMs) })
  }
  return found
}

/** A node logs a sample every second unless it is stalled. */
function stalls(notes: readonly EventLogNote[]): EventLogNote[] {
  const pauses = notes.filter(({ node, name }) => node === '' && name === 'paused')
  return notes.flatMap(note => {
    const ms = note.name === 'second' ? Number((note.attributes.node as { ms?: number } | undefined)?.ms) : 0
    if (!(ms > minStallMs)) return []
    const aliveMs = note.atMs - ms
    const isLogged = pauses.some(({ actor, atMs: pausedAt }) => {
      return actor === note.node && pausedAt > aliveMs - slackMs && pausedAt < note.atMs
    })
    if (isLogged) return []
    const atMs = failureTime(notes, note.node, aliveMs, note.atMs)
    const attributes = { ms: note.atMs - atMs }
    return [{ ...note, id: `${note.id}/still`, actor: note.node, name: 'stood still', atMs, attributes }]
  })
}

/** Adds the expiry of each fault, and omits the later removal of a fault that had expired. */
function withExpiries(notes: readonly EventLogNote[], nowMs: number): EventLogNote[] {
  const pending = new Map<string, EventLogNote>()
  const all = notes.flatMap(note => {
    const { name, process, atMs, attributes } = note
    if (name !== 'fault' && name !== 'fault over') return [note]
    const key = `${process} ${attributes.id}`
    const expiry = pending.get(key)
    pending.delete(key)
    if (name === 'fault' && typeof attributes.durationMs === 'number')
      pending.set(key, {
        ...note,
        id: `${note.id}/over`,
        atMs: atMs + attributes.durationMs,
        name: 'fault over',
      })
    if (expiry === undefined || expiry.atMs > atMs) return [note]
    return name === 'fault' ? [expiry, note] : [expiry]
  })
  return [...all, ...[...pending.values()].filter(({ atMs }) => atMs <= nowMs)]
}
