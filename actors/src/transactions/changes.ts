/**
 * Applies the writes of a share, in order. Amounts that come from or go to the outside world are counted in the same
 * command, so that conservation can be proved: initial + in − out = held.
 */
import { assert, type Json } from '@synod/runtime/protocol'
import { plus } from '../big-integer.ts'
import type { ApplyContext, Store } from '../replicated/state-machine.ts'
import { trustedLabels } from '../upgrade/placeholder-labels.ts'
import { invalidate, track, trackedIndexes } from '../upgrade/tracked-predicates.ts'
import { guardsIn, isRecordKey, markUnchecked, setGuards } from './constraints.ts'
import { recordErasure } from './dedup/redaction.ts'
import { activeFeeds, isFeedKey, markForFeeds } from './feed-marks.ts'
import { eraseLabels, indexedKeyspace, type LabelledWrite, recordWrites } from './label-window.ts'
import { sizeOf } from './limits.ts'
import type { Operation } from './operations.ts'
import { table } from './rows.ts'
import { type PlannedOperation, rowOf, typeOf } from './work.ts'

/**
 * For each keyspace, the contents of a value by measure (`goods`, `money`). Must be pure. An undefined value is a
 * missing one.
 */
export type Measures = Readonly<
  Record<string, (key: string, value: Json | undefined) => Readonly<Record<string, number>>>
>
type Write = Extract<Operation, { op: 'put' | 'delete' | 'append' | 'add' }>

/** The transaction that writes, and the command that applies its writes. */
export interface Writer {
  readonly tx: string
  readonly context: ApplyContext
  /** The version of keys that were locked: known when the transaction was prepared. */
  readonly locked: number
  /** The version of keys with adds only: the position of the command that applies the sum. */
  readonly added: number
}

export function applyWrites(
  store: Store,
  steps: readonly PlannedOperation[],
  { tx, context, locked, added }: Writer,
  measures: Measures,
): void {
  const values = table.values(store)
  const isTracking = trackedIndexes(store) !== undefined
  const grown = steps.length > 1 ? new Set<Json>() : undefined
  let guards = guardsIn(store)
  let feeds = activeFeeds(store)
  let labelled: LabelledWrite[] | undefined
  let erased: number[] | undefined
  for (const { operation, lock } of steps) {
    if (operation.op === 'get' && operation.predicate !== undefined)
      track(store, operation.keyspace, operation.predicate, locked)
    if (lock === undefined || operation.op === 'get' || operation.op === 'check' || operation.op === 'plan')
      continue
    const { item, mode } = lock
    const before = rowOf(values, lock)
    const version = mode === 'add' ? added : locked
    if (
      operation.op === 'delete' &&
      (before?.version ?? 0) > (operation.maxVersion ?? Number.POSITIVE_INFINITY)
    )
      continue
    // [TX82] A mark takes no lock, so it can change while a raw write to it is prepared.
    assert(
      before === undefined || version >= before.version || isFeedKey(operation.key),
      'versions of a key never go back',
    )
    // Read before `after` makes a list longer.
    const was = context.changed && recordedValue(before?.value)
    const value = after(operation, before?.value, grown)
    lock.row = value === undefined ? undefined : { value, version }
    if (lock.row === undefined) values.delete(item)
    else values.put(item, lock.row)
    if (isTracking && value !== undefined) invalidate(store, item, lock.labels)
    context.changed?.(tx, item, was, recordedValue(value))
    context.onWrite?.(item, before?.value, operation.op === 'put' ? operation.indexLabels : undefined)
    if (operation.keyspace === indexedKeyspace && (before !== undefined || value !== undefined)) {
      if (isRecordKey(operation.key)) guards = setGuards(store, value)
      else markUnchecked(store, guards, operation, lock, added)
      feeds = markForFeeds(store, feeds, operation.key, before?.value, value, added)
      labelled ??= []
      const labels = trustedLabels(operation, before?.value, context)
      labelled.push({ key: operation.key, type: typeOf(lock), labels })
    }
    if (operation.op === 'delete' && operation.erases !== undefined) {
      recordErasure(store, operation.erases, context)
      erased = [...(erased ?? []), operation.erases]
    }
    if (operation.external === true) count(store, operation, before?.value, value, measures)
  }
  if (labelled !== undefined) recordWrites(store, labelled, context)
  // [TX58] Labels contain the keys and the indexed values of the erased tenant.
  if (erased !== undefined) for (const tenant of erased) eraseLabels(store, tenant)
}

/** A value as recordings show it. */
function recordedValue(value: Json | undefined): Json | undefined {
  if (value === undefined) return null
  if (sizeOf(value, maxRecordedBytes) > maxRecordedBytes) return undefined
  // The same command may append more to a list.
  return Array.isArray(value) ? [...value] : value
}
/** Room for an order of twenty lines. */
const maxRecordedBytes = 400

/**
 * Bounds and types were checked earlier, and the locks have been held since. `grown`: lists that this command created.
 */
function after(operation: Write, before: Json | undefined, grown: Set<Json> | undefined): Json | undefined {
  switch (operation.op) {
    case 'put':
      return operation.value
    case 'delete':
      return undefined
    case 'append':
      return append((before as readonly Json[] | undefined) ?? [], operation, grown)
    case 'add':
      return ((before as number | undefined) ?? operation.initial ?? 0) + operation.amount
  }
}

/** A thousand appends copy their list only once. If the change is counted, the old list must stay unchanged. */
function append(
  before: readonly Json[],
  { value, external }: Extract<Write, { op: 'append' }>,
  grown: Set<Json> | undefined,
): Json {
  if (grown?.has(before) && external !== true) {
    ;(before as Json[]).push(value)
    return before
  }
  const list = [...before, value]
  grown?.add(list)
  return list
}

function count(
  store: Store,
  { keyspace, key }: Write,
  before: Json | undefined,
  value: Json | undefined,
  measures: Measures,
): void {
  const measure = measures[keyspace]
  if (measure === undefined) return
  const tallies = table.tallies(store)
  const was = measure(key, before)
  const is = measure(key, value)
  for (const name of new Set([...Object.keys(was), ...Object.keys(is)])) {
    const change = (is[name] ?? 0) - (was[name] ?? 0)
    if (change === 0) continue
    const of = `${keyspace}/${name}`
    const tally = tallies.get(of) ?? { in: 0, out: 0 }
    tallies.put(
      of,
      change > 0 ? { ...tally, in: plus(tally.in, change) } : { ...tally, out: plus(tally.out, -change) },
    )
  }
}
