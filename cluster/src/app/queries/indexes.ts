/**
 * Finds actors by values that follow from their states. Each process keeps the indexes that it was asked for in memory, and
 * follows the changes that its replica applies.
 */

import {
  insertKey,
  keysBetween,
  keysDescending,
  removeKey,
  type SortedKeys,
  sliceKeys,
  sortedKeys,
} from '@synod/actors'
import { usageError } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import { actorIn, rowKey } from '../actors/keys.ts'
import { stateOf } from '../actors/row.ts'
import type { Change, ChangeFeed, Commit, Follower } from '../watch/change-feed.ts'
import type { Candidates } from './choices.ts'
import { encode, encodeElements, exceededLimit, type IndexKey, invalidValue, keyAt } from './encoding.ts'
import {
  type Entry,
  firstRows,
  type Interval,
  maxUnknown,
  mergePages,
  type Seek,
  type SeekPage,
} from './seek.ts'

/**
 * The value by which an index finds an actor. Undefined if it does not, as in the first state. Throws an error that names
 * the index and the actor if nobody can tell.
 */
export function valueIn(actor: Actor, name: string, { row, kept }: Change): IndexKey | undefined {
  if (kept === undefined) return undefined
  const state = stateOf(actor, row, kept)
  const fail = (reason: string, cause?: unknown) =>
    usageError(`the index ${name} of ${actor.type} fails for ${actorIn(row)?.key}: ${reason}`, { cause })
  let value: unknown
  try {
    const { index } = actor.definition
    // [OQ8]
    const key = index?.[name]?.length === 1 ? undefined : keyOf(row)
    value = index?.[name]?.(state as never, key as string)
  } catch (error) {
    throw fail(error instanceof Error ? error.message : String(error), error)
  }
  if (value === undefined) return undefined
  const invalid = invalidValue(value)
  if (invalid !== undefined) {
    const allowed = Array.isArray(value) ? 'true or false' : 'true, false or undefined'
    throw fail(`it returns ${invalid} instead of a string, a finite number, ${allowed}`)
  }
  const exceeded = exceededLimit(value as IndexKey)
  if (exceeded !== undefined) throw fail(`it returns ${exceeded}`)
  return value as IndexKey
}

/** Undefined if the index omits the actor. Null if `valueIn` throws; queries call that again to report the reason. */
export function positionIn(actor: Actor, name: string, change: Change): string | null | undefined {
  try {
    const value = valueIn(actor, name, change)
    return value === undefined ? undefined : encode(value) + keyOf(change.row)
  } catch {
    return null
  }
}

function keyOf(row: string): string {
  return actorIn(row)?.key ?? ''
}

export function checkIndexName({ type, definition }: Actor, name: string): void {
  const names = Object.keys(definition.index ?? {})
  if (!names.includes(name)) {
    throw usageError(`${type} has no index ${name} (defined indexes: ${names.join(', ') || 'none'})`)
  }
}

/** Throws a `TypeError` if the actor has no such index, or if none can have this value. */
export function checkIndex(actor: Actor, name: string, value: unknown): void {
  checkIndexName(actor, name)
  const invalid = invalidValue(value)
  if (invalid === undefined) return
  throw usageError(
    `${actor.type}, index ${name}: the value must be a string, a finite number, true or false, not ${invalid}`,
  )
}

class Index {
  readonly positions = sortedKeys()
  /** The keys of the actors whose values cannot be computed. */
  readonly unknown = sortedKeys()
  /** Row → position, so that removing an entry needs no earlier state. */
  readonly byRow = new Map<string, string | null>()
  readonly #actor: Actor
  readonly #name: string

  constructor(actor: Actor, name: string, changes: Iterable<Change>) {
    this.#actor = actor
    this.#name = name
    for (const change of changes) this.update(change)
  }

  update(change: Change): void {
    const { row } = change
    const position = positionIn(this.#actor, this.#name, change)
    const before = this.byRow.get(row)
    if (before === position) return
    if (before !== undefined) removeKey(before === null ? this.unknown : this.positions, before ?? keyOf(row))
    if (position === undefined) this.byRow.delete(row)
    else {
      insertKey(position === null ? this.unknown : this.positions, position ?? keyOf(row))
      this.byRow.set(row, position)
    }
  }
}

export class Indexes implements Follower {
  readonly #feed: ChangeFeed
  /** Type → name → index. Each is built on first use. */
  readonly #types = new Map<string, Map<string, Index>>()
  /** Type → the keys of its actors. Built on first use, and independent of any definition. */
  readonly #keys = new Map<string, SortedKeys>()
  /** By type: the definition from which they were made. A hot reload replaces it. */
  readonly #definitions = new Map<string, Actor>()
  /** The contents of the replica from which they were made. */
  #contents: object | undefined

