/** [ND91] Prints the first occurrence of each message, and counts its repetitions. */

/** The limit of the remembered keys and texts together. */
export const maxRememberedBytes = 2 * 1024 * 1024

interface Entry {
  readonly text: string
  suppressed: number
}

export class RepeatLimiter {
  readonly #print: (text: string) => void
  /** Ordered by last occurrence, so that a frequent message is evicted last. */
  readonly #entries = new Map<string, Entry>()
  #bytes = 0

  constructor(print: (text: string) => void) {
    this.#print = print
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Texts with the same key are repetitions. Their summary shows the latest one. */
  add(key: string, text: string): void {
    const earlier = this.#entries.get(key)
    if (earlier === undefined) this.#print(text)
    else this.#forget(key, earlier)
    this.#entries.set(key, { text, suppressed: earlier === undefined ? 0 : earlier.suppressed + 1 })
    this.#bytes += bytesOf(key, text)
    for (const [oldest, entry] of this.#entries) {
      if (this.#bytes <= maxRememberedBytes) break
      this.#summarize(entry)
      this.#forget(oldest, entry)
    }
  }

  /** Prints the counts, and forgets the messages that were not repeated in this interval. */
  endInterval(): void {
    for (const [key, entry] of this.#entries) {
      if (entry.suppressed === 0) this.#forget(key, entry)
      else this.#summarize(entry)
    }
  }

  #summarize(entry: Entry): void {
    const { text, suppressed } = entry
    entry.suppressed = 0
    if (suppressed > 0)
      this.#print(`${text} [${suppressed} repetition${suppressed === 1 ? '' : 's'} suppressed]`)
  }

  #forget(key: string, { text }: Entry): void {
    this.#entries.delete(key)
    this.#bytes -= bytesOf(key, text)
  }
}

function bytesOf(key: string, text: string): number {
  return 2 * (key.length + text.length)
}
