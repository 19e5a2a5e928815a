/** The states of several actors, as lists and subscriptions tell them. One that cannot be read hides no other. */

import { errorMessage } from '@synod/runtime/errors'
import type { Actor, WithoutCounters } from '../model/actors/definition.ts'
import { actorIn } from '../model/actors/keys.ts'
import { type Change, NewerState, stateOf } from '../model/actors/row.ts'
import type { Listed, Unreadable } from '../model/reads.ts'

/** Throws if the state cannot be read. */
export function listed<State>(actor: Actor, { row, kept }: Change): Listed<State> {
  return { key: actorIn(row)?.key ?? '', state: stateOf(actor, row, kept) as WithoutCounters<State> }
}

const fromNewerCode = new WeakSet<Unreadable>()

export function unreadable({ row }: Change, error: unknown): Unreadable {
  const result = { key: actorIn(row)?.key ?? '', reason: errorMessage(error) }
  if (error instanceof NewerState) fromNewerCode.add(result)
  return result
}

/** Whether other code can read the actor. The public result has only a message. */
export function isFromNewerCode(result: Unreadable): boolean {
  return fromNewerCode.has(result)
}
