/**
 * The lock table in a leader's memory: the locks of the transactions that it coordinates, and of the shares prepared
 * here. Compatible modes are equal, so an item has one mode and a set of holders.
 */
import { assert, ChurnMap, getOrCreate } from '@synod/runtime/protocol'
import {
  compatible,
  coveredBy,
  coveredByAny,
  type LockMode,
  type LockRequest,
  labelsOfItem,
  type WriteLabels,
} from './lock-modes.ts'

export interface LockTable {
  readonly items: Map<string, { readonly mode: LockMode; readonly holders: Set<string> }>
  readonly prefixes: Map<string, Set<string>>
  /** Holder → all its locks. */
  readonly held: Map<string, LockRequest>
}

export function emptyLockTable(): LockTable {
  return { items: new ChurnMap(), prefixes: new Map(), held: new ChurnMap() }
}

/** The holders whose locks exclude `request`. */
export function conflicting(table: LockTable, request: LockRequest, by: string): Set<string> {
  const found = new Set<string>()
  const add = (holders: Iterable<string>) => {
    for (const holder of holders) if (holder !== by) found.add(holder)
  }
  for (const [item, mode] of request.items) {
    const held = table.items.get(item)
    if (held !== undefined && !compatible(held.mode, mode)) add(held.holders)
    for (const [prefix, holders] of table.prefixes)
      if (coveredBy(item, mode, prefix, labelsOfItem(request, item))) add(holders)
  }
  for (const prefix of request.prefixes) {
    for (const [item, held] of table.items)
      if (coveredBy(item, held.mode, prefix, heldLabels(table, item, held.holders))) add(held.holders)
  }
  return found
}

export function isFree(table: LockTable, request: LockRequest): boolean {
  const isCovered = table.prefixes.size === 0 ? undefined : coveredByAny(() => table.prefixes.keys())
  for (const [item, mode] of request.items) {
    const held = table.items.get(item)
    if (held !== undefined && !compatible(held.mode, mode)) return false
    if (isCovered?.(item, mode, labelsOfItem(request, item))) return false
  }
  if (request.prefixes.length === 0) return true
  const isWanted = coveredByAny(() => request.prefixes)
  for (const [item, { mode, holders }] of table.items)
    if (mode !== 'shared' && isWanted(item, mode, heldLabels(table, item, holders))) return false
  return true
}

/** Only puts and deletes have labels, so a labelled item has one holder. */
function heldLabels(
  table: LockTable,
  item: string,
  [holder = '']: ReadonlySet<string>,
): WriteLabels | undefined {
  return labelsOfItem(table.held.get(holder), item)
}

/** The caller has checked that there is no conflict. */
export function acquire(table: LockTable, holder: string, request: LockRequest): void {
  assert(!table.held.has(holder), 'a transaction takes the locks of a group once')
  table.held.set(holder, request)
  for (const [item, mode] of request.items) {
    const held = table.items.get(item)
    assert(held === undefined || compatible(held.mode, mode), 'only compatible locks are held together')
    if (held === undefined) table.items.set(item, { mode, holders: new Set([holder]) })
    else held.holders.add(holder)
  }
  for (const prefix of request.prefixes) {
    getOrCreate(table.prefixes, prefix, () => new Set()).add(holder)
  }
}

/** Returns the released locks, so that transactions waiting for them can be found. Undefined if there were none. */
export function release(table: LockTable, holder: string): LockRequest | undefined {
  const request = table.held.get(holder)
  if (request === undefined) return undefined
  table.held.delete(holder)
  for (const item of request.items.keys()) {
    const held = table.items.get(item)
    held?.holders.delete(holder)
    if (held?.holders.size === 0) table.items.delete(item)
  }
  for (const prefix of request.prefixes) {
    const holders = table.prefixes.get(prefix)
    holders?.delete(holder)
    if (holders?.size === 0) table.prefixes.delete(prefix)
  }
  return request
}
