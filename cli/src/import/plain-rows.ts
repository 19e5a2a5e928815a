/** Converts rows of JSON or of a table to keys or actors. */

import { socketLimits } from '@synod/cluster/node/socket/socket-codes.ts'
import { codeOf } from '@synod/cluster/process/failure.ts'
import { collectionsOf } from '@synod/library/data/collections/model/fields.ts'
import { generationLength, type Head } from '@synod/library/data/collections/model/format.ts'
import { tagMark } from '@synod/library/data/collections/model/writes.ts'
import { Counter } from '@synod/library/data/model/actors/counter.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { keyspace as actorKeyspace, checkKey, rowKey } from '@synod/library/data/model/actors/keys.ts'
import {
  firstState,
  hideRemoved,
  migratedState,
  rowOf,
  storableState,
  type TreeRow,
} from '@synod/library/data/model/actors/row.ts'
import { encodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { checked } from '@synod/library/data/model/actors/schema.ts'
import { requirePositions } from '@synod/library/data/model/indexes/index-values.ts'
import { encodeRecord } from '@synod/library/data/model/values/tags.ts'
import { storableCopy } from '@synod/library/data/model/values/value.ts'
import { errorMessage } from '@synod/runtime/errors'
import { nanoid } from 'nanoid'
import { type Fields, findKeyField, invalidInput, missingKeyField } from './input.ts'
import { type PrintedActor, printedActor } from './printed-actor.ts'
import {
  type ActorParts,
  checkStoreKey,
  checkValue,
  excerpt,
  type ImportRecord,
  InvalidRow,
  type Reporter,
  untagInput,
} from './record.ts'
import type { Staging } from './staging.ts'
import type { RowShape } from './table/types.ts'
import type { ColumnType } from './table/values.ts'
import type { TargetType } from './target-type.ts'
import { TypedFields, type TypeOptions, typeOf } from './typed-fields.ts'

export interface PlainRows extends RowShape {
  /** Throws `InvalidRow`. */
  recordOf(fields: Fields, line: number): ImportRecord
  /** Called after the last row. */
  finish?(): void
}

/** The first row decides which field holds the key. */
class KeyField {
  name: string | undefined
  readonly #requested: string | undefined

  constructor(requested: string | undefined) {
    this.#requested = requested
  }

  /** Returns the key and the other fields. */
  split(fields: Fields): [string, Record<string, unknown>] {
    this.name ??= findKeyField(Object.keys(fields), this.#requested)
    if (this.name === undefined) throw new InvalidRow(missingKeyField(Object.keys(fields), this.#requested))
    const { [this.name]: key, ...others } = fields
    if (key === undefined || key === '')
      throw new InvalidRow(`the key (${excerpt(this.name)}) is missing or empty`)
    if (typeof key !== 'string' && !Number.isSafeInteger(key))
      throw new InvalidRow(`the key must be a string or an integer, not ${excerpt(key)}`)
    return [String(key), others]
  }
}

export function keyspaceRows(
  keyspace: string,
  options: { readonly key?: string | undefined; readonly value?: string | undefined },
): PlainRows {
  const keyField = new KeyField(options.key)
  /** Whether the header or the first row has only a key and a `value`. */
  let hasPairs: boolean | undefined
  const isPair = (names: readonly string[]): boolean =>
    options.value === undefined && options.key !== 'value' && names.length === 2 && names.includes('value')
  return {
    onHeader(names) {
      hasPairs = isPair(names)
    },
    recordOf(fields, line) {
      const [key, others] = keyField.split(fields)
      hasPairs ??= isPair(Object.keys(fields))
      const valueField = hasPairs ? 'value' : options.value
      if (valueField !== undefined && !Object.hasOwn(fields, valueField))
        throw new InvalidRow(`the field ${excerpt(valueField)} is missing or empty`)
      if (hasPairs && Object.keys(others).length > 1)
        throw new InvalidRow(
          'the first row has only a key and a value, but this row has other fields: move them into "value"',
        )
      const value = valueField === undefined ? others : fields[valueField]
      checkStoreKey(key, false)
      checkValue(value)
      return { keyspace, key, line, value }
    },
  }
}

export interface ActorRowOptions extends TypeOptions {
  readonly key: string | undefined
  /** False for a `recordedActor`. */
  readonly isComplete: boolean
  readonly replacesExisting: boolean
  readonly target: TargetType
  readonly staging: Staging
  readonly reporter: Reporter
}

const maxReportedFields = 20

export class ActorRows implements PlainRows {
  /** Lacks the fields that are initially null. */
  readonly fieldTypes = new Map<string, ColumnType>()
  readonly namedTypes: Map<string, ColumnType>
  readonly #actor: Actor
  readonly #options: ActorRowOptions
  readonly #keyField: KeyField
  readonly #names: ReadonlySet<string>
  readonly #typed: TypedFields
  readonly #reported = new Set<string>()
  #hasReportedOtherParts = false

  constructor(actor: Actor, options: ActorRowOptions) {
    this.#actor = actor
    this.#options = options
    this.#keyField = new KeyField(options.key)
    const initial = actor.definition.state()
    this.#names = new Set(Object.keys(initial))
    this.#typed = new TypedFields(this.#names, options, options.reporter)
    this.namedTypes = this.#typed.namedTypes
    for (const [name, value] of Object.entries(initial)) {
      const type = value instanceof Counter ? 'number' : typeOf(value)
      if (type !== undefined) this.fieldTypes.set(name, type)
      // For an array or a collection, the option names the type of the elements.
      if (Array.isArray(value) || collectionsOf(actor).includes(name)) this.namedTypes.delete(name)
    }
    for (const path of [...(options.dates ?? []), ...(options.bigints ?? [])]) {
      if (this.#names.has(path) || this.#names.has(path.split('.', 1)[0] as string)) continue
      // An optional field has no initial value. As for any additional field, only `--module` allows it.
      if (!options.isComplete)
        throw invalidInput(
          `the initial state of ${actor.type} has no field ${excerpt(path)}: correct --dates or --bigints, or add --module if the field is optional`,
        )
      options.reporter.warning(
        `the initial state of ${actor.type} has no field ${excerpt(path)}: unless it is optional, correct --dates or --bigints`,
      )
    }
    options.staging.counterNames.set(actor.type, new Set(firstState(actor).counters.keys()))
  }

  recordOf(fields: Fields, line: number): ImportRecord {
    try {
      const printed = this.#names.has('pendingSagas') ? undefined : printedActor(fields, this.#actor.type)
      return printed === undefined ? this.#fromPlain(fields, line) : this.#fromPrinted(printed, line)
    } catch (error) {
      // The library reports an invalid key, state or index value with such a code.
      throw codeOf(error).startsWith('SYNOD_') ? new InvalidRow(errorMessage(error)) : error
    }
  }

  finish(): void {
    this.#typed.finish()
  }

  #fromPlain(fields: Fields, line: number): ImportRecord {
    const [key, given] = this.#keyField.split(this.#options.tagged ? (untagInput(fields) as Fields) : fields)
    const keyName = this.#keyField.name as string
    if (this.#names.has(keyName)) {
      const isNumber = this.fieldTypes.get(keyName) === 'number' && String(Number(key)) === key
      given[keyName] = isNumber ? Number(key) : key
    }
    return this.#build(this.#rowKey(key), given, line)
  }

  /** The state is stored as it was, so that the application migrates it as it would have. */
  #fromPrinted(printed: PrintedActor, line: number): ImportRecord {
    const actor = this.#actor
    const key = this.#rowKey(printed.key)
    const initial = firstState(actor)
    if (printed.hasOtherParts && !this.#hasReportedOtherParts) {
      this.#hasReportedOtherParts = true
      this.#options.reporter.warning(
        `line ${line}: the output of app get lacks collection entries, timers and pending runs: to copy them, use synod export`,
      )
    }
    const counters = Object.entries(printed.counters).map(([name, value]) => {
      const counter = initial.counters.get(name)
      if (counter === undefined) throw new InvalidRow(`${actor.type} has no counter ${excerpt(name)}`)
      return [name, counterValue(name, value, counter)]
    })
    const parts = { ...(counters.length > 0 && { counters: Object.fromEntries(counters) }), replaces: [] }
    if (printed.state === undefined) return { ...this.#build(key, {}, line), actor: parts }
    const fields = Object.entries(printed.state).map(([name, value]) => [
      name,
      this.#typed.convert(name, value, undefined, true),
    ])
    const form = printed.stateVersion
    const row = { state: storableState(actor, Object.fromEntries(fields)), ...(form > 1 && { form }) }
    if (form > (actor.definition.version ?? 1))
      throw new InvalidRow(`the state has version ${form}, which is above that of the definition`)
    return this.#record(key, row, parts, line)
  }

  #rowKey(key: string): string {
    checkKey(this.#actor.type, key, 'the key')
    return rowKey(this.#actor.type, key)
  }

  #build(key: string, given: Fields, line: number): ImportRecord {
    const actor = this.#actor
    const initial = firstState(actor)
    if (this.#options.replacesExisting) this.#reportResets(initial.state, given, line)
    // A recorded default may be a random ID. The application adds a fixed one when it reads the actor (AP36).
    const state: Record<string, unknown> = this.#options.isComplete ? { ...initial.state } : {}
    const replaces = collectionsOf(actor).filter(name => Object.hasOwn(given, name))
    let counters: Record<string, number> | undefined
    const recorded = this.#options.target.versions.at(-1)?.counters
    // [SC9] A new actor that lacked a counter would get the value with which that counter was first added.
    for (const [name, { initial: value }] of initial.counters)
      if (!this.#options.replacesExisting && (recorded?.[name] ?? value) !== value)
        counters = { ...counters, [name]: value }
    for (const [name, value] of Object.entries(given)) {
      const counter = initial.counters.get(name)
      if (counter !== undefined) counters = { ...counters, [name]: counterValue(name, value, counter) }
      else if (!replaces.includes(name)) {
        const converted = this.#convert(name, value, (initial.state as Fields)[name])
        if (converted === undefined) continue
        if (!this.#names.has(name)) this.#checkUnknownField(name)
        state[name] = converted
      }
    }
    let row = rowOf(actor, storableState(actor, state), {})
    for (const field of replaces) {
      const head = this.#stageEntries(key, field, this.#convert(field, given[field], undefined))
      if (head.length > 0) row = { ...row, collections: { ...row.collections, [field]: head } }
    }
    return this.#record(key, row, counters ? { counters, replaces } : { replaces }, line)
  }

  #convert(name: string, value: unknown, initial: unknown): unknown {
    return this.#typed.convert(name, value, initial, this.#options.tagged === true)
  }

  #record(key: string, given: TreeRow, parts: ActorParts, line: number): ImportRecord {
    const row = this.#options.target.admit(key, given)
    const schema = this.#actor.definition.schema?.state
    // Like any write, and unlike a read, an import must also keep the limits of the schema.
    if (schema !== undefined)
      checked(schema, hideRemoved(this.#actor, migratedState(this.#actor, key, row)), 'state')
    for (const index of Object.keys(this.#actor.definition.index ?? {}))
      requirePositions(this.#actor, index, { row: key, kept: row })
    const value: unknown = encodeRow(row)
    checkValue(value, socketLimits.rowLevels)
    return { keyspace: actorKeyspace, key, line, value, actor: parts }
  }

  #reportResets(initial: object, given: Fields, line: number): void {
    for (const name of Object.keys(initial)) {
      if (Object.hasOwn(given, name) || this.#reported.has(name)) continue
      this.#reported.add(name)
      this.#options.reporter.warning(
        `line ${line} has no field ${excerpt(name)}: --on-conflict replace resets it to its initial value`,
      )
    }
  }

  #checkUnknownField(name: string): void {
    if (this.#reported.has(name)) return
    if (name === '__proto__') throw new InvalidRow('a field cannot be named __proto__')
    const problem = `the initial state of ${this.#actor.type} has no field ${excerpt(name)}`
    const simplified = (text: string): string => text.toLowerCase().replace(/[\s_-]/g, '')
    const similar = [...this.#names].find(known => simplified(known) === simplified(name))
    if (similar !== undefined) throw new InvalidRow(`${problem}: rename it to ${excerpt(similar)}`)
    if (!this.#options.isComplete)
      throw new InvalidRow(
        `${problem}: remove it, or add --module if it is a collection or an optional field`,
      )
    if (this.#reported.size >= maxReportedFields) return
    this.#reported.add(name)
    this.#options.reporter.warning(`${problem}; it is imported as an additional field`)
  }

  #stageEntries(key: string, field: string, entries: unknown): Head {
    if (!Array.isArray(entries))
      throw new InvalidRow(`the collection ${excerpt(field)} must be an array, not ${excerpt(entries)}`)
    const generation = nanoid(generationLength)
    const schema = this.#actor.definition.schema?.entries?.[field]
    const values = entries.map((entry, index) =>
      storableCopy(checked(schema, entry, `${field}[${index}]`), `${field}[${index}]`),
    )
    for (const [index, entry] of values.entries()) {
      if (entry === undefined) throw new InvalidRow(`${field}[${index}] is undefined: use null`)
      const value = encodeRecord({ entries: [entry] })
      checkValue(value)
      this.#options.staging.addEntry(key, { field, generation, index }, value)
    }
    return { generation, length: entries.length, ...tagMark(values) }
  }
}

function counterValue(name: string, value: unknown, { bounds: { min, max } }: Counter): number {
  const subject = `the counter ${excerpt(name)}`
  if (typeof value !== 'number' || !Number.isSafeInteger(value))
    throw new InvalidRow(`${subject} must be an integer, not ${excerpt(value)}`)
  if (value < min) throw new InvalidRow(`${subject} is ${value}, below its minimum of ${min}`)
  if (value > max) throw new InvalidRow(`${subject} is ${value}, above its maximum of ${max}`)
  return value
}
