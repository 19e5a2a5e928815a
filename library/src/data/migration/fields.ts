/** [MG15 to MG19] Compares the stored states of one type with its definition, field by field. */

import { collectionsOf } from '../collections/model/fields.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Fields } from '../model/actors/earlier-defaults.ts'
import { hasFields, type InitialState, typeOf } from '../model/actors/initial-state.ts'
import { convertedState, firstState, hiddenFields, type Row, storableState } from '../model/actors/row.ts'
import {
  consumedFields,
  describeConsumed,
  fieldsOfSteps,
  migratedDefaults,
  stepsOf,
} from '../model/actors/steps.ts'
import { fieldIndexOf } from '../model/indexes/field-index.ts'
import { copyValue, valuesEqual } from '../model/values/value.ts'
import type { CurrentRow } from './current-row.ts'
import type { TypeHistory } from './history.ts'
import { type DataProblemKind, maxExamples, type Problems } from './problems.ts'

export interface Findings {
  readonly problems: Problems
  /** They do not affect the exit code. */
  readonly notes: Problems
}

/** A state can be a map, with any number of keys of any length. */
const undeclaredLimits = { names: 20, nameLength: 100 }

/** An object within a state, and what the definition says about it. */
interface Place {
  readonly key: string
  readonly storedRow: Row
  readonly path: readonly string[]
  readonly defaults: Fields
  /** The output of the state's schema, which has the fields that the schema knows. */
  readonly validated: unknown
}

export class FieldCheck {
  readonly #actor: Actor
  readonly #history: TypeHistory
  readonly #findings: Findings
  readonly #defaults: Fields
  /** Unlike `#defaults`, it has the fields whose initial value is undefined. */
  readonly #declared: Fields
  readonly #undeclared = new Set<string>()
  /** The actors that get the default of each field. */
  readonly #lacking = new Map<string, { count: number; readonly keys: string[] }>()

  constructor(actor: Actor, initial: InitialState, history: TypeHistory, findings: Findings) {
    this.#actor = actor
    this.#history = history
    this.#findings = findings
    this.#defaults = initial.fields
    this.#declared = { ...firstState(actor).state, ...initial.fields }
  }

