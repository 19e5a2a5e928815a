/**
 * Calls that change different actors in the same moment share a transaction (../SPEC.md, AP14), because a transaction costs
 * the cluster much more than one more change in it: group commit, as in DeWitt and others, _Implementation Techniques for
 * Main Memory Database Systems_ (SIGMOD 1984).
 */
import type { Operation, OperationResult } from '@synod/actors'
import { isLongerThan } from '@synod/runtime/protocol'
import { DefiniteError, Refused } from '../../client/errors.ts'
import { isConflict, isRejection, type OnKey } from '../../client/optimistic-retry.ts'
import { copyOf } from '../model/actors/copy.ts'
import { type Caller, callerOf, type Defer, dueSecond } from '../model/environment.ts'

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

/** The parts of a transaction, and the length from which a part has one of its own. */
const jointLimits = { parts: 16, length: 10_000 }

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
    if (isLongerThan(jointLimits.length, operations)) return this.#commit(operations, caller)
    return new Promise((resolve, reject) => {
      if (this.#parts.length === 0) this.#defer(this.#flush)
      this.#parts.push({ operations, caller, resolve, reject })
    })
  }

  readonly #flush = (): void => {
    const parts = this.#parts
    this.#parts = []
    const groupOf = this.#groupOf
    // [AP70] Parts of several groups would need a two-phase commit.
    const groups = groupOf && Map.groupBy(parts, ({ operations }) => groupOf((operations[0] as OnKey).key))
    for (const own of groups?.values() ?? [parts])
      for (const joint of jointParts(own)) void this.#together(joint)
  }

  async #together(parts: readonly Part[]): Promise<void> {
    const operations = parts.flatMap(part => part.operations)
    const caller = callerOf(parts)
    try {
      const commit = this.#commit(operations, caller, parts.length > 1)
      const results = await commit.finally(() => nameIn(parts, caller))
      let from = 0
      for (const { operations: own, resolve } of parts) {
        resolve(results.slice(from, from + own.length))
        from += own.length
      }
    } catch (error) {
      if (error instanceof Stalled) this.#again(...parts.map(part => [part]))
      else this.#fail(parts, error)
    }
  }

  /** A refusal means that nothing has happened. So the parts that it does not concern try again. */
  #fail(parts: readonly Part[], error: unknown): void {
    const refused = isConflict(error) && parts.length > 1 ? partOf(parts, error.operation) : undefined
    if (refused === undefined || !isConflict(error)) {
      this.#again(...splitOrReject(parts, error))
      return
    }
    const { part, from } = refused
    const { reason, operation, message, trace } = error
    part.reject(new Refused(reason, operation - from, message, trace))
    const at = parts.indexOf(part)
    // Those before the refused one were possible.
    this.#again(parts.slice(0, at), parts.slice(at + 1))
  }

  #again(...groups: readonly (readonly Part[])[]): void {
    for (const parts of groups) if (parts.length > 0) void this.#together(parts)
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

/** Those that may go together. */
export function* jointParts<One extends Pick<Part, 'caller'>>(
  parts: readonly One[],
): Iterable<readonly One[]> {
  for (const due of Map.groupBy(parts, ({ caller }) => dueSecond(caller)).values()) {
    for (let at = 0; at < due.length; at += jointLimits.parts) yield due.slice(at, at + jointLimits.parts)
  }
}

/** All parts name the transaction that they were part of. */
function nameIn(parts: readonly Part[], { open }: Caller): void {
  for (const { caller } of parts) if (caller.open !== undefined) caller.open.transaction = open?.transaction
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
