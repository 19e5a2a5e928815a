/** The part of `check` that compares one actor type with its recorded releases and its stored states. */
import { previewWarnings, type Records, sampleDelayMs } from '../calls/initial-state.ts'
import { historyOf, withDefinition } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { InitialState } from '../model/actors/initial-state.ts'
import { type History, misfitsOf } from '../model/actors/misfits.ts'
import { loadVersions } from '../model/actors/recorded-defaults.ts'
import { type Declared, declaredBy } from '../model/actors/shapes.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import type { CurrentRow } from './current-row.ts'
import { DeploymentCheck, type DeploymentEffects } from './deployment.ts'
import { FieldCheck, type Findings } from './fields.ts'
import { TypeHistory } from './history.ts'
import type { MemberDefinitions } from './members.ts'

/** A default that holds the current second differs after this time. */
const longSampleDelayMs = 1_000 + sampleDelayMs

export class TypeCheck {
  readonly #actor: Actor
  readonly #sample: InitialState
  readonly #declared: Declared
  readonly #records: Records
  readonly #recorded: History
  readonly #findings: Findings
  readonly #fields: FieldCheck
  readonly #deployment: DeploymentCheck

  /** `sample` is an evaluation of the initial state, from at least `sampleDelayMs` ago. */
  constructor(
    actor: Actor,
    sample: InitialState,
    records: Records,
    constraints: readonly StoredConstraint[],
    findings: Findings,
  ) {
    this.#actor = actor
    this.#sample = sample
    this.#declared = declaredBy(actor, sample)
    this.#records = records
    this.#recorded = historyOf(actor, records, constraints)
    this.#findings = findings
    loadVersions(actor, withDefinition(this.#recorded.versions, actor, this.#declared))
    this.#fields = new FieldCheck(actor, sample, new TypeHistory(actor, this.#recorded), findings)
    this.#deployment = new DeploymentCheck(actor)
  }

  visit(key: string, current: CurrentRow, validated: unknown): void {
    this.#deployment.visit(current.storedRow)
    this.#fields.visit(key, current, validated)
  }

  /** How long to wait before `finish`, so that its sample of the initial state shows which defaults vary. */
  get delayMs(): number {
    return this.#warnings().length > 0 ? longSampleDelayMs : 0
  }

  finish(members: MemberDefinitions, hasRows: boolean): DeploymentEffects {
    const actor = this.#actor
    for (const { kind, message } of misfitsOf(actor, this.#declared, this.#recorded, hasRows))
      this.#findings.problems.add({ kind, type: actor.type }, [], message)
    for (const warning of this.#warnings())
      this.#findings.problems.add({ kind: 'definition', type: actor.type }, [], warning)
    const { recorded: defaults = {} } = actor.earlierDefaults ?? {}
    this.#fields.reportLacking(this.#declared.varying.filter(name => !Object.hasOwn(defaults, name)))
    return this.#deployment.effects(members, this.#recorded)
  }

  #warnings(): readonly string[] {
    return previewWarnings(this.#actor, this.#sample, this.#records)
  }
}
