/** The part of `check` that tries one actor type on its record and on all its rows, as a start does on some of them. */
import { previewWarnings, type Records } from '../calls/initial-state.ts'
import { typeRecordOf } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import { type InitialState, sampleDelayMs } from '../model/actors/initial-state.ts'
import { loadVersions } from '../model/actors/recorded-defaults.ts'
import type { Row } from '../model/actors/row.ts'
import { RowCheck, type TypeRecord } from '../model/actors/row-check.ts'
import { declaredBy } from '../model/actors/shapes.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { DeploymentCheck, type DeploymentEffects } from './deployment.ts'
import type { MemberDefinitions } from './members.ts'
import type { Problems } from './problems.ts'

/** A default that holds the current second differs after this time. */
const longSampleDelayMs = 1_000 + sampleDelayMs

export interface Findings {
  readonly problems: Problems
  /** They do not affect the exit code. */
  readonly notes: Problems
}

export class TypeCheck {
  readonly rows: RowCheck
  readonly #actor: Actor
  readonly #sample: InitialState
  readonly #records: Records
  readonly #recorded: TypeRecord
  readonly #deployment: DeploymentCheck

  /** `sample` is an evaluation of the initial state, from at least `sampleDelayMs` ago. */
  constructor(
    actor: Actor,
    sample: InitialState,
    records: Records,
    constraints: readonly StoredConstraint[],
  ) {
    this.#actor = actor
    this.#sample = sample
    this.#records = records
    this.#recorded = typeRecordOf(actor, records, constraints)
    this.rows = new RowCheck({ actor, declared: declaredBy(actor, sample), isClient: false }, this.#recorded)
    loadVersions(actor, this.rows.versions)
    this.#deployment = new DeploymentCheck(actor)
  }

  /** Throws if the definition cannot read the row. */
  visit(key: string, row: Row): void {
    this.rows.visit(key, row)
    this.#deployment.visit(row)
  }

  /** How long to wait before `finish`, so that its sample of the initial state shows which defaults vary. */
  get delayMs(): number {
    return this.#warnings().length > 0 ? longSampleDelayMs : 0
  }

  finish(
    { problems, notes }: Findings,
    members: MemberDefinitions,
    hasRows: boolean,
    usedVersions: readonly number[],
  ): DeploymentEffects {
    const { type } = this.#actor
    for (const { kind, message } of this.rows.misfits(hasRows, usedVersions))
      problems.add({ kind, type }, [], message)
    for (const warning of this.#warnings()) problems.add({ kind: 'definition', type }, [], warning)
    for (const warning of this.rows.warnings) notes.add({ kind: 'undeclared', type }, [], warning)
    return this.#deployment.effects(members, this.#recorded)
  }

  #warnings(): readonly string[] {
    return previewWarnings(this.#actor, this.#sample, this.#records)
  }
}
