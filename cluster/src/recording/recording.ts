/** The entries of all nodes, ordered so that the story of a request can be followed from one record to the next. */
import type {
  Committed,
  Concerns,
  Handled,
  Lost,
  Noted,
  RecordingEntry,
  Replied,
  Requested,
  Sent,
} from '@synod/runtime/host'
import { getOrCreate, partitionPoint } from '@synod/runtime/lookup'
import { ClockAlignment, type Clocks } from './clock-alignment.ts'
import { groupOf, isAsker, keysOf, nodeOf, replicaType, transactionKey } from './names.ts'

/** One life of a node's process. */
export interface Life {
  readonly node: string
  readonly process: string
  /** The process is known to have run until this time, by its own clock. */
  lastMs: number
  readonly events: Map<number, Handled>
  /** The messages that sessions, services and requests at the edge sent, by the event that sent them. */
  readonly asked: Map<number, (Handled | Sent)[]>
  /** The proposals of replicas, by the event that made them. */
  readonly proposed: Map<number, Handled>
  /** In the order of time. */
  readonly commits: Committed[]
  /** The transactions of events that are about several. */
  readonly concerns: Map<number, Concerns[]>
}

export type Keyed = Handled | Sent | Lost | Replied

const entriesInStep = 1_000

export class Recording {
  #timeline: ClockAlignment
  readonly requests: Requested[] = []
  /** In the order of time. */
  readonly notes: Noted[] = []
  /** What transactions changed, by transaction. */
  readonly changed = new Map<string, Noted[]>()
  /** Entries that name a transaction or a call. */
  readonly keyed = new Map<string, Keyed[]>()
  /** The events and slots that a transaction shares with others. */
  readonly shared = new Map<string, Concerns[]>()
  /** What the logs of a group did about a slot, by `group slot`. */
  readonly slots = new Map<string, Handled[]>()
  /** The messages that the logs of a group sent each other about a slot, by `group slot`. */
  readonly slotsSent = new Map<string, (Sent | Lost)[]>()
  readonly lives: Life[] = []
  /** The nodes of each group, as far as their logs are recorded, or got messages. */
  readonly members = new Map<string, Set<string>>()
  readonly #lives = new Map<string, Map<string, Life>>()
  readonly #sent = new Map<string, Map<number, Sent>>()
  readonly #arrivals = new Map<string, Map<number, number>>()

  constructor(entries: Iterable<RecordingEntry>, clocks: Clocks = {}) {
    const seen = new Set<string>()
    for (const entry of entries) this.#add(entry, seen)
    this.#timeline = this.#order(clocks)
  }

  /** The same in steps, for a process that has other work, too: `pause` is awaited after each thousand entries. */
  static async inSteps(
    entries: Iterable<RecordingEntry>,
    clocks: Clocks,
    pause: () => Promise<void>,
  ): Promise<Recording> {
    const recording = new Recording([])
    const seen = new Set<string>()
    let added = 0
    for (const entry of entries) {
      recording.#add(entry, seen)
      if (++added % entriesInStep === 0) await pause()
    }
    recording.#timeline = recording.#order(clocks)
    return recording
  }

  get timeline(): ClockAlignment {
    return this.#timeline
  }

  #order(clocks: Clocks): ClockAlignment {
    for (const { commits } of this.lives) commits.sort((one, other) => one.atMs - other.atMs)
    const timeline = new ClockAlignment(this.#pairs(), clocks)
    const at = ({ node, atMs }: Noted) => atMs + timeline.shift(node)
    this.notes.sort((one, other) => at(one) - at(other))
    return timeline
  }

  /** The moment of an entry on the time axis that all nodes share. */
  at(entry: { readonly node: string; readonly atMs: number }): number {
    return entry.atMs + this.#timeline.shift(entry.node)
  }

  /** The time of the last record of the process that wrote an entry. */
  lastSeenMs(entry: { readonly node: string; readonly process: string }): number {
    return this.life(entry).lastMs + this.#timeline.shift(entry.node)
  }

  /** Both ends are inclusive. */
  notesWithin(fromMs: number, toMs: number): readonly Noted[] {
    return this.notes.slice(
      partitionPoint(this.notes.length, index => this.at(this.notes[index] as Noted) < fromMs),
      partitionPoint(this.notes.length, index => this.at(this.notes[index] as Noted) <= toMs),
    )
  }

