/**
 * The locks that a transaction's operations take. This is strict two-phase locking with one additional mode: adds to
 * one key do not exclude each other (escrow decides whether their amounts fit), but they exclude all other operations.
 */
import {
  isPredicateRange,
  type Labels,
  mayMatch,
  type Predicate,
  predicateRange,
} from '../upgrade/predicate-locks.ts'
import {
  type IndexLabels,
  isExcludedBy,
  isRangeLock,
  RangeLocks,
  type RangeRead,
  rangeLock,
} from './ranges.ts'

/** The parts of an operation that its locks depend on. */
export type Locking = Scan | OnKey
interface Scan {
  readonly op: 'scan'
  readonly keyspace: string
  readonly prefix: string
}
interface OnKey extends WriteLabels {
  readonly op: 'get' | 'check' | 'add' | 'append' | 'put' | 'delete' | 'plan'
  readonly keyspace: string
  readonly key: string
  readonly predicate?: Predicate
  readonly ranges?: readonly RangeRead[]
}

/** What a write states about the indexes of its row. */
export interface WriteLabels {
  readonly indexLabels?: IndexLabels
  readonly labels?: Labels
}

export type LockMode = 'shared' | 'add' | 'exclusive'

/** The locks of one transaction in one group. Items are `keyspace/key`; `prefixes` are shared locks on whole ranges. */
export interface LockRequest {
  readonly items: ReadonlyMap<string, LockMode>
  readonly prefixes: readonly string[]
  /** [CC9, CC10] The labels of the writes, by item. An item is in at most one of the two maps. */
  readonly labels?: ReadonlyMap<string, Labels>
  readonly indexLabels?: ReadonlyMap<string, IndexLabels>
}

export function labelsOfItem(request: LockRequest | undefined, item: string): WriteLabels | undefined {
  const indexLabels = request?.indexLabels?.get(item)
  if (indexLabels !== undefined) return { indexLabels }
  const labels = request?.labels?.get(item)
  return labels && { labels }
}

export function compatible(a: LockMode, b: LockMode): boolean {
  return a === b && a !== 'exclusive'
}

export function itemOf(on: { readonly keyspace: string; readonly key: string }): string {
  return `${on.keyspace}/${on.key}`
}

const noLocks: readonly string[] = []

/** The locks that a read takes on parts of indexes. */
export function indexLocksOf({ keyspace, ranges, predicate }: OnKey): readonly string[] {
  if (ranges !== undefined) return ranges.map(range => rangeLock(keyspace, range))
  return predicate === undefined ? noLocks : [predicateRange(keyspace, predicate)]
}

export function isIndexLock(prefix: string): boolean {
  return isRangeLock(prefix) || isPredicateRange(prefix)
}

/** `before`: the mode of the item's earlier operations. The index labels of a second write would omit the first one's entries. */
export function labelsOf(write: OnKey, before: LockMode | undefined): WriteLabels | undefined {
  const { labels, indexLabels } = write
  if (indexLabels !== undefined)
    return before === undefined || before === 'shared' ? { indexLabels } : undefined
  return labels && { labels }
}

export function locksOf(operations: Iterable<Locking>): LockRequest {
  const items = new Map<string, LockMode>()
  const prefixes: string[] = []
  let labels: Map<string, Labels> | undefined
  let indexLabels: Map<string, IndexLabels> | undefined
  for (const operation of operations) {
    if (operation.op === 'scan') {
      prefixes.push(`${operation.keyspace}/${operation.prefix}`)
      continue
    }
    const item = itemOf(operation)
    const mode = modeOf(operation)
    const before = items.get(item)
    items.set(item, before === undefined ? mode : joined(before, mode))
    if (operation.op === 'get' || operation.op === 'check') {
      prefixes.push(...indexLocksOf(operation))
      continue
    }
    const own = labelsOf(operation, before)
    if (own?.labels === undefined) labels?.delete(item)
    else labels = (labels ?? new Map()).set(item, own.labels)
    if (own?.indexLabels === undefined) indexLabels?.delete(item)
    else indexLabels = (indexLabels ?? new Map()).set(item, own.indexLabels)
  }
  return { items, prefixes, ...(labels && { labels }), ...(indexLabels && { indexLabels }) }
}

/**
 * [CC1] A key that is only read is locked shared, and one that is only added to in mode add. Any other is locked
 * exclusively.
 */
export function modeOf({ op }: OnKey): LockMode {
  if (op === 'get' || op === 'check') return 'shared'
  return op === 'add' ? 'add' : 'exclusive'
}

/** [CC1] The mode for two operations on one key. */
export function joined(a: LockMode, b: LockMode): LockMode {
  return a === b ? a : 'exclusive'
}

/** [CC6, CC9, CC10] A range is locked against every operation that could change the result of its scan. */
export function coveredBy(item: string, mode: LockMode, prefix: string, write?: WriteLabels): boolean {
  if (mode === 'shared') return false
  if (isRangeLock(prefix)) return isExcludedBy(prefix, item, write?.indexLabels)
  if (isPredicateRange(prefix)) return mayMatch(prefix, item, write?.labels, write?.indexLabels)
  return item.startsWith(prefix)
}

/** Like `coveredBy` with any of these prefixes, for comparing many items. It reads them at the first write. */
export function coveredByAny(
  prefixes: () => Iterable<string>,
): (item: string, mode: LockMode, write?: WriteLabels) => boolean {
  let ranges: RangeLocks | undefined
  const others: string[] = []
  return (item, mode, write) => {
    if (mode === 'shared') return false
    if (ranges === undefined) {
      ranges = new RangeLocks()
      for (const prefix of prefixes()) {
        if (isRangeLock(prefix)) ranges.add(prefix)
        else others.push(prefix)
      }
    }
    return (
      ranges.excludes(item, write?.indexLabels) || others.some(prefix => coveredBy(item, mode, prefix, write))
    )
  }
}

/** Whether two requests cannot be held together. */
export function exclude(a: LockRequest, b: LockRequest): boolean {
  const [small, large] = a.items.size <= b.items.size ? [a, b] : [b, a]
  for (const [item, mode] of small.items) {
    const other = large.items.get(item)
    if (other !== undefined && !compatible(mode, other)) return true
  }
  return rangeMeets(a, b) || rangeMeets(b, a)
}

function rangeMeets(ranges: LockRequest, other: LockRequest): boolean {
  if (ranges.prefixes.length === 0) return false
  return ranges.prefixes.some(prefix =>
    [...other.items].some(([item, mode]) => coveredBy(item, mode, prefix, labelsOfItem(other, item))),
  )
}
