/**
 * Retries an optimistic transaction, which reads, computes, and commits with a check of every version. After a
 * conflict, the next attempt first claims the contended keys (SPEC.md, CL11), so it queues instead of conflicting
 * again. A read-only transaction needs no claim: its next attempt reads a snapshot. Inserts claim nothing, so a
 * transaction that has read ranges also holds locks on its reads during the next attempt (TX60).
 */
import type { Operation, OperationResult } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { ClaimPolicy } from './claim-policy.ts'
import { ConflictHistory } from './conflict-history.ts'
import { DefiniteError, IndefiniteError, Refused, Unavailable } from './errors.ts'

export interface OnKey {
  readonly keyspace: string
  readonly key: string
}

/** One run of the transaction's code. */
export interface Attempt<Result> {
  readonly result: Result
  /** The checks of what it read, and its changes. Empty if there is nothing to commit. */
  readonly operations: readonly Operation[]
  /** [VD6] After a conflict, the next attempt probably reads no range, so it is worth trying once without a hold. */
  readonly defersHold?: boolean
}

/** A value as it was read. `version` 0: the key does not exist. An uncommitted write of a batch has a negative version. */
export interface Found {
  readonly value: Json
  readonly version: number
}

/** The rows that were read before the transaction's code runs, by `qualifiedKey`. */
export type PrefetchedRows = ReadonlyMap<string, Found>

/** Locks on the reads of an earlier attempt. */
export interface HeldReads {
  /** Returns the same operations, whose commit then takes the place of the locks. */
  passTo(operations: readonly Operation[]): readonly Operation[]
  /** [TQ8] Also keeps all writers away from the types whose ranges these operations check. */
  lockTypes(operations: readonly Operation[]): Promise<void>
  /** Releases the locks that no commit has taken. */
  release(): void
}

export interface Committer {
  /** `hasClaims`: other transactions wait for this attempt. */
  commit(operations: readonly Operation[], hasClaims: boolean): Promise<readonly OperationResult[]>
  /** Decides when to claim keys without a conflict, for fairness. */
  readonly paces?: Pick<ClaimPolicy, 'mustClaim' | 'hadTurn'> | undefined
  /** Reads the keys once no other transaction has claimed them. Throws `Unavailable` at the deadline. */
  claim(keys: readonly OnKey[]): Promise<readonly Found[]>
  /** Locks what these operations have read, for an attempt that takes about as long. Undefined without the permission. */
  hold?(operations: readonly Operation[], attemptMs: number): Promise<HeldReads | undefined>
  /**
   * [TQ7] The operations of the last attempt, with later positions for the ranges that still have the same results. Unless
   * `isNeeded`, it may return them as they are.
   */
  refresh?(isNeeded: boolean): Promise<readonly Operation[]>
  /** The conflicts of attempts that ran elsewhere. */
  readonly conflicts?: ConflictHistory | undefined
  /** Further keys to claim after this operation has failed. */
  readonly contendedWith?: ((failed: Operation) => readonly OnKey[]) | undefined
  /** [CL20] Whether the keys may lie in several groups. */
  readonly spansGroups?: (keys: readonly OnKey[]) => boolean
  /** Releases the claims. */
  giveUp(keys: readonly OnKey[]): void
  /** Receives the results of the attempt that has committed. */
  readonly onCommitted?: ((results: readonly OperationResult[]) => void) | undefined
  /** A conflict has aborted an attempt. */
  readonly onConflict?: (() => void) | undefined
  /** Until the deadline. */
  leftMs(): number
}

const noRows: PrefetchedRows = new Map()
/** The claimed rows may have changed before the hold. The map is not empty, because others wait for the attempt. */
const underHold: PrefetchedRows = new Map([['', { value: null, version: 0 }]])
/** [CL11] A longer attempt may have waited for a failover, which says nothing about the next one. */
const maxReserveMs = 250
/** [TQ8] A single retry can also fail because its hold was wounded, or because it has read another range. */
const failedRetriesBeforeTypeLock = 2

