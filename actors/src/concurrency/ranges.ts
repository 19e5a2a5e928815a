/**
 * [CC10] Locks on ranges of an application's indexes. Replicas cannot run index functions, so each writer labels its write
 * with the entries that it adds and removes.
 */

/** Part of an index that a transaction has read. */
export interface RangeRead {
  /** The second `/`-separated segment of the keys of its rows. */
  readonly type: string
  /** A hash of the index definition. */
  readonly index: number
  /** Inclusive. */
  readonly from: string
  /** Exclusive. Without it, the range extends to the end of the index. */
  readonly to?: string
  /** A log position of the group that the replica had applied before the read. */
  readonly position: number
}

/**
 * Each index that the writer has evaluated, followed by the entries that the write adds to it or removes from it. With
 * `[7, 'a', 'b', 9]`, two entries change in index 7, none in index 9, and any entry may change in another index.
 */
export type IndexLabels = readonly (number | string)[]

/** `app/acme/couriers/ann` → `app/couriers` */
export function scopeOf(item: string): string {
  const first = item.indexOf('/') + 1
  const second = item.indexOf('/', first) + 1
  if (second === 0) return item.slice(0, first)
  const third = item.indexOf('/', second)
  return item.slice(0, first) + item.slice(second, third < 0 ? undefined : third)
}

/** Undefined if the writer has not evaluated the index. */
export function entriesIn(labels: IndexLabels | undefined, index: number): readonly string[] | undefined {
  const start = (labels?.indexOf(index) ?? -1) + 1
  if (labels === undefined || start === 0) return undefined
  let end = start
  while (typeof labels[end] === 'string') end++
  return labels.slice(start, end) as string[]
}

type Bounds = Pick<RangeRead, 'from' | 'to'>

export function hasEntryIn(entries: readonly string[], { from, to }: Bounds): boolean {
  return entries.some(entry => entry >= from && (to === undefined || entry < to))
}

/** Whether a write to a row of the range's type may change the result of reading the range. */
export function mayChange(labels: IndexLabels | undefined, index: number, bounds: Bounds): boolean {
  const entries = entriesIn(labels, index)
  return entries === undefined || hasEntryIn(entries, bounds)
}

/** The name under which a range is locked like the prefix of a scan. No keyspace starts with `!`. */
export function rangeLock(keyspace: string, { type, index, from, to = '' }: RangeRead): string {
  return `!${keyspace}/${type}/${index}/${from.length}/${from}${to}`
}

export function isRangeLock(name: string): boolean {
  return name.startsWith('!')
}

export function isExcludedBy(lock: string, item: string, labels: IndexLabels | undefined): boolean {
  const scope = `${scopeOf(item)}/`
  if (!lock.startsWith(scope, 1)) return false
  const [index = '', length = ''] = lock.slice(1 + scope.length).split('/', 2)
  const start = 3 + scope.length + index.length + length.length
  const [from, to] = [lock.slice(start, start + Number(length)), lock.slice(start + Number(length))]
  return mayChange(labels, Number(index), to === '' ? { from } : { from, to })
}
