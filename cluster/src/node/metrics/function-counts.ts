/** The statistics of an application's functions, in a form that can be added up across time and processes (library/src/data/calls/SPEC.md, FC1 to FC8). */
import { z } from 'zod'

const functionKinds = [
  'method',
  'message',
  'query',
  'mutation',
  'transaction',
  'job',
  'workflow',
  'saga',
  'feed',
  'other',
] as const

export interface FunctionError {
  /** Of its class, like `TypeError`. */
  readonly name: string
  /** Absent with `recordValues: false`. */
  readonly message?: string | undefined
  /** When a member received it, in Unix milliseconds. */
  readonly atMs?: number | undefined
}

export interface FunctionCounts {
  readonly kind: (typeof functionKinds)[number]
  readonly name: string
  calls: number
  errors: number
  retries: number
  totalMs: number
  rowsRead: number
  rowsReturned: number
  /** The number of calls by `bucketOf` their duration. Empty buckets are absent. */
  readonly durations: Record<number, number>
  lastError?: FunctionError | undefined
}

const functionLimits = { rows: 500, nameBytes: 300, errorNameBytes: 100, errorBytes: 300 } as const

/** Four buckets for each doubling from 1 µs on, so the middle of a bucket is within 10 % of its durations. */
const bucketsPerDoubling = 4
/** About nine years. */
const lastBucket = 191
const sums = ['calls', 'errors', 'retries', 'totalMs', 'rowsRead', 'rowsReturned'] as const

const amount = z.number().min(0).max(Number.MAX_SAFE_INTEGER)
const bucketKey = z.string().refine(key => /^\d{1,3}$/.test(key) && Number(key) <= lastBucket)

/** The rows of a client's `FunctionTable`. A kind that only a later release knows becomes `other`. */
export const reportedCounts: z.ZodType<FunctionCounts[]> = z
  .array(
    z.object({
      kind: z.enum(functionKinds).catch('other'),
      name: z.string().max(functionLimits.nameBytes),
      calls: amount,
      errors: amount,
      retries: amount,
      totalMs: amount,
      rowsRead: amount,
      rowsReturned: amount,
      durations: z.record(bucketKey, amount),
      lastError: z
        .object({
          name: z.string().max(functionLimits.errorNameBytes),
          message: z.string().max(functionLimits.errorBytes).optional(),
        })
        .optional(),
    }),
  )
  .max(functionLimits.rows + 1)

export function noCounts({ kind, name }: Pick<FunctionCounts, 'kind' | 'name'>): FunctionCounts {
  return {
    kind,
    name,
    calls: 0,
    errors: 0,
    retries: 0,
    totalMs: 0,
    rowsRead: 0,
    rowsReturned: 0,
    durations: {},
  }
}

export function bucketOf(ms: number): number {
  return ms > 0.001 ? Math.min(lastBucket, Math.floor(bucketsPerDoubling * Math.log2(1_000 * ms))) : 0
}

/** In milliseconds, or undefined without calls. `share` is 0.99 for the 99th percentile. */
export function percentile({ durations, totalMs }: FunctionCounts, share: number): number | undefined {
  // Integer keys are listed in ascending order.
  const buckets = Object.entries(durations)
  let left = share * buckets.reduce((sum, [, count]) => sum + count, 0)
  for (const [bucket, count] of buckets) {
    left -= count
    // No call has taken longer than all of them together.
    if (left <= 0) return Math.min(totalMs, 2 ** ((Number(bucket) + 0.5) / bucketsPerDoubling) / 1_000)
  }
  return undefined
}

/** [FC5] Adds up counts by kind and name. Its size is bounded, whatever it receives. */
export class FunctionTable {
  readonly #rows = new Map<string, FunctionCounts>()
  #other: FunctionCounts | undefined

  get rows(): FunctionCounts[] {
    return [...this.#rows.values(), ...(this.#other === undefined ? [] : [this.#other])]
  }

  add(added: Iterable<FunctionCounts>): this {
    for (const counts of added) {
      const row = this.#rowFor(counts)
      for (const field of sums) row[field] += counts[field]
      for (const [key, count] of Object.entries(counts.durations))
        row.durations[Number(key)] = (row.durations[Number(key)] ?? 0) + count
      const { lastError } = counts
      if (lastError === undefined || (lastError.atMs ?? 0) < (row.lastError?.atMs ?? 0)) continue
      const { name, message, atMs } = lastError
      row.lastError = {
        name: truncated(name, functionLimits.errorNameBytes),
        ...(message !== undefined && { message: truncated(message, functionLimits.errorBytes) }),
        ...(atMs !== undefined && { atMs }),
      }
    }
    return this
  }

  #rowFor(counts: FunctionCounts): FunctionCounts {
    const { kind, name } = counts
    const id = `${kind} ${name}`
    const known = this.#rows.get(id)
    if (known !== undefined) return known
    const fits = this.#rows.size < functionLimits.rows && Buffer.byteLength(name) <= functionLimits.nameBytes
    if (!fits || kind === 'other' || name === '(other)') {
      this.#other ??= noCounts({ kind: 'other', name: '(other)' })
      return this.#other
    }
    const row = noCounts(counts)
    this.#rows.set(id, row)
    return row
  }
}

/** It ends at a character boundary. The result is a copy, because a slice would retain the whole text. */
function truncated(text: string, maxBytes: number): string {
  const buffer = Buffer.allocUnsafe(maxBytes)
  if (Buffer.byteLength(text) <= maxBytes) return buffer.toString('utf8', 0, buffer.write(text))
  return `${buffer.toString('utf8', 0, buffer.write(text, 0, maxBytes - Buffer.byteLength('…')))}…`
}
