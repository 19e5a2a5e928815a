/**
 * Writes what a message is about: the transaction, the call, the slot and the term that it names. The host hands in a
 * table of message types, so the recorder knows no protocol.
 */
import type { BlockWriter } from './format/block-writer.ts'
import { flags, high, low } from './format/layout.ts'
import { StringCache } from './format/string-cache.ts'

/** The names of a message's fields that recordings show. */
export interface MessageSubject {
  readonly slot?: string
  readonly term?: string
  readonly transaction?: string
  /** The fields that hold lists of transactions. */
  readonly transactions?: readonly string[]
  /** The message has a `tag`: that of a call by its sender (`asks`), or by its receiver (`answers`). */
  readonly call?: 'asks' | 'answers'
}
/** By the type of the receiving actor, then by the message's own type. */
export type MessageSubjects = Readonly<Record<string, Readonly<Record<string, MessageSubject>>>>

/** A subject with all fields. They are read for each event, which is several times as fast if all have one shape. */
export type FullSubject = { readonly [Field in keyof Required<MessageSubject>]: MessageSubject[Field] }

function full({ slot, term, transaction, transactions, call }: MessageSubject): FullSubject {
  return { slot, term, transaction, transactions, call }
}

export const noSubject = full({})

export class SubjectTable {
  readonly #byActor = new Map<string, ReadonlyMap<string, FullSubject>>()

  constructor(subjects: MessageSubjects) {
    for (const [actorType, byType] of Object.entries(subjects)) {
      const entries = Object.entries(byType).map(([type, subject]) => [type, full(subject)] as const)
      this.#byActor.set(actorType, new Map(entries))
    }
  }

  of(actorType: string, type: string): FullSubject {
    return this.#byActor.get(actorType)?.get(type) ?? noSubject
  }

  /** The same for a message to an address. */
  to(address: string, type: string): FullSubject {
    const start = address.indexOf('/') + 1
    return this.of(address.slice(start, address.indexOf('/', start)), type)
  }
}

/** `00-<trace id>-<span id>-01` */
const traceparentLength = 55
const colon = 58
const zero = 48

/** The parts of one subject. Each method writes from word `at` on, returns the next word, and adds its flag. */
export class SubjectWriter {
  flags = 0
  readonly #block: BlockWriter
  readonly #owner: StringCache
  readonly #asker: StringCache
  readonly #term: StringCache
  /** The session of the last transaction. Often, the next one belongs to it, too. */
  #session = ''
  /** The last ballot, which most messages repeat. */
  #round = 0
  #by = ''
  #ballot = ''

  constructor(block: BlockWriter) {
    this.#block = block
    this.#owner = new StringCache(block)
    this.#asker = new StringCache(block)
    this.#term = new StringCache(block)
  }

  /** Everything that a message names. `request` is set on a request. */
  message(
    at: number,
    subject: FullSubject,
    message: unknown,
    from: string,
    to: string,
    request: { readonly node: string; readonly id: number } | undefined,
    trace: string | undefined,
  ): number {
    this.flags = 0
    let next = at
    const fields = message as Readonly<Record<string, unknown>>
    if (subject.transaction !== undefined) next = this.transaction(next, fields[subject.transaction])
    if (request !== undefined) next = this.call(next, request.node, request.id)
    else if (subject.call !== undefined && typeof fields.tag === 'number') {
      next = this.call(next, subject.call === 'asks' ? from : to, fields.tag)
    }
    if (subject.slot !== undefined) next = this.slot(next, fields[subject.slot])
    if (subject.term !== undefined) next = this.term(next, fields[subject.term])
    return trace?.length === traceparentLength ? this.trace(next, trace) : next
  }

  /** Takes an id (`session`, `sequence`), its text form `session:sequence`, or an object with the text form as `tx`. */
  transaction(at: number, value: unknown): number {
    if (typeof value === 'string') return this.#keyed(at, value)
    if (typeof value !== 'object' || value === null) return at
    const { session, sequence, tx } = value as { session?: unknown; sequence?: unknown; tx?: unknown }
    if (typeof session === 'string' && typeof sequence === 'number') {
      return this.#numbered(at, flags.transaction, session, sequence)
    }
    return typeof tx === 'string' ? this.#keyed(at, tx) : at
  }

  call(at: number, asker: string, number: number): number {
    return this.#numbered(at, flags.call, asker, number)
  }

  slot(at: number, slot: unknown): number {
    if (typeof slot !== 'number') return at
    const { words } = this.#block
    words[at] = low(slot)
    words[at + 1] = high(slot)
    this.flags |= flags.slot
    return at + 2
  }

  term(at: number, term: unknown): number {
    const text = this.#print(term)
    if (text === undefined) return at
    this.#block.words[at] = this.#term.of(text)
    this.flags |= flags.term
    return at + 1
  }

  trace(at: number, traceparent: string): number {
    const { words } = this.#block
    for (let word = 0; word < 4; word++) words[at + word] = hex(traceparent, 3 + 8 * word)
    for (let word = 0; word < 2; word++) words[at + 4 + word] = hex(traceparent, 36 + 8 * word)
    this.flags |= flags.trace
    return at + 6
  }

  /** A term is a text, a number, or a ballot: a round and the node that opened it. */
  #print(term: unknown): string | undefined {
    if (typeof term === 'string') return term
    if (typeof term === 'number') return String(term)
    if (typeof term !== 'object' || term === null) return undefined
    const { round, by } = term as { round?: unknown; by?: unknown }
    if (typeof round !== 'number' || typeof by !== 'string') return undefined
    if (round !== this.#round || by !== this.#by) {
      this.#round = round
      this.#by = by
      this.#ballot = `${round}.${by}`
    }
    return this.#ballot
  }

  #keyed(at: number, key: string): number {
    let end = this.#session.length
    // `startsWith` takes three times as long.
    if (end === 0 || key.charCodeAt(end) !== colon || key.lastIndexOf(this.#session, 0) !== 0) {
      end = key.lastIndexOf(':')
      if (end <= 0) return at
      this.#session = key.slice(0, end)
    }
    let sequence = 0
    for (let index = end + 1; index < key.length; index++) {
      sequence = sequence * 10 + key.charCodeAt(index) - zero
    }
    return this.#numbered(at, flags.transaction, this.#session, sequence)
  }

  #numbered(at: number, flag: number, owner: string, number: number): number {
    const { words } = this.#block
    words[at] = (flag === flags.call ? this.#asker : this.#owner).of(owner)
    words[at + 1] = low(number)
    words[at + 2] = high(number)
    this.flags |= flag
    return at + 3
  }
}

function hex(text: string, at: number): number {
  return Number.parseInt(text.slice(at, at + 8), 16) | 0
}
