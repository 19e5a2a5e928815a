/** Lets the input be read several times, even from a pipe, by keeping its text in the staging file. */
import type { Reporter } from './record.ts'
import type { Staging } from './staging.ts'

export class Spool {
  readonly #source: AsyncIterator<string>
  readonly #staging: Staging
  readonly #reporter: Reporter
  #storedChunks = 0

  constructor(source: AsyncIterator<string>, staging: Staging, reporter: Reporter) {
    this.#source = source
    this.#staging = staging
    this.#reporter = reporter
  }

  /** Starts from the beginning. Only one reader may be active at a time. */
  async *read(): AsyncGenerator<string> {
    let length = 0
    for (let index = 0; index < this.#storedChunks || (await this.#storeNext()); index++) {
      const chunk = this.#staging.text(index)
      length += chunk.length
      this.#reporter.progress(`analyzing: ${Math.round(length / 1e6)} MB`)
      yield chunk
    }
  }

  /** Reads for the last time. The records reuse the space of the text. */
  async *consume(): AsyncGenerator<string> {
    for (let index = 0; index < this.#storedChunks || (await this.#storeNext()); index++) {
      yield this.#staging.takeText(index)
    }
  }

  async #storeNext(): Promise<boolean> {
    const next = await this.#source.next()
    if (next.done) return false
    this.#staging.addText(this.#storedChunks++, next.value)
    await this.#staging.checkDiskSpace()
    return true
  }
}
