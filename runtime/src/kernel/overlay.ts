/** An actor's rows as they will be in storage once its pending writes are committed. */
import type { KeyRange, Rows } from '../actor.ts'
import type { Write } from '../storage/storage.ts'

export function readThrough(committed: Rows, writes: readonly Write[]): Rows {
  return writes.length === 0 ? committed : overlay(committed, writes)
}

function overlay(committed: Rows, writes: readonly Write[]): Rows {
  const entries = (range?: KeyRange): (readonly [string, unknown])[] => {
    const found = new Map(committed.entries(range))
    for (const write of writes) {
      if ('key' in write) {
        if (within(write.key, range)) found.set(write.key, write.value)
      } else if (typeof write.erase === 'string') found.delete(write.erase)
      else for (const key of [...found.keys()]) if (within(key, write.erase)) found.delete(key)
    }
    return [...found].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
  }
  const get = (key: string): unknown => {
    for (let at = writes.length - 1; at >= 0; at--) {
      const write = writes[at] as Write
      if ('key' in write) {
        if (write.key === key) return write.value
      } else if (typeof write.erase === 'string' ? write.erase === key : within(key, write.erase))
        return undefined
    }
    return committed.get(key)
  }
  return { get, entries }
}

function within(key: string, range: KeyRange | undefined): boolean {
  return range === undefined || (key >= range.from && key < range.to)
}
