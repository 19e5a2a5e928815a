/**
 * Finds out what a group's share of a transaction would do now: its results, or the reason for a refusal. Operations on
 * the same key see each other in order. Changes nothing.
 */
import { type Json, type Outbox, sameJson } from '@synod/runtime/protocol'
import { judge, nothingPending, type Reservation, unbounded } from '../concurrency/escrow.ts'
import { itemOf } from '../concurrency/lock-modes.ts'
import { mayChange, type RangeRead, scopeOf } from '../concurrency/ranges.ts'
import { clusterVersionOf } from '../replicated/machine-host.ts'
import type { ReadonlyStore, ReadonlyTable } from '../replicated/state-machine.ts'
import { oldRules } from '../upgrade/old-rules.ts'
import { isTrackedSince } from '../upgrade/tracked-predicates.ts'
import type { NumberedResult, RefusedOperation } from './commands.ts'
import { failedCondition, sameRow } from './conditions.ts'
import { type Guard, guardsIn, missingConstraint } from './constraints.ts'
import { indexedKeyspace, rangeConflict } from './label-window.ts'
import { limits, resultsTooLarge, sizeOf } from './limits.ts'
import type { Operation, OperationResult } from './operations.ts'
import { type Stored, table } from './rows.ts'
import { scanValues } from './scan-values.ts'
import {
  type Add,
  type ItemLock,
  type PlannedOperation,
  rowOf,
  type Scan,
  type TransactionPlan,
} from './work.ts'

export type Evaluation =
  | { readonly verdict: 'possible'; readonly results: readonly NumberedResult[] }
  | ({ readonly verdict: 'refused' } & RefusedOperation)
  /** Pending adds to these items leave the result open. */
  | { readonly verdict: 'wait'; readonly items: readonly string[] }

export interface Circumstances {
  readonly version: number
  readonly clusterVersion: number
  /** Whether this group alone decides, and decides now. Otherwise the new values of adds are not known yet. */
  readonly decides: boolean
  /** [TX25] The number of bytes that may be read. */
  readonly room: number
}

/** For a leader that evaluates outside the log, by the rules of the batch that it would propose. */
export function outsideLog(out: Pick<Outbox, 'clusterVersion'>): Circumstances {
  return { version: 0, clusterVersion: clusterVersionOf(out), decides: false, room: limits.resultBytes }
}

type Refusing = Omit<RefusedOperation, 'operation'>
interface View {
  readonly store: ReadonlyStore
  readonly values: ReadonlyTable<Stored>
  readonly guards: readonly Guard[]
  readonly version: number
  readonly clusterVersion: number
  /** The values after the previous operations (undefined: deleted). Kept only if others may see them. */
  readonly written: Map<string, Stored | undefined> | undefined
  /** The number of bytes that may still be read. */
  room: number
  /**
   * Lists that appends of this share have created, and that nobody else refers to. The next append need not copy them.
   */
  readonly grown: Map<string, { readonly list: Json[]; size: number }> | undefined
}

export function evaluate(
  store: ReadonlyStore,
  work: TransactionPlan,
  circumstances: Circumstances,
): Evaluation {
  const { version, clusterVersion, decides, room } = circumstances
  const many = work.steps.length > work.locks.length
  const view: View = {
    store,
    values: table.values(store),
    guards: guardsIn(store),
    version,
    clusterVersion,
    written: many ? new Map() : undefined,
    room,
    grown: many ? new Map() : undefined,
  }
  // A list that grows from nothing takes room for seventeen.
  const results = new Array<NumberedResult>(work.steps.length)
  let done = 0
  for (const step of work.steps) {
    const result = failedRanges(view, work, step) ?? resultOf(view, step)
    if ('reason' in result) {
      const { reason, detail } = result
      return { verdict: 'refused', operation: step.index, reason, detail }
    }
    results[done++] = { index: step.index, result }
  }
  return judgeAdds(view, work, results, decides)
}

