/** The actors that store one row of a Better Auth model, record its deletion, and issue serial IDs. */

import { isDate, isTagKey } from '@synod/runtime/protocol'
import { type Actor, actor, type Context, type IndexElement } from '../data/model/actors/definition.ts'
import type { Schema } from '../data/model/actors/schema.ts'
import { hashSuffix } from '../data/model/indexes/encoding.ts'
import { hashIfLong } from '../data/model/indexes/field-values.ts'
import { unique } from '../data/model/indexes/markers.ts'
import { adapterIndexId } from '../upgrade/adapter-indexes.ts'

/** By column name. Better Auth passes arrays and JSON as strings. */
export type Row = Readonly<Record<string, unknown>>

export interface Index {
  readonly name: string
  readonly columns: readonly string[]
  readonly isUnique: boolean
}

export interface RowLayout {
  readonly type: string
  /** The name of the model in Better Auth's own code. */
  readonly model: string
  /** By field. */
  readonly columns: Readonly<Record<string, string>>
  readonly schema: Schema
  readonly indexes: readonly Index[]
  /** The column with the date at which a row expires. */
  readonly expiryColumn: string | undefined
  /** The values of the columns that a stored row lacks. */
  readonly defaults: Row
}

type RowMethods = {
  get(state: object): Row | undefined
  /** Replaces the row, or deletes it. */
  put(state: object, row: Row | undefined): void
}

export type RowActor = Actor<RowMethods, Row, Record<string, (row: object) => readonly IndexElement[]>>

/** Better Auth reads expired rows, to report that a code has expired. */
const keepExpiredMs = 3_600_000

export function rowActor(layout: RowLayout): RowActor {
  const { type, indexes, expiryColumn, defaults } = layout
  const declarations = indexes.map(({ name, columns, isUnique }) => {
    const declaration = isFieldList(columns)
      ? columns.map(column => `${column}.${hashSuffix}`)
      : (row: Row): IndexElement[] | undefined => indexValue(columns.map(column => row[column]))
    return [name, isUnique ? unique(declaration as never) : declaration] as const
  })
  const defined = actor({
    type,
    // The initial state is recorded (AP82), so its fields must not change.
    state: (): Record<string, unknown> => ({ id: null, ...defaults }),
    schema: { state: layout.schema },
    index: Object.fromEntries(declarations) as never,
    // Members and clients must recognize each other's indexes, even if a bundler has changed the function.
    indexIds: Object.fromEntries(
      indexes
        .filter(({ columns }) => !isFieldList(columns))
        .map(({ name, columns }) => [name, adapterIndexId(columns.map(column => [column, hashSuffix]))]),
    ) as never,
    timers: {
      expire(_row, { deleteActor }) {
        // The timer may have been set before expiry was turned off.
        if (expiryColumn !== undefined) deleteActor()
      },
    },
    on: {
      get: (row, _: undefined, { exists }) => (exists() ? row : undefined),
      put(state, row: Row | undefined, { timer, cancelTimer, deleteActor }: Context<'expire'>) {
        if (row === undefined) return deleteActor()
        Object.assign(state, row)
        const expiresAt = expiryColumn === undefined ? undefined : row[expiryColumn]
        if (isDate(expiresAt)) timer('expire', { at: deletionTime(expiresAt) })
        else cancelTimer('expire')
      },
    },
  })
  return external({ ...defined, model: layout.model, columns: layout.columns })
}

/**
 * Each adapter, and each copy of this module, has its own definitions. They only refer to those of `authActors`, because two
 * evaluations of the options may differ, as in a default of `Date.now()`.
 */
function external<Type extends Actor>(defined: object): Type {
  return { ...defined, hasExternalSchema: true } as Type
}

/**
 * The cluster records a list of fields (UQ9), so a release of Better Auth that removes the constraint can still write. But a
 * list would take a dot in a column's name for a path, and rejects the other names.
 */
function isFieldList(columns: readonly string[]): boolean {
  return columns.every(column => /^[^.,]+$/.test(column) && !isTagKey(column))
}

/** A timer accepts only the dates from 1970 to the latest that a `Date` can hold. */
function deletionTime(expiresAt: Date): number {
  return Math.min(Math.max(expiresAt.getTime() + keepExpiredMs, 0), 8.64e15)
}

/** The value under which an index has these values of its columns. Undefined if one is null. */
export function indexValue(values: readonly unknown[]): IndexElement[] | undefined {
  if (values.some(value => value === undefined || value === null)) return undefined
  return (values as readonly IndexElement[]).map(hashIfLong)
}

/** Serial IDs are padded, so that keys have their order. */
export function keyOf(id: unknown): string {
  return typeof id === 'number' ? String(id).padStart(16, '0') : String(id)
}

/** This is far longer than a request that has read a row can take to write a reference to it. */
const keepTombstoneMs = 3_600_000

type TombstoneMethods = { mark(state: object): void; isMarked(state: object): boolean }

/** Its key is that of the deleted row, a slash, and the row's actor type. */
export const Tombstone: Actor<TombstoneMethods> = external(
  actor({
    type: 'auth-tombstones',
    state: () => ({}),
    timers: { expire: (_state, { deleteActor }) => deleteActor() },
    on: {
      mark: (_state, _: undefined, { timer }: Context<'expire'>) => timer('expire', keepTombstoneMs),
      isMarked: (_state, _: undefined, { exists }) => exists(),
    },
  }),
)

/** Its key is the actor type of a model. */
export const Sequence: Actor<{ next(state: object): number }> = external(
  actor({
    type: 'auth-sequences',
    state: () => ({ last: 0 }),
    on: { next: sequence => ++sequence.last },
  }),
)
