/** [TX60, TX61] Keeps writers away from what a transaction has read, until its next attempt commits. */
import { type Operation, type RangeRead, transactionLimits } from '@synod/actors'
import { AccessDenied } from '@synod/cluster/client/errors.ts'
import { checksOf, type HeldReads, readOnly } from '@synod/cluster/client/optimistic-retry.ts'
import type { GroupOf } from './commit-batcher.ts'

export interface HoldPorts {
  readonly groupOf: GroupOf
  claim(): { readonly holder: string; readonly triedMs: number }
  /** Without `dueAt`, the deadline is that of the transaction. */
  send(checks: readonly Operation[], dueAt?: number): Promise<unknown>
  nowMs(): number
}

/** Beyond twice the duration of the last attempt. The next one asks for a read point before each query. */
const marginMs = 500
const releaseTimeoutMs = 1_000
/** No index has this ID, which exceeds 32 bits. So no write has labels for it, and its lock excludes them all (CC10). */
const unlabelledIndex = 2 ** 32

export async function holdReads(
  { groupOf, claim, send, nowMs }: HoldPorts,
  attempted: readonly Operation[],
  attemptMs: number,
): Promise<HeldReads | undefined> {
  // A hold only takes locks. The rows of a batch have negative versions, which a member would reject.
  const checks = checksOf(attempted).map(check => ('version' in check ? { ...check, version: 0 } : check))
  /** A key of each group whose locks are still held. */
  const held = new Map(checks.map(check => [groupOf(check.key), check]))
  const withHold = (operations: readonly Operation[], ms: number): Operation[] => {
    const marked = new Set<unknown>()
    return operations.map(operation => {
      const group = groupOf(operation.key)
      if (marked.has(group)) return operation
      marked.add(group)
      return { ...operation, hold: { ...claim(), ms } }
    })
  }
  const lock = (reads: readonly Operation[]): Promise<unknown> =>
    readOnly(send(withHold(reads, 2 * attemptMs + marginMs)))
  try {
    await lock(checks)
  } catch (error) {
    // A read-only token may not delay writers, so its transactions retry without locks.
    if (error instanceof AccessDenied) return undefined
    throw error
  }
  let locksTypes = false
  return {
    passTo(operations) {
      for (const { key } of operations) held.delete(groupOf(key))
      return withHold(locksTypes ? operations.map(withWholeTypes) : operations, 0)
    },
    async lockTypes(operations) {
      const wide = operations.flatMap(wholeTypesOf)
      for (const check of wide) held.set(groupOf(check.key), check)
      if (wide.length > 0) await lock(wide)
      locksTypes = true
    },
    release() {
      for (const { keyspace, key } of held.values()) {
        // The result of the check is irrelevant. If the request is lost, the locks expire.
        send(withHold([{ op: 'check', keyspace, key, version: 0 }], 0), nowMs() + releaseTimeoutMs).catch(
          () => undefined,
        )
      }
      held.clear()
    },
  }
}

function wholeTypesOf(check: Operation): Operation[] {
  if (check.op !== 'check' || check.ranges === undefined) return []
  return [{ ...check, ranges: typeRanges(check.ranges).map(range => ({ ...range, position: 0 })) }]
}

/**
 * [TQ8] The coordinating group checks its ranges only after the others have prepared, so the commit must keep the types locked.
 * No write of them has followed the latest read, which is all that such a range requires.
 */
function withWholeTypes(check: Operation): Operation {
  if (check.op !== 'check' || check.ranges === undefined) return check
  const ranges = [...check.ranges, ...typeRanges(check.ranges)]
  return ranges.length <= transactionLimits.ranges ? { ...check, ranges } : check
}

function typeRanges(ranges: readonly RangeRead[]): RangeRead[] {
  return Array.from(
    Map.groupBy(ranges, ({ type }) => type),
    ([type, own]) => typeRange(type, Math.max(...own.map(({ position }) => position))),
  )
}

/** Every write of the type conflicts with it. */
export function typeRange(type: string, position: number): RangeRead {
  return { type, index: unlabelledIndex, from: '', position }
}
