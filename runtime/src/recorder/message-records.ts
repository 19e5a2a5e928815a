/** The records of messages between nodes. */
import type { NodeId } from '../address.ts'
import { type Envelope, messageType } from '../kernel/ports.ts'
import type { ConcernRecords } from './concern-records.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { kinds, position } from './format/layout.ts'
import { StringCache } from './format/string-cache.ts'
import { noSubject, type SubjectTable, type SubjectWriter } from './subjects.ts'

export class MessageRecords {
  readonly #block: BlockWriter
  readonly #subject: SubjectWriter
  readonly #subjects: SubjectTable
  readonly #transactions: ConcernRecords
  readonly #to: StringCache
  readonly #type: StringCache
  readonly #from: StringCache
  /** Of the last message that was sent. Others like it often follow. */
  #last = { to: '', type: '', subject: noSubject }

  constructor(
    block: BlockWriter,
    subject: SubjectWriter,
    subjects: SubjectTable,
    transactions: ConcernRecords,
  ) {
    this.#block = block
    this.#subject = subject
    this.#subjects = subjects
    this.#transactions = transactions
    this.#to = new StringCache(block)
    this.#type = new StringCache(block)
    this.#from = new StringCache(block)
  }

  /** One frame. The first message has this position on the link. */
  sent(envelopes: readonly Envelope[], first: number, nowMs: number): void {
    for (let index = 0; index < envelopes.length; index++) {
      const envelope = envelopes[index]
      if (envelope !== undefined) this.#sent(envelope, nowMs, position(first, index))
    }
  }

  #sent(envelope: Envelope, nowMs: number, place: number): void {
    const { to, from, message, request, trace, cause = 0 } = envelope
    const type = messageType(envelope)
    this.#block.reserve()
    const { words, at } = this.#block
    words[at + 1] = cause
    words[at + 2] = this.#block.since(nowMs)
    words[at + 3] = place
    words[at + 4] = this.#to.of(to)
    words[at + 5] = this.#type.of(type)
    words[at + 6] = this.#from.of(from)
    if (to !== this.#last.to || type !== this.#last.type)
      this.#last = { to, type, subject: this.#subjects.to(to, type) }
    const { subject } = this.#last
    const end = this.#subject.message(at + 7, subject, message, from, to, request, trace)
    this.#block.close(kinds.sent, this.#subject.flags, end)
    this.#transactions.writeAll(cause, nowMs, from, subject, message)
  }

  received(peer: NodeId, first: number, count: number, nowMs: number): void {
    this.#block.reserve()
    const { words, at } = this.#block
    words[at + 1] = this.#block.since(nowMs)
    words[at + 2] = this.#block.text(peer)
    words[at + 3] = first
    words[at + 4] = count
    this.#block.close(kinds.received, 0, at + 5)
  }

  lost(envelope: Envelope, reason: string, nowMs: number): void {
    const { to, from, message, request, trace, cause = 0 } = envelope
    const type = messageType(envelope)
    this.#block.reserve()
    const { words, at } = this.#block
    words[at + 1] = cause
    words[at + 2] = this.#block.since(nowMs)
    words[at + 3] = this.#block.text(to)
    words[at + 4] = this.#block.text(type)
    words[at + 5] = from === '' ? 0 : this.#block.text(from)
    words[at + 6] = this.#block.text(reason)
    const subject = this.#subjects.to(to, type)
    const end = this.#subject.message(at + 7, subject, message, from, to, request, trace)
    this.#block.close(kinds.lost, this.#subject.flags, end)
  }
}
