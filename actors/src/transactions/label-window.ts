/**
 * [TX55–TX58] The recent changes to the indexes of an application, against which range reads are validated. This is the
 * conflict check of FoundationDB (Zhou and others, SIGMOD 2021), except that the window is replicated. Forgetting a change
 * raises a low-water mark, so it can only add conflicts.
 */

import { getOrCreate } from '@synod/runtime/protocol'
import {
  entriesIn,
  hasEntryIn,
  type IndexLabels,
  type RangeRead,
  RangeSearch,
} from '../concurrency/ranges.ts'
import type { ApplyContext, ReadonlyStore, Store } from '../replicated/state-machine.ts'
import { placement } from '../sharding/shard-map.ts'
import { oldRules } from '../upgrade/old-rules.ts'
import { afterPrefix, rowKey } from './rows.ts'

/** The keyspace of actors. Writes to any other do not pay for the window. */
export const indexedKeyspace = 'app'

export const windowLimits = {
  bytes: 2 << 20,
  /** Estimates of the heap that a write and a label take, apart from their text. */
  writeBytes: 48,
  labelBytes: 16,
  /** Raw writes can invent any number of types. */
  scopes: 4_096,
  /** Labels contain the keys and values of deleted actors, which must not stay in the backups of a quiet group. */
  ageMs: 60_000,
} as const

/** The row `labels`. */
interface LabelWindow {
  /** Nothing is known about the writes up to this position. */
  readonly lowWaterMark: number
  /** The batches have the numbers from `first` to `next - 1`. */
  readonly first: number
  readonly next: number
  readonly bytes: number
  readonly scopes: number
}

/** The row `labels.<number>`: the writes of one transaction that change index entries. */
interface LabelBatch {
  readonly position: number
  readonly timeMs: number
  readonly bytes: number
  readonly writes: readonly (readonly [scope: string, labels: IndexLabels, tenant: number])[]
}

/** The row `labels:<scope>`, for the rows of one type. */
interface ScopeHistory {
  /** The position of the last write. */
  readonly writtenAt: number
  /** The position of its last batch that has left the window. */
  readonly lowWaterMark: number
  /** The indexes that the last write has evaluated. Every write after `since[n]` has evaluated `indexes[n]`. */
  readonly indexes: readonly number[]
  readonly since: readonly number[]
}

export interface LabelledWrite {
  readonly key: string
  readonly type: string
  readonly labels: IndexLabels | undefined
}

const unwritten: ScopeHistory = { writtenAt: 0, lowWaterMark: 0, indexes: [], since: [] }
const noLabels: IndexLabels = []

function windowOf(store: ReadonlyStore): LabelWindow | undefined {
  return store.get(rowKey.labels) as LabelWindow | undefined
}

function batchKey(number: number): string {
  return `${rowKey.labels}.${number}`
}

function scopeKey(scope: string): string {
  return `${rowKey.labels}:${scope}`
}

export function hasWindow(store: ReadonlyStore): boolean {
  return store.has(rowKey.labels)
}

/** Once it exists, commands of every cluster version maintain it, because a new leader may still propose an earlier one. */
export function openWindow(store: Store, { index, clusterVersion }: ApplyContext): void {
  if (!oldRules(clusterVersion).opensNoWindow && !hasWindow(store)) putEmptyWindow(store, index - 1)
}

/** [TX58] Every range that was read before `position` has a conflict afterwards. */
export function clearWindow(store: Store, position: number): void {
  if (hasWindow(store)) replaceWindow(store, position)
}

/** For a shard that has lost rows. An empty window lets the transactions in its log commit again, as most of them did. */
export function repairWindow(store: Store): void {
  const window = windowOf(store)
  const expected = window === undefined ? 0 : 1 + window.next - window.first + window.scopes
  if (windowKeys(store).length !== expected) replaceWindow(store, 0)
}

function replaceWindow(store: Store, lowWaterMark: number): void {
  for (const key of windowKeys(store)) store.delete(key)
  putEmptyWindow(store, lowWaterMark)
}

function windowKeys(store: ReadonlyStore): string[] {
  return Array.from(store.scan(rowKey.labels, afterPrefix(rowKey.labels)), ([key]) => key)
}

function putEmptyWindow(store: Store, lowWaterMark: number): void {
  store.put(rowKey.labels, { lowWaterMark, first: 0, next: 0, bytes: 0, scopes: 0 } satisfies LabelWindow)
}

/** The position is that of the command that applies the writes, which for a prepared share is later than their version. */
export function recordWrites(store: Store, writes: readonly LabelledWrite[], context: ApplyContext): void {
  const { index: position, timeMs } = context
  const before = windowOf(store)
  if (before === undefined) return
  const changes: [string, IndexLabels, number][] = []
  let { scopes } = before
  let bytes = 0
  let last: { readonly type: string; readonly scope: string; history: ScopeHistory } | undefined
  for (const { key, type, labels = noLabels } of writes) {
    if (last?.type !== type) {
      const scope = `${indexedKeyspace}/${type}`
      const history = store.get(scopeKey(scope)) as ScopeHistory | undefined
      if (history === undefined) scopes += 1
      last = { type, scope, history: history ?? unwritten }
    }
    const { scope, history } = last
    last.history = afterWrite(history, labels, position)
    if (last.history !== history) store.put(scopeKey(scope), last.history)
    if (!labels.some(label => typeof label === 'string')) continue
    changes.push([scope, labels, placement(key)])
    bytes += windowLimits.writeBytes + scope.length
    for (const label of labels)
      bytes += windowLimits.labelBytes + (typeof label === 'string' ? label.length : 0)
  }
  if (scopes > windowLimits.scopes) clearWindow(store, position)
  else if (changes.length > 0)
    append(store, { ...before, scopes }, { position, timeMs, bytes, writes: changes })
  else if (scopes > before.scopes) store.put(rowKey.labels, { ...before, scopes })
}

