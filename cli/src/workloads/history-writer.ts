/** Writes a history as JSON lines, in the order in which operations return. Times are nanoseconds since the start. */
import { closeSync, openSync, writeFileSync } from 'node:fs'

const chunkBytes = 1024 * 1024
/** More lines than the checkers can handle. */
const maxLines = 5_000_000

export class HistoryWriter {
  readonly #path: string
  readonly #file: number
  #chunk: string[] = []
  #length = 0
  #lines = 0
  readonly #began = process.hrtime.bigint()

  constructor(path: string) {
    this.#path = path
    this.#file = openSync(path, 'w')
  }

  get lines(): number {
    return this.#lines
  }
  get full(): boolean {
    return this.#lines >= maxLines
  }

  now(): number {
    return Number(process.hrtime.bigint() - this.#began)
  }

  write(line: object): void {
    const text = `${JSON.stringify(line)}\n`
    this.#lines += 1
    this.#chunk.push(text)
    this.#length += text.length
    if (this.#length >= chunkBytes) this.#flush()
  }

  close(): void {
    this.#flush()
    closeSync(this.#file)
  }

  #flush(): void {
    try {
      writeFileSync(this.#file, this.#chunk.join(''))
    } catch (error) {
      // For an open file, the system's error does not name the file.
      throw Object.assign(error as Error, { path: this.#path })
    }
    this.#chunk = []
    this.#length = 0
  }
}
