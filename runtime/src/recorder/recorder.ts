/**
 * The flight recorder of a node (README.md). The kernel, the mesh and the edges tell it what happens; it writes compact
 * records. Everything here is on the path of every message, so it allocates next to nothing.
 */
import type { Json } from '../actor.ts'
import type { Address, NodeId } from '../address.ts'
import type { Envelope, Recordable, TurnRecorder } from '../kernel/ports.ts'
import type { Write } from '../storage/storage.ts'
import type { Changes } from './changes.ts'
import { ConcernRecords } from './concern-records.ts'
import { type EdgeRequest, writeRequest } from './edge-request.ts'
import { EventRecords } from './event-records.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { flags, high, kinds, low, nanoseconds, numbersEnd } from './format/layout.ts'
import { MessageRecords } from './message-records.ts'
import { writeNote } from './note.ts'
import { type FullSubject, type MessageSubjects, noSubject, SubjectTable, SubjectWriter } from './subjects.ts'

/** The most actors that a commit names. The rows of all others are counted under no name. */
const maxWriters = 64
/** A longer duration does not fit into a word as nanoseconds. */
const maxShortCommitMs = 2_000

export class Recorder implements TurnRecorder {
  /** Whether anything is recorded. Only measurements turn it off. */
  isOn = true
  /** The number of the event or request that is being handled: the cause of everything that it sends. */
  event = 0
  /** Called for each note, which may be the reason to keep the records around it. */
  noted: ((name: string) => void) | undefined
  /** Takes what transactions change. Without it, this is not recorded. */
  changes: Changes | undefined
  /** Milliseconds, as precise as the machine can tell. */
  readonly clock: () => number
  readonly #soon: (write: () => void) => void
  readonly #block: BlockWriter
  readonly #subject: SubjectWriter
  readonly #subjects: SubjectTable
  readonly #events: EventRecords
  readonly #transactions: ConcernRecords
  readonly #messages: MessageRecords
  #last = 0
  /** Whether anything was recorded since the last write that others may have noticed. */
  #isNoticeable = false
  /** Of the last event. Others like it often follow. */
  #actor = ''
  #type = ''
  #from = ''
  #kind = ''
  #about: FullSubject = noSubject

  /** `soon` runs the write of a turn. A host whose answers leave a moment after the turn lets them go first. */
  constructor(
    block: BlockWriter,
    subjects: MessageSubjects,
    clock: () => number,
    soon = (write: () => void) => write(),
  ) {
    this.#soon = soon
    this.#block = block
    this.#subject = new SubjectWriter(block)
    this.#subjects = new SubjectTable(subjects)
    this.#events = new EventRecords(block, this.#subject, clock)
    this.#transactions = new ConcernRecords(block, this.#subject)
    this.#messages = new MessageRecords(block, this.#subject, this.#subjects, this.#transactions)
    this.clock = clock
  }

  /** A turn begins. */
  turn(monotonicMs: number): void {
    this.#events.restart(monotonicMs)
  }

  /** An actor begins to handle an event. */
  began(actor: Address, actorType: string, event: Recordable, trace: string | undefined): void {
    if (!this.isOn) return
    const { message, from = '', kind } = event
    const isMessage = kind === 'message' || kind === 'request'
    const type = isMessage ? typeOf(message) : (event.name ?? 'peer')
    const isAlike = type === this.#type && actor === this.#actor && from === this.#from && kind === this.#kind
    if (!isAlike) {
      this.#actor = actor
      this.#type = type
      this.#from = from
      this.#kind = kind
      this.#about = isMessage ? this.#subjects.of(actorType, type) : noSubject
    }
    this.event = this.number()
    this.#events.begin(isAlike)
    this.#events.write(this.event, actor, type, event, this.#about, trace)
    if (this.#about.transactions !== undefined) {
      this.#transactions.writeAll(this.event, this.#events.now(), actor, this.#about, message)
    }
  }

  /** The actor has handled the event, and its messages and answers are on their way. */
  ended(wrote: boolean, threw: boolean): void {
    if (threw) this.#isNoticeable = true
    if (this.isOn) this.#events.end((wrote ? flags.wrote : 0) | (threw ? flags.threw : 0))
  }

  /** The next event number. */
  number(): number {
    this.#last = this.#last + 1 === numbersEnd ? 1 : this.#last + 1
    return this.#last
  }