  constructor(feed: ChangeFeed) {
    this.#feed = feed
    feed.follow(this)
  }

  changed({ changes }: Commit): void {
    if (this.#types.size === 0 && this.#keys.size === 0) return
    for (const change of changes) {
      const { type = '', key = '' } = actorIn(change.row) ?? {}
      for (const index of this.#types.get(type)?.values() ?? []) index.update(change)
      const keys = this.#keys.get(type)
      if (keys === undefined) continue
      if (change.kept === undefined) removeKey(keys, key)
      else if (keysBetween(keys, key).next().value !== key) insertKey(keys, key)
    }
  }

  skipped(): void {
    this.#clear()
  }

  ended(): void {
    this.#clear()
  }

  /** The actors with this value, as this process knows them. Valid until the next change. */
  rows(actor: Actor, name: string, value: IndexKey): Candidates {
    return {
      entries: sliceKeys(this.#index(actor, name).positions, encode(value), `${encodeElements(value)}\x01`),
      rowOf: position => rowKey(actor.type, keyAt(position)),
    }
  }

  has(actor: Actor, name: string, value: IndexKey, row: string): boolean {
    return this.#index(actor, name).byRow.get(row)?.startsWith(encode(value)) === true
  }

  /** The actors whose values cannot be computed, for example because newer code has changed them. */
  *unknown(actor: Actor, name: string): Iterable<Change> {
    for (const key of keysBetween(this.#index(actor, name).unknown, ''))
      yield this.#read(rowKey(actor.type, key))
  }

  /** A page of the actors of a type, in key order. */
  seekKeys(type: string, seek: Seek): SeekPage {
    this.#dropStale()
    const keys =
      this.#keys.get(type) ?? sortedKeys(Array.from(this.#feed.ofType(type), ({ row }) => keyOf(row)))
    this.#keys.set(type, keys)
    const entries = scan(keys, seek, key => this.#entry(type, key, key))
    return { ...firstRows(entries, seek.limit), unknown: [] }
  }

  /** A page of an index. */
  seek(actor: Actor, name: string, seek: Seek): SeekPage {
    const { positions, unknown } = this.#index(actor, name)
    const { exact, from, to, reverse, limit } = seek
    const entries = scan(positions, seek, position => this.#entry(actor.type, keyAt(position), position))
    const page = { ...firstRows(entries, limit), unknown: [] }
    if (unknown.blocks.length === 0) return page
    if (exact === undefined)
      return { ...page, unknown: firstRows(this.unknown(actor, name), maxUnknown).entries }
    const keys = { from: keyAt(from), to: to?.startsWith(exact) ? keyAt(to) : undefined, reverse }
    const others = scan(unknown, keys, key => this.#entry(actor.type, key, exact + key))
    return mergePages([page, { ...firstRows(others, limit), unknown: [] }], seek)
  }

  /** For callers of 0.2.0: the actors with this value and those of `unknown`, in row order. */
  *find(actor: Actor, name: string, value: IndexKey, after?: string): Iterable<Change> {
    const { entries, rowOf } = this.rows(actor, name, value)
    const unknown = this.#index(actor, name).unknown.blocks.flat()
    const rows = [...entries.blocks.flat().map(rowOf), ...unknown.map(key => rowKey(actor.type, key))]
    for (const row of rows.sort()) if (row > (after ?? '')) yield this.#read(row)
  }

  #entry(type: string, key: string, position: string): Entry {
    return { ...this.#read(rowKey(type, key)), position }
  }

  #read(row: string): Change {
    return { row, kept: this.#feed.kept(row)?.row }
  }

  #clear(): void {
    this.#types.clear()
    this.#keys.clear()
  }

  #dropStale(): void {
    const { contents } = this.#feed
    if (contents !== this.#contents) this.#clear()
    this.#contents = contents
  }

  #index(actor: Actor, name: string): Index {
    this.#dropStale()
    if (this.#definitions.get(actor.type) !== actor) this.#types.delete(actor.type)
    this.#definitions.set(actor.type, actor)
    const names = this.#types.get(actor.type) ?? new Map<string, Index>()
    this.#types.set(actor.type, names)
    const index = names.get(name) ?? new Index(actor, name, this.#feed.ofType(actor.type))
    names.set(name, index)
    return index
  }
}

function* scan(
  keys: SortedKeys,
  { from, to, reverse }: Interval,
  read: (key: string) => Entry,
): Iterable<Entry> {
  for (const key of (reverse ? keysDescending : keysBetween)(keys, from, to)) yield read(key)
}
