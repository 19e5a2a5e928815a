/**
 * The attempts of an optimistic transaction. It reads, computes, and commits with a check of every version. If somebody
 * else was faster, the next attempt claims the contended keys first (SPEC.md, CL11). So it waits for its turn instead of
 * meeting the others again. An attempt that changes nothing needs no turn: the next one gets all values of one moment.
 */
import type { Operation, OperationResult } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Paces } from './claim-policy.ts'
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
}

/** A value as it was read. `version` 0: the key does not exist. */
export interface Found {
  readonly value: Json
  readonly version: number
}

/** What was read before the code runs, by `placeOf`. */
export type Ahead = ReadonlyMap<string, Found>

export interface Committer {
  /** `hasClaims`: others wait for the end of this attempt. */
  commit(operations: readonly Operation[], hasClaims: boolean): Promise<readonly OperationResult[]>
  /** Says when to let others have a turn, although there was no conflict. */
  readonly paces?: Pick<Paces, 'mustClaim' | 'hadTurn'> | undefined
  /** Reads the keys once nobody else is about to change them. Throws `Unavailable` at the deadline. */
  claim(keys: readonly OnKey[]): Promise<readonly Found[]>
  /** Further keys to claim after this operation has failed. */
  readonly contendedWith?: (failed: Operation) => readonly OnKey[]
  /** [CL20] Whether the keys may lie in several groups. */
  readonly spansGroups?: (keys: readonly OnKey[]) => boolean
  /** Lets others have the keys. */
  giveUp(keys: readonly OnKey[]): void
  /** A conflict has aborted an attempt. */
  readonly onConflict?: (() => void) | undefined
  /** Until the deadline. */
  leftMs(): number
}

const nothing: Ahead = new Map()
/** [CL11] A longer attempt may have waited for a failover, which says nothing about the next one. */
const maxReserveMs = 250

/** `contended`: keys to claim from the first attempt on. */
export async function untilCommitted<Result>(
  attempt: (ahead: Ahead) => Promise<Attempt<Result>>,
  committer: Committer,
  contended: readonly OnKey[] = [],
): Promise<Result> {
  const claimed = new Map<string, OnKey>()
  const claim = (keys: readonly OnKey[]) => {
    for (const key of keys) claimed.set(placeOf(key), key)
  }
  const giveUp = () => {
    if (claimed.size > 0) committer.giveUp([...claimed.values()])
  }
  claim(contended)
  let snapshot = nothing
  let [conflicts, last]: [number, Operation | undefined] = [0, undefined]
  /** How long the last attempt took. */
  let tookMs = 0
  try {
    for (;;) {
      const keys = [...claimed.values()]
      const ahead = keys.length > 0 ? await byPlace(keys, committer.claim(keys)) : snapshot
      const leftMs = committer.leftMs()
      // If it were cut short, nobody would know why, or whether its commit has succeeded.
      if (last !== undefined && leftMs <= tookMs) throw tooMany(conflicts, last)
      const { result, operations } = await attempt(ahead)
      if (operations.every(operation => isSeenIn(snapshot, operation))) return result
      if (claimed.size === 0 && committer.paces?.mustClaim(operations) === true) {
        claim(contendedIn(operations))
        continue
      }
      const failed = await conflictOf(operations, committer.commit(operations, claimed.size > 0))
      if (failed === undefined) {
        if (claimed.size > 0) committer.paces?.hadTurn(operations)
        // The commit has ended the claims on its keys.
        for (const operation of operations) claimed.delete(placeOf(operation))
        return result
      }
      conflicts += 1
      committer.onConflict?.()
      last = operations[failed]
      tookMs = Math.min(leftMs - committer.leftMs(), maxReserveMs)
      if (operations.every(isCheck)) {
        giveUp()
        claimed.clear()
        snapshot = await readAtOnce(operations, committer)
        continue
      }
      const next = [
        ...contendedIn(operations, failed),
        ...(committer.contendedWith?.(last as Operation) ?? []),
      ]
      // While further claims wait in one group, these would keep others waiting in another.
      if (next.some(key => !claimed.has(placeOf(key))) || committer.spansGroups?.(keys)) giveUp()
      claim(next)
    }
  } finally {
    giveUp()
  }
}

/** Reads the keys as they are at one moment, whichever groups keep them. */
function readAtOnce(operations: readonly Operation[], { commit }: Committer): Promise<Ahead> {
  const gets = operations.map(({ keyspace, key }) => ({ op: 'get' as const, keyspace, key }))
  return byPlace(gets, reading(commit(gets, false)) as Promise<readonly Found[]>)
}

async function byPlace(keys: readonly OnKey[], found: Promise<readonly Found[]>): Promise<Ahead> {
  try {
    const values = await found
    return new Map(keys.map((key, at) => [placeOf(key), values[at] as Found]))
  } catch (error) {
    // The values are too large to be read together. The body reads them one by one.
    if (isRejection(error)) return nothing
    throw error
  }
}

/** Whatever happens to a transaction that only reads, nothing has changed. */
async function reading<Result>(commit: Promise<Result>): Promise<Result> {
  try {
    return await commit
  } catch (error) {
    throw error instanceof IndefiniteError ? new Unavailable(error.message, error.trace) : error
  }
}

/**
 * Whether others have changed a key of one operation. An add fails if its number is nearer to a bound than it was. Other
 * refusals may concern all operations together.
 */
export function isConflict(error: unknown): error is Refused {
  return error instanceof Refused && (error.reason === 'checkFailed' || error.reason === 'outOfBounds')
}

/** Whether the content of a request caused the error. Nothing was applied, so its parts may be sent separately. */
export function isRejection(error: unknown): error is DefiniteError {
  return error instanceof DefiniteError && !(error instanceof Unavailable)
}

/** The position of the failed check, or undefined if the commit succeeded. */
async function conflictOf(
  operations: readonly Operation[],
  commit: Promise<unknown>,
): Promise<number | undefined> {
  try {
    await (operations.every(isCheck) ? reading(commit) : commit)
    return undefined
  } catch (error) {
    if (isConflict(error)) return error.operation
    throw error
  }
}

/**
 * [CL11] The keys that were read and changed, and the one whose check `failed`. Those that are only read seldom change,
 * and claiming them would make all their readers wait for each other.
 */
function contendedIn(operations: readonly Operation[], failed?: number): readonly OnKey[] {
  const changed = new Set(operations.filter(operation => !isCheck(operation)).map(placeOf))
  const isContended = (operation: Operation, at: number) =>
    versionIn(operation) !== undefined && (at === failed || changed.has(placeOf(operation)))
  return operations.filter(isContended).map(({ keyspace, key }) => ({ keyspace, key }))
}

function isCheck({ op }: Operation): boolean {
  return op === 'check'
}

function versionIn(operation: Operation): number | undefined {
  return 'version' in operation ? operation.version : undefined
}

/** Whether the operation only checks what the snapshot has. */
function isSeenIn(snapshot: Ahead, operation: Operation): boolean {
  return isCheck(operation) && snapshot.get(placeOf(operation))?.version === versionIn(operation)
}

function tooMany(conflicts: number, { keyspace, key }: OnKey): Unavailable {
  return new Unavailable(
    `transaction aborted after ${conflicts} conflicts (last key: ${keyspace}/${key}); no changes were applied`,
  )
}

export function placeOf({ keyspace, key }: OnKey): string {
  return `${keyspace}/${key}`
}
