/** Derives the periods in which nodes were down. */
import { type EventLogNote, type Open, subjectNode } from './notes.ts'

/**
 * `killed`: by an injected fault. `died`: crashed. `paused`: suspended or stalled. `starting`: not ready yet.
 * `unreachable`: no record explains its absence, so only a reader that also polls the nodes can add this kind.
 */
export type DowntimeKind = 'killed' | 'paused' | 'stopped' | 'died' | 'starting' | 'unreachable'

export interface Downtime {
  readonly node: string
  readonly kind: DowntimeKind
  readonly fromMs: number
  /** Absent while the node is down. */
  readonly toMs?: number
}

export const killedByFault = 'killed by a fault'

/** `notes`: the result of `withImplied`. */
export function downtimesOf(notes: readonly EventLogNote[]): Downtime[] {
  const all: Open<Downtime>[] = []
  const current = new Map<string, Open<Downtime>>()
  const end = (node: string, atMs: number) => {
    const downtime = current.get(node)
    if (downtime !== undefined) downtime.toMs = atMs
    current.delete(node)
  }
  const start = (node: string, kind: DowntimeKind, fromMs: number) => {
    const known = current.get(node)
    if (known?.kind === kind) return
    // A node logs its shutdown first, and its launcher then logs the cause.
    if (known?.kind === 'stopped' && kind !== 'starting') {
      known.kind = kind
      return
    }
    end(node, fromMs)
    const downtime: Open<Downtime> = { node, kind, fromMs }
    all.push(downtime)
    current.set(node, downtime)
  }
  for (const note of notes) {
    const { name, atMs, attributes } = note
    const subject = subjectNode(note)
    const kind = downtimeKindOf(note)
    if (kind !== undefined) start(subject, kind, atMs)
    else if (name === 'takes part' || name === 'ready' || name === 'resumed') end(subject, atMs)
    else if (name === 'stood still') {
      all.push({ node: subject, kind: 'paused', fromMs: atMs, toMs: atMs + Number(attributes.ms) })
    }
  }
  return all
}

/** Undefined if the note starts no downtime. `stopped` is a requested shutdown, not a failure. */
export function downtimeKindOf({
  name,
  attributes: { why, how },
}: Pick<EventLogNote, 'name' | 'attributes'>): DowntimeKind | undefined {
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
