/** So many deletes, and four for each entry, pay for a new table. */
const deletesPerTable = 4_096
/** A larger table takes too long to copy, and its entries live long anyway. */
const maxCopied = 16_384

/**
 * A `Map` for entries that come and go. Do not clone or encode it directly, because `structuredClone` and the codec
 * bypass its methods: make a plain `Map` of it first.
 *
 * V8's `Map` creates a new table when it grows, shrinks, or has used up the slots of deleted entries. Once a table has
 * become an old object, all that follow it are created as old ones. They then stay until a full collection, and so does
 * every value that has passed through the map: with 512 entries, a young collection took 20 ms instead of 0.5. A heap
 * snapshot does not show it, because it collects all garbage first. So this map moves to a young table now and then.
 * It cannot while an iterator is open, so end each one, as `for` does.
 */
export class ChurnMap<K, V> extends Map<K, V> {
  #table: Map<K, V>
  #deletes = 0
  /** Iterators that have begun and not ended. They would not follow to another table. */
  #walks = 0

  constructor(entries: Iterable<readonly [K, V]> = []) {
    super()
    this.#table = new Map(entries)
  }

  override get size(): number {
    return this.#table.size
  }
  override has(key: K): boolean {
    return this.#table.has(key)
  }
  override get(key: K): V | undefined {
    return this.#table.get(key)
  }
  override set(key: K, value: V): this {
    this.#table.set(key, value)
    return this
  }
  override delete(key: K): boolean {
    const table = this.#table
    if (!table.delete(key)) return false
    if (table.size <= maxCopied && ++this.#deletes > deletesPerTable + 4 * table.size && this.#walks === 0) {
      this.#table = new Map(table)
      this.#deletes = 0
    }
    return true
  }
  override clear(): void {
    this.#table.clear()
  }
  override keys(): MapIterator<K> {
    return this.#walk(table => table.keys())
  }
  override values(): MapIterator<V> {
    return this.#walk(table => table.values())
  }
  override entries(): MapIterator<[K, V]> {
    return this.#walk(table => table.entries())
  }
  override [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries()
  }
  override forEach(each: (value: V, key: K, map: Map<K, V>) => void, that?: unknown): void {
    for (const [key, value] of this) each.call(that, value, key, this)
  }

  *#walk<Item>(itemsOf: (table: Map<K, V>) => Iterable<Item>): MapIterator<Item> {
    this.#walks++
    try {
      yield* itemsOf(this.#table)
    } finally {
      this.#walks--
    }
  }
}
