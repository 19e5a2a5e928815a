/** The events of a cluster, without duplicates and without the effects of other events. */
import type { Json } from '@synod/runtime/protocol'
import { repeatsHandshake } from '../../upgrade/recording/link-notes.ts'
import { eventText } from './event-text.ts'
import { withImplied } from './implied.ts'
import { type EventLogNote, subjectNode } from './notes.ts'

export interface ClusterEvent extends EventLogNote {
  /** The node that the event is about; empty if it is about several. */
  readonly of: string
  readonly text: string
  readonly why?: string
}

/** A link closes within this time after its peer stops responding. */
const linkTimeoutMs = 8_000
/** Simultaneous notes from different files may be out of order by this much. */
const maxSkewMs = 500

/** A node with much data may replay its log for this long. */
const maxStartupMs = 120_000

/** Nodes that start together wait briefly for each other. */
const briefWaitMs = 5_000

const exits: ReadonlySet<string> = new Set(['ended', 'stops', 'fails', 'vanished'])
const interruptions: ReadonlySet<string> = new Set([...exits, 'paused', 'refused', 'stood still'])
/** A node logs these for all its groups at once. */
const perGroup: ReadonlySet<string> = new Set([
  'acceptor has lost its memory',
  'acceptor has recovered',
  'needs a snapshot',
  'installed a snapshot',
])
/** Not reported. The new leader's event covers a leadership transfer, unless the old leader was slow. */
const hidden: ReadonlySet<string> = new Set([
  'hands over',
  'clocks',
  'second',
  'more',
  'expired',
  'no quorum',
])

/** `logged` must be sorted by time. */
export function clusterEvents(logged: readonly EventLogNote[], nowMs?: number): ClusterEvent[] {
  const notes = withImplied(logged, nowMs)
  const filter = new EventFilter(notes)
  const reported = notes.map(note => filter.report(note)).filter(note => note !== undefined)
  return mergeGroups(reported).map(note => ({
    ...note,
    of: note.actor === 'fault' ? '' : subjectNode(note),
    ...eventText(note),
  }))
}

/** Merges notes that differ only in their group. */
function mergeGroups(notes: readonly EventLogNote[]): EventLogNote[] {
  const last = new Map<string, number>()
  const all: EventLogNote[] = []
  for (const note of notes) {
    const key = `${note.node} ${note.name}`
    const at = perGroup.has(note.name) ? last.get(key) : undefined
    const before = at === undefined ? undefined : all[at]
    if (at !== undefined && before !== undefined && note.atMs - before.atMs < maxSkewMs) {
      const group = `${before.attributes.group}, ${note.attributes.group}`
      all[at] = { ...before, attributes: { ...before.attributes, group } }
    } else last.set(key, all.push(note) - 1)
  }
  return all
}

class EventFilter {
  readonly #lifecycle: readonly EventLogNote[]
  readonly #startupProgress: readonly EventLogNote[]
  readonly #links = new Set<string>()
  readonly #launcherFaults: ReadonlySet<string>
  /** By fault ID. A partition explains disconnections until `untilMs`. */
  readonly #partitions = new Map<string, { readonly sides: readonly Json[]; readonly untilMs: number }>()
  #launcher = ''
  readonly #brokenLinks = new Set<string>()
  readonly #started = new Map<string, number>()

  constructor(notes: readonly EventLogNote[]) {
    this.#lifecycle = notes.filter(({ name }) => interruptions.has(name) || name === 'starts')
    this.#startupProgress = notes.filter(({ name }) => name === 'waits' || name === 'ready')
    const orders = notes.filter(({ node, name }) => node === '' && name === 'fault')
    this.#launcherFaults = new Set(orders.map(({ attributes }) => String(attributes.id)))
  }

  /** Returns undefined if the note is redundant. */
  report(note: EventLogNote): EventLogNote | undefined {
    if (hidden.has(note.name) && note.attributes.slow === undefined) return undefined
    this.#trackPartitions(note)
    switch (note.name) {
      case 'link up':
      case 'link down':
        return this.#link(note)
      case 'leads':
        return this.#election(note)
      case 'lost the lead':
        return note.attributes.why === 'preempted' || this.#isStopping(note) ? undefined : note
      case 'takes part':
        return note.attributes.memory === 'lost' || !this.#isStarted(note) ? note : undefined
      case 'stops':
      case 'fails':
        return this.#isEnded(note) ? undefined : note
      case 'fault':
      case 'fault over':
        return this.#fault(note)
      case 'starts':
        this.#started.set(note.actor, note.atMs)
        return undefined
      case 'waits':
        return this.#isBrief(note) ? undefined : note
      case 'ready':
        return this.#ready(note)
      default:
        return note
    }
  }

