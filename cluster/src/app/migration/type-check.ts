/** The part of `check` that compares one actor type with its recorded releases and its stored states. */
import { previewWarnings, type Records, sampleDelayMs } from '../calls/initial-state.ts'
import { recordedVersions } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import {
  type InitialState,
  type InitialStateRecord,
  initialStateOf,
  varyingFields,
} from '../model/actors/initial-state.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { reportChangedSteps, reportMissingSteps } from './changed-steps.ts'
import type { CurrentRow } from './current-row.ts'
import { DeploymentCheck, type DeploymentEffects } from './deployment.ts'
import { FieldCheck, type Findings } from './fields.ts'
import { TypeHistory } from './history.ts'
import type { MemberDefinitions } from './members.ts'

/** [MG18] A default that holds the current second differs after this time. */
const longSampleDelayMs = 1_000 + sampleDelayMs

export class TypeCheck {
  readonly #actor: Actor
  readonly #sample: InitialState
  readonly #records: Records
  readonly #findings: Findings
  readonly #history: TypeHistory
  readonly #fields: FieldCheck
  readonly #deployment: DeploymentCheck

  /** Throws if the initial state cannot be stored. */
  constructor(actor: Actor, records: Records, findings: Findings) {
    const [initialState, versions] = records
    const record = decodeRecord<InitialStateRecord | null>(initialState.value)
    this.#actor = actor
    this.#sample = initialStateOf(actor)
    this.#records = records
    this.#findings = findings
    this.#history = new TypeHistory(
      actor,
      record,
      recordedVersions(initialState.value, versions.value, actor),
    )
    this.#fields = new FieldCheck(actor, this.#sample, this.#history, findings)
    this.#deployment = new DeploymentCheck(actor)
  }

  visit(key: string, current: CurrentRow, validated: unknown): void {
    this.#deployment.visit(current.storedRow)
    this.#fields.visit(key, current, validated)
  }

  /** How long to wait before `finish`, so that its sample of the initial state shows which defaults vary. */
  get delayMs(): number {
    return this.#fields.usesDefaults || this.#warnings().length > 0 ? longSampleDelayMs : sampleDelayMs
  }

  finish(members: MemberDefinitions): DeploymentEffects {
    const actor = this.#actor
    for (const warning of this.#warnings())
      this.#findings.problems.add({ kind: 'definition', type: actor.type }, [], warning)
    this.#fields.reportLacking(varyingFields(initialStateOf(actor), this.#sample))
    reportChangedSteps(actor, this.#history, this.#deployment.versions, this.#findings)
    reportMissingSteps(actor, this.#deployment.versions, this.#findings)
    return this.#deployment.effects(members, this.#history)
  }

  #warnings(): readonly string[] {
    return previewWarnings(this.#actor, this.#sample, this.#records)
  }
}
