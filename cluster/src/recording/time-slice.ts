/** Everything that happened in a short time: the messages between nodes, what their disks wrote, and what was chosen. */
import type { Committed, Handled, Lost, RecordingEntry, Sent } from '@synod/runtime/host'
import { type Clocks, type Passage as Pair, Timeline } from './clock-alignment.ts'
import { apart, joined } from './coalesce.ts'
import { actorTypeOf, groupOf, isAsker, nodeOf } from './names.ts'
import { type Quorum, Quorums, type ReplicaVotes } from './quorums.ts'
import { position } from './recording.ts'

/** `groups`: between groups, or with the session of a client. */
export const messageKinds = ['replication', 'elections', 'groups', 'heartbeats'] as const
export type MessageKind = (typeof messageKinds)[number]

export interface CloseupQuery {
  readonly fromMs: number
  readonly toMs: number
  /** Left out: all. */
  readonly groups?: ReadonlySet<string>
  readonly kinds: ReadonlySet<MessageKind>
  /** The replica sets of keys without a log. */
  readonly replicaSets?: Readonly<Record<string, ReplicaVotes>>
  /** The most messages that are told one by one. */
  readonly most: number
  readonly kindOf: (message: Pick<Sent, 'from' | 'to' | 'type'>) => MessageKind
}

export interface CloseupMessage {
  readonly kind: MessageKind
  readonly type: string
  readonly from: string
  readonly to: string
  readonly slot?: number
  readonly term?: string
  readonly sentMs: number
  /** Absent if it was lost, or if nobody knows. */
  readonly arrivedMs?: number
  /** Why it was lost. */
  readonly lost?: string
}

export interface Fsync {
  readonly node: string
  readonly group: string
  readonly fromMs: number
  readonly toMs: number
  /** Several that nobody could tell apart. */
  readonly count: number
}

export interface Choosing {
  /** The leader. */
  readonly node: string
  readonly group: string
  readonly slot: number
  readonly atMs: number
}

export interface Closeup {
  /** All in the order of time. */
  readonly messages: readonly CloseupMessage[]
  /** 8: only every eighth message is told. Of lost ones and elections, as many as possible are. */
  readonly oneIn: number
  /** Messages that are not told. */
  readonly leftOut: number
  /**
   * Messages that arrived from a sender whose record was not read: they had been on their way for long, or the record is
   * gone. They are not told.
   */
  readonly unsent: number
  readonly fsyncs: readonly Fsync[]
  readonly choices: readonly Choosing[]
  readonly quorums: readonly Quorum[]
  /** The nodes whose recordings have anything of this time. Each node does something several times a second. */
  readonly recorded: readonly string[]
  /** No moment is further off than this, because the clocks of the nodes differ. */
  readonly errorMs: number
}

const entriesInStep = 1_000

/**
 * `entries`: of a little more than the time that is asked for, because a message may be on its way at either end.
 * `pause` is awaited after each thousand, for a process that has other work.
 */
export async function closeupOf(
  entries: Iterable<RecordingEntry>,
  clocks: Clocks,
  query: CloseupQuery,
  pause: () => Promise<void>,
): Promise<Closeup> {
  const seen = new Seen(query)
  let count = 0
  for (const entry of entries) {
    seen.take(entry)
    if (++count % entriesInStep === 0) await pause()
  }
  return seen.result(clocks)
}

class Seen {
  readonly #query: CloseupQuery
  /** By receiver and position: a message that was kept on purpose is recorded twice. */
  readonly #sent = new Map<string, Sent>()
  readonly #arrivals = new Map<string, number>()
  /** Messages of other nodes, by receiver and position. */
  readonly #heard = new Map<string, Handled>()
  readonly #lost = new Map<string, Lost>()
  readonly #commits = new Map<string, Committed>()
  readonly #choices = new Map<string, Handled>()
  readonly #nodes = new Set<string>()
  readonly #quorums: Quorums

  constructor(query: CloseupQuery) {
    this.#query = query
    this.#quorums = new Quorums(query.replicaSets ?? {})
  }

  take(entry: RecordingEntry): void {
    if (entry.node !== '') this.#nodes.add(entry.node)
    switch (entry.kind) {
      case 'sent':
        this.#sent.set(`${nodeOf(entry.to)} ${entry.position}`, entry)
        return
      case 'received':
        for (let index = 0; index < entry.count; index++) {
          this.#arrivals.set(`${entry.node} ${position(entry.first, index)}`, entry.atMs)
        }
        return
      case 'lost':
        if (nodeOf(senderOf(entry)) !== nodeOf(entry.to)) this.#lost.set(lossOf(entry), entry)
        return
      case 'committed':
        this.#commits.set(`${entry.process} ${entry.turn}`, entry)
        return
      case 'handled':
        this.#quorums.take(entry)
        if (entry.cause < 0) this.#heard.set(`${entry.node} ${entry.cause}`, entry)
        if (entry.type === 'chosen') this.#choices.set(`${groupOf(entry.actor)} ${entry.subject.slot}`, entry)
    }
  }

