/** [IM17] Makes an import a writer that checks the unique constraints of the type of `--module`. */
import { type Operation, transactionLimits } from '@synod/actors'
import type { Wiring } from '../app/application/wiring.ts'
import type { Actor } from '../app/model/actors/definition.ts'
import type { Row } from '../app/model/actors/row.ts'
import type { Caller } from '../app/model/environment.ts'
import { type RowWrite, rowWrite } from '../app/model/indexes/entry-changes.ts'
import { labelsOf } from '../app/model/indexes/labels.ts'
import { type UniqueEntry, uniqueEntriesAddedBy } from '../app/model/indexes/uniqueness.ts'
import { uniqueLookup } from '../app/transactions/unique-lookup.ts'
import { DefiniteError, Unavailable } from '../client/errors.ts'
import { Failure } from '../process/failure.ts'
import { type ExistingRows, storedRowOf } from './existing.ts'
import { actorNameOf, actorRowOf, describeRecord, type ImportRecord } from './record.ts'
import type { Staging } from './staging.ts'
import { Retryable } from './target.ts'

export interface Problem {
  readonly line: number
  readonly problem: string
}

interface ImportedEntry extends UniqueEntry {
  readonly record: ImportRecord
}

export class UniqueValues {
  readonly #actor: Actor
  /** Of a client that has the actor's definition. */
  readonly #wiring: Wiring
  readonly #staging: Staging

  constructor(actor: Actor, wiring: Wiring, staging: Staging) {
    this.#actor = actor
    this.#wiring = wiring
    this.#staging = staging
  }

  /** At most one for each record. The records are compared with the cluster, and with all that were passed before. */
  async problemsOf(records: readonly ImportRecord[], existing: ExistingRows): Promise<Problem[]> {
    return (await this.#check(records, existing)).problems
  }

  /** The operations that write these records, with their labels and the checks of their lookups. Throws `Failure` for a duplicate. */
  async validated(
    operations: readonly Operation[],
    records: readonly ImportRecord[],
    existing: ExistingRows,
  ): Promise<Operation[]> {
    await this.#call(async caller => this.#wiring.constraints.declare(this.#actor, caller))
    const byKey = new Map(records.map(record => [record.key, record]))
    const written: ImportRecord[] = []
    const labelled = operations.map((operation): Operation => {
      const record = byKey.get(operation.key)
      if (record === undefined || (operation.op !== 'put' && operation.op !== 'delete')) return operation
      written.push(record)
      const row = operation.op === 'put' ? (operation.value as unknown as Row) : undefined
      return { ...operation, indexLabels: labelsOf(this.#writeOf(record, existing, row)) }
    })
    const { checks, problems } = await this.#check(written, existing)
    const [first] = problems
    if (first !== undefined) throw new Failure(`line ${first.line}: ${first.problem}`)
    return [...checks, ...labelled]
  }

  async #check(
    records: readonly ImportRecord[],
    existing: ExistingRows,
  ): Promise<{ checks: Operation[]; problems: Problem[] }> {
    const problems = new Map<ImportRecord, Problem>()
    const report = ({ record, index }: ImportedEntry, other: string): void => {
      const problem = `${describeRecord(record)} has the same value as ${other} in the unique index ${index}`
      problems.set(record, { line: record.line, problem })
    }
    const entries = records.flatMap(record =>
      uniqueEntriesAddedBy(this.#writeOf(record, existing, actorRowOf(record))).map(entry => ({
        ...entry,
        record,
      })),
    )
    for (const entry of entries) {
      const firstLine = this.#staging.claimValue(entry, entry.record.line)
      if (firstLine !== undefined) report(entry, `line ${firstLine}`)
    }
    await this.#staging.checkDiskSpace()
    const checks: Operation[] = []
    const lookUp = uniqueLookup(this.#wiring.listPorts)
    while (entries.length > 0) {
      const some = entries.splice(0, transactionLimits.ranges)
      const found = await this.#call(caller => lookUp(some, caller, false))
      checks.push(...found.checks)
      for (const entry of found.duplicates) report(entry as ImportedEntry, 'a stored actor')
    }
    return { checks, problems: [...problems.values()] }
  }

  #writeOf(record: ImportRecord, existing: ExistingRows, row: Row | undefined): RowWrite {
    return rowWrite(this.#actor, actorNameOf(record).key, storedRowOf(record, existing), row)
  }

  async #call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result> {
    try {
      return await this.#wiring.calls.unrecorded(step)
    } catch (error) {
      if (error instanceof Unavailable) throw new Retryable('unavailable', error.message)
      throw error instanceof DefiniteError ? new Failure(error.message) : error
    }
  }
}
