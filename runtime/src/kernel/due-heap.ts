/**
 * A heap of items by due time. Each item knows its place, so removing and re-arming take O(log n) and no stale
 * entries pile up. Items with equal times leave in the order they came in, because runs must repeat exactly.
 */
export interface Due {
  due: number
  /** The item's place in the heap; -1 outside. Kept by the heap. */
  place: number
  /** Breaks ties. Kept by the heap. */
  order: number
}

/** Children of each place. With thousands of items, the time goes into fetching them, so the heap is flat. */
const width = 4

export class DueHeap<T extends Due> {
  readonly #items: T[] = []
  /** The items' times once more, so that children are compared without fetching them. */
  readonly #dues: number[] = []
  #order = 0

  get size(): number {
    return this.#items.length
  }

  get first(): T | undefined {
    return this.#items[0]
  }

  /** The due time of the earliest item, or Infinity if there is none. */
  get next(): number {
    return this.#dues.length === 0 ? Number.POSITIVE_INFINITY : (this.#dues[0] as number)
  }

  add(item: T, due: number): void {
    this.remove(item)
    item.due = due
    item.order = ++this.#order
    this.#settle(item, this.#items.length)
  }

  /** Takes the earliest item if it is due at `now`. */
  takeDue(now: number): T | undefined {
    if (this.next > now) return undefined
    const first = this.#items[0]
    if (first !== undefined) this.remove(first)
    return first
  }

  remove(item: T): void {
    const place = item.place
    if (place < 0) return
    item.place = -1
    this.#dues.pop()
    const last = this.#items.pop() as T
    if (last !== item) this.#settle(last, this.#sink(place))
  }

  /** Fills a free place from its earliest child, and so on. Returns the place that is free in the end, a leaf. */
  #sink(free: number): number {
    const { length } = this.#items
    let place = free
    for (let first = width * place + 1; first < length; first = width * place + 1) {
      let earliest = first
      for (let child = first + 1; child < Math.min(first + width, length); child++) {
        if (this.#isEarlier(child, earliest)) earliest = child
      }
      this.#move(earliest, place)
      place = earliest
    }
    return place
  }

  /** Puts the item at a free leaf, or as far above it as it belongs. */
  #settle(item: T, leaf: number): void {
    let place = leaf
    while (place > 0) {
      const parent = Math.floor((place - 1) / width)
      if (!isEarlier(item, this.#items[parent] as T)) break
      this.#move(parent, place)
      place = parent
    }
    this.#put(item, item.due, place)
  }

  #isEarlier(a: number, b: number): boolean {
    const due = this.#dues[a] as number
    const other = this.#dues[b] as number
    return due === other ? (this.#items[a] as T).order < (this.#items[b] as T).order : due < other
  }

  #move(from: number, to: number): void {
    this.#put(this.#items[from] as T, this.#dues[from] as number, to)
  }

  #put(item: T, due: number, place: number): void {
    this.#items[place] = item
    this.#dues[place] = due
    item.place = place
  }
}

export function isEarlier(a: Due, b: Due): boolean {
  return a.due < b.due || (a.due === b.due && a.order < b.order)
}
