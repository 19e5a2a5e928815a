/**
 * [SC10] Evidence that a step was edited. A start records hashes of what each step returns for some unconverted rows. Another text
 * alone shows nothing, because bundlers rewrite code, so it only causes a comparison of those results.
 */
import { hash32 } from '@synod/actors'
import { tag } from '../values/tags.ts'
import { copyValue } from '../values/value.ts'
import type { Actor } from './definition.ts'
import { afterSampleDelay } from './initial-state.ts'
import { type MigrationStep, type RecordedStep, type Step, stepsOf } from './steps.ts'

/** It is stored. It holds only hashes, so that an erased actor leaves no value behind. */
export type StepSample = RecordedStep & {
  readonly text: number
  readonly results: readonly (readonly [input: number, result: number])[]
}

const maxResults = 100

export function textOf({ from, to, run }: MigrationStep): number {
  return hash32(JSON.stringify([from, to, String(run)]))
}

export class StepSampler {
  /** A copy of the definition, whose steps report to this sampler. */
  readonly definition: Actor['definition']
  /** The versions of the steps that have another text than the recorded one. */
  readonly rewritten: number[] = []
  /** The versions of those that have also returned another result for the same input. */
  readonly edited = new Set<number>()
  readonly #sampled: {
    readonly step: Step
    readonly results: Map<number, number>
    readonly recorded: StepSample | undefined
  }[] = []

  constructor(actor: Actor, recorded: readonly StepSample[]) {
    const migrations = Object.fromEntries(
      stepsOf(actor).map(step => [
        step.version,
        this.#observed(
          step,
          recorded.find(({ version }) => version === step.version),
        ),
      ]),
    )
    this.definition = Object.create(actor.definition, { migrations: { value: migrations } })
  }

  /**
   * Earlier results stay while there is space, because their rows may lie beyond the end of this scan. So do the fields of an earlier
   * step that has converted rows, which are those up to `usedVersion`.
   */
  samples(usedVersion: number): StepSample[] {
    return this.#sampled.map(({ step, results, recorded }) => {
      const [{ version }, text] = [step, textOf(step)]
      const { from, to } = recorded !== undefined && version <= usedVersion ? recorded : step
      const kept = recorded?.text === text ? recorded.results : []
      return { version, from, to, text, results: [...new Map([...kept, ...results])].slice(-maxResults) }
    })
  }

  #observed(step: Step, recorded: StepSample | undefined): MigrationStep {
    const isRewritten = recorded !== undefined && recorded.text !== textOf(step)
    const [earlier, results] = [new Map(recorded?.results), new Map<number, number>()]
    if (isRewritten) this.rewritten.push(step.version)
    this.#sampled.push({ step, results, recorded })
    if (step.run === undefined) return step
    const run = (fields: object): object => {
      const input = results.size < maxResults || isRewritten ? hashOf(fields) : undefined
      if (input !== undefined && !results.has(input) && (results.size < maxResults || earlier.has(input))) {
        const resultOf = (): number => hashOf(step.run?.(copyOfInput(fields)))
        const result = resultOf()
        results.set(input, result)
        // A step that reads the clock, or generates IDs, also differs from itself.
        if (isRewritten && (earlier.get(input) ?? result) !== result && afterSampleDelay(resultOf) === result)
          this.edited.add(step.version)
      }
      return step.run?.(fields) as object
    }
    return { ...step, run }
  }
}

/** Unlike `copyValue`, it keeps the fields that are undefined. */
function copyOfInput(fields: object): object {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, copyValue(value)]))
}

/** The order of fields does not count. */
function hashOf(value: unknown): number {
  const sorted = (_: string, part: unknown): unknown =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part
  return hash32(JSON.stringify(tag(copyValue(value)), sorted))
}