  /** The running event, or this slot of the actor's log, is about a transaction. */
  concerns(actor: Address, transaction: unknown, slot: number | undefined, step: string): void {
    if (!this.isOn) return
    this.#transactions.write(this.event, this.#events.now(), actor, transaction, slot, step)
  }

  /** A transaction has changed a key. */
  changed(
    actor: Address,
    transaction: string,
    key: string,
    before: Json | undefined,
    after: Json | undefined,
  ): void {
    if (this.isOn) this.changes?.add(this.#events.now(), actor, transaction, key, before, after)
  }

  /** Messages leave for a peer, in one frame. The first has this position on the link. */
  sent(envelopes: readonly Envelope[], first: number): void {
    if (!this.isOn) return
    this.#isNoticeable = true
    const nowMs = this.clock()
    this.#events.restart(nowMs)
    this.#messages.sent(envelopes, first, nowMs)
  }

  /** A frame of messages arrived from a peer. */
  received(peer: NodeId, first: number, count: number): void {
    if (this.isOn) this.#messages.received(peer, first, count, this.clock())
  }

  /** A message will never be handled. */
  lost(envelope: Envelope, reason: string): void {
    this.#isNoticeable = true
    this.#messages.lost(envelope, reason, this.clock())
  }

  /** An actor answered a request of this node. */
  replied(actor: Address, request: { readonly node: NodeId; readonly id: number }): void {
    this.#isNoticeable = true
    if (!this.isOn || this.#events.answered(request)) return
    const nowMs = this.#events.now()
    this.#block.reserve()
    const { words, at } = this.#block
    words[at + 1] = this.event
    words[at + 2] = this.#block.since(nowMs)
    words[at + 3] = actor === '' ? 0 : this.#block.text(actor)
    this.#subject.flags = 0
    const end = this.#subject.call(at + 4, request.node, request.id)
    this.#block.close(kinds.replied, this.#subject.flags, end)
  }

  /** A commit has ended. It contains the rows of the events that began before it. */
  committed(
    turn: number,
    writes: readonly Write[],
    beganMs = this.clock(),
    endedMs = this.clock(),
    isBackground = false,
  ): void {
    if (!this.isOn) return
    this.#isNoticeable = true
    this.#events.restart(beganMs)
    this.#block.reserve()
    const { words, at } = this.#block
    words[at + 1] = this.#block.since(beganMs)
    const isLong = endedMs - beganMs > maxShortCommitMs
    words[at + 2] = nanoseconds((endedMs - beganMs) / (isLong ? 1_000 : 1))
    words[at + 3] = low(turn)
    words[at + 4] = high(turn)
    words[at + 5] = writes.length
    this.#block.close(
      kinds.committed,
      (isBackground ? flags.background : 0) | (isLong ? flags.long : 0),
      this.#writers(at + 6, writes),
    )
    this.#events.restart(endedMs)
  }

  #writers(first: number, writes: readonly Write[]): number {
    const { words } = this.#block
    const most = first + 2 * maxWriters
    let at = first
    let last = ''
    for (const { actor } of writes) {
      if (actor !== last && at < most) {
        last = actor
        words[at] = this.#block.text(actor)
        words[at + 1] = 0
        at += 2
      }
      this.#block.increase(at - 1)
    }
    return at
  }

  /** A request at an edge has ended. */
  request(request: EdgeRequest): void {
    if (!this.isOn) return
    this.#isNoticeable = true
    writeRequest(this.#block, this.#subject, request)
  }

  note(actor: string, name: string, attributes: Readonly<Record<string, Json>>): void {
    this.#isNoticeable = true
    writeNote(this.#block, this.event, this.clock(), actor, name, attributes)
    this.noted?.(name)
  }

  /** Ends a turn. No response waits for the recording, and a turn without a visible effect is written with a later one. */
  flushAfter(answer: () => void): void {
    this.#rest()
    answer()
    if (this.#isNoticeable) this.#soon(() => this.flush())
    else this.#block.renew()
  }

  /** Hands the new records on. */
  flush(): void {
    this.#rest()
    this.#isNoticeable = false
    this.#block.flush()
  }

  #rest(): void {
    this.#events.rest()
    this.#transactions.flush()
    this.event = 0
  }
}

function typeOf(message: unknown): string {
  const type = (message as { readonly type?: unknown } | null | undefined)?.type
  return typeof type === 'string' ? type : ''
}
