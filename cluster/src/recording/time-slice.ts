/** A time slice: the messages between nodes, the disk commits and the chosen slots of a short period. */

import type { Committed, Handled, Lost, RecordingEntry, Sent } from '@synod/runtime/host'
import { ClockAlignment, type Clocks, type MessageDelay } from './clock-alignment.ts'
import { coalesceChoices, coalesceFsyncs } from './coalesce.ts'
import type { Passage } from './messages.ts'
import { actorTypeOf, groupOf, isAsker, nodeOf } from './names.ts'
import { type Quorum, Quorums, type ReplicaVotes } from './quorums.ts'
import { position } from './recording.ts'

/** `groups`: between groups, or with the session of a client. */
export const messageKinds = ['replication', 'elections', 'groups', 'heartbeats'] as const
export type MessageKind = (typeof messageKinds)[number]

export interface TimeSliceQuery {
  readonly fromMs: number
  readonly toMs: number
  /** Default: all. */
  readonly groups?: ReadonlySet<string>
  readonly kinds: ReadonlySet<MessageKind>
  /** The replica sets of quorum keyspaces. */
  readonly replicaSets?: Readonly<Record<string, ReplicaVotes>>
  /** Above this number, messages are sampled. */
  readonly maxMessages: number
  readonly kindOf: (message: Pick<Sent, 'from' | 'to' | 'type'>) => MessageKind
}

export interface SliceMessage extends Omit<Passage, 'isCritical'> {
  readonly kind: MessageKind
  readonly term?: string
}

export interface Fsync {
  readonly node: string
  readonly group: string
  readonly fromMs: number
  readonly toMs: number
  /** The number of commits that were coalesced. */
  readonly count: number
}

export interface ChosenSlot {
  /** The leader. */
  readonly node: string
  readonly group: string
  readonly slot: number
  readonly atMs: number
}

export interface TimeSlice {
  /** All lists are sorted by time. */
  readonly messages: readonly SliceMessage[]
  /** The sampling rate: 8 means every eighth message. Losses and elections are sampled separately, to keep more. */
  readonly oneIn: number
  /** The number of messages that sampling omitted. */
  readonly leftOut: number
  /** The number of messages omitted for lack of the sender's record, which is too early or was overwritten. */
  readonly unsent: number
  readonly fsyncs: readonly Fsync[]
  readonly choices: readonly ChosenSlot[]
  readonly quorums: readonly Quorum[]
  /** The nodes whose recordings cover the period. Even an idle node records several entries a second. */
  readonly recorded: readonly string[]
  /** The maximum error of a timestamp due to clock skew. */
  readonly errorMs: number
}

const entriesPerPause = 1_000

/**
 * `entries` must cover slightly more than the period, because messages may be in flight at either end. `pause` is
 * awaited regularly, so that the process can do other work.
 */
export async function timeSliceOf(
  entries: Iterable<RecordingEntry>,
  clocks: Clocks,
  query: TimeSliceQuery,
  pause: () => Promise<void>,
): Promise<TimeSlice> {
  const builder = new SliceBuilder(query)
  let count = 0
  for (const entry of entries) {
    builder.add(entry)
    if (++count % entriesPerPause === 0) await pause()
  }
  return builder.result(clocks)
}

class SliceBuilder {
  readonly #query: TimeSliceQuery
  /** By receiver and position, because an archived message is recorded twice. */
  readonly #sent = new Map<string, Sent>()
  readonly #arrivals = new Map<string, number>()
  /** Messages of other nodes, by receiver and position. */
  readonly #handled = new Map<string, Handled>()
  readonly #lost = new Map<string, Lost>()
  readonly #commits = new Map<string, Committed>()
  readonly #choices = new Map<string, Handled>()
  readonly #nodes = new Set<string>()
  readonly #quorums: Quorums

  constructor(query: TimeSliceQuery) {
    this.#query = query
    this.#quorums = new Quorums(query.replicaSets ?? {})
  }

