/** Evaluates the index functions of an application. */
import { errorMessage, usageError } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import { actorIn } from '../actors/keys.ts'
import { type Change, stateOf } from '../actors/row.ts'
import { encode, exceededLimit, type IndexResult, invalidValue } from './encoding.ts'
import { declaredIndex, takesKey } from './markers.ts'

/**
 * The value by which an index finds an actor. Undefined if it does not, as in the first state. Throws an error that names
 * the index and the actor if nobody can tell.
 */
export function valueIn(actor: Actor, name: string, { row, kept }: Change): IndexResult | undefined {
  if (kept === undefined) return undefined
  const state = stateOf(actor, row, kept)
  const fail = (reason: string, cause?: unknown) =>
    usageError(`the index ${name} of ${actor.type} fails for ${actorIn(row)?.key}: ${reason}`, { cause })
  let value: unknown
  try {
    const index = declaredIndex(actor, name)
    value = index.target(state as never, (takesKey(index) ? keyOf(row) : undefined) as string)
  } catch (error) {
    throw fail(errorMessage(error), error)
  }
  if (value === undefined) return undefined
  // The promise is reported as an invalid value. Its rejection must not end every process that applies the row.
  if (value instanceof Promise) value.catch(() => undefined)
  const invalid = invalidValue(value)
  if (invalid !== undefined) {
    const allowed = Array.isArray(value) ? 'true or false' : 'true, false or undefined'
    throw fail(`it returns ${invalid} instead of a string, a finite number, a Date, a bigint, ${allowed}`)
  }
  const exceeded = exceededLimit(value as IndexResult)
  if (exceeded !== undefined) throw fail(`it returns ${exceeded}`)
  return value as IndexResult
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

/** The entries of an actor in an index. Null if they are unknown, as for `positionIn`. */
export function positionsIn(actor: Actor, name: string, change: Change): readonly string[] | null {
  const position = positionIn(actor, name, change)
  if (position === null) return null
  return position === undefined ? [] : [position]
}

export function keyOf(row: string): string {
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
    `${actor.type}, index ${name}: the value must be a string, a finite number, a Date, a bigint, true or false, not ${invalid}`,
  )
}
