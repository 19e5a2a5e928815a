/** The last text of one field of records, and its number in the current block. Most records repeat it. */
import type { BlockWriter } from './block-writer.ts'

export class LastText {
  readonly #block: BlockWriter
  #sequence = -1
  #text = ''
  #number = 0

  constructor(block: BlockWriter) {
    this.#block = block
  }

  /** The number of a text in the block, or 0 for none. */
  of(text: string): number {
    if (text === this.#text && this.#sequence === this.#block.sequence) return this.#number
    this.#text = text
    this.#sequence = this.#block.sequence
    this.#number = text === '' ? 0 : this.#block.text(text)
    return this.#number
  }
}