  add(entry: RecordingEntry): void {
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
        if (nodeOf(senderOf(entry)) !== nodeOf(entry.to)) this.#lost.set(lossKey(entry), entry)
        return
      case 'committed':
        this.#commits.set(`${entry.process} ${entry.turn}`, entry)
        return
      case 'handled':
        this.#quorums.take(entry)
        if (entry.cause < 0) this.#handled.set(`${entry.node} ${entry.cause}`, entry)
        if (entry.type === 'chosen') this.#choices.set(`${groupOf(entry.actor)} ${entry.subject.slot}`, entry)
    }
  }

  result(clocks: Clocks): TimeSlice {
    const alignment = new ClockAlignment(this.#delays(), clocks)
    const at = (entry: { readonly node: string; readonly atMs: number }) => {
      return entry.atMs + alignment.shift(entry.node)
    }
    const { fromMs, toMs, maxMessages } = this.#query
    const isWithin = (beginMs: number, endMs: number) => endMs >= fromMs && beginMs <= toMs
    const messages = this.#messages(alignment).filter(({ sentMs, arrivedMs = sentMs }) => {
      return isWithin(sentMs, arrivedMs)
    })
    const included = sampled(messages, maxMessages)
    const isShown = ({ group, atMs }: ChosenSlot | Quorum) => this.#isWanted(group) && isWithin(atMs, atMs)
    const fsyncs = [...this.#commits.values()]
      .flatMap(commit => this.#fsyncsOf(commit, at(commit)))
      .filter(fsync => isWithin(fsync.fromMs, fsync.toMs))
      .sort((one, other) => one.fromMs - other.fromMs)
    const choices = [...this.#choices.values()]
      .map(event => ({
        node: event.node,
        group: groupOf(event.actor),
        slot: event.subject.slot ?? 0,
        atMs: at(event),
      }))
      .filter(isShown)
      .sort((one, other) => one.atMs - other.atMs)
    return {
      messages: included,
      oneIn: oneInOf(messages, maxMessages),
      leftOut: messages.length - included.length,
      unsent: [...this.#handled].filter(([key, event]) => {
        const { actor: to, from, type } = event
        return !this.#sent.has(key) && isWithin(at(event), at(event)) && this.#matches({ from, to, type })
      }).length,
      fsyncs: coalesceFsyncs(fsyncs, toMs - fromMs),
      choices: coalesceChoices(choices, toMs - fromMs),
      quorums: this.#quorums.reached(this.#sent, at).filter(isShown),
      recorded: [...this.#nodes].sort(),
      errorMs: alignment.errorMs,
    }
  }

  #messages(alignment: ClockAlignment): SliceMessage[] {
    const losses = new Map(this.#lost)
    const messages: SliceMessage[] = []
    const add = (entry: Sent | Lost, arrivedMs?: number, lost?: string) => {
      const { type, to, subject } = entry
      const from = senderOf(entry)
      if (!this.#matches({ from, to, type })) return
      const kind = this.#query.kindOf(entry)
      const sentMs = entry.atMs + alignment.shift(entry.node)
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
    for (const [key, entry] of this.#sent) {
      const [there, here] = [`at ${key}`, senderLossKey(entry, entry.event)]
      // Of a duplicated message, one copy may be lost and the other handled.
      const isDelivered = this.#handled.get(key)?.threw === false
      const loss = isDelivered ? undefined : (losses.get(there) ?? losses.get(here))
      losses.delete(there)
      losses.delete(here)
      const arrivedAt = this.#arrivals.get(key)
      const arrivedMs = arrivedAt === undefined ? undefined : arrivedAt + alignment.shift(nodeOf(entry.to))
      add(entry, loss === undefined ? arrivedMs : undefined, loss?.reason)
    }
    for (const loss of losses.values()) add(loss, undefined, loss.reason)
    return messages.sort((one, other) => one.sentMs - other.sentMs)
  }

  /** One commit holds the rows of several groups. */
  #fsyncsOf({ node, writers, tookMs }: Committed, fromMs: number): Fsync[] {
    const groups = new Set(writers.filter(({ actor }) => isMember(actor)).map(({ actor }) => groupOf(actor)))
    return [...groups]
      .filter(group => this.#isWanted(group))
      .map(group => ({ node, group, fromMs, toMs: fromMs + tookMs, count: 1 }))
  }

  #matches(message: Pick<Sent, 'from' | 'to' | 'type'>): boolean {
    const { kinds, kindOf } = this.#query
    const isWanted = this.#isWanted(groupOf(message.from)) || this.#isWanted(groupOf(message.to))
    return isWanted && kinds.has(kindOf(message))
  }

  #isWanted(group: string): boolean {
    return this.#query.groups?.has(group) ?? true
  }

  *#delays(): Iterable<MessageDelay> {
    for (const [key, { node, to, atMs }] of this.#sent) {
      const arrivedMs = this.#arrivals.get(key)
      if (arrivedMs !== undefined) yield { from: node, to: nodeOf(to), tookMs: arrivedMs - atMs }
    }
  }
}

const oneInOf = (all: readonly unknown[], maxMessages: number) =>
  Math.max(1, Math.ceil(all.length / maxMessages))

/** Samples evenly: at most `maxMessages` ordinary messages, and as many losses and election messages. */
function sampled(messages: readonly SliceMessage[], maxMessages: number): readonly SliceMessage[] {
  const isSpecial = ({ kind, lost }: SliceMessage) => lost !== undefined || kind === 'elections'
  const every = {
    usual: oneInOf(messages, maxMessages),
    special: oneInOf(messages.filter(isSpecial), maxMessages),
  }
  const seen = { usual: 0, special: 0 }
  return messages.filter(message => {
    const sort = isSpecial(message) ? 'special' : 'usual'
    return seen[sort]++ % every[sort] === 0
  })
}

/** An external request has no sender. Its response goes to this address. */
function senderOf({ node, from }: Sent | Lost): string {
  return from || `${node}/kernel/asker`
}

/** A receiver records a loss by the message's position, and a sender by the sending event. */
function lossKey(loss: Lost): string {
  return loss.cause < 0 ? `at ${loss.node} ${loss.cause}` : senderLossKey(loss, loss.cause)
}
/** An event may send several messages of a type to the same actor. */
function senderLossKey({ process, to, type, subject }: Sent | Lost, event: number): string {
  return `from ${process} ${event} ${to} ${type} ${JSON.stringify(subject)}`
}

function isMember(actor: string): boolean {
  return !isAsker(actor) && actorTypeOf(actor) !== ''
}