function resultOf(view: View, step: PlannedOperation): OperationResult | Refusing {
  if (step.lock === undefined) return scanned(view, step.operation)
  const { operation } = step
  const { item, mode } = step.lock
  const missing = missingConstraint(view.guards, operation, step.lock)
  if (missing !== undefined) return { reason: 'invalid', detail: missing }
  switch (operation.op) {
    case 'put':
    case 'delete': {
      const value = operation.op === 'put' ? operation.value : undefined
      const { version } = operation
      if (version === undefined) return written(view, item, value)
      const failed = failedCondition({ version }, valueNow(view, step.lock)) ?? failedGuard(view, operation)
      return failed === undefined ? written(view, item, value) : checkFailed(item, failed)
    }
    case 'get':
      if (operation.predicate !== undefined) return { value: null, version: view.version }
      view.grown?.delete(item)
      return read(view, valueNow(view, step.lock))
    case 'check': {
      const failed = failedCheck(view, operation, step.lock)
      return failed === undefined ? holds : checkFailed(item, failed)
    }
    case 'plan':
      return { reason: 'unsupported', detail: `${item}: nothing to do for ${operation.plan}` }
    case 'append':
      return appended(view, step.lock, operation.value)
    case 'add':
      return mode === 'add' ? escrowed(view, step.lock, operation) : added(view, step.lock, operation)
  }
}

/** [TX55, TX59] A read-only share has no position of its own, and so the version 0. */
function failedRanges(view: View, { steps }: TransactionPlan, step: PlannedOperation): Refusing | undefined {
  const { operation, lock } = step
  if (operation.op !== 'check' || operation.ranges === undefined || lock === undefined) return undefined
  const { keyspace, ranges } = operation
  if (view.version > 0 && ranges.some(({ position }) => position >= view.version))
    return checkFailed(lock.item, 'a range was read in another history of this group')
  const earlier = steps.slice(0, steps.indexOf(step))
  const changed = ranges.find(range => earlier.some(write => changesRange(write, keyspace, range)))
  const failed =
    changed === undefined
      ? rangeConflict(view.store, keyspace, ranges)
      : `an earlier operation changes a range of ${changed.type}`
  return failed === undefined ? undefined : checkFailed(lock.item, failed)
}

function changesRange({ operation, lock }: PlannedOperation, keyspace: string, range: RangeRead): boolean {
  if (lock === undefined || operation.op === 'get' || operation.op === 'check') return false
  const labels = 'indexLabels' in operation ? operation.indexLabels : undefined
  return scopeOf(lock.item) === `${keyspace}/${range.type}` && mayChange(labels, range.index, range)
}

function failedCheck(
  view: View,
  check: Extract<Operation, { op: 'check' }>,
  lock: ItemLock,
): string | undefined {
  const { keyspace, predicate, version = 0 } = check
  const ignoresForm = keyspace === indexedKeyspace && !oldRules(view.clusterVersion).comparesStoredForms
  if (predicate === undefined)
    return failedCondition(check, valueNow(view, lock), ignoresForm ? sameRow : sameJson)
  return isTrackedSince(view.store, keyspace, predicate, version) ? undefined : 'may have a new match'
}

/** [TX40] The key in `unlessExists` needs no lock: only transactions that write the key of the put may create it. */
function failedGuard({ values }: View, operation: Operation): string | undefined {
  if (operation.op !== 'put' || operation.unlessExists === undefined) return undefined
  const guard = itemOf({ keyspace: operation.keyspace, key: operation.unlessExists })
  return values.has(guard) ? `${guard} exists` : undefined
}

function checkFailed(item: string, failed: string): Refusing {
  return { reason: 'checkFailed', detail: `${item}: ${failed}` }
}

const holds: OperationResult = { ok: true }
/** The result of an add while other adds may be pending. */
const notKnownYet: OperationResult = { value: null }

function valueNow({ values, written }: View, lock: ItemLock): Stored | undefined {
  return written?.has(lock.item) ? written.get(lock.item) : rowOf(values, lock)
}

function read(view: View, now: Stored | undefined): OperationResult | Refusing {
  if (now === undefined) return { value: null, version: 0 }
  const { value, version } = now
  view.room -= sizeOf(value, view.room)
  return view.room < 0 ? resultsTooLarge : { value, version }
}

function scanned(view: View, scan: Scan): OperationResult | Refusing {
  view.grown?.clear()
  const { entries, size } = scanValues(view.store, scan, view.room, view.written)
  view.room -= size
  return view.room < 0 ? resultsTooLarge : { entries }
}

function written(view: View, item: string, value: Json | undefined): OperationResult {
  const { version } = view
  view.written?.set(item, value === undefined ? undefined : { value, version })
  return { version }
}

