/** An append-only list in an actor's state, whose entries are stored outside the actor's row. */
import { usageError } from '@synod/runtime/protocol'
import { markField } from '../../model/actors/field-values.ts'

/** The state of a collection during one method. */
export interface CollectionBuffer {
  readonly length: number
  append(entry: unknown): number
  clear(): void
}

const brand = Symbol.for('synod.Collection')

/** A collection field as a method sees it. Create one with `collection`, and read it with `app.entries`. */
export class Collection<Entry = unknown> {
  readonly #buffer: CollectionBuffer | undefined

  static {
    Object.defineProperty(Collection.prototype, brand, { value: true })
    // [VD7] Cloning libraries then share it, instead of making a copy that lacks the private fields.
    Object.defineProperty(Collection.prototype, Symbol.toStringTag, { value: 'Collection' })
  }

  /** Also recognizes the collections of another copy of the package. @internal */
  static [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && brand in value
  }

  /** @internal */
  constructor(buffer?: CollectionBuffer) {
    this.#buffer = buffer
    if (buffer !== undefined) markField(this, 'length')
  }

  /** The number of entries, including those that this method has appended. */
  get length(): number {
    return this.#buffer?.length ?? 0
  }

  /**
   * Appends a copy of a storable value, and returns its index, starting at 0. Throws a `RangeError` if the entry exceeds
   * 1 MB, or if the method appends more than 900 entries or 2 MiB.
   */
  append(entry: Entry): number {
    return this.#writable().append(entry)
  }

  /** Deletes all entries. Their storage is reclaimed in the background. */
  clear(): void {
    this.#writable().clear()
  }

  /** Returns the length. */
  toJSON(): number {
    return this.length
  }

  /** Returns the length. @internal */
  [Symbol.toPrimitive](): number {
    return this.length
  }

  #writable(): CollectionBuffer {
    if (this.#buffer !== undefined) return this.#buffer
    throw usageError('a collection starts empty: change it through the state of a method or timer')
  }
}

/**
 * Creates an append-only list for a top-level field of an actor's state, as in `ledger: collection<Payment>()`. An append
 * takes constant time. In results, lists and index functions, a collection becomes its length.
 */
export function collection<Entry>(): Collection<Entry>
export function collection<Entry>(given?: unknown): Collection<Entry> {
  if (given !== undefined)
    throw usageError('collection takes no argument: it has no options, and starts empty')
  return new Collection()
}