/** Whether the attempt that received these rows holds locks on the reads of the previous one. */
export function isUnderHold(prefetched: PrefetchedRows): boolean {
  return prefetched === underHold
}

/** `contended`: keys to claim from the first attempt on. `earlier`: the operations of an attempt that has failed before. */
export async function untilCommitted<Result>(
  attempt: (prefetched: PrefetchedRows) => Promise<Attempt<Result>>,
  committer: Committer,
  contended: readonly OnKey[] = [],
  earlier: readonly Operation[] = [],
): Promise<Result> {
  let claimed = distinct(contended)
  const giveUp = (): void => {
    if (claimed.length > 0) committer.giveUp(claimed)
  }
  let snapshot = noRows
  const conflicts = committer.conflicts ?? new ConflictHistory()
  /** The retries that a range has failed, although they tried to hold it. */
  let failedRetries = 0
  /** How long the last attempt took. */
  let tookMs = 0
  /** Of the last attempt, if it has read ranges. */
  let toHold = earlier.some(hasRanges) ? earlier : undefined
  let held: HeldReads | undefined
  let hasDeferredHold = false
  try {
    for (;;) {
      held?.release()
      const rows = claimed.length > 0 ? await byKey(claimed, committer.claim(claimed)) : snapshot
      held = toHold && (await committer.hold?.(toHold, tookMs))
      const prefetched = held === undefined ? rows : underHold
      const leftMs = committer.leftMs()
      // An attempt that the deadline interrupts would hide the cause, and leave its outcome unknown.
      if (!conflicts.isEmpty && leftMs <= Math.min(tookMs, maxReserveMs)) break
      const run = (): Promise<Attempt<Result>> => attempt(prefetched)
      const {
        result,
        operations,
        defersHold = false,
      } = await (toHold === undefined ? run() : retryRanges(run, committer, { held, toHold, failedRetries }))
      if (operations.every(operation => isSeenIn(snapshot, operation))) return result
      const hasClaims = claimed.length > 0 || held !== undefined
      if (!hasClaims && committer.paces?.mustClaim(operations) === true) {
        claimed = distinct(contendedIn(operations))
        continue
      }
      const isReadOnly = operations.every(isCheck)
      let conflict: Refused
      try {
        const commit = committer.commit(held?.passTo(operations) ?? operations, hasClaims)
        const results = await (isReadOnly ? readOnly(commit) : commit)
        committer.onCommitted?.(results)
        if (claimed.length === 0) return result
        committer.paces?.hadTurn(operations)
        // The commit has ended the claims on its keys.
        const ended = new Set(operations.map(qualifiedKey))
        claimed = claimed.filter(key => !ended.has(qualifiedKey(key)))
        return result
      } catch (error) {
        if (!isConflict(error)) throw error
        conflict = error
      }
      const last = operations[conflict.operation] as Operation
      conflicts.add(last, conflict.message)
      committer.onConflict?.()
      if (toHold !== undefined && hasRanges(last)) failedRetries += 1
      tookMs = leftMs - committer.leftMs()
      toHold = operations.some(hasRanges) && (hasDeferredHold || !defersHold) ? operations : undefined
      hasDeferredHold ||= defersHold
      if (isReadOnly) {
        giveUp()
        claimed = []
        snapshot = toHold === undefined ? await readSnapshot(operations, committer) : noRows
        continue
      }
      const next = distinct([
        ...claimed,
        ...contendedIn(operations, conflict.operation),
        ...(committer.contendedWith?.(last) ?? []),
      ])
      // While further claims wait in one group, these would keep others waiting in another.
      if (next.length > claimed.length || committer.spansGroups?.(claimed)) giveUp()
      claimed = next
    }
  } catch (error) {
    throw committer.leftMs() <= maxReserveMs ? conflicts.addTo(error) : error
  } finally {
    held?.release()
    giveUp()
  }
  throw conflicts.aborted()
}

interface RangeRetry {
  readonly held: HeldReads | undefined
  readonly toHold: readonly Operation[]
  readonly failedRetries: number
}

/**
 * [TQ7, TQ8] A hold keeps writers out of a range, but writes elsewhere can still evict the labels that would show that. So
 * the ranges are read again just before the commit. If even that is too early, no write of their types may come between.
 */
