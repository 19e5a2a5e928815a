/** Records that name the transactions of an event. A slot of a log holds many, and most of them follow each other. */
import type { Address } from '../address.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { flags, kinds } from './format/layout.ts'
import { continues } from './format/runs.ts'
import { StringCache } from './format/string-cache.ts'
import type { FullSubject, SubjectWriter } from './subjects.ts'

export class ConcernRecords {
  readonly #block: BlockWriter
  readonly #subject: SubjectWriter
  readonly #actor: StringCache
  readonly #step: StringCache
  /** The last run, and its block. */
  #run = 0
  #sequence = -1

  constructor(block: BlockWriter, subject: SubjectWriter) {
    this.#block = block
    this.#subject = subject
    this.#actor = new StringCache(block)
    this.#step = new StringCache(block)
  }

  write(
    event: number,
    nowMs: number,
    actor: Address,
    transaction: unknown,
    slot: number | undefined,
    step: string,
  ): void {
    const block = this.#block
    block.reserve()
    const { words, at } = block
    words[at + 1] = event
    words[at + 2] = block.since(nowMs)
    words[at + 3] = this.#actor.of(actor)
    words[at + 4] = this.#step.of(step)
    this.#subject.flags = 0
    const end = this.#subject.slot(this.#subject.transaction(at + 5, transaction), slot)
    words[end] = 1
    block.close(kinds.concerns, this.#subject.flags | flags.run, end + 1)
    if (this.#continuesRun(at, end - at)) {
      block.increase(at - 1)
      block.at = at
    } else {
      this.#run = at
      this.#sequence = block.sequence
    }
  }

  /** The transactions of a message that has lists of them. */
  writeAll(event: number, nowMs: number, actor: Address, subject: FullSubject, message: unknown): void {
    if (subject.transactions === undefined) return
    for (const name of subject.transactions) {
      const list = (message as Readonly<Record<string, unknown>>)[name]
      if (!Array.isArray(list)) continue
      for (const transaction of list) this.write(event, nowMs, actor, transaction, undefined, name)
    }
  }

  /** What was written is handed on, and can no longer change. */
  flush(): void {
    this.#sequence = -1
  }

  /** `count`: the word that counts, at the end of both records. */
  #continuesRun(record: number, count: number): boolean {
    const { words, sequence } = this.#block
    const run = this.#run
    return (
      sequence === this.#sequence &&
      run + count + 1 === record &&
      words[run] === words[record] &&
      words[run + 1] === words[record + 1] &&
      words[run + 3] === words[record + 3] &&
      words[run + 4] === words[record + 4] &&
      continues(words, run, record, 5, count, words[run + count] as number)
    )
  }
}
