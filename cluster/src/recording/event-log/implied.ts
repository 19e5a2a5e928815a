/** Events that nobody could note, but that follow: processes that vanished or stood still, and faults that ran out. */
import type { TapeNote } from './notes.ts'

/** The last words of a process. */
const farewells: ReadonlySet<string> = new Set(['stops', 'fails'])
/** A launcher may note an end this much before the last line of the node. */
const slackMs = 2_000
/** A busy machine often delays a line by a second. */
const leastStillMs = 3_000

/** `noted` in the order of time, as is the result. */
export function withImplied(noted: readonly TapeNote[]): TapeNote[] {
  const notes = noted.map((note, at) => {
    return note.node === '' && note.name === 'ended'
      ? { ...note, atMs: endOf(note, noted.slice(0, at)) }
      : note
  })
  return [...notes, ...vanished(notes), ...stoodStill(notes), ...ranOut(notes)].sort(
    (one, other) => one.atMs - other.atMs,
  )
}

/**
 * A busy launcher may note an end when others have already acted upon it. Then it had happened when they saw its
 * connections close. Silence is no evidence: a process runs on after its last heartbeat.
 */
function endOf({ actor, atMs }: TapeNote, before: readonly TapeNote[]): number {
  const near = before.slice(before.findLastIndex(note => note.atMs < atMs - slackMs) + 1)
  if (near.some(({ node, name, actor: of }) => node === '' && name === 'paused' && of === actor)) return atMs
  const lastWordMs = Math.max(...near.filter(({ node }) => node === actor).map(note => note.atMs))
  return Math.max(lastWordMs, Math.min(atMs, ...near.flatMap(note => noticedMs(note, actor))))
}

function noticedMs({ name, atMs, attributes }: TapeNote, ended: string): readonly number[] {
  const { peer, why } = attributes
  return name === 'link down' && peer === ended && String(why).startsWith('the peer closed') ? [atMs] : []
}

function vanished(notes: readonly TapeNote[]): TapeNote[] {
  const last = new Map<string, TapeNote>()
  const parted = new Set<string>()
  const found: TapeNote[] = []
  const ends = notes.filter(({ node, name }) => node === '' && name === 'ended')
  for (const note of notes) {
    const { node, process, name, atMs } = note
    if (node === '') continue
    const before = last.get(node)
    last.set(node, note)
    if (farewells.has(name)) parted.add(process)
    if (before === undefined || before.process === process || parted.has(before.process)) continue
    const isNoted = ends.some(end => {
      return end.actor === node && end.atMs > before.atMs - slackMs && end.atMs < atMs
    })
    if (!isNoted)
      found.push({ ...before, id: `${before.id}/end`, actor: node, name: 'vanished', attributes: {} })
  }
  return found
}

/** A node writes a line each second, unless something keeps it from working. */
function stoodStill(notes: readonly TapeNote[]): TapeNote[] {
  const pauses = notes.filter(({ node, name }) => node === '' && name === 'paused')
  return notes.flatMap(note => {
    const ms = note.name === 'second' ? Number((note.attributes.node as { ms?: number } | undefined)?.ms) : 0
    if (!(ms > leastStillMs)) return []
    const atMs = note.atMs - ms
    const isNoted = pauses.some(({ actor, atMs: pausedAt }) => {
      return actor === note.node && pausedAt > atMs - slackMs && pausedAt < note.atMs
    })
    const still = { id: `${note.id}/still`, actor: note.node, name: 'stood still', attributes: { ms } }
    return isNoted ? [] : [{ ...note, ...still, atMs }]
  })
}

function ranOut(notes: readonly TapeNote[]): TapeNote[] {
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
