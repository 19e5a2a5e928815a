/** [OQ36] The marker with which a query matches null, so that a null from a request cannot. */
import { usageError } from '@synod/runtime/protocol'
import type { IndexElement } from '../actors/definition.ts'
import type { IndexResult } from './encoding.ts'

/** The type of `isNull`. */
export interface IsNull {
  /** JSON cannot produce this property, and every copy of the library recognizes it. */
  readonly [Symbol.toStringTag]: 'synod.isNull'
}

/**
 * Matches a field that is null or absent, as in `find(Issue, 'assignee', isNull)`. It can be a value, an element of a compound
 * value, or a bound. A query with `null` itself throws a `TypeError`, because that may come from a request.
 */
export const isNull: IsNull = Object.freeze({ [Symbol.toStringTag]: 'synod.isNull' } as const)

/** A value of any index, as a query states it. */
export type QueryValue =
  | IndexResult
  | IsNull
  | readonly [IndexElement | IsNull, ...(IndexElement | IsNull)[]]
  | readonly (IndexElement | IsNull)[]

/** Replaces each `isNull` with null. Throws a `TypeError` that starts with `subject` if the value already has one. */
export function resolveNulls(value: unknown, subject: string): unknown {
  const resolve = (element: unknown): unknown => {
    if (element !== null) return Object(element)[Symbol.toStringTag] === 'synod.isNull' ? null : element
    throw usageError(
      `${subject} ${value === null ? 'is' : 'contains'} null: reject a null that comes from a request, or pass isNull to match the actors without a value`,
    )
  }
  return Array.isArray(value) ? value.map(resolve) : resolve(value)
}
