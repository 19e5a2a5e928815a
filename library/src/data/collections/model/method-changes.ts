import { type Json, rangeError, usageError } from '@synod/runtime/protocol'
import { fileType } from '../../files/model/format.ts'
import type { Actor } from '../../model/actors/definition.ts'
import { withNumbers } from '../../model/actors/field-values.ts'
import { checked } from '../../model/actors/schema.ts'
import { storedSizeOf } from '../../model/values/tags.ts'
import { storableCopy } from '../../model/values/value.ts'
import { Collection } from './collection.ts'
import { collectionsOf } from './fields.ts'
import { collectionLimits, type Head, type Heads, headIn, jsonBytes } from './format.ts'

export interface FieldChange {
  /** What the entries are appended to. Undefined if the collection was empty, or has been cleared. */
  head: Head | undefined
  appended: Json[]
}

/** [CO9] The appends that count towards one limit. */
export interface AppendTotals {
  entries: number
  bytes: number
}

export class MethodChanges {
  readonly fields = new Map<string, FieldChange>()
  readonly #actor: Actor
  readonly #collections = new Map<string, Collection>()
  readonly #totals: AppendTotals
  #isClosed = false

  /** Adds the collection fields to `state`. */
  constructor(
    actor: Actor,
    state: object,
    heads: Heads | undefined,
    totals: AppendTotals = { entries: 0, bytes: 0 },
  ) {
    this.#totals = totals
    this.#actor = actor
    for (const field of collectionsOf(actor))
      Reflect.set(state, field, this.#open(field, headIn(heads, field)))
  }

  #open(field: string, head: Head | undefined): Collection {
    const change: FieldChange = { head, appended: [] }
    const collection: Collection = new Collection({
      get length(): number {
        return (change.head?.length ?? 0) + change.appended.length
      },
      append: (entry): number => {
        this.#requireOpen(field)
        change.appended.push(this.#admit(field, entry))
        return collection.length - 1
      },
      clear: (): void => {
        this.#requireOpen(field)
        change.head = undefined
        change.appended = []
      },
    })
    this.fields.set(field, change)
    this.#collections.set(field, collection)
    return collection
  }

  /** [CO8, CO9] Returns the copy to store. */
  #admit(field: string, given: unknown): Json {
    const { type, definition } = this.#actor
    const subject = `an entry of ${type}.${field}`
    const schema = definition.schema?.entries?.[field]
    const entry = checked(schema, withNumbers(given, schema), subject)
    if (entry === undefined) throw usageError(`${subject} is undefined: use null`)
    const copy = storableCopy(entry, subject) as Json
    // The store counts 8 bytes for any number. Base64 needs no escapes, and scanning for them is slow.
    const bytes = Math.max(type === fileType ? 0 : jsonBytes(copy), storedSizeOf(copy))
    const { entryBytes, methodEntries, methodBytes } = collectionLimits
    if (bytes > entryBytes)
      throw rangeError(`${subject} exceeds ${entryBytes} bytes, and was not appended: split it`)
    if (this.#totals.entries === methodEntries || this.#totals.bytes + bytes > methodBytes) {
      throw rangeError(
        `${subject} was not appended: a method, or timers that fire together, can append ${methodEntries} entries and ${methodBytes} bytes; use several calls`,
      )
    }
    this.#totals.entries += 1
    this.#totals.bytes += bytes
    return copy
  }

  #requireOpen(field: string): void {
    if (this.#isClosed)
      throw usageError(`${this.#actor.type}.${field} cannot be changed after its method has returned`)
  }

  /** [CO8] Throws if the method has assigned or deleted a collection field. */
  requireFields(state: object): void {
    for (const [field, collection] of this.#collections) {
      if (Reflect.get(state, field) === collection) continue
      throw usageError(
        `${this.#actor.type}.${field} is a collection, and cannot be replaced: use append or clear`,
      )
    }
  }

  close(): void {
    this.#isClosed = true
  }
}