/** [TX56] An index that this write has not evaluated is dropped, so every earlier range of it has a conflict. */
function afterWrite(history: ScopeHistory, labels: IndexLabels, position: number): ScopeHistory {
  const { writtenAt, lowWaterMark, indexes, since } = history
  const evaluated = labels.filter(label => typeof label === 'number')
  if (evaluated.length === indexes.length && evaluated.every((index, at) => index === indexes[at]))
    return writtenAt === position ? history : { writtenAt: position, lowWaterMark, indexes, since }
  return {
    writtenAt: position,
    lowWaterMark,
    indexes: evaluated,
    since: evaluated.map(index => evaluatedSince(history, index)),
  }
}

function evaluatedSince({ indexes, since, writtenAt }: ScopeHistory, index: number): number {
  return since[indexes.indexOf(index)] ?? writtenAt
}

function append(store: Store, window: LabelWindow, batch: LabelBatch): void {
  store.put(batchKey(window.next), batch)
  const grown = { ...window, next: window.next + 1, bytes: window.bytes + batch.bytes }
  store.put(rowKey.labels, evict(store, grown, batch.timeMs - windowLimits.ageMs))
}

/** Removes the labels that were written before this time. Types without such labels keep their low-water marks. */
export function dropLabels(store: Store, beforeMs: number): void {
  const window = windowOf(store)
  const rest = window && evict(store, window, beforeMs)
  if (rest?.first !== window?.first) store.put(rowKey.labels, rest)
}

/** [TX57] The types of an evicted batch get a higher low-water mark, so the ranges that needed it have a conflict. */
function evict(store: Store, window: LabelWindow, beforeMs: number): LabelWindow {
  let { first, bytes } = window
  while (first < window.next) {
    const oldest = store.get(batchKey(first)) as LabelBatch
    if (bytes <= windowLimits.bytes && oldest.timeMs >= beforeMs) break
    store.delete(batchKey(first++))
    bytes -= oldest.bytes
    for (const [scope] of oldest.writes) raiseLowWaterMark(store, scope, oldest.position)
  }
  return { ...window, first, bytes }
}

/** [TX58] A tenant is identified by its placement, as in stored responses (PG2). The batches keep their place in the window. */
export function eraseLabels(store: Store, tenant: number): void {
  const { first = 0, next = 0 } = windowOf(store) ?? {}
  for (let number = first; number < next; number++) {
    const batch = store.get(batchKey(number)) as LabelBatch
    const erased = batch.writes.filter(write => write[2] === tenant)
    if (erased.length === 0) continue
    store.put(batchKey(number), { ...batch, writes: batch.writes.filter(write => write[2] !== tenant) })
    for (const [scope] of erased) raiseLowWaterMark(store, scope, batch.position)
  }
}

function raiseLowWaterMark(store: Store, scope: string, position: number): void {
  const history = store.get(scopeKey(scope)) as ScopeHistory
  if (history.lowWaterMark < position) store.put(scopeKey(scope), { ...history, lowWaterMark: position })
}

/** Why a range may have changed since it was read. It names no entry, because refusals are stored. */
export function rangeConflict(
  store: ReadonlyStore,
  keyspace: string,
  ranges: readonly RangeRead[],
): string | undefined {
  const window = keyspace === indexedKeyspace ? windowOf(store) : undefined
  const written: RangeRead[] = []
  const histories = new Map<string, ScopeHistory>()
  const historyOf = (type: string): ScopeHistory =>
    (store.get(scopeKey(`${keyspace}/${type}`)) as ScopeHistory | undefined) ?? unwritten
  for (const range of ranges) {
    const { type, index, position } = range
    const history = getOrCreate(histories, type, () => historyOf(type))
    if (window === undefined || position < Math.max(window.lowWaterMark, history.lowWaterMark))
      return `a range of ${type} was read before the oldest change that is still known`
    if (position < evaluatedSince(history, index)) return `${type} were written by code that lacks the index`
    if (position < history.writtenAt) written.push(range)
  }
  const changed = window && firstChanged(store, window, written)
  return changed && `a range of ${changed.type} has changed`
}

/** Visits each batch once, and searches the ranges of an index for each of its entries. */
function firstChanged(
  store: ReadonlyStore,
  { first, next }: LabelWindow,
  ranges: readonly RangeRead[],
): RangeRead | undefined {
  const earliest = Math.min(...ranges.map(({ position }) => position))
  const byScope = Map.groupBy(ranges, ({ type }) => `${indexedKeyspace}/${type}`)
  const searches = new Map<string, RangeSearch>()
  for (let number = next - 1; number >= first; number--) {
    const { position, writes } = store.get(batchKey(number)) as LabelBatch
    if (position <= earliest) break
    for (const [scope, labels] of writes) {
      const own = byScope.get(scope)
      if (own === undefined || !getOrCreate(searches, scope, () => new RangeSearch(own)).isHit(labels))
        continue
      const changed = own.find(
        range => range.position < position && hasEntryIn(entriesIn(labels, range.index) ?? [], range),
      )
      if (changed !== undefined) return changed
    }
  }
  return undefined
}
