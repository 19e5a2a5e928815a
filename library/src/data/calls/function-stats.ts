/** Counts the calls of this process by function, and passes the counts on once a second (SPEC.md, FC1 to FC4). */
import { types } from 'node:util'
import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import {
  bucketOf,
  type FunctionCounts,
  FunctionTable,
  noCounts,
} from '@synod/cluster/node/metrics/function-counts.ts'
import { counter, type Metric, type Sample } from '@synod/cluster/node/metrics/metric.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import type { CallUsage, Environment } from '../model/environment.ts'
import type { FunctionName } from '../model/function-names.ts'

/** Receives the counts since its previous call. */
export type CountsListener = (counts: readonly FunctionCounts[]) => void

const flushMs = 1_000

export class FunctionStats {
  readonly #environment: Pick<Environment, 'schedule'>
  readonly #listener: CountsListener
  readonly #totals = new FunctionTable()
  /** The number of names is limited by FN3. */
  readonly #pending = new Map<FunctionName, FunctionCounts>()
  /** Only the latest error of each function is described, because a loop can fail very often. */
  readonly #errors = new Map<FunctionCounts, unknown>()
  #cancelFlush: (() => void) | undefined

  constructor(environment: Pick<Environment, 'schedule'>, listener: CountsListener) {
    this.#environment = environment
    this.#listener = listener
  }

  /** The counts of the next flush. An idle process has no timer. */
  countsOf(name: FunctionName): FunctionCounts {
    let counts = this.#pending.get(name)
    if (counts === undefined) {
      counts = noCounts(name)
      this.#pending.set(name, counts)
      this.#cancelFlush ??= inEmptyContext(() => this.#environment.schedule(flushMs, () => this.flush()))
    }
    return counts
  }

  setLastError(name: FunctionName, error: unknown): void {
    this.#errors.set(this.countsOf(name), error)
  }

  flush(): void {
    this.#cancelFlush?.()
    this.#cancelFlush = undefined
    for (const [counts, error] of this.#errors) counts.lastError = describeError(error)
    const flushed = [...this.#pending.values()]
    this.#errors.clear()
    this.#pending.clear()
    this.#totals.add(flushed.map(counts => ({ ...counts, lastError: undefined })))
    if (flushed.length > 0) this.#listener(flushed)
  }

  metrics(): Metric[] {
    this.flush()
    const { rows } = this.#totals
    const samples = (field: 'calls' | 'errors' | 'retries' | 'rowsRead' | 'rowsReturned'): Sample[] =>
      rows.map(row => ({ labels: { kind: row.kind, function: row.name }, value: row[field] }))
    return [
      counter('synod_function_calls_total', 'Calls of a function', samples('calls')),
      counter('synod_function_errors_total', 'Calls that failed', samples('errors')),
      counter(
        'synod_function_retries_total',
        'Repetitions after a conflict or a failure',
        samples('retries'),
      ),
      counter('synod_function_rows_read_total', 'Rows that its queries read', samples('rowsRead')),
      counter('synod_function_rows_returned_total', 'Rows in its results', samples('rowsReturned')),
    ]
  }
}

/** Measures one call. Its owner has timed the call already, so it reads no clock. */
export class CallMeter implements CallUsage {
  retries = 0
  rowsRead = 0
  rowsReturned: number | undefined = undefined
  /** Its result is no longer wanted, so its failure is no error. */
  isAbandoned = false
  readonly #stats: FunctionStats
  readonly #name: FunctionName
  #hasFailed = false

  constructor(stats: FunctionStats, name: FunctionName) {
    this.#stats = stats
    this.#name = name
  }

  fail(error: unknown): void {
    if (this.isAbandoned) return
    this.#hasFailed = true
    this.#stats.setLastError(this.#name, error)
  }

  end(ms: number, result?: unknown): void {
    const counts = this.#stats.countsOf(this.#name)
    const bucket = bucketOf(ms)
    counts.durations[bucket] = (counts.durations[bucket] ?? 0) + 1
    counts.calls += 1
    counts.totalMs += ms
    counts.retries += this.retries
    if (this.#hasFailed) counts.errors += 1
    if (this.rowsRead === 0) return
    counts.rowsRead += this.rowsRead
    counts.rowsReturned += this.rowsReturned ?? returnedRows(result)
  }
}

/** [FC3] The items of the outermost lists in a result, or 1 if there are none. It runs no getter or proxy trap. */
export function returnedRows(result: unknown): number {
  const pending = [result]
  let rows = 0
  // The limit also ends cycles.
  for (let at = 0; at < pending.length && at < maxInspectedValues; at++) {
    const value = pending[at]
    if (typeof value !== 'object' || value === null || types.isProxy(value)) continue
    if (Array.isArray(value)) rows += value.length
    else if (types.isMap(value) || types.isSet(value)) rows += value.size
    else if (!ArrayBuffer.isView(value))
      for (const key of Object.keys(value).slice(0, maxInspectedValues - pending.length))
        pending.push(Object.getOwnPropertyDescriptor(value, key)?.value)
  }
  return Math.max(1, rows)
}

const maxInspectedValues = 200

/** The application can throw any value, and this runs in a timer. */
export function describeError(error: unknown): { readonly name: string; readonly message: string } {
  try {
    const isError = error instanceof Error || types.isNativeError(error)
    return { name: isError ? String(error.name) : 'Error', message: messageOf(error) }
  } catch {
    return { name: 'Error', message: 'the thrown value cannot be described' }
  }
}
