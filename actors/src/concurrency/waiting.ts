/**
 * The queue for locks in a leader's memory. Older transactions go first. The age is the time at which the coordinator
 * first heard of the transaction, and all its attempts keep it (CC8). So every waiting transaction becomes the oldest
 * one day, and none starves.
 *
 * Deadlock (Rosenkrantz, Stearns, Lewis, wound-wait, 1978): a waiter waits for older waiters and for holders. Younger
 * holders that block it are wounded. The remaining edges point from younger to older, and form no cycle. Within a group
 * all locks are granted at once, so a cycle needs two groups. A cycle lasts until somebody is wounded, so it is enough
 * to wound late.
 */
import { ChurnMap, partitionPoint } from '@synod/runtime/protocol'
import {
  compatible,
  coveredBy,
  exclude,
  type LockMode,
  type LockRequest,
  labelsOfItem,
} from './lock-modes.ts'
import { isFree, type LockTable } from './lock-table.ts'

/** The order of wound-wait: the older transaction wins. All attempts of a transaction keep its age. */
export interface Age {
  readonly timeMs: number
  readonly tx: string
}

export interface Waiter {
  readonly tx: string
  readonly age: Age
  readonly request: LockRequest
  /** Items whose pending adds must be decided first (escrow). Such a waiter does not wait for locks. */
  readonly escrow: readonly string[]
  readonly arrivedAt: number
  /** Do not try again before this time. */
  readonly retryAt: number
}

export interface WaitQueue {
  readonly waiters: Map<string, Waiter>
  /** The waiters for each item, oldest first. */
  readonly byItem: Map<string, Waiter[]>
  /** The few waiters that want whole ranges. */
  readonly ranges: Map<string, Waiter>
}

export function emptyQueue(): WaitQueue {
  return { waiters: new ChurnMap(), byItem: new ChurnMap(), ranges: new Map() }
}

export function isOlder(a: Age, b: Age): boolean {
  return a.timeMs !== b.timeMs ? a.timeMs < b.timeMs : a.tx < b.tx
}

export function enqueue(queue: WaitQueue, waiter: Waiter): void {
  queue.waiters.set(waiter.tx, waiter)
  if (waiter.request.prefixes.length > 0) queue.ranges.set(waiter.tx, waiter)
  for (const item of waiter.request.items.keys()) {
    const line = queue.byItem.get(item)
    if (line === undefined) queue.byItem.set(item, [waiter])
    else line.splice(placeIn(line, waiter.age), 0, waiter)
  }
}

/** The position for this age: behind all older waiters. */
function placeIn(line: readonly Waiter[], age: Age): number {
  return partitionPoint(line.length, at => isOlder((line[at] as Waiter).age, age))
}

export function dequeue(queue: WaitQueue, tx: string): Waiter | undefined {
  const waiter = queue.waiters.get(tx)
  if (waiter === undefined) return undefined
  queue.waiters.delete(tx)
  queue.ranges.delete(tx)
  for (const item of waiter.request.items.keys()) {
    const line = queue.byItem.get(item)
    const at = line?.indexOf(waiter) ?? -1
    if (at >= 0) line?.splice(at, 1)
    if (line?.length === 0) queue.byItem.delete(item)
  }
  return waiter
}

/** [CC2, CC3] Grants all locks at once or none. Conflicting holders and conflicting older waiters come first. */
export function mayGo(
  table: LockTable,
  queue: WaitQueue,
  who: { readonly age: Age; readonly request: LockRequest },
): boolean {
  return isFree(table, who.request) && !olderAhead(queue, who.age, who.request)
}

function olderAhead(queue: WaitQueue, age: Age, request: LockRequest): boolean {
  if (queue.waiters.size === 0) return false
  for (const [item, mode] of request.items) {
    for (const other of queue.byItem.get(item) ?? []) {
      if (!isOlder(other.age, age)) break
      if (blocks(other, item, mode)) return true
    }
    for (const other of queue.ranges.values()) {
      if (isOlder(other.age, age) && wantsRangeOf(other, item, mode, request)) return true
    }
  }
  if (request.prefixes.length === 0) return false
  return [...queue.waiters.values()].some(other => isOlder(other.age, age) && exclude(other.request, request))
}

/** True if no other waiter is in the way, but only holders or pending adds. */
export function isHeadOfLine(queue: WaitQueue, waiter: Waiter): boolean {
  return !olderAhead(queue, waiter.age, waiter.request)
}

/** A waiter for an amount of an item comes before younger adds. Otherwise small adds could overtake it forever. */
function blocks(waiter: Waiter, item: string, mode: LockMode): boolean {
  const wanted = waiter.request.items.get(item)
  if (wanted === undefined) return false
  return !compatible(wanted, mode) || (mode === 'add' && waiter.escrow.includes(item))
}

function wantsRangeOf(waiter: Waiter, item: string, mode: LockMode, request: LockRequest): boolean {
  return waiter.request.prefixes.some(prefix => coveredBy(item, mode, prefix, labelsOfItem(request, item)))
}

/**
 * The waiters that might continue now that `freed` is no longer held or waited for, oldest first. Each must still pass
 * `mayGo`.
 */
export function candidates(queue: WaitQueue, freed: LockRequest): Waiter[] {
  if (queue.waiters.size === 0) return []
  const found = new Set<Waiter>(queue.ranges.values())
  for (const item of freed.items.keys()) for (const waiter of front(queue, item)) found.add(waiter)
  if (freed.prefixes.length > 0) for (const waiter of queue.waiters.values()) found.add(waiter)
  return [...found].sort((a, b) => (isOlder(a.age, b.age) ? -1 : 1))
}

/** The first waiter for an item, and those behind it that are compatible with it. */
function front(queue: WaitQueue, item: string): Waiter[] {
  const line = queue.byItem.get(item) ?? []
  const end = line.findIndex((waiter, at) => {
    const before = line[at - 1]
    const mode = waiter.request.items.get(item)
    return before !== undefined && mode !== undefined && blocks(before, item, mode)
  })
  return end < 0 ? line : line.slice(0, end)
}
