/**
 * [IX12] Reads a range of an index in steps, as it was when the scan began. The store keeps no old versions, so the scan
 * records the entries that are added or removed ahead of its cursor.
 */

export class PinnedScan {
  readonly #read: (from: string) => Iterable<string>
  readonly #open: Set<PinnedScan>
  readonly #to: string | undefined
  /** The cursor. Undefined once the index has been read to the end of the range. */
  #from: string | undefined
  readonly #added = new Set<string>()
  readonly #removed: string[] = []

  /** `read` returns the current positions from its argument to `to`. The index reports its changes to the scans in `open`. */
  constructor(
    read: (from: string) => Iterable<string>,
    from: string,
    to: string | undefined,
    open: Set<PinnedScan>,
  ) {
    this.#read = read
    this.#from = from
    this.#to = to
    this.#open = open.add(this)
  }

  get isDone(): boolean {
    return this.#from === undefined
  }

  /** Visits up to `limit` further entries. The result has the pinned ones among them, and those that were removed since the last step. */
  next(limit: number): string[] {
    const positions: string[] = []
    let visited = 0
    let from: string | undefined
    for (const position of this.#from === undefined ? [] : this.#read(this.#from)) {
      if (visited++ === limit) {
        from = position
        break
      }
      if (this.#added.size === 0 || !this.#added.delete(position)) positions.push(position)
    }
    this.#from = from
    return this.#removed.length === 0 ? positions : positions.concat(this.#removed.splice(0))
  }

  onMove(removed: string | undefined, added: string | undefined): void {
    if (this.#isAhead(removed) && !this.#added.delete(removed)) this.#removed.push(removed)
    if (this.#isAhead(added)) this.#added.add(added)
  }

  #isAhead(position: string | undefined): position is string {
    if (position === undefined || this.#from === undefined) return false
    return position >= this.#from && (this.#to === undefined || position < this.#to)
  }

  /** Must be called, also after the last step. */
  close(): void {
    this.#open.delete(this)
  }
}