  /** `validated` is the output of the state's schema, if it has accepted the state. */
  visit(key: string, { storedRow, row }: CurrentRow, validated: unknown): void {
    if (this.#actor.hasExternalSchema) return
    const version = storedRow.form ?? 1
    const [stored, state] = [storedRow.state as Fields, row.state as Fields]
    const isOlder = version < (this.#actor.definition.version ?? 1)
    const converted = isOlder ? this.#convert(storedRow) : stored
    if (isOlder) this.#checkMigration(key, storedRow, converted, state)
    for (const name of Object.keys(this.#declared)) {
      if (!Object.hasOwn(converted, name)) this.#addLacking(key, name)
      else if (this.#history.isNew(name) && valuesEqual(stored[name], converted[name]))
        this.#checkReuse(key, name, converted[name], validated)
    }
    this.#checkObject({ key, storedRow, path: [], defaults: this.#declared, validated }, state)
    this.#checkCollections(key, row)
  }

  /** [MG18] Call it after the pass, with the fields whose defaults vary. */
  reportLacking(varying: readonly string[]): void {
    for (const [name, { count, keys }] of this.#lacking) {
      if (!varying.includes(name)) continue
      // No query can place such an actor in an index of the field.
      const isIndexed = indexedFields(this.#actor).includes(name)
      const list =
        this.#history.acceptsVarying(name) && !isIndexed ? this.#findings.notes : this.#findings.problems
      const subject = { kind: 'varying', type: this.#actor.type, name } as const
      const message =
        `the state lacks ${name}, whose default varies, so each read returns another value: ` +
        'use a fixed default such as null, and set the value in a method' +
        (isIndexed
          ? '. Or deploy the field without its index, run synod app migrate, and then add the index'
          : '')
      for (const key of keys) list.add(subject, [key], message)
      list.addCount(subject, count - keys.length)
    }
  }

  #convert(row: Row): Fields {
    return storableState(
      this.#actor,
      convertedState(this.#actor, copyValue(row.state) as object, row),
    ) as Fields
  }

  #addLacking(key: string, name: string): void {
    if (!Object.hasOwn(this.#defaults, name)) return
    const lacking = this.#lacking.get(name) ?? { count: 0, keys: [] }
    this.#lacking.set(name, lacking)
    if (lacking.count++ < maxExamples) lacking.keys.push(key)
  }

  /** [MG17, MG18] `converted` is a second result of the migration, without the defaults that complete `state`. */
  #checkMigration(key: string, row: Row, converted: Fields, state: Fields): void {
    const stored = row.state as Fields
    const version = row.form ?? 1
    const steps = stepsOf(this.#actor).filter(step => step.version > version)
    const [named, read] = [fieldsOfSteps(steps), steps.flatMap(({ from }) => from)]
    const inherited = migratedDefaults(this.#actor, version)
    for (const name of Object.keys(this.#declared)) {
      const isReturned = Object.hasOwn(converted, name)
      const passes = !isReturned && !named.includes(name)
      if (passes && Object.hasOwn(inherited, name) && !valuesEqual(inherited[name], state[name])) {
        const message =
          `the state lacks ${name}, and earlier code with migrate gave it another default: to keep that value, add ${name} to ` +
          'from and to of a step, and return it. To reset it, remove it in a step without run'
        this.#add(true, 'reset', key, name, message)
      }
      // Two results also differ if the clock has just ticked, so a third one must differ again.
      const differs = (other: Fields): boolean => !valuesEqual(converted[name], other[name])
      if (isReturned && differs(state) && differs(this.#convert(row))) {
        const message = `the migration gives ${name} another value on each read: compute it only from the stored fields`
        this.#add(!this.#history.acceptsVarying(name), 'varying', key, name, message)
      }
      if (!Object.hasOwn(stored, name) || valuesEqual(stored[name], state[name])) continue
      if (consumedFields(this.#actor, version).includes(name)) {
        this.#add(true, 'reset', key, name, describeConsumed(name))
      } else if (
        !isReturned ||
        valuesEqual(state[name], this.#defaults[name]) ||
        (named.includes(name) && !read.includes(name))
      ) {
        const message = `the migration replaces the stored value of ${name}: if you do not intend this, read the field and return its value`
        this.#add(false, 'reset', key, name, message)
      }
    }
  }

  /** [MG16] A field that the running code does not declare already has a stored value. */
  #checkReuse(key: string, name: string, value: unknown, validated: unknown): void {
    const initial = this.#declared[name] ?? null
    // `#checkType` reports a value of another type.
    if (initial !== null && value !== null && typeOf(value) !== typeOf(initial)) return
    const isWrong =
      initial === null && value !== null && this.#history.hadValue(name) && !has(validated, name)
    const message =
      `the new field ${name} already holds ${typeOf(value)} from earlier code: use another name, or remove the old values with ` +
      `${this.#step(name, '[]')}. If they are still correct, ${isWrong ? `set initialStateRevision: ${this.#history.nextRevision}` : 'no change is needed'}`
    this.#add(isWrong && !this.#history.isRevised, 'reused', key, name, message)
  }

  /** It descends only as far as the initial state does, whose size limits the number of findings. */
  #checkObject(place: Place, state: Fields): void {
    const { key, path, defaults, validated } = place
    for (const [name, initial] of Object.entries(defaults)) {
      if (initial === undefined || initial === null) continue
      const value = Object.hasOwn(state, name) ? state[name] : undefined
      if (hasFields(value) && hasFields(initial)) {
        const inner = {
          path: [...path, name],
          defaults: initial,
          validated: has(validated, name) ? validated[name] : undefined,
        }
        // An empty default is a map.
        if (Object.keys(initial).length > 0) this.#checkObject({ ...place, ...inner }, value)
      } else if (value === undefined) this.#checkMissing(place, [...path, name])
      else if (typeOf(value) !== typeOf(initial) && !has(validated, name))
        this.#checkType(place, [...path, name], value, initial)
    }
    const hidden = (path.length === 0 && hiddenFields(this.#actor)) || []
    const others = Object.keys(state).filter(
      name => !Object.hasOwn(defaults, name) && !has(validated, name) && !hidden.includes(name),
    )
    for (const name of new Set(others.map(other => this.#undeclaredName([...path, other])))) {
      const remedy = path.length === 0 && name !== '*' ? this.#step(name, '[]') : 'a migration step'
      const message = `the initial state lacks ${name === '*' ? 'further stored fields' : name}, which reads still return: unless that is optional or the key of a map, remove it with ${remedy}`
      this.#add(false, 'undeclared', key, name, message)
    }
  }

  /** [MG15] The entries of an undeclared collection stay on disk, and no method can reach them. */
  #checkCollections(key: string, { collections = {} }: Row): void {
    for (const [name, { length }] of Object.entries(collections)) {
      if (length === 0 || collectionsOf(this.#actor).includes(name)) continue
      const message = `the initial state lacks the collection ${name}, whose entries remain: declare it, and clear it in a method`
      this.#add(false, 'undeclared', key, this.#undeclaredName([name]), message)
    }
  }

  /** [MG16] Reports a value whose type differs from that of its default, because methods would misread it. */
  #checkType({ key, storedRow }: Place, path: readonly string[], value: unknown, initial: unknown): void {
    const isRedeclared =
      this.#history.isRedeclared(path, initial, storedRow.form ?? 1) &&
      !this.#history.isRenamed(path, value, initial, storedRow.state as Fields)
    if (value === null && !isRedeclared) return
    const [name, field = ''] = [path.join('.'), path[0]]
    const message =
      `${name} holds ${typeOf(value)}, but its default is ${typeOf(initial)}: convert it with ${this.#step(field, `['${field}'], run: …`)}. ` +
      'If both types are valid, declare them in schema.state'
    this.#add(isRedeclared && value !== null, 'fieldType', key, name, message)
  }

  /** [MG19] Only top-level fields get their defaults when they are read. */
  #checkMissing({ key, validated }: Place, path: readonly string[]): void {
    if (validated !== undefined || !this.#history.isNewNested(path)) return
    const [name, field = ''] = [path.join('.'), path[0]]
    const message =
      `the state lacks the new nested field ${name}: add it with ${this.#step(field, `['${field}'], run: …`)}. ` +
      `If it is optional, set initialStateRevision: ${this.#history.nextRevision}`
    this.#add(true, 'missingField', key, name, message)
  }

  /** [MG15] `*` stands for the names beyond the limit. */
  #undeclaredName(path: readonly string[]): string {
    const name = path.join('.')
    if (this.#undeclared.has(name)) return name
    if (this.#undeclared.size === undeclaredLimits.names || name.length > undeclaredLimits.nameLength)
      return '*'
    this.#undeclared.add(name)
    return name
  }

  #step(field: string, to: string): string {
    return `migrations: { ${this.#history.nextVersion}: { from: ['${field}'], to: ${to} } }`
  }

  #add(isProblem: boolean, kind: DataProblemKind, key: string, name: string, message: string): void {
    const { problems, notes } = this.#findings
    const list = isProblem ? problems : notes
    list.add({ kind, type: this.#actor.type, name }, [key], message)
  }
}

function indexedFields(actor: Actor): string[] {
  const names = Object.keys(actor.definition.index ?? {})
  return names.flatMap(name => fieldIndexOf(actor, name)?.paths.map(([field]) => field) ?? [])
}

function has(object: unknown, name: string): object is Fields {
  return hasFields(object) && Object.hasOwn(object, name)
}
