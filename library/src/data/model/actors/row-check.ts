/**
 * [SC10, SC16] Tries a definition on stored rows before it starts. A start gives it the rows that it has time for, and `check` gives it
 * all of them. It reads each row as a call would, so it only reports early what the reads would reject.
 */
import { historyIn } from '../../../upgrade/recorded-defaults.ts'
import type { StoredConstraint } from '../indexes/constraints.ts'
import { valuesEqual } from '../values/value.ts'
import type { Actor } from './definition.ts'
import {
  EarlierDefaults,
  type Shape,
  type Shapes,
  type VersionDefaults,
  without,
} from './earlier-defaults.ts'
import { definitionDigest, movedColumns, previousStarts, type Start } from './field-history.ts'
import { rowKey } from './keys.ts'
import { extendedSteps, lossySteps, removedButDeclared, undeclaredFields } from './misfits.ts'
import type { Pair } from './pairs.ts'
import { loadVersions, withDefinition } from './recorded-defaults.ts'
import { holdsActor, isFields, isRow, type Row, stateOf } from './row.ts'
import { stateVersionOf, storedFields } from './row-encoding.ts'
import { mayAdd, partAt } from './schema.ts'
import { isOpen, shapeIn } from './shapes.ts'
import { type Mismatch, typesOf } from './state-types.ts'
import { type StepSample, StepSampler } from './step-samples.ts'
import { fieldsOfSteps, stepsBetween } from './steps.ts'
import { lostDefaultError, mismatchError, nextVersion, renameError, UnreadableState } from './unreadable.ts'

/** What the cluster has recorded about a type. */
export interface TypeRecord {
  readonly versions: readonly VersionDefaults[]
  readonly constraints: readonly StoredConstraint[]
}

/** A reason for a refusal. The message includes the remedy. */
export interface Misfit {
  readonly kind: 'definition' | 'step'
  readonly message: string
}

export class RowCheck {
  /** The record once this definition has started. */
  readonly versions: readonly VersionDefaults[]
  readonly isNew: boolean
  /** Whether rows beyond the first page can cause a refusal. */
  readonly needsAllRows: boolean
  /** The recorded counters whose values this definition would not see, although it may need them. */
  readonly lostCounters: readonly string[]
  /** The recorded fields that it would hide, and that a visited row holds beside the default of a new field. */
  readonly hiddenValues = new Set<string>()
  readonly #start: Start
  readonly #record: TypeRecord
  /** The copy of the definition that reads the rows. */
  readonly #actor: Actor
  readonly #sampler: StepSampler
  readonly #extended: ReadonlyMap<number, readonly string[]>
  /** The fields of the previous release, without those that a step has converted since. */
  readonly #previous: Shapes
  readonly #added: readonly string[]
  /** The fields whose defaults have another shape than in that release. */
  readonly #reshaped: readonly string[]
  readonly #movedColumns: readonly Pair[]
  /** The optional fields that have had a default until now. */
  readonly #lostDefaults: readonly string[]
  /** An upgrade of Synod alone must not refuse an index that has worked. */
  readonly #hasRun: boolean
  #highestVersion = 0

