/** Caches the last string of one record field, with its number in the current block. Most records repeat it. */
import type { BlockWriter } from './block-writer.ts'

export class StringCache {
  readonly #block: BlockWriter
  #sequence = -1
  #text = ''
  #number = 0

  constructor(block: BlockWriter) {
    this.#block = block
  }

  /** The string's number in the block; 0 for the empty string. */
  of(text: string): number {
    if (text === this.#text && this.#sequence === this.#block.sequence) return this.#number
    this.#text = text
    this.#sequence = this.#block.sequence
    this.#number = text === '' ? 0 : this.#block.text(text)
    return this.#number
  }
}
