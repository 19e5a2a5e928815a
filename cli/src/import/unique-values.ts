/** Makes an import a writer that checks the unique constraints of its types. */
import { type Operation, transactionLimits } from '@synod/actors'
import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { Wiring } from '@synod/library/application/wiring.ts'
import { loadDefaults } from '@synod/library/data/calls/version-record.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import type { Row } from '@synod/library/data/model/actors/row.ts'
import type { Caller } from '@synod/library/data/model/environment.ts'
import { type RowWrite, rowWrite } from '@synod/library/data/model/indexes/entry-changes.ts'
import { labelsOf } from '@synod/library/data/model/indexes/labels.ts'
import { constraintName } from '@synod/library/data/model/indexes/recorded-indexes.ts'
import { type UniqueEntry, uniqueEntriesAddedBy } from '@synod/library/data/model/indexes/uniqueness.ts'
import { uniqueLookup } from '@synod/library/data/transactions/unique-lookup.ts'
import { type ExistingRows, storedRowOf } from './existing.ts'
import { actorNameOf, actorRowOf, describeRecord, type ImportRecord } from './record.ts'
import type { Staging } from './staging.ts'
import { Retryable } from './target.ts'

export interface Problem {
  readonly line: number
  readonly problem: string
}

interface ImportedWrite extends RowWrite {
  readonly record: ImportRecord
}

interface ImportedEntry extends UniqueEntry {
  readonly record: ImportRecord
}

type Ports = Pick<Wiring, 'registry' | 'constraints' | 'store' | 'listPorts' | 'calls'>

export class UniqueValues {
  /** By type. */
  readonly #actors: ReadonlyMap<string, Actor>
  /** Of a client that has the definitions of `--module`. */
  readonly #wiring: Ports
  readonly #staging: Staging

  constructor(actors: readonly Actor[], wiring: Ports, staging: Staging) {
    // A stand-in is not a release of its type, so it must not be tried on the stored rows.
    this.#actors = new Map(actors.map(actor => [actor.type, wiring.registry.lookUp(actor) ?? actor]))
    this.#wiring = wiring
    this.#staging = staging
  }

  /** At most one for each record. The records are compared with the cluster, and with all that were passed before. */
  async problemsOf(records: readonly ImportRecord[], existing: ExistingRows): Promise<Problem[]> {
    await this.#prepare()
    const writes = records
      .filter(this.#isChecked)
      .map(record => this.#writeOf(record, existing, actorRowOf(record)))
    return (await this.#check(writes)).problems
  }

  /** The operations that write these records, with their labels and the checks of their lookups. Throws `Failure` for a duplicate. */
  async validated(
    operations: readonly Operation[],
    records: readonly ImportRecord[],
    existing: ExistingRows,
  ): Promise<Operation[]> {
    for (const actor of this.#actors.values())
      await this.#call(async caller => this.#wiring.constraints.declare(actor, caller))
    await this.#prepare()
    const byKey = new Map(records.filter(this.#isChecked).map(record => [record.key, record]))
    const writes: ImportedWrite[] = []
    const labelled = operations.map((operation): Operation => {
      const record = byKey.get(operation.key)
      if (record === undefined || (operation.op !== 'put' && operation.op !== 'delete')) return operation
      const row = operation.op === 'put' ? (operation.value as unknown as Row) : undefined
      const write = this.#writeOf(record, existing, row)
      writes.push(write)
      return { ...operation, indexLabels: labelsOf(write) }
    })
    const { checks, problems } = await this.#check(writes)
    const [first] = problems
    if (first !== undefined) throw new Failure(`line ${first.line}: ${first.problem}`)
    return [...checks, ...labelled]
  }

  readonly #isChecked = (record: ImportRecord): boolean =>
    record.actor !== undefined && this.#actors.has(actorNameOf(record).type)

  /** Reads the record of constraints for each batch, because it may change during a long import. */
  #prepare(): Promise<void> {
    const { constraints, store } = this.#wiring
    return this.#call(async caller => {
      for (const actor of this.#actors.values()) await loadDefaults(store, actor, caller)
      await constraints.read(caller)
    })
  }

  async #check(writes: readonly ImportedWrite[]): Promise<{ checks: Operation[]; problems: Problem[] }> {
    const problems = new Map<ImportRecord, Problem>()
    const report = ({ record, actor, index }: ImportedEntry, other: string): void => {
      const problem = `${describeRecord(record)} has the same value as ${other} in the unique index ${constraintName(actor, index)}`
      problems.set(record, { line: record.line, problem })
    }
    const entries = writes.flatMap(write =>
      uniqueEntriesAddedBy(write).map(entry => ({ ...entry, record: write.record })),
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
      const found = await this.#call(caller => lookUp(some, caller, { mayBeStale: false, isHeld: false }))
      checks.push(...found.checks)
      for (const entry of found.duplicates) report(entry as ImportedEntry, 'a stored actor')
    }
    return { checks, problems: [...problems.values()] }
  }

  #writeOf(record: ImportRecord, existing: ExistingRows, row: Row | undefined): ImportedWrite {
    const { type, key } = actorNameOf(record)
    const actor = this.#actors.get(type) as Actor
    const obligations = this.#wiring.constraints.known.obligationsOf(actor)
    return { ...rowWrite(actor, key, storedRowOf(record, existing), row), obligations, record }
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
