/**
 * [SN8] The rows that the latest commits have replaced, which show the index entries that a write has removed, and the state at an
 * earlier position. They have their own budget, so that they do not shorten the history from which a subscription can resume.
 */
import { heapSizeOf } from '@synod/actors'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { heapShares } from '@synod/runtime/protocol'
import type { Row } from '../model/actors/row.ts'

interface Replaced {
  /** One for each change of the commit. Null stands for a row that did not exist. */
  rows: readonly (Row | null)[] | undefined
  readonly bytes: number
  readonly onDisplaced: (() => void) | undefined
}

/** The rows of a commit are sent in one message, so `maxBytes` must stay well below the limit of a frame. */
export const previousRowLimits = { maxBytes: 4 << 20, commitBytes: 200 } as const

export class PreviousRows {
  readonly #limitBytes = Math.min(heapShares(oldLimitBytes()).changeBytes / 4, previousRowLimits.maxBytes)
  readonly #byCommit = new WeakMap<object, Replaced>()
  /** Oldest first. */
  readonly #held: Replaced[] = []
  #bytes = 0

  add(commit: object, rows: readonly (Row | null)[], onDisplaced?: () => void): void {
    const replaced = { rows, onDisplaced, bytes: previousRowLimits.commitBytes + heapSizeOf(rows) }
    if (replaced.bytes > this.#limitBytes) return
    this.#byCommit.set(commit, replaced)
    this.#held.push(replaced)
    this.#bytes += replaced.bytes
    while (this.#bytes > this.#limitBytes) {
      const oldest = this.#held.shift() as Replaced
      oldest.rows = undefined
      oldest.onDisplaced?.()
      this.#bytes -= oldest.bytes
    }
  }

  of(commit: object): Readonly<Replaced> | undefined {
    return this.#byCommit.get(commit)
  }
}
