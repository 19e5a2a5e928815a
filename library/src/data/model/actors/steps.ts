/** [MT1 to MT5] Migration steps: each one names the fields that it reads and writes, and all other fields pass through. */

import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { type Json, synchronous, usageError } from '@synod/runtime/protocol'
import { headIn } from '../../collections/model/format.ts'
import { capture, copyValue } from '../values/value.ts'
import type { Actor } from './definition.ts'
import { type Fields, shownDefaults, type VersionDefaults } from './earlier-defaults.ts'
import { actorIn } from './keys.ts'
import { requireNoRename } from './pairs.ts'
import type { Row } from './row.ts'
import { typesOf } from './state-types.ts'
import { renameError } from './unreadable.ts'

/** An entry of `migrations`: it converts a state of the previous version. */
export interface MigrationStep {
  /** The top-level fields that the step receives. Those that are not also in `to` are removed. */
  readonly from: readonly string[]
  /** The top-level fields that the step returns. They replace any stored values. */
  readonly to: readonly string[]
  /** Its result must depend only on its argument. It is omitted if `to` is empty. */
  // biome-ignore lint/suspicious/noExplicitAny: the fields have the types of an earlier version.
  readonly run?: (fields: any) => object
  /** For the fields of `from` that a stored state lacks, and whose default Synod has not recorded. */
  readonly defaults?: Readonly<Record<string, unknown>>
}

/** A step as the record of a version stores it. */
export type RecordedStep = {
  readonly version: number
  readonly from: readonly string[]
  readonly to: readonly string[]
}

export interface Step extends MigrationStep {
  /** The version that it produces. */
  readonly version: number
}

type State = Record<string, unknown>
type StepsOwner = Pick<Actor, 'definition'>

const stepOptions = ['from', 'to', 'run', 'defaults']
const stepsByDefinition = new WeakMap<Actor['definition'], readonly Step[]>()

/** In ascending order. */
export function stepsOf({ definition }: StepsOwner): readonly Step[] {
  const known = stepsByDefinition.get(definition)
  if (known !== undefined) return known
  const { migrations = {} } = definition
  const steps = Object.entries(migrations ?? {})
    .map(([version, step]) => ({ ...step, version: Number(version) }))
    .sort((a, b) => a.version - b.version)
  stepsByDefinition.set(definition, steps)
  return steps
}

/** Throws a `TypeError` if a step is invalid. */
export function validateSteps(actor: StepsOwner): void {
  const { type, version = 1, migrations = {} } = actor.definition
  if (typeof migrations !== 'object' || migrations === null)
    throw usageError(`actor type ${type}: migrations needs steps, like { 2: { from, to, run } }`)
  const steps = stepsOf(actor)
  if (steps.length === 0) return
  for (const [name, step] of Object.entries(migrations)) {
    const problem =
      /^[1-9]\d*$/.test(name) && Number(name) > 1
        ? problemOfStep(step, Number(name) > version)
        : 'must be named by the version that it produces, which is at least 2'
    if (problem !== undefined) throw usageError(`actor type ${type}: migrations[${name}] ${problem}`)
  }
}

/** [MT3] If `migrate` were ignored, the fields that it converts would silently get their defaults. */
export function rejectMigrate(definition: Actor['definition']): void {
  if (Reflect.get(definition, 'migrate') === undefined) return
  const { type, version = 2 } = definition
  const last = Math.max(2, (stepsOf({ definition })[0]?.version ?? version + 1) - 1)
  throw usageError(
    `actor type ${type} has no option migrate. Replace it with a step for each version that it has produced, like ` +
      `migrations: { ${last}: { from: ['old'], to: ['new'], run: fields => ({ new: fields.old }) } }. ` +
      'from names the fields that the step reads or removes, to names those that it returns, and all others pass through',
  )
}

function problemOfStep(step: MigrationStep, exceedsVersion: boolean): string | undefined {
  const { from, to, run, defaults = {} }: MigrationStep = Object(step)
  const isList = (names: unknown): boolean =>
    Array.isArray(names) && names.every(name => typeof name === 'string' && name !== '__proto__')
  if (!isList(from) || !isList(to)) return "needs lists of fields, like { from: ['phone'], to: [] }"
  const unknown = Object.keys(step).find(name => !stepOptions.includes(name))
  if (unknown !== undefined) return `has no option ${unknown}; ${suggestion(unknown, stepOptions)}`
  if (exceedsVersion) return 'is above the version of the type: raise version'
  const nested = [...from, ...to].find(name => name.includes('.'))
  if (nested !== undefined)
    return `can name only top-level fields: use ${nested.split('.')[0]} instead of ${nested}`
  if (to.length > 0 && typeof run !== 'function') return `needs a function run that returns ${to.join(', ')}`
  if (to.length === 0 && run !== undefined) return 'has run, but no field in to'
  const unused = Object.keys(defaults).find(name => !from.includes(name))
  return unused === undefined ? undefined : `has a default for ${unused}, which is not in from`
}

/** The fields that these steps read, write or remove. */
export function fieldsOfSteps(steps: readonly RecordedStep[]): string[] {
  return steps.flatMap(({ from, to }) => [...from, ...to])
}

