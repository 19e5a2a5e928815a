/** When nodes did not work. */
import type { TapeNote } from './notes.ts'

/** `killed`: by a fault. `died`: by itself. `paused`: its process stood still. `starting`: it runs, and does not work yet. */
export type DownKind = 'killed' | 'paused' | 'stopped' | 'died' | 'starting'

export interface Down {
  readonly node: string
  readonly kind: DownKind
  readonly fromMs: number
  /** Absent while it lasts. */
  readonly toMs?: number
}
type OpenDown = { -readonly [Name in keyof Down]: Down[Name] }

export const killedByFault = 'killed by a fault'

/** `notes`: with the implied ones, in the order of time. */
export function downsOf(notes: readonly TapeNote[]): Down[] {
  const all: OpenDown[] = []
  const current = new Map<string, OpenDown>()
  const end = (node: string, atMs: number) => {
    const down = current.get(node)
    if (down !== undefined) down.toMs = atMs
    current.delete(node)
  }
  const begin = (node: string, kind: DownKind, fromMs: number) => {
    const known = current.get(node)
    if (known?.kind === kind) return
    // A node says that it stops, and then its launcher says why it ended.
    if (known?.kind === 'stopped' && kind !== 'starting') {
      known.kind = kind
      return
    }
    end(node, fromMs)
    const down: OpenDown = { node, kind, fromMs }
    all.push(down)
    current.set(node, down)
  }
  for (const note of notes) {
    const { node, actor, name, atMs, attributes } = note
    const who = node === '' ? actor : node
    const kind = downKindOf(note)
    if (kind !== undefined) begin(who, kind, atMs)
    else if (name === 'takes part' || name === 'ready' || name === 'resumed') end(who, atMs)
    else if (name === 'stood still') {
      all.push({ node: who, kind: 'paused', fromMs: atMs, toMs: atMs + Number(attributes.ms) })
    }
  }
  return all
}

/** `stopped`: the node was asked to end, which is no failure. Undefined: it is not about an end or a start. */
export function downKindOf({
  name,
  attributes: { why, how },
}: Pick<TapeNote, 'name' | 'attributes'>): DownKind | undefined {
  switch (name) {
    case 'ended':
      if (why === killedByFault) return 'killed'
      return how === undefined ? 'stopped' : 'died'
    case 'vanished':
    case 'fails':
      return 'died'
    case 'stops':
      return 'stopped'
    case 'paused':
      return 'paused'
    case 'starts':
      return 'starting'
    default:
      return undefined
  }
}
