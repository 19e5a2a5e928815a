/** Reads a JSON array one element at a time. It finds only their boundaries, and `JSON.parse` validates each. */
import { type InputRow, invalidInput, maxRowLength, parseObject } from './input.ts'

/** Yields the elements of each chunk together. */
export async function* readJsonArray(text: AsyncIterable<string>): AsyncGenerator<InputRow[]> {
  const splitter = new ArraySplitter()
  for await (const chunk of text) yield splitter.write(chunk)
  splitter.end()
}

class ArraySplitter {
  #position: 'beforeArray' | 'beforeElement' | 'element' | 'string' | 'escape' | 'afterArray' = 'beforeArray'
  /** The open brackets within the element. */
  #depth = 0
  #line = 1
  #elements = 0
  #elementLine = 1
  /** The part of the element in earlier chunks. */
  #pending = ''

  write(chunk: string): InputRow[] {
    const rows: InputRow[] = []
    let start = 0
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk.charAt(at)
      if (!this.#isInElement() && !this.#startsElement(character)) start = at + 1
      else if (this.#endsElement(character)) {
        const json = this.#pending + chunk.slice(start, at)
        rows.push({ line: this.#elementLine, element: this.#elements, fields: () => parseObject(json) })
        this.#pending = ''
        start = at + 1
      }
      if (character === '\n') this.#line += 1
    }
    this.#pending += chunk.slice(start)
    if (this.#pending.length > maxRowLength)
      throw invalidInput(
        `line ${this.#elementLine}: element ${this.#elements} exceeds ${maxRowLength >> 20} MiB; a closing bracket may be missing`,
      )
    return rows
  }

  end(): void {
    if (this.#position !== 'afterArray')
      throw invalidInput(
        `line ${this.#elementLine}: the array is not closed after element ${this.#elements}; the file may be truncated`,
      )
  }

  #isInElement(): boolean {
    return this.#position === 'element' || this.#position === 'string' || this.#position === 'escape'
  }

  #startsElement(character: string): boolean {
    if (/\s/.test(character)) return false
    if (this.#position === 'afterArray') throw this.#invalid('text follows the end of the array')
    if (this.#position === 'beforeArray') {
      if (character !== '[')
        throw this.#invalid(
          `a JSON array starts with "[", not "${character}": remove any text before it, or choose another --format`,
        )
      this.#position = 'beforeElement'
    } else if (character === ']' && this.#elements === 0) this.#position = 'afterArray'
    else if (character === ']' || character === ',') throw this.#invalid('the array has an extra comma')
    else {
      this.#position = 'element'
      this.#elements += 1
      this.#elementLine = this.#line
    }
    return this.#position === 'element'
  }

  #endsElement(character: string): boolean {
    if (this.#position === 'escape') this.#position = 'string'
    else if (this.#position === 'string') {
      if (character === '\n') throw this.#invalid('a string is not closed')
      if (character === '\\') this.#position = 'escape'
      if (character === '"') this.#position = 'element'
    } else if (character === '"') this.#position = 'string'
    else if (character === '{' || character === '[') this.#depth += 1
    else if (this.#depth > 0) this.#depth -= Number(character === '}' || character === ']')
    else if (character === ',') this.#position = 'beforeElement'
    else if (character === ']') this.#position = 'afterArray'
    return !this.#isInElement()
  }

  #invalid(cause: string): Error {
    return invalidInput(`line ${this.#line}: ${cause}`)
  }
}
