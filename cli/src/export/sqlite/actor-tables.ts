/** Converts the rows of one actor type. They may arrive in any order. */

import { counted } from '@synod/cluster/text/format.ts'
import { collectionsOf, inlineEntries } from '@synod/library/data/collections/model/fields.ts'
import { type EntryName, type EntryRow, headIn } from '@synod/library/data/collections/model/format.ts'
import { storedHeads } from '@synod/library/data/inspection/summary.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import {
  only,
  shownDefaults,
  type VersionDefaults,
} from '@synod/library/data/model/actors/earlier-defaults.ts'
import { type InitialStateRecord, initialStateOf } from '@synod/library/data/model/actors/initial-state.ts'
import { rowKey } from '@synod/library/data/model/actors/keys.ts'
import { recordedReader } from '@synod/library/data/model/actors/recorded-type.ts'
import {
  isFields,
  isRow,
  migratedState,
  missingIn,
  type Row,
  stateOf,
} from '@synod/library/data/model/actors/row.ts'
import { decodeRow, stateVersionOf, storedFields } from '@synod/library/data/model/actors/row-encoding.ts'
import { decodeRecord } from '@synod/library/data/model/values/tags.ts'
import { errorMessage } from '@synod/runtime/errors'
import { getOrCreate } from '@synod/runtime/lookup'
import type { Table } from './table.ts'
import type { Tables } from './tables.ts'
import { type Fields, fieldsOf } from './values.ts'

export interface ActorType {
  readonly type: string
  /** From `--module`. */
  readonly actor: Actor | undefined
  /** What the members have recorded about the type, as of the snapshot. */
  readonly record: InitialStateRecord | undefined
  readonly versions: readonly VersionDefaults[]
}

interface Converted {
  /** A collection is represented by its length. */
  readonly state: Fields
  readonly version: number
  /** [CO6] The collections that the row still holds as arrays. */
  readonly inline: readonly (readonly [field: string, entries: readonly unknown[]])[]
}

interface CollectionTable {
  readonly table: Table
  /** The lengths in the actors' rows, minus the entries that were found. */
  missing: number
}

export class ActorTables {
  readonly #tables: Tables
  readonly #source: ActorType
  readonly #table: Table
  readonly #collections = new Map<string, CollectionTable>()
  /** Of an actor that has stored only counters. */
  readonly #initial: { readonly state: Fields; readonly version: number | undefined }
  /** [SC9] For the fields that a row of the current version lacks, without a definition. */
  readonly #defaults: Fields
  /** Without a definition, it rejects the rows for which `#defaults` would be wrong. A stored value of any type is shown. */
  readonly #recorded: Actor | undefined
  /** The number of actors of each version, without a definition. */
  readonly #versions = new Map<number, number>()
  /** The fields that some actor holds as an array, without a definition. */
  readonly #arrays = new Set<string>()

  constructor(tables: Tables, source: ActorType) {
    const { type, actor, record, versions } = source
    this.#tables = tables
    this.#source = source
    this.#table = tables.create(type, 'actors')
    const { fields = {}, counters = {} } = (actor ? initialStateOf(actor) : record?.latest) ?? {}
    const collections = actor ? collectionsOf(actor) : []
    const state = { ...fields, ...Object.fromEntries(collections.map(field => [field, 0])) }
    this.#initial = { state, version: actor ? (actor.definition.version ?? 1) : record?.version }
    this.#defaults = { ...state, ...only(shownDefaults(versions, record?.version ?? 1), Object.keys(fields)) }
    this.#recorded =
      record && !actor ? recordedReader(type, record, versions, Object.keys(fields)) : undefined
    // A statement must work even before the first actor is stored.
    for (const field of Object.keys(state)) this.#table.field(field)
    for (const [name, initial] of Object.entries(counters))
      this.#table.counter(name, versions.at(-1)?.counters?.[name] ?? initial)
    for (const field of collections) this.#collection(field)
  }

