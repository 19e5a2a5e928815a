/** The queries of one attempt, and the checks that they add to its commit. */
import type { Operation } from '@synod/actors'
import type { Pace } from '../budget/time-slices.ts'
import type { Draft } from '../model/actors/draft.ts'
import type { Registry } from '../model/actors/registry.ts'
import { type UniqueEntry, violationOf } from '../model/indexes/uniqueness.ts'
import type { Database } from '../model/reads.ts'
import type { Query } from '../queries/query.ts'
import { databaseOf } from '../snapshots/database.ts'
import { OwnWrites } from './own-writes.ts'
import { RangeReader, type RangeReaderPorts } from './range-reader.ts'
import { TransactionReader, type TransactionReaderPorts } from './reader.ts'
import { duplicatesAmong } from './unique-lookup.ts'

export interface QueryPorts extends RangeReaderPorts, Pick<TransactionReaderPorts, 'read' | 'requireOpen'> {
  readonly registry: Registry
  readonly pace: Pace
}

export class TransactionQueries {
  readonly database: Database
  readonly own = new OwnWrites()
  readonly reader: TransactionReader
  readonly #ports: QueryPorts
  readonly #ranges: RangeReader
  /** [VD5] The empty ranges that only a commit with writes checks, by type, index and value. */
  readonly #emptyTakes = new Map<string, RangeReader>()

  constructor(ports: QueryPorts, opened: readonly Draft[]) {
    const { read, requireOpen, pace } = ports
    this.#ports = ports
    this.#ranges = new RangeReader(ports)
    this.reader = new TransactionReader({ read, requireOpen, ranges: this.#ranges, own: this.own })
    this.database = databaseOf(this.reader, ports, pace, ports.caller.usage)
    for (const draft of opened) this.own.onRun(draft)
  }

  /**
   * The row of the first other match. The range is validated only if there is none, so that takers do not conflict. With
   * `isForWrites`, that also needs a call of `validateEmptyTakes`.
   */
  async firstExcept(
    query: Query,
    rows: ReadonlySet<string>,
    isForWrites: boolean,
  ): Promise<string | undefined> {
    const id = JSON.stringify([query.actor.type, query.index, query.interval.from])
    // The check of the earlier read covers this one.
    if (isForWrites && this.#emptyTakes.has(id)) return undefined
    const ranges = new RangeReader(this.#ports)
    const { items } = await ranges.page(query, rows.size + 1, 0, this.own.within(query), true)
    const match = items.find(({ row }) => !rows.has(row))?.row
    if (match !== undefined) return match
    if (isForWrites) this.#emptyTakes.set(id, ranges)
    else this.#ranges.adopt(ranges)
    return undefined
  }

  /** Returns whether there are any. */
  validateEmptyTakes(): boolean {
    for (const ranges of this.#emptyTakes.values()) this.#ranges.adopt(ranges)
    return this.#emptyTakes.size > 0
  }

  duplicatesAmong(entries: readonly UniqueEntry[]): Promise<UniqueEntry[]> {
    return duplicatesAmong(this.#ranges, this.own, entries)
  }

  async requireUnique(entries: readonly UniqueEntry[]): Promise<void> {
    if (this.#ranges.probe(entries)) return
    const violation = violationOf(await this.duplicatesAmong(entries))
    if (violation !== undefined) throw violation
  }

  /** [TQ7] For the result of `withChecks`. */
  async refreshed(operations: readonly Operation[]): Promise<readonly Operation[]> {
    await this.#ranges.refresh()
    const checks = new Map(this.#ranges.checks.map(check => [check.key, check]))
    return operations.map(operation => checks.get(operation.key) ?? operation)
  }

  /** [TX59] The checks come first, because they would conflict with the earlier writes of the same commit. */
  withChecks(operations: readonly Operation[]): readonly Operation[] {
    const checked = new Set(
      operations.flatMap(one => ('version' in one ? [`${one.version} ${one.key}`] : [])),
    )
    const rows = this.reader.rowChecks.filter(({ version, key }) => !checked.has(`${version} ${key}`))
    return [...this.#ranges.checks, ...rows, ...operations]
  }
}