/** The steps that any release has recorded for the versions above `after`, up to `until`. */
export function recordedSteps(
  versions: readonly VersionDefaults[],
  after: number,
  until: number,
): RecordedStep[] {
  return versions.flatMap(({ steps = [] }) =>
    steps.filter(({ version }) => version > after && version <= until),
  )
}

/** The steps between another version and this definition, in ascending order. The record supplies those that the definition lacks. */
export function stepsBetween(
  actor: Actor,
  versions: readonly VersionDefaults[],
  other: number,
): RecordedStep[] {
  const { version: own = 1 } = actor.definition
  const steps = stepsOf(actor).filter(({ version }) => version > other)
  const recorded = recordedSteps(versions, Math.min(own, other), Math.max(own, other)).filter(
    ({ version }) => !steps.some(step => step.version === version),
  )
  return [...steps, ...recorded].sort((a, b) => a.version - b.version)
}

/**
 * [MT5] The first version above `stored` for which neither the definition nor the record has a step. The record of a restored backup
 * lacks the steps that were deployed later, so such a step may have been deleted.
 */
function unknownVersion(
  actor: Actor,
  versions: readonly VersionDefaults[],
  stored: number,
): number | undefined {
  const known = stepsBetween(actor, versions, stored).map(({ version }) => version)
  const implied = versions.flatMap(({ version, impliesEmptySteps }) => (impliesEmptySteps ? [version] : []))
  let next = Math.max(stored, ...implied) + 1
  while (known.includes(next)) next += 1
  return next <= (actor.definition.version ?? 1) ? next : undefined
}

/** [MT4] What the record of this version must say about its steps. It keeps those of earlier starts, whose rows may remain. */
export function recordOfSteps(
  actor: Actor,
  known: VersionDefaults | undefined,
): Pick<VersionDefaults, 'steps'> {
  const all = [...(known?.steps ?? []), ...stepsOf(actor)]
  const steps = Array.from(
    Map.groupBy(all, ({ version }) => version),
    ([version, same]) => ({
      version,
      from: [...new Set(same.flatMap(({ from }) => from))],
      to: [...new Set(same.flatMap(({ to }) => to))],
    }),
  )
  return steps.length > 0 ? { steps } : {}
}

/** [SC10] The fields that a step above this version reads for another field, and that no later step names. They lose their values. */
export function consumedFields(actor: StepsOwner, stored: number): string[] {
  const steps = stepsOf(actor).filter(({ version }) => version > stored)
  return steps.flatMap(({ from, to, run }, at) =>
    run === undefined
      ? []
      : from.filter(name => ![...to, ...fieldsOfSteps(steps.slice(at + 1))].includes(name)),
  )
}

/** [MT5] The recorded steps that a row of this version still needs, but that the definition no longer has. */
function deletedSteps(actor: Actor, stored: number): RecordedStep[] {
  const { earlierDefaults, definition } = actor
  return recordedSteps(earlierDefaults?.versions(actor) ?? [], stored, definition.version ?? 1).filter(
    ({ version, from, to }) =>
      from.length + to.length > 0 && !stepsOf(actor).some(own => own.version === version),
  )
}

/** The versions above this one that a `migrate` function has produced, according to the record. */
function migratedVersions(actor: Actor, stored: number): number[] {
  const { earlierDefaults, definition } = actor
  return (earlierDefaults?.versions(actor) ?? []).flatMap(({ version, migratesTo = 0 }) =>
    version <= (definition.version ?? 1) && migratesTo > stored ? [migratesTo] : [],
  )
}

/** [MT5] A version after `stored` that may have changed any field: `migrate` has produced it, or its step is unknown. */
function unportedVersion(actor: Actor, stored: number): number | undefined {
  const versions = actor.earlierDefaults?.versions(actor) ?? []
  const migrated = migratedVersions(actor, stored).find(
    target => !stepsOf(actor).some(({ version }) => version === target),
  )
  return migrated ?? (versions.length > 0 ? unknownVersion(actor, versions, stored) : undefined)
}

/** [SC1] The defaults that a `migrate` function has received for the rows of this version. */
function migratedDefaults(actor: Actor, stored: number): Fields {
  const target = Math.max(0, ...migratedVersions(actor, stored))
  const versions = actor.earlierDefaults?.versions(actor) ?? []
  return shownDefaults(
    versions.filter(({ version }) => version < target),
    stored,
  )
}

/**
 * [FI7] The fields that may differ between a row of another version and its state under this definition, apart from those that
 * the definition's own steps write. Undefined if any may.
 */
export function changedFields(actor: Actor, stored: number): readonly string[] | undefined {
  const { version: own = 1 } = actor.definition
  if (stored < own)
    return unportedVersion(actor, stored) ? undefined : fieldsOfSteps(deletedSteps(actor, stored))
  const versions = actor.earlierDefaults?.latest ?? []
  if (!versions.some(({ version }) => version === stored)) return undefined
  if (versions.some(({ version, migratesTo = 0 }) => version <= stored && migratesTo > own)) return undefined
  return fieldsOfSteps(recordedSteps(versions, own, stored))
}

