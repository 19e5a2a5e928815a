/**
 * [AP14] Group commit: concurrent changes of different actors share a transaction, which costs much more than one more
 * operation in it (DeWitt and others, _Implementation Techniques for Main Memory Database Systems_, SIGMOD 1984).
 */
import type { Operation, OperationResult } from '@synod/actors'
import { exceedsEncodedSize } from '@synod/runtime/protocol'
import { DefiniteError, Refused } from '../../client/errors.ts'
import { isConflict, isRejection, type OnKey } from '../../client/optimistic-retry.ts'
import { copyOf } from '../model/actors/copy.ts'
import { type Caller, callerOf, type Defer, dueSecond, shareTransactionId } from '../model/environment.ts'

export type Commit = (
  operations: readonly Operation[],
  caller: Caller,
  isShared?: boolean,
) => Promise<readonly OperationResult[]>

/** [TB11] A shared request has timed out early, without effect. Its parts must be sent separately. */
export class Stalled extends DefiniteError {}

/** The same for all rows of one group. */
export type GroupOf = (row: string) => unknown

interface Part {
  readonly operations: readonly Operation[]
  readonly caller: Caller
  readonly resolve: (results: readonly OperationResult[]) => void
  readonly reject: (error: unknown) => void
}

/** The parts per batch, and the encoded size above which a part commits alone. */
const batchLimits = { parts: 16, length: 10_000 }

export class CommitBatcher {
  readonly #commit: Commit
  readonly #groupOf: GroupOf | undefined
  readonly #defer: Defer
  #parts: Part[] = []

  /** `groupOf`: if there are several. All operations of a part are in one group. */
  constructor(commit: Commit, groupOf?: GroupOf, defer: Defer = process.nextTick) {
    this.#defer = defer
    this.#groupOf = groupOf
    this.#commit = commit
  }

  /** As if the operations had a transaction of their own. */
  readonly commit: Commit = (operations, caller) => {
    if (exceedsEncodedSize(batchLimits.length, operations)) return this.#commit(operations, caller)
    return new Promise((resolve, reject) => {
      if (this.#parts.length === 0) this.#defer(this.#flush)
      this.#parts.push({ operations, caller, resolve, reject })
    })
  }

  readonly #flush = (): void => {
    const parts = this.#parts
    this.#parts = []
    if (parts.length === 1) return void this.#send(parts)
    const groupOf = this.#groupOf
    // [AP70] Parts of several groups would need a two-phase commit.
    const groups = groupOf && Map.groupBy(parts, ({ operations }) => groupOf((operations[0] as OnKey).key))
    for (const own of groups?.values() ?? [parts]) for (const batch of batchesOf(own)) void this.#send(batch)
  }

  async #send(parts: readonly Part[]): Promise<void> {
    const operations = parts.flatMap(part => part.operations)
    const caller = callerOf(parts)
    try {
      const commit = this.#commit(operations, caller, parts.length > 1)
      const results = await commit.finally(() => shareTransactionId(parts, caller))
      let from = 0
      for (const { operations: own, resolve } of parts) {
        resolve(results.slice(from, from + own.length))
        from += own.length
      }
    } catch (error) {
      if (error instanceof Stalled) this.#retry(...parts.map(part => [part]))
      else this.#fail(parts, error)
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
    const { reason, operation, message, trace } = error
    part.reject(new Refused(reason, operation - from, message, trace))
    const at = parts.indexOf(part)
    // The earlier parts have passed their checks.
    this.#retry(parts.slice(0, at), parts.slice(at + 1))
  }

  #retry(...batches: readonly (readonly Part[])[]): void {
    for (const parts of batches) if (parts.length > 0) void this.#send(parts)
  }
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
): Iterable<readonly One[]> {
  for (const due of Map.groupBy(parts, ({ caller }) => dueSecond(caller)).values()) {
    for (let at = 0; at < due.length; at += batchLimits.parts) yield due.slice(at, at + batchLimits.parts)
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
