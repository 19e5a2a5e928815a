/**
 * [UQ16] Checks the values that each write adds to a unique index with the function of this member. The writer has checked them with
 * its own function, which may have been edited without a new identity.
 */
import type { ValueChange } from '@synod/actors'
import { getOrCreate } from '@synod/runtime/protocol'
import { actorIn } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { hasNull } from '../model/indexes/encoding.ts'
import { rowWrite } from '../model/indexes/entry-changes.ts'
import { firstKeys, keysUnder } from '../model/indexes/key-ranges.ts'
import { checkLabels, lacksEntries } from '../model/indexes/labels.ts'
import type { ChangeStream } from './change-stream.ts'
import { storedNameOf } from './index-definitions.ts'
import type { NamedIndex } from './indexes.ts'
import { tryRead } from './try-read.ts'

/** An index reflects a write only after the replica has applied it. The writes of this period also share one report. */
const checkDelayMs = 20

export class WriteComparisons {
  readonly #changeStream: ChangeStream
  readonly #environment: Pick<Environment, 'schedule'>
  readonly #report: (index: NamedIndex) => void
  /** By type and name. */
  readonly #watched = new Map<string, Map<string, NamedIndex>>()
  /** The added values, and whether a writer has computed others. */
  readonly #unchecked = new Map<NamedIndex, { readonly values: string[]; differs: boolean }>()

  constructor(
    changeStream: ChangeStream,
    environment: Pick<Environment, 'schedule'>,
    report: (index: NamedIndex) => void,
  ) {
    this.#changeStream = changeStream
    this.#environment = environment
    this.#report = report
    changeStream.onWrite = write => this.#onWrite(write)
  }

  /** Replaces an earlier definition of the index. */
  watch(named: NamedIndex): void {
    getOrCreate(this.#watched, named.actor.type, () => new Map()).set(named.index, named)
  }

  #onWrite({ key: row, previous, value, indexLabels: labels }: ValueChange): void {
    if (this.#watched.size === 0 || labels === undefined) return
    const { type = '', key = '' } = actorIn(row) ?? {}
    for (const named of this.#watched.get(type)?.values() ?? []) {
      const { actor, index } = named
      // The group marks the constraint for any other write (TX80).
      if (!labels.includes(checkLabels(actor, index).general)) continue
      const { entryChanges } = rowWrite(actor, key, previous as Row | undefined, value as Row | undefined)
      const change = entryChanges.find(one => one.index === index)
      if (!change?.isKnown || change.added.length === 0) continue
      if (this.#unchecked.size === 0) this.#environment.schedule(checkDelayMs, () => this.#check())
      const unchecked = getOrCreate(this.#unchecked, named, () => ({ values: [], differs: false }))
      unchecked.differs ||= lacksEntries(labels, actor, index, change.added)
      unchecked.values.push(...change.added.map(entry => entry.slice(0, -key.length)))
    }
  }

  #check(): void {
    for (const [named, { values, differs }] of this.#unchecked) {
      const index = this.#changeStream.index(storedNameOf(named.actor, named.index))
      const isDuplicate = (value: string): boolean =>
        index !== undefined && !hasNull(value) && firstKeys(keysUnder(index, value, {}), 2).length > 1
      if (differs || tryRead(() => values.some(isDuplicate))) this.#report(named)
    }
    this.#unchecked.clear()
  }
}