  addState(key: string, value: unknown): void {
    if (!isRow(value)) {
      this.#unreadable(key, 'the row is not an actor state', value)
      return
    }
    if (value.isPlaceholder) return
    for (const [field, { length }] of storedHeads(value)) this.#collection(field).missing += length
    const { actor } = this.#source
    let converted: Converted
    try {
      converted = actor ? this.#migrated(actor, key, value) : this.#stored(key, value)
    } catch (error) {
      this.#unreadable(key, errorMessage(error), value)
      return
    }
    this.#table.put(key, converted.version, converted.state)
    for (const [field, entries] of converted.inline)
      putEntries(this.#collection(field).table, key, 0, entries)
  }

  addCounter(key: string, name: string, value: unknown): void {
    if (typeof value !== 'number') {
      this.#unreadable(key, `the counter ${name} is not a number`, value)
      return
    }
    if (this.#table.setCounter(key, name, value)) return
    // If the actor has a stored state, that follows, and replaces this one.
    this.#table.put(key, this.#initial.version, this.#initial.state)
    this.#table.setCounter(key, name, value)
  }

  /** `owner`: the actor's own row. */
  addEntries({ key, collection: field, generation, index }: EntryName, value: unknown, owner: unknown): void {
    const head = isRow(owner) && isFields(owner.collections) ? headIn(owner.collections, field) : undefined
    // The entries of a cleared collection remain until they are garbage-collected.
    if (head?.generation !== generation || index >= head.length) return
    if (!isFields(value) || !Array.isArray(value.entries)) {
      this.#unreadable(key, `entry ${index} of ${field} is malformed`, value)
      return
    }
    const entries = decodeRecord<EntryRow>(value).entries.slice(0, head.length - index)
    const collection = this.#collection(field)
    collection.missing -= entries.length
    putEntries(collection.table, key, index, entries)
  }

  /** Returns the warnings about the type. */
  finish(): string[] {
    const { type, actor, record } = this.#source
    const warnings: string[] = []
    for (const [field, { table, missing }] of this.#collections) {
      if (missing > 0)
        this.#tables.reportUnreadable({ type, problem: `${field} lacks ${missing} of its entries` })
      this.#tables.deleteUnreadable(type, table)
      // An empty collection leaves no trace in the row.
      if (actor === undefined) this.#table.replaceNulls(field, 0)
      if (this.#arrays.has(field))
        warnings.push(
          `some ${type} still hold ${field} as an array, outside its table: add --module to convert them`,
        )
    }
    this.#tables.deleteUnreadable(type, this.#table)
    const versions = [...this.#versions].sort(([one], [other]) => one - other)
    const current = Math.max(record?.version ?? 1, ...this.#versions.keys())
    if (versions.some(([version]) => version < current)) {
      const counts = versions.map(([version, count]) => `${counted(count, 'actor')} of version ${version}`)
      const problem =
        versions.length > 1 ? 'mixed state versions' : `no state of its current version ${current}`
      warnings.push(
        `${type} has ${problem} (${counts.join(', ')}): add --module with its definition to migrate them`,
      )
    }
    return warnings
  }

  /** The only place that runs `migrate`. */
  #migrated(actor: Actor, key: string, row: Row): Converted {
    const place = rowKey(actor.type, key)
    const state = stateOf(actor, place, row) as Fields
    const fields = collectionsOf(actor).filter(field => state[field] !== 0 && !headIn(row.collections, field))
    // `stateOf` has replaced these arrays with their lengths.
    const withArrays = fields.length === 0 ? state : migratedState(actor, place, row)
    const inline = fields.map(
      field => [field, inlineEntries(actor, withArrays, row.collections, field)] as const,
    )
    return { state, version: actor.definition.version ?? 1, inline }
  }

  #stored(key: string, row: Row): Converted {
    const [version, recorded] = [stateVersionOf(row), this.#recorded]
    if (recorded !== undefined && version === this.#initial.version && missingIn(recorded, storedFields(row)))
      stateOf(recorded, rowKey(recorded.type, key), row)
    this.#versions.set(version, (this.#versions.get(version) ?? 0) + 1)
    const stored = decodeRow(row).state as Fields
    for (const field in stored) if (Array.isArray(stored[field])) this.#arrays.add(field)
    const state = { ...(version === this.#initial.version && this.#defaults), ...stored }
    for (const [field, { length }] of storedHeads(row)) state[field] = length
    return { state, version, inline: [] }
  }

  #collection(field: string): CollectionTable {
    return getOrCreate(this.#collections, field, () => ({
      table: this.#tables.create(`${this.#source.type}_${field}`, 'collection'),
      missing: 0,
    }))
  }

  #unreadable(key: string, problem: string, value: unknown): void {
    this.#tables.reportUnreadable({ type: this.#source.type, key, problem, value })
  }
}

function putEntries(table: Table, key: string, start: number, entries: readonly unknown[]): void {
  for (const [offset, entry] of entries.entries()) table.put(key, start + offset, fieldsOf(entry))
}