function appended(view: View, lock: ItemLock, value: Json): OperationResult | Refusing {
  const { item } = lock
  const before = valueNow(view, lock)?.value ?? emptyList
  if (!Array.isArray(before)) return { reason: 'notAList', detail: `${item}: not a list` }
  const known = view.grown?.get(item)
  const grown = known?.list === before ? known : { list: [...before], size: sizeOf(before) }
  grown.size += 1 + sizeOf(value)
  if (grown.size > limits.valueBytes) {
    const detail = `${item}: the list would be larger than ${limits.valueBytes} bytes`
    return { reason: 'tooLarge', detail }
  }
  grown.list.push(value)
  view.grown?.set(item, grown)
  return written(view, item, grown.list)
}

const emptyList: readonly Json[] = []

/** An add to a key that is locked exclusively. */
function added(view: View, lock: ItemLock, add: Add): OperationResult | Refusing {
  const { item } = lock
  const start = startOf(add, item, valueNow(view, lock)?.value)
  if (typeof start !== 'number') return start
  const value = start + add.amount
  const { min = unbounded.min, max = unbounded.max } = add
  if (value < min || value > max) return outOfBounds(item, start, { amount: add.amount, min, max })
  written(view, item, value)
  return { value }
}

/**
 * An add that excludes no others. It is part of the sum for its key, which is judged last, when nothing else speaks
 * against the share.
 */
function escrowed(view: View, lock: ItemLock, add: Add): OperationResult | Refusing {
  const { item } = lock
  const start = startOf(add, item, rowOf(view.values, lock)?.value)
  // Pending adds may soon create the key. The judgement of the sums below decides.
  const comes = typeof start !== 'number' && start.reason === 'missing' && table.escrow(view.store).has(item)
  return typeof start === 'number' || comes ? notKnownYet : start
}

function startOf(add: Add, item: string, before: Json | undefined): number | Refusing {
  if (before === undefined) return add.initial ?? { reason: 'missing', detail: `${item}: does not exist` }
  if (Number.isSafeInteger(before)) return before as number
  return { reason: 'notANumber', detail: `${item}: not an integer` }
}

function judgeAdds(
  { store, values }: View,
  { steps, locks }: TransactionPlan,
  results: readonly NumberedResult[],
  decides: boolean,
): Evaluation {
  const waits: string[] = []
  let known: Map<ItemLock, number> | undefined
  for (const lock of locks) {
    const { item, mode, sum } = lock
    if (mode !== 'add' || sum === undefined) continue
    const value = rowOf(values, lock)?.value as number | undefined
    const pending = table.escrow(store).get(item) ?? nothingPending
    const verdict = judgeOne(value, pending, sum)
    const start = value ?? sum.initial ?? 0
    if (verdict === 'wait') waits.push(item)
    else if (verdict === 'outOfBounds') {
      const operation = steps.find(step => step.lock === lock)?.index ?? 0
      return { verdict: 'refused', operation, ...outOfBounds(item, start, sum) }
    } else if (decides && pending.count === 0) {
      known ??= new Map()
      known.set(lock, start)
    }
  }
  if (waits.length > 0) return { verdict: 'wait', items: waits }
  return {
    verdict: 'possible',
    results: known === undefined ? results : withNewValues(steps, results, known),
  }
}

function judgeOne(value: number | undefined, pending: typeof nothingPending, sum: Reservation) {
  if (!Number.isSafeInteger(sum.amount)) return 'outOfBounds'
  if (value !== undefined) return judge(value, pending, sum)
  // Two transactions that would create the key must start from the same number, whichever comes first.
  if (pending.count > 0 && pending.initial !== sum.initial) return 'wait'
  return judge(sum.initial ?? 0, pending, sum)
}

function withNewValues(
  steps: readonly PlannedOperation[],
  results: readonly NumberedResult[],
  known: Map<ItemLock, number>,
): readonly NumberedResult[] {
  return results.map((numbered, at) => {
    const { lock, operation } = steps[at] ?? {}
    const before = lock === undefined ? undefined : known.get(lock)
    if (lock === undefined || before === undefined || operation?.op !== 'add') return numbered
    const value = before + operation.amount
    known.set(lock, value)
    return { index: numbered.index, result: { value } }
  })
}

function outOfBounds(
  item: string,
  start: number,
  { amount, min, max }: Pick<Reservation, 'amount' | 'min' | 'max'>,
): Refusing {
  const sum = `${start} ${amount < 0 ? '−' : '+'} ${Math.abs(amount)}`
  const detail = start + amount < min ? `${sum} is below ${min}` : `${sum} is above ${max}`
  return { reason: 'outOfBounds', detail: `${item}: ${detail}` }
}
