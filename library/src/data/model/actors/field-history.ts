/**
 * [SC14, SC16] What the starts of all definitions have recorded about the fields of a type. It never refuses a definition: it
 * only says which definitions are new, and which fields may be the same one under two names (pairs.ts).
 */
import { hash32 } from '@synod/actors'
import { historyIn } from '../../../upgrade/recorded-defaults.ts'
import { declaredSearch } from '../../search/model/definition.ts'
import { declaredIndex } from '../indexes/markers.ts'
import type { Actor } from './definition.ts'
import type { Shapes, VersionDefaults } from './earlier-defaults.ts'
import type { Pair } from './pairs.ts'
import { schemaDigestOf } from './schema.ts'
import { type Declared, digestOf } from './shapes.ts'
import { typesOf } from './state-types.ts'
import type { StepSample } from './step-samples.ts'
import { fieldsOfSteps, stepsOf } from './steps.ts'

/** It is stored in one entry of the type's record, where 0.8.0 preserves it. */
export type FieldHistory = {
  /** Every top-level field that a definition has declared, removed or named in a step. */
  readonly names: readonly string[]
  /** In the order of their creation. */
  readonly pairs: readonly Pair[]
  /** For each version, the fields of the last member that has started with it, in the order of those starts. */
  readonly starts: readonly MemberStart[]
  /** The digests of the latest definitions that have started. */
  readonly definitions: readonly number[]
  readonly samples: readonly StepSample[]
  /** For a type with an external schema, the latest column of each field. */
  readonly columns?: Readonly<Record<string, string>>
}

export type MemberStart = { readonly version: number; readonly shapes: Shapes }

/** A process that starts with a definition. */
export interface Start {
  readonly actor: Actor
  readonly declared: Declared
  /** [SC2] It only adds fields to the type of a member. */
  readonly isClient: boolean
  readonly samples?: readonly StepSample[] | undefined
}

/** An older definition counts as new again. */
export const maxDigests = 200

/** It covers all that decides whether a row is readable, except the code of the steps, which bundlers rewrite. */
export function definitionDigest(actor: Actor, { shapes }: Declared): number {
  const { version = 1, removed, schema } = actor.definition
  const steps = stepsOf(actor).map(step => [step.version, step.from, step.to])
  const indexed = new Set(indexedFields(actor).map(({ field }) => field))
  return hash32(
    JSON.stringify([
      version,
      digestOf(shapes, removed),
      schemaDigestOf(schema?.state),
      steps,
      [...indexed].sort(),
      actor.columns,
    ]),
  )
}

/** The fields of the field indexes and of the search indexes. */
export function indexedFields(actor: Actor): { readonly index: string; readonly field: string }[] {
  const { index = {}, search = {} } = actor.definition
  return [
    ...Object.keys(index).flatMap(
      name => declaredIndex(actor, name).fields?.map(field => ({ index: name, field })) ?? [],
    ),
    ...Object.entries(search).flatMap(([name, declared]) => {
      const { fields, filters = [] } = declaredSearch(declared)
      return [...Object.keys(fields), ...filters].map(field => ({ index: name, field }))
    }),
  ]
}

/** The starts whose rows this definition succeeds: the last one with a version up to its own, and then the one with the highest such version. */
export function previousStarts({ definition }: Actor, { starts }: FieldHistory): MemberStart[] {
  const earlier = starts.filter(({ version }) => version <= (definition.version ?? 1))
  return [...earlier.slice(-1), ...earlier.toSorted((a, b) => a.version - b.version).slice(-1)]
}

