/** The notes on the tapes of all nodes and the launcher, on one time axis. */
import type { Block } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'

export interface TapeNote {
  /** The same in every reading of the tape. */
  readonly id: string
  /** The node that wrote it; empty for the launcher. */
  readonly node: string
  /** One life of its process. */
  readonly process: string
  /** Unix milliseconds, by the clock that most nodes agree with. */
  readonly atMs: number
  /** The address of an actor, or of which node it is. */
  readonly actor: string
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}

/** The same note stands on the tape and in the detail, written within this time. */
const sameMs = 5

/** The notes of a block, by its node's own clock. */
interface Read {
  readonly process: string
  readonly notes: readonly TapeNote[]
  /** How far the clocks of the peers were ahead. */
  readonly peers: readonly number[]
}

/** `tapes`: the blocks of any recordings of any nodes, in any order. */
export function tapeNotes(tapes: Iterable<Block>): TapeNote[] {
  const blocks = new Map<string, Read>()
  const measured = new Map<string, readonly number[]>()
  for (const block of tapes) {
    const key = keyOf(block)
    const read = readNotes(block, key)
    if (read.notes.length >= (blocks.get(key)?.notes.length ?? 0)) blocks.set(key, read)
    if (read.peers.length > 0) measured.set(read.process, read.peers)
  }
  const seen = new Set<string>()
  return [...blocks.values()]
    .flatMap(({ process, notes, peers }) => {
      // A process has measured nothing yet when it begins a block.
      const behindMs = usualOf(peers.length > 0 ? peers : (measured.get(process) ?? []))
      const news = notes.filter(note => isNew(note, seen))
      return behindMs === 0 ? news : news.map(note => ({ ...note, atMs: note.atMs + behindMs }))
    })
    .sort((one, other) => one.atMs - other.atMs)
}

/** The same for all copies of a block. Each file of a process counts its blocks alone. */
export function keyOf({ process, sequence, monotonicMs }: Block): string {
  return `${process}/${sequence}/${monotonicMs}`
}

function isNew({ process, actor, name, atMs, attributes }: TapeNote, seen: Set<string>): boolean {
  if (name === 'second' || name === 'more') return true
  const key = JSON.stringify([process, actor, name, attributes])
  const moment = Math.floor(atMs / sameMs)
  if ([-1, 0, 1].some(step => seen.has(`${moment + step} ${key}`))) return false
  seen.add(`${moment} ${key}`)
  return true
}

function readNotes(block: Block, key: string): Read {
  const { node, process, about } = block
  const notes: TapeNote[] = []
  let peers = offsetsIn(about.clocks)
  for (const entry of block.entries()) {
    if (entry.kind !== 'note') continue
    const { atMs, actor, name, attributes } = entry
    notes.push({ id: `${key}/${notes.length}`, node, process, atMs, actor, name, attributes })
    const measured = offsetsIn(name === 'second' ? attributes.links : name === 'clocks' ? attributes : {})
    if (measured.length > 0) peers = measured
  }
  return { process, notes, peers }
}

/** How far the clocks of the peers are ahead of the node's own. */
function offsetsIn(peers: Json | undefined): number[] {
  return Object.values((peers ?? {}) as Record<string, { readonly offsetMs?: number }>).flatMap(
    ({ offsetMs }) => (offsetMs === undefined ? [] : [offsetMs]),
  )
}

/** The clock in the middle. All nodes find the same one, each by its own measurements. */
function usualOf(peers: readonly number[]): number {
  const clocks = [0, ...peers].sort((one, other) => one - other)
  return clocks[clocks.length >> 1] ?? 0
}
