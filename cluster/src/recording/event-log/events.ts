/**
 * The story of the cluster: each event once, although several nodes noted it, and nothing that another event explains.
 * A link that breaks because its node ended is no news.
 */
import type { Json } from '@synod/runtime/protocol'
import { wordsOf } from './event-text.ts'
import { withImplied } from './implied.ts'
import type { TapeNote } from './notes.ts'

export interface ClusterEvent extends TapeNote {
  /** The node that it is about; empty if it is about several. */
  readonly of: string
  readonly text: string
  readonly why?: string
}

/** A link is given up this long after its node fell silent. */
const aftermathMs = 8_000
/** Notes of the same moment from different files may be out of order by this much. */
const sameMs = 500

/** A node with much data may read its log for so long before it takes part. */
const startMs = 120_000

/** All nodes of a cluster start at once, and wait for each other for a moment. */
const briefWaitMs = 5_000

/** By the launcher, and by the node itself. */
const ends: ReadonlySet<string> = new Set([
  'ended',
  'paused',
  'refused',
  'stops',
  'fails',
  'vanished',
  'stood still',
])
const gone: ReadonlySet<string> = new Set(['ended', 'stops', 'fails', 'vanished'])
/** A node does these in all its groups at once. */
const inGroups: ReadonlySet<string> = new Set([
  'acceptor has lost its memory',
  'acceptor has recovered',
  'needs a snapshot',
  'installed a snapshot',
])
/** Notes that another one tells better: who leads now says whose lead ended, unless the old leader was slow. */
const silent: ReadonlySet<string> = new Set([
  'hands over',
  'clocks',
  'second',
  'more',
  'expired',
  'no quorum',
])

/** `noted` in the order of time. */
export function clusterEvents(noted: readonly TapeNote[]): ClusterEvent[] {
  const notes = withImplied(noted)
  const story = new Story(notes)
  const told = notes.map(note => story.tell(note)).filter(note => note !== undefined)
  return joined(told).map(note => ({
    ...note,
    of: note.actor === 'fault' ? '' : who(note),
    ...wordsOf(note),
  }))
}

/** The node that a note is about. */
function who({ node, actor }: TapeNote): string {
  return node === '' ? actor : node
}

/** Equal notes about several groups become one. */
function joined(notes: readonly TapeNote[]): TapeNote[] {
  const last = new Map<string, number>()
  const all: TapeNote[] = []
  for (const note of notes) {
    const key = `${note.node} ${note.name}`
    const at = inGroups.has(note.name) ? last.get(key) : undefined
    const before = at === undefined ? undefined : all[at]
    if (at !== undefined && before !== undefined && note.atMs - before.atMs < sameMs) {
      const group = `${before.attributes.group}, ${note.attributes.group}`
      all[at] = { ...before, attributes: { ...before.attributes, group } }
    } else last.set(key, all.push(note) - 1)
  }
  return all
}

class Story {
  readonly #lives: readonly TapeNote[]
  /** Notes that say how far a start is. */
  readonly #starts: readonly TapeNote[]
  readonly #links = new Set<string>()
  /** The faults that a launcher ordered. */
  readonly #orders: ReadonlySet<string>
  /** Partitions by id, with the time from which they explain nothing. */
  readonly #cuts = new Map<string, { readonly sides: readonly Json[]; readonly untilMs: number }>()
  #launcher = ''
  readonly #broken = new Set<string>()
  readonly #started = new Map<string, number>()

  constructor(notes: readonly TapeNote[]) {
    this.#lives = notes.filter(({ name }) => ends.has(name) || name === 'starts')
    this.#starts = notes.filter(({ name }) => name === 'waits' || name === 'ready')
    const orders = notes.filter(({ node, name }) => node === '' && name === 'fault')
    this.#orders = new Set(orders.map(({ attributes }) => String(attributes.id)))
  }

