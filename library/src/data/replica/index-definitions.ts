/** The stored indexes of an application's replica: the keys of each type, and the application's own (AP38, AP54). */

import { feedOfMark, type IndexDefinition } from '@synod/actors'
import { isFingerprintOf } from '../../upgrade/index-identities.ts'
import { onceType } from '../idempotency/model/records.ts'
import type { Actor } from '../model/actors/definition.ts'
import { type Fields, unbound } from '../model/actors/earlier-defaults.ts'
import { actorIn } from '../model/actors/keys.ts'
import { holdsActor, type Row } from '../model/actors/row.ts'
import { afterElements } from '../model/indexes/encoding.ts'
import { countsVersions, fieldIndexOf } from '../model/indexes/field-index.ts'
import { identityOf } from '../model/indexes/identity.ts'
import { keyOf, positionsIn } from '../model/indexes/index-values.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { coversType, rowIndex } from '../model/indexes/row-index.ts'
import { fieldIndexName, pureFieldIndex, versionIndex } from './field-indexes.ts'
import { messageIndex } from './message-index.ts'
import { runIndex } from './run-entries.ts'
import { scheduleIndex } from './schedule-index.ts'
import { timerIndexes } from './timer-index.ts'

/** Its positions are `<type>/<key>`, and it has a counter for each type. */
export const keyIndex = rowIndex({
  name: 'keys',
  version: 2,
  isUnchanged: (before, after) => holdsActor(before) === holdsActor(after),
  position(row, kept) {
    const actor = listedActor(row)
    return actor && (holdsActor(kept) ? `${actor.type}/` : placeholderPrefix(actor.type)) + actor.key
  },
  tally(row, kept) {
    const actor = holdsActor(kept) ? listedActor(row) : undefined
    return actor && [[actor.type, 1]]
  },
})

/** [OQ51] Precedes the keys of a type's placeholders in the index of keys. No listed type has this character. */
export function placeholderPrefix(type: string): string {
  return `#${type}/`
}

/** Counters, collection entries and idempotency records are never listed by type. */
function listedActor(row: string): ReturnType<typeof actorIn> {
  const actor = actorIn(row)
  return actor?.type === onceType || actor?.type.includes('#') ? undefined : actor
}

/** The same for the rows of counters, whose type is `<type>#<field>`. An actor may have no other row. It also has the marks of each feed. */
export const counterIndex = rowIndex({
  name: 'counters',
  version: 1,
  isUnchanged: () => true,
  position(row) {
    const feed = feedOfMark(row)
    if (feed !== undefined) return `${markCounter(feed)}/${row}`
    const counter = counterIn(row)
    return counter && `${counter.type}/${counter.key}`
  },
  tally(row) {
    const feed = feedOfMark(row)
    if (feed !== undefined) return [[markCounter(feed), 1]]
    const counter = counterIn(row)
    return counter && [[counter.type, 1]]
  },
})

/** No type starts with this character. */
export function markCounter(feed: string): string {
  return `#${feed}`
}

function counterIn(row: string): ReturnType<typeof actorIn> {
  const name = row.includes('#') ? actorIn(row) : undefined
  return name !== undefined && name.type.indexOf('#') > 0 && !name.type.endsWith('[]') ? name : undefined
}

/** [OQ7] Precedes the key of an actor whose value cannot be computed. It sorts after all values. */
export const unknownPrefix = afterElements

/** [OQ35] A multi-entry index has a name of its own, because it stores its positions in another form. */
export function storedName(type: string, index: string, isMultiEntry = false): string {
  return isMultiEntry ? `${type}[]/${index}` : `${type}/${index}`
}

export function storedNameOf(actor: Actor, index: string): string {
  const { fields, isMultiEntry } = declaredIndex(actor, index)
  return fields
    ? fieldIndexName(actor.type, fields, isMultiEntry)
    : storedName(actor.type, index, isMultiEntry)
}

/** Every replica of an application maintains these. */
const builtInIndexes = [keyIndex, counterIndex, ...timerIndexes, runIndex, scheduleIndex, messageIndex]

interface DefinedType {
  readonly actor: Actor
  /** [SC9] The defaults with which its field indexes were defined. */
  readonly defaults: Fields | undefined
  readonly own: IndexDefinition[]
}

export class IndexDefinitions {
  readonly #types = new Map<string, DefinedType>()
  /** [UQ9] Apart from the others, because a query with the application's definition must not drop them. */
  readonly #recorded = new Map<string, DefinedType>()
  #all: readonly IndexDefinition[] | undefined

  /** The same array until a definition changes. */
  get all(): readonly IndexDefinition[] {
    if (this.#all !== undefined) return this.#all
    const defined = [...this.#recorded.values(), ...this.#types.values()].flatMap(({ own }) => own)
    const distinct = new Map(defined.map(index => [index.name, index]))
    this.#all = [...builtInIndexes, ...distinct.values()]
    return this.#all
  }

  /** Adds or replaces the indexes of a type. Of the type's functions, it calls only `state`. */
  define(actor: Actor): void {
    // Both can have an index of the same fields, which must then have the same defaults.
    if (actor.recorded !== undefined) this.define(actor.recorded.base)
    const types = actor.recorded === undefined ? this.#types : this.#recorded
    const known = types.get(actor.type)
    const defaults = actor.earlierDefaults?.recorded
    if (known?.actor === actor && known.defaults === defaults) return
    const defined: DefinedType = { actor, defaults, own: [] }
    const names = Object.keys(actor.definition.index ?? {})
    // Two names with the same fields are one index.
    for (const name of new Map(names.map(name => [storedNameOf(actor, name), name])).values())
      defined.own.push(indexDefinitionOf(actor, name))
    if (names.some(name => countsVersions(actor, name))) defined.own.push(versionIndex(actor))
    // The kept defaults are usually the definition's own, and new definitions would restart the checks of its functions.
    const isSame =
      known?.actor === actor &&
      known.own.every(({ fingerprint }, at) => fingerprint === defined.own[at]?.fingerprint)
    types.set(actor.type, isSame ? { ...known, defaults } : defined)
    if (!isSame) this.#all = undefined
  }

  dropRecorded(type: string): void {
    if (this.#recorded.delete(type)) this.#all = undefined
  }
}

/** The definition that a replica would store for one index. */
export function indexDefinitionOf(actor: Actor, name: string): IndexDefinition {
  const { type } = actor
  const storedName = storedNameOf(actor, name)
  const fieldIndex = fieldIndexOf(actor, name)
  // [SC9] The entries of a pure index must agree with its fingerprint, even after the kept defaults have been loaded.
  const isProvisional = fieldIndex?.isComputed === false && actor.earlierDefaults?.recorded === undefined
  const reader = isProvisional ? unbound(actor) : actor
  const positionsOf = (row: string, kept: Row): readonly string[] =>
    positionsIn(reader, name, { row, kept }) ?? [unknownPrefix + keyOf(row)]
  if (fieldIndex?.isComputed === false) return pureFieldIndex(storedName, reader, fieldIndex, positionsOf)
  const { identity, key } = identityOf(actor, name)
  return {
    ...rowIndex({
      name: storedName,
      version: key,
      ...(declaredIndex(actor, name).isMultiEntry
        ? { entries: (row, kept) => ({ positions: positionsOf(row, kept), tally: [] }) }
        : { position: (row, kept) => positionsOf(row, kept)[0] }),
    }),
    accepts: stored => isFingerprintOf(identity, stored),
    pure: false,
    mustWait: () => actor.earlierDefaults?.isLoaded === false,
    covers: coversType(type),
  }
}
