/** The states of several actors, as lists and subscriptions tell them. One that cannot be read hides no other. */

import { errorMessage } from '@synod/runtime/errors'
import type { Actor, WithoutCounters } from '../model/actors/definition.ts'
import { actorIn } from '../model/actors/keys.ts'
import { type Change, NewerState, stateOf } from '../model/actors/row.ts'
import { UnreadableState } from '../model/actors/unreadable.ts'
import type { Listed, Unreadable } from '../model/reads.ts'

/** Throws if the state cannot be read. */
export function listed<State>(actor: Actor, { row, kept }: Change): Listed<State> {
  return { key: actorIn(row)?.key ?? '', state: stateOf(actor, row, kept) as WithoutCounters<State> }
}

const causes = new WeakMap<Unreadable, unknown>()

export function unreadable({ row }: Change, error: unknown): Unreadable {
  const result = { key: actorIn(row)?.key ?? '', reason: errorMessage(error) }
  causes.set(result, error)
  return result
}

/** The public result has only the message of this error. */
export function causeOf(result: Unreadable): unknown {
  return causes.get(result)
}

/** If newer code has written one of these actors, that becomes the `cause` of the error. */
export function causedBy<Failure extends Error>(error: Failure, actors: readonly Unreadable[]): Failure {
  const value = actors.map(causeOf).find(isFromOtherCode)
  return value ? Object.defineProperty(error, 'cause', { value, writable: true, configurable: true }) : error
}

/** Whether a read has failed on the data of newer code, and can therefore succeed in another process. */
export function needsNewerCode(error: unknown): boolean {
  return isFromOtherCode(error) || (error instanceof Error && isFromOtherCode(error.cause))
}

/** A release that widens a type, or renames a field, needs no new version to write rows that this one cannot read. */
function isFromOtherCode(error: unknown): boolean {
  return error instanceof NewerState || error instanceof UnreadableState
}