  /** Undefined: it is no news. */
  tell(note: TapeNote): TapeNote | undefined {
    if (silent.has(note.name) && note.attributes.slow === undefined) return undefined
    this.#follow(note)
    switch (note.name) {
      case 'link up':
      case 'link down':
        return this.#link(note)
      case 'leads':
        return this.#lead(note)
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
        return this.#start(note)
      case 'waits':
        return this.#isBrief(note) ? undefined : note
      case 'ready':
        return this.#ready(note)
      default:
        return note
    }
  }

  #link(note: TapeNote): TapeNote | undefined {
    const { node, name, atMs, attributes } = note
    const key = `${name} ${attributes.link}`
    const pair = [node, String(attributes.peer)].sort()
    if (this.#links.has(key)) return undefined
    this.#links.add(key)
    const isNewLink = String(attributes.why).includes('askAgain')
    const isKnown = isNewLink || pair.some(one => this.#changed(one, atMs)) || this.#isCut(pair, atMs)
    if (name === 'link up') return this.#broken.delete(pair.join()) ? note : undefined
    if (isKnown) return undefined
    this.#broken.add(pair.join())
    return note
  }

  #lead(note: TapeNote): TapeNote {
    const { why, from } = note.attributes
    const isGone = why === 'link closed' || why === 'silence'
    const hasEnded = isGone && this.#changed(String(from), note.atMs, gone)
    return hasEnded ? { ...note, attributes: { ...note.attributes, why: 'ended' } } : note
  }

  /** Whether a node's process ended or paused shortly before. */
  #changed(node: string, atMs: number, how = ends): boolean {
    return this.#lives.some(life => {
      const agoMs = atMs - life.atMs
      return who(life) === node && how.has(life.name) && agoMs < aftermathMs && agoMs > -sameMs
    })
  }

  /** Whether a launcher tells of this start, or end. */
  #isStarted({ node, atMs }: TapeNote): boolean {
    return this.#lives.some(life => {
      return life.actor === node && life.name === 'starts' && life.atMs < atMs && atMs - life.atMs < startMs
    })
  }

  #isStopping({ process, atMs }: TapeNote): boolean {
    return this.#lives.some(life => life.process === process && life.name === 'stops' && life.atMs <= atMs)
  }

  #isEnded({ node, atMs }: TapeNote): boolean {
    return this.#lives.some(life => {
      const laterMs = life.atMs - atMs
      return life.actor === node && life.name === 'ended' && laterMs > -sameMs && laterMs < aftermathMs
    })
  }

  #isBrief(wait: TapeNote): boolean {
    return this.#starts.some(one => {
      const laterMs = one.atMs - wait.atMs
      return one !== wait && who(one) === who(wait) && laterMs >= 0 && laterMs < briefWaitMs
    })
  }

  #isCut(pair: readonly string[], atMs: number): boolean {
    return [...this.#cuts.values()].some(({ sides, untilMs }) => {
      return (
        atMs < untilMs && pair.every(node => sides.some(side => Array.isArray(side) && side.includes(node)))
      )
    })
  }

  /** Faults end with the launcher that ordered them. */
  #follow({ node, process, name, atMs, attributes: { id, sides } }: TapeNote): void {
    if (node !== '') return
    if (process !== this.#launcher) this.#cuts.clear()
    this.#launcher = process
    if (!Array.isArray(sides)) return
    const untilMs = name === 'fault' ? Number.POSITIVE_INFINITY : atMs + aftermathMs
    this.#cuts.set(String(id), { sides, untilMs })
  }

  /** The launcher orders a fault, and nodes carry out its parts: `partition-1/n1-n2`. */
  #fault(note: TapeNote): TapeNote | undefined {
    const [order = ''] = String(note.attributes.id).split('/')
    return note.node === '' || !this.#orders.has(order) ? note : undefined
  }

  #start(note: TapeNote): undefined {
    this.#started.set(note.actor, note.atMs)
    return undefined
  }

  #ready(note: TapeNote): TapeNote {
    const startedAt = this.#started.get(note.actor)
    return startedAt === undefined
      ? note
      : { ...note, attributes: { ...note.attributes, tookMs: Math.round(note.atMs - startedAt) } }
  }
}