  life({ node, process }: { readonly node: string; readonly process: string }): Life {
    const lives = getOrCreate(this.#lives, node, () => new Map<string, Life>())
    return getOrCreate(lives, process, () => this.#begin(node, process))
  }

  #begin(node: string, process: string): Life {
    const life = {
      node,
      process,
      lastMs: Number.NEGATIVE_INFINITY,
      events: new Map(),
      asked: new Map(),
      proposed: new Map<number, Handled>(),
      commits: [],
      concerns: new Map(),
    }
    this.lives.push(life)
    return life
  }

  /** The message that a node handled, if it came from another one and its sender's recording is here. */
  sentFor({ cause, from, subject }: Handled): Sent | undefined {
    const sender = nodeOf(from) || (subject.call?.asker ?? '')
    return cause < 0 ? this.#sent.get(sender)?.get(cause) : undefined
  }

  arrivalOf(position: number, node: string): number | undefined {
    const at = this.#arrivals.get(node)?.get(position)
    return at === undefined ? undefined : at + this.#timeline.shift(node)
  }

  /** The commit that made the rows of an event durable. */
  commitOf(event: Handled): Committed | undefined {
    if (!event.wrote) return undefined
    const { commits } = this.life(event)
    return commits[firstFrom(commits, event.atMs)]
  }

  /** The commits of a node that overlap a part of the time axis. */
  *commitsWithin(node: string, fromMs: number, toMs: number): Iterable<Committed> {
    const shift = this.#timeline.shift(node)
    for (const { commits } of this.#lives.get(node)?.values() ?? []) {
      // Commits of a life do not overlap, so only one can have begun before.
      for (let index = Math.max(0, firstFrom(commits, fromMs - shift) - 1); index < commits.length; index++) {
        const commit = commits[index]
        if (commit === undefined || commit.atMs + shift >= toMs) break
        if (commit.atMs + commit.tookMs + shift > fromMs) yield commit
      }
    }
  }

  #add(entry: RecordingEntry, seen: Set<string>): void {
    // The simulator records losses even for a node that is down.
    if (entry.kind !== 'lost' || entry.cause >= 0) {
      const life = this.life(entry)
      life.lastMs = Math.max(
        life.lastMs,
        entry.atMs + (entry.kind === 'request' || entry.kind === 'committed' ? entry.tookMs : 0),
      )
    }
    switch (entry.kind) {
      case 'handled':
        this.#handled(entry)
        return
      case 'sent':
        this.#leaves(entry)
        return
      case 'received':
        this.#arrives(entry.node, entry.first, entry.count, entry.atMs)
        return
      case 'concerns':
        this.#concerns(entry, seen)
        return
      case 'request':
        if (isNew(seen, entry, entry.event)) this.requests.push(entry)
        return
      case 'committed':
        if (isNew(seen, entry, -entry.turn)) this.life(entry).commits.push(entry)
        return
      case 'lost':
        this.#key(entry)
        this.#aboutSlot(entry)
        return
      case 'replied':
        this.#key(entry)
        return
      case 'note':
        this.#note(entry, seen)
    }
  }

  #note(entry: Noted, seen: Set<string>): void {
    const { name, actor, attributes, atMs } = entry
    if (name === 'changed') {
      push(this.changed, String(attributes.transaction), entry)
      return
    }
    // Copies of a note differ slightly in their times.
    const key = `${actor} ${name} ${JSON.stringify(attributes)}`
    const tick = Math.round(atMs)
    const isCopy = [tick - 1, tick + 1].some(near => seen.has(`${entry.process} ${key} ${near}`))
    if (!isCopy && isNew(seen, entry, `${key} ${tick}`)) this.notes.push(entry)
  }

  #handled(entry: Handled): void {
    const life = this.life(entry)
    // A recording may hold an entry twice, when a kept copy of it was added.
    if (life.events.has(entry.event)) return
    life.events.set(entry.event, entry)
    this.#key(entry)
    if (entry.cause > 0 && isAsker(entry.from)) push(life.asked, entry.cause, entry)
    if (entry.type === 'propose') life.proposed.set(entry.cause, entry)
    const { slot } = entry.subject
    if (slot === undefined || entry.actor.includes(`/${replicaType}/`)) return
    const group = groupOf(entry.actor)
    push(this.slots, `${group} ${slot}`, entry)
    getOrCreate(this.members, group, () => new Set<string>()).add(entry.node)
  }

  #leaves(entry: Sent): void {
    const positions = getOrCreate(this.#sent, entry.node, () => new Map<number, Sent>())
    if (positions.has(entry.position)) return
    positions.set(entry.position, entry)
    this.#key(entry)
    if (isAsker(entry.from)) push(this.life(entry).asked, entry.event, entry)
    this.#aboutSlot(entry)
  }

  #aboutSlot(entry: Sent | Lost): void {
    const { slot } = entry.subject
    if (slot === undefined || entry.to.includes(`/${replicaType}/`)) return
    const group = groupOf(entry.to)
    push(this.slotsSent, `${group} ${slot}`, entry)
    getOrCreate(this.members, group, () => new Set<string>()).add(nodeOf(entry.to))
  }

  #arrives(node: string, first: number, count: number, atMs: number): void {
    const positions = getOrCreate(this.#arrivals, node, () => new Map<number, number>())
    for (let index = 0; index < count; index++) {
      const place = position(first, index)
      // A duplicate has the same position, and arrives later.
      positions.set(place, Math.min(atMs, positions.get(place) ?? atMs))
    }
  }

  #concerns(entry: Concerns, seen: Set<string>): void {
    const { event, subject } = entry
    const key = transactionKey(subject)
    if (key === undefined || !isNew(seen, entry, `${event} ${subject.slot} ${key}`)) return
    push(this.life(entry).concerns, event, entry)
    push(this.shared, key, entry)
  }

  #key(entry: Keyed): void {
    for (const key of keysOf(entry.subject)) push(this.keyed, key, entry)
  }

  *#pairs() {
    for (const [from, positions] of this.#sent) {
      for (const [place, { to, atMs }] of positions) {
        const node = nodeOf(to)
        const arrivedMs = this.#arrivals.get(node)?.get(place)
        if (arrivedMs !== undefined) yield { from, to: node, tookMs: arrivedMs - atMs }
      }
    }
  }
}

function isNew(seen: Set<string>, { process }: RecordingEntry, name: number | string): boolean {
  const key = `${process} ${name}`
  return !seen.has(key) && seen.add(key) !== undefined
}

export function push<Key, Value>(map: Map<Key, Value[]>, key: Key, value: Value): void {
  getOrCreate(map, key, () => []).push(value)
}

/** As `position` of the runtime's recorder: positions count down from -1, and start again after 2³⁰. */
export function position(first: number, index: number): number {
  return -1 - ((-1 - first + index) % 2 ** 30)
}

/** The index of the first commit that begins at a moment or later. */
function firstFrom(commits: readonly Committed[], atMs: number): number {
  return partitionPoint(commits.length, index => (commits[index] as Committed).atMs < atMs)
}
