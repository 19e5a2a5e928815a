/**
 * The store as the handlers of `replicated` see it: only their own rows, frozen, and no value that a restart would
 * change. A replica that has applied a command must hold the same state as one that loaded it from disk.
 */
import { deepFreeze, exceedsEncodedSize, flawOf, flawText } from '@synod/runtime/protocol'
import type { ReadonlyStore, ReadonlyTable, Store } from '../../replicated/state-machine.ts'
import { onceTable } from './once-rows.ts'

/** The range of keys that belongs to `onceTable`. */
const hidden = { from: `${onceTable}/`, to: `${onceTable}0` } as const
/** The most bytes for the value of one key: it goes to disk, and to other replicas, in one piece. */
const mostBytes = 16 << 20

export class ApplicationReader implements ReadonlyStore {
  readonly #store: ReadonlyStore
  constructor(store: ReadonlyStore) {
    this.#store = store
  }
  get size(): number {
    return this.#store.size - this.#store.table(onceTable).size
  }
  get(key: string): unknown {
    return isHidden(key) ? undefined : frozen(this.#store.get(key))
  }
  has(key: string): boolean {
    return this.get(key) !== undefined
  }
  *scan(from = '', to?: string): Iterable<readonly [key: string, value: unknown]> {
    if (from < hidden.from) {
      const end = to === undefined || to > hidden.from ? hidden.from : to
      for (const [key, value] of this.#store.scan(from, end)) yield [key, frozen(value)]
    }
    if (to !== undefined && to <= hidden.to) return
    const begin = from < hidden.to ? hidden.to : from
    for (const [key, value] of this.#store.scan(begin, to)) yield [key, frozen(value)]
  }
  table(): ReadonlyTable {
    throw new TypeError(
      'the store of a replicated object has no tables: give the keys of one kind a common prefix, and scan them',
    )
  }
}

export class ApplicationStore extends ApplicationReader implements Store {
  readonly #store: Store
  constructor(store: Store) {
    super(store)
    this.#store = store
  }
  put(key: string, value: unknown): void {
    if (typeof key !== 'string' || !key.isWellFormed() || isHidden(key)) {
      throw new TypeError(`a key of the store must be a string, not ${String(key).slice(0, 80)}`)
    }
    if (value === undefined) throw new TypeError(`the value of ${key} is undefined: delete the key instead`)
    const flaw = flawOf(value, 'data')
    if (flaw !== undefined) throw new TypeError(`${flawText('value', flaw)} (the key is ${key.slice(0, 80)})`)
    if (exceedsEncodedSize(mostBytes, value)) {
      throw new RangeError(`the value of ${key} is longer than ${mostBytes >> 20} MiB: use several keys`)
    }
    this.#store.put(key, frozen(value))
  }
  delete(key: string): void {
    if (!isHidden(key)) this.#store.delete(key)
  }
  override table(): never {
    return super.table() as never
  }
}

function isHidden(key: string): boolean {
  return key >= hidden.from && key < hidden.to
}

/** A handler that changed a value in place would change it on this member only, and without writing a row. */
function frozen(value: unknown): unknown {
  deepFreeze(value)
  return value
}
