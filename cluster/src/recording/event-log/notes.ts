/** Merges the notes in the event logs of all nodes and the launcher onto one time axis. */
import type { Block } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'

export interface EventLogNote {
  /** Stable across reads of the event log. */
  readonly id: string
  /** The node that wrote it; empty for the launcher. */
  readonly node: string
  /** Identifies one run of the node's process. */
  readonly process: string
  /** Unix milliseconds, by the median clock of the cluster. */
  readonly atMs: number
  /** The actor address or node that the note is about. */
  readonly actor: string
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

/** A period whose end is filled in by a later note. */
export type Open<Period> = { -readonly [Name in keyof Period]: Period[Name] }

/** The node that a note is about. The launcher names it in `actor`. */
export function subjectNode({ node, actor }: Pick<EventLogNote, 'node' | 'actor'>): string {
  return node === '' ? actor : node
}

/** A note is written to both the event log and the detailed recording within this time. */
const duplicateWithinMs = 5

/** Times are by the node's own clock. */
interface BlockNotes {
  readonly process: string
  readonly notes: readonly EventLogNote[]
  /** How far the clocks of the peers were ahead. */
  readonly offsets: readonly number[]
}

/** Accepts blocks of any recordings and nodes, in any order. */
export function eventLogNotes(recordings: Iterable<Block>): EventLogNote[] {
  const blocks = new Map<string, BlockNotes>()
  const measured = new Map<string, readonly number[]>()
  for (const block of recordings) {
    const key = keyOf(block)
    const read = readNotes(block, key)
    if (read.notes.length >= (blocks.get(key)?.notes.length ?? 0)) blocks.set(key, read)
    if (read.offsets.length > 0) measured.set(read.process, read.offsets)
  }
  const seen = new Set<string>()
  return [...blocks.values()]
    .flatMap(({ process, notes, offsets }) => {
      // An early block may precede the first clock measurement of its process.
      const behindMs = medianOffset(offsets.length > 0 ? offsets : (measured.get(process) ?? []))
      const unique = notes.filter(note => isNew(note, seen))
      return behindMs === 0 ? unique : unique.map(note => ({ ...note, atMs: note.atMs + behindMs }))
    })
    .sort((one, other) => one.atMs - other.atMs)
}

/** Equal for all copies of a block. `sequence` is not enough, because each file numbers its own blocks. */
export function keyOf({ process, sequence, monotonicMs }: Block): string {
  return `${process}/${sequence}/${monotonicMs}`
}

function isNew({ process, actor, name, atMs, attributes }: EventLogNote, seen: Set<string>): boolean {
  if (name === 'second' || name === 'more') return true
  const key = JSON.stringify([process, actor, name, attributes])
  const bucket = Math.floor(atMs / duplicateWithinMs)
  if ([-1, 0, 1].some(step => seen.has(`${bucket + step} ${key}`))) return false
  seen.add(`${bucket} ${key}`)
  return true
}

function readNotes(block: Block, key: string): BlockNotes {
  const { node, process, about } = block
  const notes: EventLogNote[] = []
  let offsets = offsetsIn(about.clocks)
  for (const entry of block.entries()) {
    if (entry.kind !== 'note') continue
    const { atMs, actor, name, attributes } = entry
    notes.push({ id: `${key}/${notes.length}`, node, process, atMs, actor, name, attributes })
    const measured = offsetsIn(name === 'second' ? attributes.links : name === 'clocks' ? attributes : {})
    if (measured.length > 0) offsets = measured
  }
  return { process, notes, offsets }
}

/** How far the clocks of the peers are ahead of the node's own. */
function offsetsIn(offsets: Json | undefined): number[] {
  return Object.values((offsets ?? {}) as Record<string, { readonly offsetMs?: number }>).flatMap(
    ({ offsetMs }) => (offsetMs === undefined ? [] : [offsetMs]),
  )
}

/** All nodes find the same median clock, each from its own measurements. */
function medianOffset(offsets: readonly number[]): number {
  const clocks = [0, ...offsets].sort((one, other) => one - other)
  return clocks[clocks.length >> 1] ?? 0
}
