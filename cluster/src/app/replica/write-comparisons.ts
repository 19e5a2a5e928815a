/**
 * [UQ16] Compares the values that each writer has checked in a unique index with those that this member computes. They differ if a
 * function was edited without a new identity, and the write may then have added a duplicate.
 */
import type { ValueChange } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { rowWrite } from '../model/indexes/entry-changes.ts'
import { hasCheckedOtherValues } from '../model/indexes/labels.ts'
import type { NamedIndex } from './indexes.ts'

/** A report starts a transaction, so the writes of this period share one. */
const reportDelayMs = 100

export class WriteComparisons {
  readonly #environment: Pick<Environment, 'schedule'>
  readonly #report: (index: NamedIndex) => void
  /** By type and name. */
  readonly #watched = new Map<string, Map<string, NamedIndex>>()
  readonly #unreported = new Set<NamedIndex>()

  constructor(environment: Pick<Environment, 'schedule'>, report: (index: NamedIndex) => void) {
    this.#environment = environment
    this.#report = report
  }

  /** Replaces an earlier definition of the index. */
  watch(named: NamedIndex): void {
    const { type } = named.actor
    this.#watched.set(type, (this.#watched.get(type) ?? new Map()).set(named.index, named))
  }

  compare({ key: row, previous, value, indexLabels }: ValueChange): void {
    if (this.#watched.size === 0 || indexLabels === undefined) return
    const { type = '', key = '' } = actorIn(row) ?? {}
    for (const named of this.#watched.get(type)?.values() ?? []) {
      if (this.#unreported.has(named)) continue
      const write = rowWrite(named.actor, key, previous as Row | undefined, value as Row | undefined)
      if (!hasCheckedOtherValues(indexLabels, write, named.index)) continue
      this.#unreported.add(named)
      this.#environment.schedule(reportDelayMs, () => {
        this.#unreported.delete(named)
        this.#report(named)
      })
    }
  }
}
