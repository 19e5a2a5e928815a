/** The entry rows and garbage markers of a draft. */
import { createHash } from 'node:crypto'
import type { Operation } from '@synod/actors'
import { type Json, usageError } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import { keyspace } from '../../model/actors/keys.ts'
import { encodeRecord, needsTags } from '../../model/values/tags.ts'
import { collectionsOf, inlineEntries } from './fields.ts'
import {
  type EntryRow,
  entryKey,
  entryPrefix,
  generationLength,
  type Head,
  type Heads,
  headIn,
  type Marker,
  markerKey,
  packedEntries,
} from './format.ts'
import type { MethodChanges } from './method-changes.ts'

interface StagedRow {
  readonly field: string
  readonly generation: string
  readonly index: number
  readonly value: EntryRow
}

/** [CO4] Hands the entries of a generation to the garbage collector. */
export function garbageMarker(
  { type, key, field }: Readonly<Record<'type' | 'key' | 'field', string>>,
  head: Head,
  nowMs: number,
): Operation {
  const prefix = entryPrefix(type, key, field)
  const value: Marker = { state: { ...head, prefix }, timers: { collect: Math.floor(nowMs) } }
  return { op: 'put', keyspace, key: markerKey(key, head), value }
}

/** What the head of a collection with these entries must record. */
export function tagMark(entries: readonly unknown[]): Pick<Head, 'isTagged'> {
  return needsTags(entries) ? { isTagged: true } : {}
}

/** [CO2] Only the staged rows that the final heads cover are written. So restoring the actor's row undoes an append. */
export class CollectionWrites {
  readonly #actor: Actor
  readonly #key: string
  readonly #unique: () => string
  readonly #staged = new Map<string, StagedRow>()

  constructor(actor: Actor, key: string, unique: () => string) {
    this.#actor = actor
    this.#key = key
    this.#unique = unique
  }

  /** [CO6] Stages the arrays of a migrated state, and returns the new heads. */
  convert(state: object, heads: Heads | undefined): Heads | undefined {
    let converted = heads
    for (const field of collectionsOf(this.#actor)) {
      const entries = inlineEntries(this.#actor, state, heads, field)
      if (entries.length === 0) continue
      if (entries.includes(undefined as never))
        throw usageError(
          `${this.#actor.type}: ${field} cannot become a collection, because an element is undefined: remove it in migrate`,
        )
      const head = {
        ...this.#emptyHead(),
        length: entries.length,
        packed: entries.length,
        ...tagMark(entries),
      }
      for (let index = 0; index < entries.length; index += packedEntries) {
        this.#stage(field, head, index, entries.slice(index, index + packedEntries))
      }
      converted = { ...converted, [field]: head }
    }
    return converted
  }

  /** Stages the entries of a method, and returns the new heads. */
  apply(changes: MethodChanges, heads: Heads | undefined): Heads | undefined {
    const next = new Map(Object.entries(heads ?? {}))
    for (const [field, { head, appended }] of changes.fields) {
      if (head === undefined) next.delete(field)
      if (appended.length === 0) continue
      const base = head ?? this.#emptyHead()
      for (const [offset, entry] of appended.entries())
        this.#stage(field, base, base.length + offset, [entry])
      next.set(field, { ...base, length: base.length + appended.length, ...tagMark(appended) })
    }
    return next.size === 0 ? undefined : Object.fromEntries(next)
  }

  entryPuts(heads: Heads | undefined): Operation[] {
    return [...this.#staged].flatMap(([key, { field, generation, index, value }]): Operation[] => {
      const head = headIn(heads, field)
      return head?.generation === generation && index < head.length
        ? [{ op: 'put', keyspace, key, value }]
        : []
    })
  }

  /** [CO4] One for each stored generation that `heads` lacks. */
  markerPuts(stored: Heads | undefined, heads: Heads | undefined, nowMs: number): Operation[] {
    return Object.entries(stored ?? {}).flatMap(([field, head]): Operation[] => {
      if (headIn(heads, field)?.generation === head.generation) return []
      return [garbageMarker({ type: this.#actor.type, key: this.#key, field }, head, nowMs)]
    })
  }

  #stage(field: string, head: Head, index: number, entries: readonly Json[]): void {
    const key = entryKey(entryPrefix(this.#actor.type, this.#key, field), head, index)
    this.#staged.set(key, {
      field,
      generation: head.generation,
      index,
      value: encodeRecord({ entries }) as EntryRow,
    })
  }

  #emptyHead(): Head {
    const digest = createHash('sha256').update(this.#unique()).digest('base64url')
    return { generation: digest.slice(0, generationLength), length: 0 }
  }
}
