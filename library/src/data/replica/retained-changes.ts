/** Limits the heap of the commits that several holders retain together. A commit that they share counts once. */
import { heapSizeOf } from '@synod/actors'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { ChurnMap, heapShares } from '@synod/runtime/protocol'
import { PreviousRows } from './previous-rows.ts'

export interface ChangeHolder {
  /** Only for comparing holders. 0 if it can release nothing. */
  readonly retainedBytes: number
  /** Releases at least one commit. */
  shed(): void
}

interface Retained {
  readonly changes: readonly object[]
}

export class RetainedChanges {
  readonly holders = new Set<ChangeHolder>()
  readonly previousRows = new PreviousRows()
  readonly #limitBytes = heapShares(oldLimitBytes()).changeBytes
  readonly #commits = new ChurnMap<Retained, { readonly bytes: number; holders: number }>()
  #bytes = 0

  hold(commit: Retained): void {
    const entry = this.#commits.get(commit)
    if (entry !== undefined) entry.holders += 1
    else {
      const bytes = heapSizeOf(commit.changes)
      this.#commits.set(commit, { bytes, holders: 1 })
      this.#bytes += bytes
    }
    // A single commit stays, because even a fast subscriber holds one.
    while (this.#bytes > this.#limitBytes && this.#commits.size > 1) {
      let largest: ChangeHolder | undefined
      for (const holder of this.holders)
        if (holder.retainedBytes > (largest?.retainedBytes ?? 0)) largest = holder
      if (largest === undefined) return
      largest.shed()
    }
  }

  release(commit: Retained): void {
    const entry = this.#commits.get(commit)
    if (entry === undefined || --entry.holders > 0) return
    this.#commits.delete(commit)
    this.#bytes -= entry.bytes
  }
}
