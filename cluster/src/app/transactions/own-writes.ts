/** [TQ2] The uncommitted writes of an attempt, which its queries must see. */
import type { Operation } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Found } from '../../client/optimistic-retry.ts'
import type { Draft } from '../model/actors/draft.ts'
import { type Change, holdsActor, type Row } from '../model/actors/row.ts'
import { positionsIn } from '../model/indexes/index-values.ts'
import type { Query } from '../queries/query.ts'
import { contains } from '../replica/seek.ts'

/** A changed actor, with the number of its entries in a range before and after the change. */
export interface OwnChange extends Change {
  readonly removed: number
  readonly added: number
}

interface Written {
  readonly operations: readonly Operation[]
  /** By index, or by undefined for the keys: its entries before and after the change. */
  readonly entries: Map<string | undefined, readonly [readonly string[] | null, readonly string[] | null]>
}

/** Readers use the version only to tell whether a row exists. */
const uncommittedVersion = 1

export class OwnWrites {
  /** A method may have run on them since the last query. */
  readonly #stale = new Set<Draft>()
  readonly #written = new Map<Draft, Written>()
  readonly #byRow = new Map<string, Operation[]>()

  /** After a draft was opened, which fires its timers, and after each of its methods. */
  onRun(draft: Draft): void {
    this.#stale.add(draft)
  }

  /** The row after the writes. A counter needs its stored value, so `read` is called unless a write replaces the row. */
  async row(key: string, read: () => Promise<Found>): Promise<Found> {
    this.#refresh()
    const writes = this.#byRow.get(key) ?? []
    let found = writes.some(({ op }) => op !== 'add') ? undefined : await read()
    for (const write of writes) {
      if (write.op === 'put') found = { value: write.value, version: uncommittedVersion }
      else if (write.op === 'add') {
        const before = found?.version ? (found.value as number) : (write.initial ?? 0)
        found = { value: (before + write.amount) as Json, version: uncommittedVersion }
      } else found = undefined
    }
    return found ?? { value: null, version: 0 }
  }

  /** The changes that concern the range of a query. */
  within({ actor, index, interval }: Query): OwnChange[] {
    this.#refresh()
    const changes: OwnChange[] = []
    for (const [draft, { operations, entries }] of this.#written) {
      const write = operations.at(-1)
      if (draft.actor.type !== actor.type || write?.key !== draft.rowKey) continue
      const [row, kept] = [draft.rowKey, write.op === 'put' ? (write.value as unknown as Row) : undefined]
      const entriesOf = (stored: Row | undefined): readonly string[] | null =>
        index === undefined
          ? holdsActor(stored)
            ? [draft.key]
            : []
          : positionsIn(actor, index, { row, kept: stored })
      const both = entries.get(index) ?? [entriesOf(draft.storedRow), entriesOf(kept)]
      entries.set(index, both)
      const [removed = 0, added = 0] = both.map(own => own?.filter(entry => contains(interval, entry)).length)
      if (removed + added > 0 || both.includes(null)) changes.push({ row, kept, removed, added })
    }
    return changes
  }

  #refresh(): void {
    for (const draft of this.#stale) {
      for (const { key } of this.#written.get(draft)?.operations ?? []) this.#byRow.delete(key)
      const operations = draft.isChanged ? draft.operations().filter(({ op }) => op !== 'check') : []
      this.#written.set(draft, { operations, entries: new Map() })
      for (const [key, own] of Map.groupBy(operations, write => write.key)) this.#byRow.set(key, own)
    }
    this.#stale.clear()
  }
}
