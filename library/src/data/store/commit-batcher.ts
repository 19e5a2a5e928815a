/**
 * [AP14] Group commit: concurrent changes of different actors share a transaction, which costs much more than one more
 * operation in it (DeWitt and others, _Implementation Techniques for Main Memory Database Systems_, SIGMOD 1984).
 */
import type { Operation, OperationResult } from '@synod/actors'
import { DefiniteError, Refused } from '@synod/cluster/client/errors.ts'
import { hasRanges, isConflict, isRejection } from '@synod/cluster/client/optimistic-retry.ts'
import { assert, exceedsEncodedSize } from '@synod/runtime/protocol'
import { copyOf } from '../model/actors/copy.ts'
import { type Caller, callerOf, type Defer, dueSecond, shareTransactionId } from '../model/environment.ts'
import { mergeRanges } from './merged-ranges.ts'

export type Commit = (
  operations: readonly Operation[],
  caller: Caller,
  isShared?: boolean,
) => Promise<readonly OperationResult[]>

/** [TB11] A shared request has timed out early, without effect. Its parts must be sent separately. */
export class Stalled extends DefiniteError {}

/** The same for all rows of one group. */
export type GroupOf = (row: string) => unknown

export interface Part {
  readonly operations: readonly Operation[]
  readonly caller: Caller
  readonly resolve: (results: readonly OperationResult[]) => void
  readonly reject: (error: unknown) => void
}

/** The parts per batch, also of a costlier two-phase commit, and the encoded size above which a part commits alone. */
const batchLimits = { parts: 16, spanningParts: 128, length: 10_000 }

export class CommitBatcher {
  readonly #commit: Commit
  readonly #groupOf: GroupOf | undefined
  readonly #defer: Defer
  /** A bit for each group, so that a number stands for a set of them. An application has at most 16. */
  readonly #groupBits = new Map<unknown, number>()
  #parts: Part[] = []

  /** `groupOf`: if there are several. */
  constructor(commit: Commit, groupOf?: GroupOf, defer: Defer = process.nextTick) {
    this.#defer = defer
    this.#groupOf = groupOf
    this.#commit = commit
  }

  /** As if the operations had a transaction of their own. */
  readonly commit: Commit = (operations, caller) =>
    new Promise((resolve, reject) => this.#add({ operations, caller, resolve, reject }))

  #add(part: Part): void {
    if (exceedsEncodedSize(batchLimits.length, part.operations)) void this.#send([part])
    else if (this.#parts.push(part) === 1) this.#defer(this.#flush)
  }

  readonly #flush = (): void => {
    const parts = this.#parts
    assert(parts.length > 0, 'only the first part of a tick schedules a flush')
    this.#parts = []
    if (parts.length === 1) return void this.#send(parts)
    // [AP70, TB21] A part must not come to depend on a group that it does not need.
    const byGroups = this.#groupOf && Map.groupBy(parts, part => this.#groupsOf(part))
    for (const [bits, own] of byGroups ?? [[1, parts] as const]) {
      const isSpanning = (bits & (bits - 1)) !== 0
      for (const batch of batchesOf(own, isSpanning ? batchLimits.spanningParts : batchLimits.parts))
        void this.#send(batch, batch.length > 1)
    }
  }

  #groupsOf({ operations }: Part): number {
    let bits = 0
    for (const { key } of operations) {
      const group = this.#groupOf?.(key)
      if (!this.#groupBits.has(group)) this.#groupBits.set(group, 1 << this.#groupBits.size)
      bits |= this.#groupBits.get(group) as number
    }
    return bits
  }

  async #send(parts: readonly Part[], mayMerge = false): Promise<void> {
    const operations: Operation[] = []
    for (const part of parts) for (const operation of part.operations) operations.push(operation)
    const merged = mayMerge && operations.some(hasRanges) ? mergeRanges(operations, this.#groupOf) : undefined
    assert(
      merged === undefined || merged.positions.length === operations.length,
      'a merge omits no operation',
    )
    const caller = callerOf(parts)
    let received: readonly OperationResult[]
    try {
      const commit = this.#commit(merged?.operations ?? operations, caller, parts.length > 1)
      received = await commit.finally(() => shareTransactionId(parts, caller))
    } catch (error) {
      assert(
        parts.length > 1 || !(error instanceof Stalled),
        'only a shared commit stalls, so its retries end',
      )
      if (error instanceof Stalled) this.#retry(...parts.map(part => [part]))
      else if (merged === undefined || !isRejection(error)) this.#fail(parts, error)
      else if (isConflict(error) && !hasRanges(merged.operations[error.operation] as Operation))
        this.#fail(parts, atOperation(error, merged.positions.indexOf(error.operation)))
      // The rejection of a merged check does not show which part has caused it.
      else this.#retry(parts)
      return
    }
    const results = merged?.positions.map(at => received[at] as OperationResult) ?? received
    let from = 0
    for (const { operations: own, resolve } of parts) {
      resolve(results.slice(from, from + own.length))
      from += own.length
    }
  }

  /** A rejected batch has had no effect, so the parts that did not cause the rejection are retried. */
  #fail(parts: readonly Part[], error: unknown): void {
    const conflicting = isConflict(error) && parts.length > 1 ? partOf(parts, error.operation) : undefined
    if (conflicting === undefined || !isConflict(error)) {
      this.#retry(...splitOrReject(parts, error))
      return
    }
    const { part, from } = conflicting
    part.reject(atOperation(error, error.operation - from))
    const at = parts.indexOf(part)
    // The earlier parts have passed their checks in the group that has rejected the batch.
    this.#retry(parts.slice(0, at), parts.slice(at + 1))
  }

  #retry(...batches: readonly (readonly Part[])[]): void {
    for (const parts of batches) if (parts.length > 0) void this.#send(parts)
  }
}

function atOperation({ reason, message, trace }: Refused, operation: number): Refused {
  return new Refused(reason, operation, message, trace)
}

/**
 * Returns the halves of a batch that was rejected without effect: it may be too large, or one part may be invalid.
 * Otherwise it fails every part, and returns nothing to retry.
 */
export function splitOrReject<One extends Pick<Part, 'reject'>>(
  parts: readonly One[],
  error: unknown,
): One[][] {
  const half = Math.floor(parts.length / 2)
  if (isRejection(error) && half > 0) return [parts.slice(0, half), parts.slice(half)]
  for (const { reject } of parts) reject(parts.length === 1 ? error : copyOf(error))
  return []
}

/** Divides parts into batches of limited size with similar deadlines. */
export function* batchesOf<One extends Pick<Part, 'caller'>>(
  parts: readonly One[],
  size: number = batchLimits.parts,
): Iterable<readonly One[]> {
  for (const due of Map.groupBy(parts, ({ caller }) => dueSecond(caller)).values()) {
    for (let at = 0; at < due.length; at += size) yield due.slice(at, at + size)
  }
}

/** The part with this operation, and the position of its first one. */
function partOf(parts: readonly Part[], operation: number) {
  let from = 0
  for (const part of parts) {
    if (operation < from + part.operations.length) return { part, from }
    from += part.operations.length
  }
  return undefined
}