  result(clocks: Clocks): Closeup {
    const timeline = new Timeline(this.#pairs(), clocks)
    const at = (entry: { readonly node: string; readonly atMs: number }) => {
      return entry.atMs + timeline.shift(entry.node)
    }
    const { fromMs, toMs, most } = this.#query
    const isWithin = (beginMs: number, endMs: number) => endMs >= fromMs && beginMs <= toMs
    const messages = this.#messages(timeline).filter(({ sentMs, arrivedMs = sentMs }) => {
      return isWithin(sentMs, arrivedMs)
    })
    const told = thinned(messages, most)
    return {
      messages: told,
      oneIn: oneInOf(messages, most),
      leftOut: messages.length - told.length,
      unsent: [...this.#heard].filter(([place, event]) => {
        const { actor: to, from, type } = event
        return !this.#sent.has(place) && isWithin(at(event), at(event)) && this.#isAsked({ from, to, type })
      }).length,
      fsyncs: joined(
        sorted(
          [...this.#commits.values()].flatMap(commit => this.#fsyncsOf(commit, at(commit))),
          ({ fromMs }) => fromMs,
        ).filter(fsync => isWithin(fsync.fromMs, fsync.toMs)),
        toMs - fromMs,
      ),
      choices: apart(
        sorted(
          [...this.#choices.values()].map(event => ({
            node: event.node,
            group: groupOf(event.actor),
            slot: event.subject.slot ?? 0,
            atMs: at(event),
          })),
          ({ atMs }) => atMs,
        ).filter(({ group, atMs }) => this.#isWanted(group) && isWithin(atMs, atMs)),
        toMs - fromMs,
      ),
      quorums: this.#quorums
        .reached(this.#sent, at)
        .filter(({ group, atMs }) => this.#isWanted(group) && isWithin(atMs, atMs)),
      recorded: [...this.#nodes].sort(),
      errorMs: timeline.errorMs,
    }
  }

  #messages(timeline: Timeline): CloseupMessage[] {
    const losses = new Map(this.#lost)
    const messages: CloseupMessage[] = []
    const add = (entry: Sent | Lost, arrivedMs?: number, lost?: string) => {
      const { type, to, subject } = entry
      const from = senderOf(entry)
      if (!this.#isAsked({ from, to, type })) return
      const kind = this.#query.kindOf(entry)
      const sentMs = entry.atMs + timeline.shift(entry.node)
      messages.push({
        kind,
        type,
        from,
        to,
        sentMs,
        ...(subject.slot !== undefined && { slot: subject.slot }),
        ...(subject.term !== undefined && { term: subject.term }),
        ...(arrivedMs !== undefined && { arrivedMs: Math.max(sentMs, arrivedMs) }),
        ...(lost !== undefined && { lost }),
      })
    }
    for (const [place, entry] of this.#sent) {
      const [there, here] = [`at ${place}`, lossFrom(entry)]
      const loss = losses.get(there) ?? losses.get(here)
      losses.delete(there)
      losses.delete(here)
      const arrivedAt = this.#arrivals.get(place)
      const arrivedMs = arrivedAt === undefined ? undefined : arrivedAt + timeline.shift(nodeOf(entry.to))
      add(entry, loss === undefined ? arrivedMs : undefined, loss?.reason)
    }
    for (const loss of losses.values()) add(loss, undefined, loss.reason)
    return sorted(messages, ({ sentMs }) => sentMs)
  }

  /** One commit holds the rows of several groups. */
  #fsyncsOf({ node, writers, tookMs }: Committed, fromMs: number): Fsync[] {
    const groups = new Set(writers.filter(({ actor }) => isMember(actor)).map(({ actor }) => groupOf(actor)))
    return [...groups]
      .filter(group => this.#isWanted(group))
      .map(group => ({ node, group, fromMs, toMs: fromMs + tookMs, count: 1 }))
  }

  #isAsked(message: Pick<Sent, 'from' | 'to' | 'type'>): boolean {
    const { kinds, kindOf } = this.#query
    const isWanted = this.#isWanted(groupOf(message.from)) || this.#isWanted(groupOf(message.to))
    return isWanted && kinds.has(kindOf(message))
  }

  #isWanted(group: string): boolean {
    return this.#query.groups?.has(group) ?? true
  }

  *#pairs(): Iterable<Pair> {
    for (const [place, { node, to, atMs }] of this.#sent) {
      const arrivedMs = this.#arrivals.get(place)
      if (arrivedMs !== undefined) yield { from: node, to: nodeOf(to), tookMs: arrivedMs - atMs }
    }
  }
}

const oneInOf = (all: readonly unknown[], most: number) => Math.max(1, Math.ceil(all.length / most))

/** At most `most` usual messages, and as many special ones, from the whole time. */
function thinned(messages: readonly CloseupMessage[], most: number): readonly CloseupMessage[] {
  const isSpecial = ({ kind, lost }: CloseupMessage) => lost !== undefined || kind === 'elections'
  const every = { usual: oneInOf(messages, most), special: oneInOf(messages.filter(isSpecial), most) }
  const seen = { usual: 0, special: 0 }
  return messages.filter(message => {
    const sort = isSpecial(message) ? 'special' : 'usual'
    return seen[sort]++ % every[sort] === 0
  })
}

/** A request at an edge has no address. Its answer goes to this one. */
function senderOf({ node, from }: Sent | Lost): string {
  return from || `${node}/kernel/asker`
}

/** A loss that the receiver noted names the position of the message, and one that the sender noted its event. */
function lossOf(loss: Lost): string {
  return loss.cause < 0 ? `at ${loss.node} ${loss.cause}` : lossFrom({ ...loss, event: loss.cause })
}
/** An event may send several messages of a type to the same actor. */
function lossFrom({
  process,
  event,
  to,
  type,
  subject,
}: Pick<Sent, 'process' | 'event' | 'to' | 'type' | 'subject'>): string {
  return `from ${process} ${event} ${to} ${type} ${JSON.stringify(subject)}`
}

function isMember(actor: string): boolean {
  return !isAsker(actor) && actorTypeOf(actor) !== ''
}

function sorted<Entry>(entries: readonly Entry[], by: (entry: Entry) => number): Entry[] {
  return entries.toSorted((one, other) => by(one) - by(other))
}
