/**
 * Chooses actors for transactions that want any one of many. Nothing is locked: the commit checks a choice like everything
 * that a transaction has read. So the choices only have to differ. Within a process, each transaction leaves out what the
 * others have chosen. Between processes, each begins with its own share.
 */
import { hash32, type IndexScan } from '@synod/actors'
import { rowKey } from '../model/actors/keys.ts'
import type { Environment } from '../model/environment.ts'
import { firstKeys, randomKey } from '../model/indexes/key-ranges.ts'
import type { ChangeStream } from './change-stream.ts'

/** The place of this process among those that choose. */
export interface Share {
  /** From 0 on. */
  readonly at: number
  readonly of: number
}

export interface Candidates {
  readonly type: string
  keys(range: IndexScan): Iterable<string>
}

export interface Choice {
  /** Those to choose from: part of an index, or a list of rows. */
  readonly rows: Candidates | readonly string[]
  /** Whether the transaction knows this one already. */
  isKnown(row: string): boolean
  /** Also what others may have chosen. The commit decides. */
  readonly isBold: boolean
}

/** The rows of this process's share, and all rows. Both start at random, so that no actor is always the first. */
type Division = Readonly<Record<'own' | 'all', () => Iterable<string>>>

type Fits = (row: string) => boolean

/** How long a row is left to a transaction whose end this process does not see. */
const lentMs = 1_000
/** Up to so many candidates are divided evenly by rank. More are divided by hash, which needs no count. */
const maxRanked = 128

export class Choices {
  readonly #changeStream: ChangeStream
  readonly #share: () => Share
  readonly #environment: Environment
  /** Rows that transactions in progress have chosen. */
  readonly #chosen = new Set<string>()
  /** Row → the place from which on this replica shows that it was taken. */
  readonly #taken = new Map<string, number>()
  /** Rows that are left out while they have this version, but not for long. The oldest come first. */
  readonly #lent = new Map<string, { readonly version: number; readonly untilMs: number }>()

  constructor(changeStream: ChangeStream, share: () => Share, environment: Environment) {
    this.#changeStream = changeStream
    this.#share = share
    this.#environment = environment
  }

  /** Undefined if none is left, or only for the bold. */
  choose({ rows, isKnown, isBold }: Choice): string | undefined {
    this.#forget()
    const { own, all } = 'type' in rows ? this.#divide(rows) : this.#byRank(rows)
    const isLeft: Fits = row =>
      !isKnown(row) && !this.#chosen.has(row) && !this.#taken.has(row) && !this.#isLent(row)
    let row = first(own(), isLeft)
    if (isBold) row ??= first(all(), isLeft) ?? first(all(), one => !isKnown(one))
    if (row !== undefined) this.#chosen.add(row)
    return row
  }

  /** The same for a transaction of another process. */
  lend(choice: Choice): string | undefined {
    const row = this.choose(choice)
    if (row !== undefined) this.release(row, Number.POSITIVE_INFINITY, true)
    return row
  }

  /**
   * Its transaction is over. `point`: the place of the commit in the history, or 0. `isLater`: the change may come after
   * that place, as in a transaction over several groups.
   */
  release(row: string, point: number, isLater: boolean): void {
    this.#chosen.delete(row)
    if (isLater) {
      const version = this.#changeStream.stored(row)?.version ?? 0
      this.#lent.delete(row)
      if (version < point) this.#lent.set(row, { version, untilMs: this.#environment.nowMs() + lentMs })
    } else if (point > this.#changeStream.point) this.#taken.set(row, point)
  }

  #isLent(row: string): boolean {
    const lent = this.#lent.get(row)
    return lent !== undefined && lent.version === this.#changeStream.found(row).version
  }

  #forget(): void {
    for (const [row, { untilMs }] of this.#lent) {
      if (untilMs > this.#environment.nowMs()) break
      this.#lent.delete(row)
    }
    const { point } = this.#changeStream
    for (const [row, taken] of this.#taken) {
      if (taken > point) return
      this.#taken.delete(row)
    }
  }

  #divide({ type, keys }: Candidates): Division {
    const head = firstKeys(keys({}), maxRanked + 1)
    if (head.length <= maxRanked) return this.#byRank(head.map(key => rowKey(type, key)))
    const [last = ''] = keys({ reverse: true })
    const start = randomKey(head, last, () => this.#environment.random())
    function* rowsIn({ at, of }: Share): Iterable<string> {
      for (const range of [{ from: start }, { to: start }]) {
        for (const key of keys(range)) if (hash32(`${key} share`) % of === at) yield rowKey(type, key)
      }
    }
    return { own: () => rowsIn(this.#share()), all: () => rowsIn({ at: 0, of: 1 }) }
  }

  #byRank(rows: readonly string[]): Division {
    const { at, of } = this.#share()
    const own = rows.slice(Math.floor((at * rows.length) / of), Math.floor(((at + 1) * rows.length) / of))
    const rotated = (some: readonly string[]): readonly string[] => {
      const start = Math.floor(this.#environment.random() * some.length)
      return [...some.slice(start), ...some.slice(0, start)]
    }
    return { own: () => rotated(own.length > 0 ? own : rows), all: () => rotated(rows) }
  }
}

function first(rows: Iterable<string>, fits: Fits): string | undefined {
  for (const row of rows) if (fits(row)) return row
  return undefined
}

export function otherIn({ type, keys }: Candidates, isKnown: (row: string) => boolean): string | undefined {
  for (const key of keys({})) if (!isKnown(rowKey(type, key))) return rowKey(type, key)
  return undefined
}