async function retryRanges<Result>(
  run: () => Promise<Attempt<Result>>,
  { refresh }: Committer,
  { held, toHold, failedRetries }: RangeRetry,
): Promise<Attempt<Result>> {
  const locksTypes = failedRetries >= failedRetriesBeforeTypeLock
  if (refresh === undefined) {
    if (locksTypes) await held?.lockTypes(toHold)
    return run()
  }
  // The types are locked only after the body, which may be slow, or even wait for their writers.
  const { result, operations } = await run()
  if (locksTypes) await held?.lockTypes(operations)
  return { result, operations: await refresh(failedRetries > 0) }
}

/** Reads a consistent snapshot of the keys, across groups. */
function readSnapshot(operations: readonly Operation[], { commit }: Committer): Promise<PrefetchedRows> {
  const gets = operations.map(({ keyspace, key }) => ({ op: 'get' as const, keyspace, key }))
  return byKey(gets, readOnly(commit(gets, false)) as Promise<readonly Found[]>)
}

async function byKey(keys: readonly OnKey[], found: Promise<readonly Found[]>): Promise<PrefetchedRows> {
  try {
    const values = await found
    return new Map(keys.map((key, at) => [qualifiedKey(key), values[at] as Found]))
  } catch (error) {
    // The values are too large to be read together. The body reads them one by one.
    if (isRejection(error)) return noRows
    throw error
  }
}

/** The failure of a read-only transaction is always definite. */
export async function readOnly<Result>(commit: Promise<Result>): Promise<Result> {
  try {
    return await commit
  } catch (error) {
    throw error instanceof IndefiniteError ? new Unavailable(error.message, error.trace) : error
  }
}

/** Whether a concurrent change failed one operation's check or bound. Other rejections may concern all operations. */
export function isConflict(error: unknown): error is Refused {
  return error instanceof Refused && (error.reason === 'checkFailed' || error.reason === 'outOfBounds')
}

/** Whether the content of a request caused the error. Nothing was applied, so its parts may be sent separately. */
export function isRejection(error: unknown): error is DefiniteError {
  return error instanceof DefiniteError && !(error instanceof Unavailable)
}

function distinct(keys: readonly OnKey[]): readonly OnKey[] {
  return keys.length < 2 ? keys : [...new Map(keys.map(key => [qualifiedKey(key), key])).values()]
}

/**
 * [CL11] The keys that were read and changed, and the one whose check `failed`. Those that are only read seldom change,
 * and claiming them would make all their readers wait for each other.
 */
function contendedIn(operations: readonly Operation[], failed?: number): readonly OnKey[] {
  const changed = new Set(operations.filter(operation => !isCheck(operation)).map(qualifiedKey))
  const isContended = (operation: Operation, at: number) =>
    versionIn(operation) !== undefined && (at === failed || changed.has(qualifiedKey(operation)))
  return operations.filter(isContended).map(({ keyspace, key }) => ({ keyspace, key }))
}

function isCheck({ op }: Operation): boolean {
  return op === 'check'
}

export function hasRanges(operation: Operation): boolean {
  return 'ranges' in operation
}

/** The conditions of the operations, without their changes. */
export function checksOf(operations: readonly Operation[]): Operation[] {
  return operations.flatMap((operation): Operation[] => {
    const { keyspace, key } = operation
    const version = versionIn(operation)
    if (isCheck(operation)) return [operation]
    return version === undefined ? [] : [{ op: 'check', keyspace, key, version }]
  })
}

function versionIn(operation: Operation): number | undefined {
  return 'version' in operation ? operation.version : undefined
}

/** Whether the operation only checks what the snapshot has. */
function isSeenIn(snapshot: PrefetchedRows, operation: Operation): boolean {
  return (
    isCheck(operation) &&
    !hasRanges(operation) &&
    snapshot.get(qualifiedKey(operation))?.version === versionIn(operation)
  )
}

export function qualifiedKey({ keyspace, key }: OnKey): string {
  return `${keyspace}/${key}`
}