  #link(note: EventLogNote): EventLogNote | undefined {
    const { node, name, atMs, attributes } = note
    const key = `${name} ${attributes.link}`
    const pair = [node, String(attributes.peer)].sort()
    if (this.#links.has(key)) return undefined
    this.#links.add(key)
    const isNewLink = repeatsHandshake(attributes)
    const isExplained =
      isNewLink || pair.some(one => this.#wasInterrupted(one, atMs)) || this.#isPartitioned(pair, atMs)
    if (name === 'link up') return this.#brokenLinks.delete(pair.join()) ? note : undefined
    if (isExplained) return undefined
    this.#brokenLinks.add(pair.join())
    return note
  }

  #election(note: EventLogNote): EventLogNote {
    const { why, from } = note.attributes
    const isGone = why === 'link closed' || why === 'silence'
    const hasEnded = isGone && this.#wasInterrupted(String(from), note.atMs, exits)
    return hasEnded ? { ...note, attributes: { ...note.attributes, why: 'ended' } } : note
  }

  /** Whether the node exited or paused shortly before `atMs`. */
  #wasInterrupted(node: string, atMs: number, how = interruptions): boolean {
    return this.#lifecycle.some(event => {
      const agoMs = atMs - event.atMs
      return subjectNode(event) === node && how.has(event.name) && agoMs < linkTimeoutMs && agoMs > -maxSkewMs
    })
  }

  /** Whether a launcher logged this start. */
  #isStarted({ node, atMs }: EventLogNote): boolean {
    return this.#lifecycle.some(event => {
      return (
        event.actor === node &&
        event.name === 'starts' &&
        event.atMs < atMs &&
        atMs - event.atMs < maxStartupMs
      )
    })
  }

  #isStopping({ process, atMs }: EventLogNote): boolean {
    return this.#lifecycle.some(
      event => event.process === process && event.name === 'stops' && event.atMs <= atMs,
    )
  }

  #isEnded({ node, atMs }: EventLogNote): boolean {
    return this.#lifecycle.some(event => {
      const laterMs = event.atMs - atMs
      return event.actor === node && event.name === 'ended' && laterMs > -maxSkewMs && laterMs < linkTimeoutMs
    })
  }

  #isBrief(wait: EventLogNote): boolean {
    return this.#startupProgress.some(one => {
      const laterMs = one.atMs - wait.atMs
      return one !== wait && subjectNode(one) === subjectNode(wait) && laterMs >= 0 && laterMs < briefWaitMs
    })
  }

  #isPartitioned(pair: readonly string[], atMs: number): boolean {
    return [...this.#partitions.values()].some(({ sides, untilMs }) => {
      return (
        atMs < untilMs && pair.every(node => sides.some(side => Array.isArray(side) && side.includes(node)))
      )
    })
  }

  /** Faults end with the launcher that injected them. */
  #trackPartitions({ node, process, name, atMs, attributes: { id, sides } }: EventLogNote): void {
    if (node !== '') return
    if (process !== this.#launcher) this.#partitions.clear()
    this.#launcher = process
    if (!Array.isArray(sides)) return
    const untilMs = name === 'fault' ? Number.POSITIVE_INFINITY : atMs + linkTimeoutMs
    this.#partitions.set(String(id), { sides, untilMs })
  }

  /** Omits the nodes' parts (`partition-1/n1-n2`) of a fault that the launcher logged. */
  #fault(note: EventLogNote): EventLogNote | undefined {
    const [order = ''] = String(note.attributes.id).split('/')
    return note.node === '' || !this.#launcherFaults.has(order) ? note : undefined
  }

  #ready(note: EventLogNote): EventLogNote {
    const startedAt = this.#started.get(note.actor)
    return startedAt === undefined
      ? note
      : { ...note, attributes: { ...note.attributes, tookMs: Math.round(note.atMs - startedAt) } }
  }
}
