/**
 * The records of events. On a busy node, most events continue the one before: the next request of a session, or the
 * next proposal. Together they are one record, a run. It costs a fraction of the bytes, and reads the clock once.
 */
import type { Address } from '../address.ts'
import type { Recordable } from '../kernel/ports.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { flags, kinds, nanoseconds } from './format/layout.ts'
import { causeIn, continues } from './format/runs.ts'
import type { FullSubject, SubjectWriter } from './subjects.ts'

/** The parts of a subject from the call on. */
const callOrLater = flags.call | flags.slot | flags.term | flags.trace

export class EventRecords {
  readonly #block: BlockWriter
  readonly #subject: SubjectWriter
  readonly #clock: () => number
  /** When the run began, or the running event, or what comes next. */
  #beganMs: number
  /** The record of the last run, or -1 if its end is known. */
  #run = -1
  /** The record of the last event, and its end. */
  #event = 0
  #end = -1
  /** The block of that record. An event with thousands of records may end in the next one. */
  #sequence = 0
  #isRunning = false
  /** The running event may continue the run, so that the clock was not read for it. */
  #mayContinue = false

  constructor(block: BlockWriter, subject: SubjectWriter, clock: () => number) {
    this.#block = block
    this.#subject = subject
    this.#clock = clock
    this.#beganMs = clock()
  }

  /** Makes room for an event. `isAlike`: the last one had the same actor, type and sender. */
  begin(isAlike: boolean): void {
    const block = this.#block
    if (block.endsSoon) {
      this.rest()
      block.reserveEvent()
    }
    this.#mayContinue = isAlike && this.#run >= 0 && this.#isLast
    if (!this.#mayContinue) this.rest()
  }

  write(
    number: number,
    actor: Address,
    type: string,
    event: Recordable,
    subject: FullSubject,
    trace: string | undefined,
  ): void {
    const block = this.#block
    const { words, at } = block
    const { message, from = '', request, cause = 0 } = event
    words[at + 1] = number
    words[at + 2] = block.since(this.#beganMs)
    words[at + 3] = 0
    if (this.#mayContinue) {
      const run = this.#run
      words[at + 4] = words[run + 4] as number
      words[at + 5] = words[run + 5] as number
      words[at + 6] = words[run + 6] as number
    } else {
      words[at + 4] = block.text(actor)
      words[at + 5] = block.text(type)
      words[at + 6] = from === '' ? 0 : block.text(from)
    }
    words[at + 7] = cause
    words[at + 8] = 1
    const end = this.#subject.message(at + 9, subject, message, from, actor, request, trace)
    block.close(kinds.handled, this.#subject.flags, end)
    this.#event = at
    this.#end = block.at
    this.#sequence = block.sequence
    this.#isRunning = true
  }

  /** Adds the answer to a request to the running event. Returns false if the answer needs a record of its own. */
  answered(request: { readonly node: string; readonly id: number }): boolean {
    const block = this.#block
    const { words, at } = block
    const event = this.#event
    const first = words[event] as number
    const isEnd = this.#isRunning && this.#isLast && event + (first >>> 16) === at
    if (!isEnd || ((first >>> 8) & callOrLater) !== 0) return false
    const end = this.#subject.call(at, request.node, request.id)
    block.at = event
    block.close(kinds.handled, ((first >>> 8) & 255) | flags.call | flags.answered, end)
    this.#end = block.at
    return true
  }

  end(flag: number): void {
    this.#isRunning = false
    const block = this.#block
    if (this.#sequence !== block.sequence) {
      this.restart(this.#clock())
      return
    }
    if (flag !== 0) block.mark(this.#event, flag)
    if (this.#mayContinue) {
      this.#mayContinue = false
      if (this.#isLast && this.#continueRun()) {
        block.at = this.#end = this.#event
        return
      }
      this.#divide()
    }
    this.#run = this.#event
  }

  /** The time for other records of the running event: when it began. */
  now(): number {
    if (this.#mayContinue) {
      this.#mayContinue = false
      this.rest()
      this.#block.words[this.#event + 2] = this.#block.since(this.#beganMs)
    }
    return this.#beganMs
  }

  /** No event follows for now. */
  rest(): void {
    if (this.#run >= 0) this.restart(this.#clock())
  }

  /** The same, at a moment that is known. */
  restart(nowMs: number): void {
    const { words, sequence } = this.#block
    const run = this.#run
    if (run >= 0 && sequence === this.#sequence) {
      words[run + 3] = nanoseconds((nowMs - this.#beganMs) / Math.abs(words[run + 8] as number))
    }
    this.#run = -1
    this.#beganMs = nowMs
  }

  /** Whether nothing was written since the last event. */
  get #isLast(): boolean {
    return this.#end === this.#block.at && this.#sequence === this.#block.sequence
  }

  /** Adds the running event to the run, if it continues it. */
  #continueRun(): boolean {
    const { words } = this.#block
    const run = this.#run
    const event = this.#event
    const first = words[run] as number
    const count = Math.abs(words[run + 8] as number)
    const cause = words[event + 7] as number
    const isShared = cause !== 0 && cause === words[run + 7]
    const next = isShared ? -count - 1 : count + 1
    const isNext =
      first === words[event] &&
      (words[run + 1] as number) + count === words[event + 1] &&
      (count === 1 || next > 0 === (words[run + 8] as number) > 0) &&
      causeIn(next, words[run + 7] as number, count) === cause &&
      continues(words, run, event, 9, first >>> 16, count)
    if (isNext) words[run + 8] = next
    return isNext
  }

  /** The running event begins a new run after all. All events since the last reading took the same part of the time. */
  #divide(): void {
    const { words } = this.#block
    const run = this.#run
    const count = Math.abs(words[run + 8] as number)
    const eachMs = (this.#clock() - this.#beganMs) / (count + 1)
    words[run + 3] = nanoseconds(eachMs)
    this.#beganMs += eachMs * count
    words[this.#event + 2] = this.#block.since(this.#beganMs)
  }
}