/** The history once this definition has started. */
export function historyAfter(versions: readonly VersionDefaults[], start: Start): FieldHistory {
  const { actor, declared, isClient, samples = [] } = start
  const { version = 1, removed = [] } = actor.definition
  const history = historyIn(versions)
  const explained = [...typesOf(actor).names, ...removed]
  const digest = definitionDigest(actor, declared)
  const pairs = new Map(
    [...history.pairs, ...newPairs(history, versions, start)].map(pair => [JSON.stringify(pair), pair]),
  )
  const next = {
    ...history,
    names: [...new Set([...history.names, ...explained, ...fieldsOfSteps(stepsOf(actor))])],
    pairs: [...pairs.values()].filter(pair => !pair.every(name => explained.includes(name))),
    definitions: [...new Set([...history.definitions, digest])].slice(-maxDigests),
    ...(actor.columns && { columns: { ...history.columns, ...actor.columns } }),
  }
  const starts = [
    ...history.starts.filter(one => one.version !== version),
    { version, shapes: declared.shapes },
  ]
  return {
    ...next,
    ...(!isClient && { starts }),
    samples: [...new Map([...history.samples, ...samples].map(one => [one.version, one])).values()],
  }
}

/** Each field that no definition has had, with each one that has disappeared. */
function newPairs(
  history: FieldHistory,
  versions: readonly VersionDefaults[],
  { actor, isClient }: Start,
): Pair[] {
  if (actor.hasExternalSchema) return renamedColumns(history, actor)
  const previous = previousStarts(actor, history)
  if (previous[0] === undefined) return []
  const { names } = typesOf(actor)
  const { clientFields = [] } = versions.at(-1) ?? {}
  const steps = stepsOf(actor)
  const stepsAbove = (version: number) => steps.filter(step => step.version > version)
  // A step explains only the fields that were declared before it, because a name can be used again.
  const unconsumed = (fields: readonly string[], version: number): string[] =>
    fields.filter(name => {
      const last = stepsAbove(version).findLast(step => fieldsOfSteps([step]).includes(name))
      return last === undefined || last.to.includes(name)
    })
  const others = [...stepsAbove(previous[0].version).flatMap(({ to }) => to), ...history.pairs.flat()]
  const unsettled = new Set([
    ...previous.flatMap(({ version, shapes }) => unconsumed(Object.keys(shapes), version)),
    ...unconsumed([...others, ...clientFields], 0),
  ])
  // [SC2] The field of a script that ran once must not stop the next deployment.
  const explained = [...names, ...(actor.definition.removed ?? []), ...(isClient ? [] : clientFields)]
  const gone = [...unsettled].filter(name => !explained.includes(name))
  const versionsWith = (name: string): number[] =>
    versions.filter(({ shapes = {} }) => Object.hasOwn(shapes, name)).map(({ version }) => version)
  // A field that only later versions have is new to this one, as when a step is deleted together with its version.
  const isNew = (name: string): boolean =>
    !history.names.includes(name) ||
    (versionsWith(name).length > 0 && Math.min(...versionsWith(name)) > (actor.definition.version ?? 1))
  const added = [...new Set([...names, ...fieldsOfSteps(steps)])].filter(isNew)
  return added.flatMap(name => gone.filter(old => old !== name).map((old): Pair => [name, old]))
}

/** Each column of an external schema whose field has had another one until now, with that one. */
export function movedColumns({ columns: recorded, starts }: FieldHistory, { columns = {} }: Actor): Pair[] {
  // 0.8.0 has recorded only the columns with a default. Unless it is renamed, a column has the name of its field.
  const shown = Object.keys(starts.at(-1)?.shapes ?? {}).filter(
    name => !Object.values(columns).includes(name),
  )
  const last = new Map(recorded ? Object.entries(recorded) : shown.map(name => [name, name]))
  return Object.entries(columns)
    .map(([field, column]): Pair => [column, last.get(field) ?? column])
    .filter(([column, old]) => column !== old)
}

/** An external schema says which field each column stores, so only the columns of one field form pairs. */
function renamedColumns(history: FieldHistory, actor: Actor): Pair[] {
  const { pairs } = history
  return movedColumns(history, actor).flatMap(([column, last]) => {
    const earlier = new Set([last, ...pairs.filter(pair => pair.includes(last)).flat()])
    const isPaired = (old: string): boolean => pairs.some(pair => pair.includes(column) && pair.includes(old))
    return [...earlier].filter(old => old !== column && !isPaired(old)).map((old): Pair => [column, old])
  })
}