  constructor(start: Start, record: TypeRecord) {
    const { actor, declared, isClient } = start
    const history = historyIn(record.versions)
    this.#start = start
    this.#record = record
    this.versions = withDefinition(record.versions, start)
    this.#sampler = new StepSampler(actor, history.samples)
    this.#actor = { ...actor, definition: this.#sampler.definition, earlierDefaults: new EarlierDefaults() }
    loadVersions(this.#actor, this.versions)
    this.#extended = extendedSteps(actor, record.versions, history.samples)
    this.isNew = !history.definitions.includes(definitionDigest(actor, declared))
    this.#hasRun = !this.isNew || (record.versions.length > 0 && history.definitions.length === 0)
    // The text of a client's step may always differ, because its bundle does.
    this.needsAllRows =
      this.isNew || this.#extended.size > 0 || (!isClient && this.#sampler.rewritten.length > 0)
    const previous = previousStarts(actor, history).map(({ version, shapes }) =>
      without(shapes, fieldsOfSteps(stepsBetween(actor, record.versions, version))),
    )
    this.#previous = Object.assign({}, ...previous)
    this.#added = Object.keys(declared.initial.fields).filter(name => !history.names.includes(name))
    this.#reshaped = Object.keys(declared.initial.fields).filter(
      name => !valuesEqual(shapeIn(this.#previous, name), declared.shapes[name]),
    )
    this.#movedColumns = movedColumns(history, actor)
    this.#lostDefaults = Object.keys(declared.shapes).filter(
      name =>
        declared.shapes[name] === 'undefined' &&
        !isOpen(shapeIn(this.#previous, name) ?? 'unknown') &&
        record.versions.some(({ fields }) => Object.hasOwn(fields, name)),
    )
    this.lostCounters = Object.keys(this.#previous).filter(
      name =>
        this.#previous[name] === 'counter' && declared.shapes[name] !== 'counter' && this.#successorOf(name),
    )
  }

  /** Throws if the definition cannot read the row. It skips a newer one, and any value that no definition could read. */
  visit(key: string, row: Row | undefined): void {
    if (!holdsActor(row) || !isRow(row)) return
    const actor = this.#actor
    this.#highestVersion = Math.max(this.#highestVersion, stateVersionOf(row))
    if (stateVersionOf(row) > (actor.definition.version ?? 1)) return
    const state = stateOf(actor, rowKey(actor.type, key), row) as Record<string, unknown>
    // [SC18] No pair shows a field that moves to a column which the row also has, as in a swap.
    const moved = this.#movedColumns.find(
      ([column, old]) => Object.hasOwn(state, old) && !valuesEqual(state[column] ?? null, state[old]),
    )
    if (moved !== undefined) throw renameError(actor, key, moved, false)
    if (actor.hasExternalSchema) return
    const mismatch = this.#changeIn(state)
    if (mismatch !== undefined) throw mismatchError(actor, key, mismatch)
    const lost = this.#lostDefaults.find(name => !Object.hasOwn(state, name))
    if (lost !== undefined) throw lostDefaultError(actor, key, lost)
    if (this.#added.every(name => Object.hasOwn(storedFields(row), name))) return
    for (const name of actor.earlierDefaults?.hidden ?? [])
      if (Object.hasOwn(storedFields(row), name) && !actor.definition.removed?.includes(name))
        this.hiddenValues.add(name)
  }

  /** The error for an actor that has one of `lostCounters`. */
  counterError(key: string, name: string): UnreadableState {
    const successor = this.#successorOf(name) as string
    if (successor !== name) return renameError(this.#actor, key, [successor, name], true)
    const message = `${this.#actor.type} ${JSON.stringify(key)} cannot be read: ${name} is stored as a counter`
    return new UnreadableState(
      'fieldType',
      name,
      message,
      `Use a new name, move the value in a method, and then add removed: ['${name}']`,
    )
  }

  /** Clients start often, and their bundles differ, so they record only the steps that are new or changed. */
  get samples(): StepSample[] {
    const recorded = this.#start.isClient ? historyIn(this.#record.versions).samples : []
    return this.#sampler
      .samples(this.#highestVersion)
      .filter(
        ({ version }) =>
          this.changedSteps.includes(version) || !recorded.some(one => one.version === version),
      )
  }

  /** The versions of the steps that differ from those that have run. Such a step is harmless until that version is in use. */
  get changedSteps(): number[] {
    return [...new Set([...this.#extended.keys(), ...this.#sampler.edited])]
  }

  /** `usedVersions` may be in use apart from the visited rows. A reader records nothing, so it may have run too. */
  misfits(hasRows: boolean, usedVersions: readonly number[], isReader = false): Misfit[] {
    const { actor, declared } = this.#start
    const undeclared = undeclaredFields(actor, declared, this.#record.constraints)
    const refused = undeclared.filter(
      ({ admitsDuplicates }) => admitsDuplicates || !(this.#hasRun || isReader),
    )
    const messages = [...removedButDeclared(actor, declared), ...refused.map(({ message }) => message)]
    const conflicts = this.changedSteps
      .filter(version => this.#highestVersion >= version || usedVersions.includes(version))
      .map(version => {
        const names = this.#extended.get(version)
        return (
          `the step for version ${version} now ${names ? `names ${names.join(', ')}` : 'returns another result for a stored actor'}, but that version is ` +
          `already in use, so its actors or feeds would miss the change. Undo the edit, and make the change in a step for version ${nextVersion(this.#actor)}`
        )
      })
    const steps = [...conflicts, ...(hasRows ? lossySteps(actor, declared, this.#record.versions) : [])]
    return [
      ...messages.map((message): Misfit => ({ kind: 'definition', message })),
      ...steps.map((message): Misfit => ({ kind: 'step', message })),
    ]
  }

  /** What a start logs if it is not refused. */
  get warnings(): string[] {
    const { actor, declared } = this.#start
    const hidden = [...this.hiddenValues].map(
      name =>
        `some actors hold ${name}, which this code does not declare, and get the default of a new field. ` +
        `If that is its new name, write a step. Otherwise, add removed: ['${name}']`,
    )
    return [...undeclaredFields(actor, declared, []).map(({ message }) => message), ...hidden]
  }

  /** The declared field that has the name of a recorded one, or forms a pair with it. */
  #successorOf(name: string): string | undefined {
    const partners =
      this.#actor.earlierDefaults?.history?.pairs.filter(pair => pair.includes(name)).flat() ?? []
    return [name, ...partners].find(one => typesOf(this.#actor).names.includes(one))
  }

  /**
   * Reads accept null and a missing nested field, which any definition may store. So these two mistakes show only now, when a default
   * replaces null, or gains a field.
   */
  #changeIn(state: Record<string, unknown>): Mismatch | undefined {
    const { schema } = this.#actor.definition
    // The schema has accepted the state. But Synod ignores its output, so no method would see a default that it adds.
    const isMisread = ({ path }: Mismatch): boolean =>
      !typesOf(this.#actor).schemaFields.includes(path[0] as string) ||
      (partAt(state, path) === undefined && mayAdd(schema?.state, state, path))
    return this.#reshaped
      .flatMap(name =>
        changesIn(state[name], shapeIn(this.#previous, name), this.#start.declared.shapes[name], [name]),
      )
      .find(isMisread)
  }
}

function changesIn(
  value: unknown,
  before: Shape | undefined,
  after: Shape | undefined,
  path: readonly string[],
): Mismatch[] {
  if (before === undefined || before === after || after === undefined || after === 'undefined') return []
  if (value === null && before === 'null' && !isOpen(after))
    return [{ path, reason: ' is null, but its default no longer is' }]
  if (value === undefined && before === 'undefined')
    return [{ path, reason: ' is new, and this actor lacks it' }]
  if (typeof before !== 'object' || typeof after !== 'object' || !isFields(value)) return []
  return Object.entries(after).flatMap(([name, shape]) =>
    changesIn(partAt(value, [name]), shapeIn(before, name) ?? 'undefined', shape, [...path, name]),
  )
}