/** Converts the state of an older row, but adds no defaults. The steps may change `original`. `key`: of the row. */
export function runSteps(actor: Actor, original: object, row: Row, key: string): object {
  const { form: stored = 1 } = row
  const [deleted] = deletedSteps(actor, stored)
  if (deleted !== undefined)
    throw usageError(
      `${actor.type}: the state has version ${stored}, and needs the step for version ${deleted.version}, which this code lacks: ` +
        'restore that step until synod app migrate has finished. To skip it, declare it as { from: [], to: [] }',
    )
  const unported = unportedVersion(actor, stored)
  if (unported !== undefined)
    throw usageError(
      `${actor.type}: the state has version ${stored}, and needs a step for version ${unported}, which this code lacks: ` +
        `restore that step, or add migrations: { ${unported}: { from, to, run } }. If that version changed no field, declare the step as { from: [], to: [] }`,
    )
  let state = original as State
  for (const step of stepsOf(actor)) {
    if (step.version <= stored) continue
    if (step.run !== undefined) requireInput(actor, key, row, state, step)
    const input = step.from.map(name => [name, step.run && inputOf(actor, step, state, row, name)])
    const output = step.run === undefined ? {} : outputOf(actor, step, Object.fromEntries(input))
    const passed = Object.entries(state).filter(
      ([name]) => !step.from.includes(name) && !step.to.includes(name),
    )
    state = Object.fromEntries([...passed, ...Object.entries(output)])
  }
  return state
}

/** [SC14] Code without this step may have stored its result already. The step would replace that value with one that it computes from defaults. */
function requireInput(actor: Actor, key: string, row: Row, state: State, { from, to }: Step): void {
  requireNoRename(actor, key, row, state, from)
  const result = to.find(name => Object.hasOwn(state, name))
  if (from[0] === undefined || result === undefined) return
  const shapes = shapesOfWriter(actor, row, result)
  if (!from.some(name => Object.hasOwn(state, name) || Object.hasOwn(shapes, name)))
    throw renameError(actor, actorIn(key)?.key ?? '', [from[0], result], false)
}

/** The fields of the last member of the row's version, or none if other code must have stored this field. */
function shapesOfWriter(actor: Actor, { form = 1, pairs }: Row, field: string): object {
  const { shapes = {} } = actor.earlierDefaults?.history?.starts.find(({ version }) => version === form) ?? {}
  return Object.hasOwn(shapes, field) && !pairs?.some(([added]) => added === field) ? shapes : {}
}

/** [MT2] The value that a step receives for a field, which the row may lack. */
function inputOf(
  actor: Actor,
  step: Step,
  state: State,
  { form = 1, collections }: Row,
  name: string,
): unknown {
  if (Object.hasOwn(state, name)) return state[name]
  const subject = `the step for version ${step.version} of ${actor.type}`
  if (headIn(collections, name) !== undefined)
    throw usageError(`${subject} cannot read the collection ${name}`)
  const last = stepsOf(actor).findLast(
    ({ version, from, to }) => version < step.version && [...from, ...to].includes(name),
  )
  const inherited = last !== undefined && last.version > form ? {} : migratedDefaults(actor, form)
  if (Object.hasOwn(inherited, name)) return copyValue(inherited[name])
  // The version before the step may never have run on this cluster. A default from before another step has another meaning.
  const earliest = Math.max(form, last?.version ?? 0)
  const [shown] = (actor.earlierDefaults?.versions(actor) ?? [])
    .filter(({ version }) => version >= earliest && version < step.version)
    .sort((a, b) => b.version - a.version)
  if (shown !== undefined && Object.hasOwn(shown.fields, name)) return copyValue(shown.fields[name])
  if (Object.hasOwn(step.defaults ?? {}, name)) return copyValue(step.defaults?.[name])
  if (shown?.optional?.includes(name) || (last?.to.includes(name) && last.version > form)) return undefined
  throw usageError(
    `${subject} needs the field ${name}, which the state lacks, and version ${step.version - 1} has recorded no default for it: ` +
      `add defaults: { ${name}: VALUE } to the step. For an optional field, the value is undefined`,
  )
}

/** [MT1] Only a field without a default may be undefined, because a default would hide a mistake in the step. */
function outputOf(actor: Actor, step: Step, input: State): State {
  const subject = `the step for version ${step.version} of ${actor.type}`
  const output = Object(synchronous(step.run?.(input), '', subject)) as State
  const missing = step.to.find(
    name =>
      output[name] === undefined &&
      (typesOf(actor).required.some(field => field.name === name) || !Object.hasOwn(output, name)),
  )
  if (missing !== undefined)
    throw usageError(`${subject} must return the field ${missing}, which is in its to`)
  const extra = Object.keys(output).find(name => !step.to.includes(name))
  if (extra !== undefined) throw usageError(`${subject} returns the field ${extra}: add it to its to`)
  // A later step may change its argument, which must not be a constant of the application.
  return capture({ ...output } as Json, `the result of ${subject}`).value as State
}
