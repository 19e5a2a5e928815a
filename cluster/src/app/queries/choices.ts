/**
 * Chooses actors for transactions that want any one of many. Nothing is locked: the commit checks a choice like everything
 * that a transaction has read. So the choices only have to differ. Within a process, each transaction leaves out what the
 * others have chosen. Between processes, each begins with its own share.
 */
import type { SortedKeys } from '@synod/actors'
import type { Outside } from '../environment.ts'
import type { ChangeFeed } from '../watch/change-feed.ts'

/** The place of this process among those that choose. */
export interface Share {
  /** From 0 on. */
  readonly at: number
  readonly of: number
}

export interface Candidates {
  readonly entries: SortedKeys
  rowOf(entry: string): string
}

export interface Choice {
  /** Those to choose from. */
  readonly rows: Candidates
  /** Whether the transaction knows this one already. */
  isKnown(row: string): boolean
  /** Also what others may have chosen. The commit decides. */
  readonly isBold: boolean
}

type Fits = (row: string) => boolean

/** How long a row is left to a transaction whose end this process does not see. */
const lentMs = 1_000

export class Choices {
  readonly #feed: ChangeFeed
  readonly #share: () => Share
  readonly #outside: Outside
  /** Rows that transactions in progress have chosen. */
  readonly #chosen = new Set<string>()
  /** Row → the place from which on this replica shows that it was taken. */
  readonly #taken = new Map<string, number>()
  /** Rows that are left out while they have this version, but not for long. The oldest come first. */
  readonly #lent = new Map<string, { readonly version: number; readonly untilMs: number }>()

  constructor(feed: ChangeFeed, share: () => Share, outside: Outside) {
    this.#feed = feed
    this.#share = share
    this.#outside = outside
  }

  /** Undefined if none is left, or only for the bold. */
  choose({ rows, isKnown, isBold }: Choice): string | undefined {
    this.#forget()
    const count = rows.entries.blocks.reduce((sum, { length }) => sum + length, 0)
    const { at, of } = this.#share()
    const [from, to] = [at, at + 1].map(part => Math.floor((part * count) / of)) as [number, number]
    const isLeft: Fits = row =>
      !isKnown(row) && !this.#chosen.has(row) && !this.#taken.has(row) && !this.#isLent(row)
    let row = this.#anyOf(rows, from, to, isLeft)
    if (isBold || from === to) row ??= this.#anyOf(rows, 0, count, isLeft)
    if (isBold) row ??= this.#anyOf(rows, 0, count, one => !isKnown(one))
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
      const { version } = this.#feed.found(row)
      this.#lent.delete(row)
      if (version < point) this.#lent.set(row, { version, untilMs: this.#outside.nowMs() + lentMs })
    } else if (point > this.#feed.point) this.#taken.set(row, point)
  }

  #isLent(row: string): boolean {
    const lent = this.#lent.get(row)
    return lent !== undefined && lent.version === this.#feed.found(row).version
  }

  #forget(): void {
    for (const [row, { untilMs }] of this.#lent) {
      if (untilMs > this.#outside.nowMs()) break
      this.#lent.delete(row)
    }
    const { point } = this.#feed
    for (const [row, taken] of this.#taken) {
      if (taken > point) return
      this.#taken.delete(row)
    }
  }

  /** The search begins at random, so that no actor is always the first. */
  #anyOf(rows: Candidates, from: number, to: number, fits: Fits): string | undefined {
    const start = from + Math.floor(this.#outside.random() * (to - from))
    return first(rows, start, to, fits) ?? first(rows, from, start, fits)
  }
}

/** The first one that fits, from one position up to another. */
function first({ entries, rowOf }: Candidates, from: number, to: number, fits: Fits): string | undefined {
  let start = 0
  for (const block of entries.blocks) {
    const end = Math.min(block.length, to - start)
    for (let at = Math.max(0, from - start); at < end; at++) {
      const row = rowOf(block[at] as string)
      if (fits(row)) return row
    }
    start += block.length
  }
  return undefined
}
