/** [TQ2] The uncommitted writes of an attempt, which its queries must see. */
import { insertKey, keysBetween, type Operation, sortedKeys } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import type { Draft } from '../model/actors/draft.ts'
import { type Change, holdsActor, type Row } from '../model/actors/row.ts'
import { positionsIn } from '../model/indexes/index-values.ts'
import type { Query } from '../queries/query.ts'
import { contains, type Interval } from '../replica/seek.ts'

/** A changed actor, with the number of its entries in a range before and after the change. */
export interface OwnChange extends Change {
  readonly removed: number
  readonly added: number
}

/** Readers use the version only to tell whether a row exists. */
const uncommittedVersion = 1

export class OwnWrites {
  /** A method may have run on them since the last query. */
  readonly #stale = new Set<Draft>()
  readonly #written = new Map<Draft, readonly Operation[]>()
  readonly #indexes = new Map<string, OwnEntries>()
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
    const name = index === undefined ? actor.type : `${actor.type}/${index}`
    const own = this.#indexes.get(name) ?? new OwnEntries(actor, index, this.#written)
    this.#indexes.set(name, own)
    return own.within(interval)
  }

  #refresh(): void {
    for (const draft of this.#stale) {
      for (const { key } of this.#written.get(draft) ?? []) this.#byRow.delete(key)
      const operations = draft.isChanged ? draft.operations().filter(({ op }) => op !== 'check') : []
      this.#written.set(draft, operations)
      for (const index of this.#indexes.values()) index.stale.add(draft)
      for (const [key, own] of Map.groupBy(operations, write => write.key)) this.#byRow.set(key, own)
    }
    this.#stale.clear()
  }
}

interface ChangedEntries extends Change {
  /** Null if they are unknown. */
  readonly before: readonly string[] | null
  readonly after: readonly string[] | null
}

/** The entries that the changed actors have or had in one index, in order, so that a query visits only those in its range. */
class OwnEntries {
  /** Their writes have changed since the last query of this index. */
  readonly stale: Set<Draft>
  readonly #actor: Actor
  /** Undefined for the keys. */
  readonly #index: string | undefined
  readonly #written: ReadonlyMap<Draft, readonly Operation[]>
  readonly #changes = new Map<Draft, ChangedEntries>()
  /** A position ends with the key of its actor, so it has one owner. It stays after the actor has moved on. */
  readonly #owners = new Map<string, Draft>()
  readonly #positions = sortedKeys()
  /** The actors whose entries have been unknown. They may concern any range. */
  readonly #unknown = new Set<Draft>()

  constructor(actor: Actor, index: string | undefined, written: ReadonlyMap<Draft, readonly Operation[]>) {
    this.#actor = actor
    this.#index = index
    this.#written = written
    this.stale = new Set(written.keys())
  }

  within(interval: Interval): OwnChange[] {
    for (const draft of this.stale) if (draft.actor.type === this.#actor.type) this.#evaluate(draft)
    this.stale.clear()
    const drafts = new Set(this.#unknown)
    for (const position of keysBetween(this.#positions, interval.from, interval.to))
      drafts.add(this.#owners.get(position) as Draft)
    const changes: OwnChange[] = []
    for (const draft of drafts) {
      const change = this.#changes.get(draft)
      if (change === undefined) continue
      const { row, kept, before, after } = change
      const [removed = 0, added = 0] = [before, after].map(
        own => own?.filter(entry => contains(interval, entry)).length,
      )
      if (removed + added > 0 || before === null || after === null)
        changes.push({ row, kept, removed, added })
    }
    return changes
  }

  #evaluate(draft: Draft): void {
    const write = this.#written.get(draft)?.at(-1)
    this.#changes.delete(draft)
    if (write?.key !== draft.rowKey) return
    const kept = write.op === 'put' ? (write.value as unknown as Row) : undefined
    const [before, after] = [this.#entriesOf(draft, draft.storedRow), this.#entriesOf(draft, kept)]
    this.#changes.set(draft, { row: draft.rowKey, kept, before, after })
    if (before === null || after === null) this.#unknown.add(draft)
    for (const position of [...(before ?? []), ...(after ?? [])]) {
      this.#owners.set(position, draft)
      insertKey(this.#positions, position)
    }
  }

  #entriesOf({ key, rowKey }: Draft, kept: Row | undefined): readonly string[] | null {
    if (this.#index !== undefined) return positionsIn(this.#actor, this.#index, { row: rowKey, kept })
    return holdsActor(kept) ? [key] : []
  }
}
