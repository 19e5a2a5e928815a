/**
 * An interactive transaction. Reads are linearizable and remembered with their versions, and writes are held back.
 * The commit is one transaction that checks every version read. So the transaction is serializable, and holds no lock
 * while the user's code runs. If something it read has changed, it runs again (optimistic concurrency control, Kung &
 * Robinson 1981; optimistic-retry.ts).
 */
import { defaultSessionLimits, type Operation } from '@synod/actors'
import { getOrCreate, type Json, usageError } from '@synod/runtime/protocol'
import { type Bodies, resultOf } from './bodies.ts'
import type { Kept } from './json-types.ts'
import {
  type Committer,
  type Found,
  type OnKey,
  type PrefetchedRows,
  qualifiedKey,
  untilCommitted,
} from './optimistic-retry.ts'
import { copyOf } from './validation.ts'

/** A value and its version. */
export interface Versioned<T = Json> {
  /** The stored value. */
  readonly value: T
  /** Changes with each write to the key. */
  readonly version: number
  /**
   * With `maxAgeMs` or in an `eventual` keyspace, a bound on staleness: the value reflects all writes older than this.
   * An `eventual` keyspace omits it until the node has contacted all replicas.
   */
  readonly ageMs?: number
  /** With `maxAgeMs`: false if the node fell back to a leader or a quorum. */
  readonly local?: boolean
}

export type ReadKey = (keyspace: string, key: string) => Promise<Versioned>

/** Runs `body` until it commits without a conflict, or until the deadline. */
export async function transact<T>(
  body: (tx: Transaction) => Promise<T> | T,
  read: ReadKey,
  committer: Committer,
  bodies: Bodies,
  dueAt: number,
): Promise<T> {
  const inTime: ReadKey = async (keyspace, key) => {
    if (committer.leftMs() <= 0) throw bodies.late()
    return read(keyspace, key)
  }
  const attempt = async (ahead: PrefetchedRows) => {
    const tx = new Transaction(inTime, ahead)
    const result = await bodies.run(async () => body(tx), dueAt).finally(() => tx.end())
    const { operations: maxOperations } = defaultSessionLimits
    return { result, operations: 'error' in result ? tx.checks.slice(0, maxOperations) : tx.end() }
  }
  return resultOf(await untilCommitted(attempt, committer))
}

/** The parameter of a transaction body. Writes are buffered, and the commit validates every read. */
export class Transaction {
  readonly #read: ReadKey
  /** Read before the body began. */
  readonly #ahead: PrefetchedRows
  readonly #reads = new Map<string, Promise<Versioned>>()
  readonly #checks: (OnKey & { readonly op: 'check'; readonly version: number })[] = []
  readonly #writes = new Map<string, Operation>()
  #hasEnded = false

  constructor(read: ReadKey, ahead: PrefetchedRows) {
    this.#read = read
    this.#ahead = ahead
  }

  /** Returns a copy of the value, or undefined if the key does not exist. Sees this transaction's own writes. */
  async get<T = Json>(keyspace: string, key: string): Promise<T | undefined> {
    this.#assertOpen()
    const own = this.#writes.get(qualifiedKey({ keyspace, key }))
    if (own?.op === 'put') return copyOf(own.value) as T
    if (own?.op === 'delete') return undefined
    const { value, version } = await this.#remembered(keyspace, key)
    return version === 0 ? undefined : (copyOf(value) as T)
  }

  /** Writes a value when the transaction commits. */
  put<T>(keyspace: string, key: string, value: Kept<T>): void {
    this.#assertOpen()
    this.#writes.set(qualifiedKey({ keyspace, key }), {
      op: 'put',
      keyspace,
      key,
      value: copyOf(value as Json),
    })
  }

  /** Deletes a key when the transaction commits. */
  delete(keyspace: string, key: string): void {
    this.#assertOpen()
    this.#writes.set(qualifiedKey({ keyspace, key }), { op: 'delete', keyspace, key })
  }

  /** The version checks of all reads. The client calls this itself. */
  get checks(): readonly Operation[] {
    return this.#checks
  }

  /**
   * Ends the transaction, and returns the operations that commit it: the checks of what was only read, then the
   * writes, which check the versions that they replace. The client calls this itself.
   */
  end(): readonly Operation[] {
    this.#hasEnded = true
    const writes = new Map(this.#writes)
    const checks = this.#checks.filter(check => {
      const write = writes.get(qualifiedKey(check))
      if (write?.op !== 'put' && write?.op !== 'delete') return true
      writes.set(qualifiedKey(check), { ...write, version: check.version })
      return false
    })
    return [...checks, ...writes.values()]
  }

  /** A call that nobody awaited would otherwise be lost silently. */
  #assertOpen(): void {
    if (this.#hasEnded) throw usageError('this transaction has ended: await everything in its body')
  }

  #remembered(keyspace: string, key: string): Promise<Versioned> {
    const at = qualifiedKey({ keyspace, key })
    return getOrCreate(this.#reads, at, () => this.#checked(keyspace, key, this.#ahead.get(at)))
  }

  async #checked(keyspace: string, key: string, ahead: Found | undefined): Promise<Versioned> {
    const found = ahead ?? (await this.#read(keyspace, key))
    this.#checks.push({ op: 'check', keyspace, key, version: found.version })
    return found
  }
}
