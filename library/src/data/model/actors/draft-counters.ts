/**
 * The counters of a draft. Each has its own row, which changes by `add` operations, so concurrent calls do not conflict.
 * The commit enforces the bounds, and checks each `value` on which a write may depend (VD1).
 */
import type { Operation } from '@synod/actors'
import type { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { keyspace, rowKey } from './keys.ts'
import { firstState, foreignValue, holdsActor, type StoredActor } from './row.ts'
import { initialValue } from './stored-actor.ts'

/** By name: the counters that one method or timer works on. */
export type OpenCounters = ReadonlyMap<string, Counter>

interface Sum {
  readonly counter: Counter
  readonly key: string
  /** Its value if it has no row. */
  readonly initial: number
  /** The value to which the draft adds. Undefined if the counter has no row. */
  readonly base: number | undefined
  readonly added: number
  /** Deletes the row, before anything is added. */
  readonly deletion?: readonly Operation[]
}

export class DraftCounters {
  /** Whether a result depends on a value that the commit does not check. A rollback does not reset this. */
  hasUncheckedRead = false
  /** By name: checks that the validated counters still have the values that were read. */
  readonly checks = new Map<string, Operation>()
  /** The counters whose `value` any method or timer has read. */
  readonly #read = new Set<string>()
  readonly #stored: StoredActor['counters']
  #sums = new Map<string, Sum>()

  constructor(actor: Actor, actorKey: string, { row, counters: stored }: StoredActor) {
    this.#stored = stored
    for (const [name, counter] of firstState(actor).counters) {
      const [key, base] = [rowKey(`${actor.type}#${name}`, actorKey), stored?.[name]]
      if (base !== undefined && !Number.isSafeInteger(base)) throw foreignValue(key, base)
      const initial = initialValue(actor, name, counter, holdsActor(row))
      this.#sums.set(name, { counter, key, initial, base, added: 0 })
    }
  }

  get areAllStored(): boolean {
    return [...this.#sums.values()].every(({ base }) => base !== undefined)
  }

  open(): OpenCounters {
    return new Map(Array.from(this.#sums, ([name, sum]) => [name, sum.counter.from(totalOf(sum))]))
  }

  /**
   * Call it even if the method has thrown, because its error may depend on what it read. A method that only reads adds no
   * check, because the additions that share its commit would then conflict.
   */
  recordReads(counters: OpenCounters, hasWritten: boolean): void {
    for (const [name, { isDoubtful, isRead, isValidated }] of counters) {
      this.hasUncheckedRead ||= isDoubtful
      if (isRead) this.#read.add(name)
      if (isValidated || (isRead && hasWritten)) this.#check(name)
    }
  }

  /** For a transaction that writes: any of its writes may depend on any read. */
  checkAllReads(): void {
    for (const name of this.#read) this.#check(name)
  }

  #check(name: string): void {
    const [{ key }, value] = [this.#sums.get(name) as Sum, this.#stored?.[name]]
    this.checks.set(name, {
      op: 'check',
      keyspace,
      key,
      ...(value === undefined ? { version: 0 } : { equals: value }),
    })
  }

  /** Counters change without the actor's row, so the commit must validate this result (AP121). */
  isAnyStored(counters: OpenCounters): boolean {
    for (const counter of counters.values()) void counter.validatedValue
    return [...this.#sums.values()].some(({ base, added }) => base !== undefined || added !== 0)
  }

  add(counters: OpenCounters): void {
    for (const [name, sum] of this.#sums)
      this.#sums.set(name, { ...sum, added: sum.added + (counters.get(name)?.added ?? 0) })
  }

  delete(counters: OpenCounters): void {
    for (const [name, { counter, key, initial, base, added, deletion }] of this.#sums) {
      const { isDoubtful, isWritten } = counters.get(name) as Counter
      // If a result depends on the value, these bounds turn a concurrent add into a conflict instead of losing it.
      const value = base ?? initial
      const check: Operation = { op: 'add', keyspace, key, amount: 0, initial, min: value, max: value }
      const checks = this.hasUncheckedRead || isDoubtful || isWritten || added !== 0 ? [check] : []
      const operations = deletion ?? [...checks, { op: 'delete', keyspace, key }]
      this.#sums.set(name, {
        counter,
        key,
        initial: counter.initial,
        base: undefined,
        added: 0,
        deletion: operations,
      })
    }
  }

  checkpoint(): () => void {
    const sums = new Map(this.#sums)
    return () => {
      this.#sums = sums
    }
  }

  /** With `mustStore`, a counter gets a row even if it has its initial value (AP81). */
  isChanged(mustStore: boolean): boolean {
    return [...this.#sums.values()].some(sum => sum.deletion !== undefined || needsWrite(sum, mustStore))
  }

  operations(mustStore: boolean): Operation[] {
    const operations = [...this.checks.values()]
    for (const sum of this.#sums.values()) {
      const { counter, key, initial, added: amount, deletion = [] } = sum
      // Adding zero only stores the initial value, which may lie outside the bounds.
      const limits =
        amount === 0 ? { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER } : counter.bounds
      operations.push(...deletion)
      if (needsWrite(sum, mustStore))
        operations.push({ op: 'add', keyspace, key, amount, initial, ...limits })
    }
    return operations
  }

  /** The values after the commit, unless other processes have added to them too. */
  values(mustStore: boolean): NonNullable<StoredActor['counters']> {
    return Object.fromEntries(
      Array.from(this.#sums, ([name, sum]) => [name, needsWrite(sum, mustStore) ? totalOf(sum) : sum.base]),
    )
  }
}

function needsWrite({ base, added }: Sum, mustStore: boolean): boolean {
  return added !== 0 || (mustStore && base === undefined)
}

function totalOf({ initial, base = initial, added }: Sum): number {
  return base + added
}
