/**
 * [OQ16] The indexes for which this process has found other values than other code with the same identity. They belong to the
 * copy of a definition that one process uses (SC3).
 */

import { hash32 } from '@synod/actors'
import { getOrCreate } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'

interface Difference {
  /** Replaces the ID of the index in labels and ranges. No other process has it. */
  readonly labelId: number
  /** The groups whose member that has responded last computes other values. A write may add a value that is a duplicate there. */
  readonly groups: Set<string>
}

const differences = new WeakMap<Actor, Map<string, Difference>>()

export function differenceOf(actor: Actor, name: string): Difference | undefined {
  return differences.get(actor)?.get(name)
}

/** `unique` returns a string that no other process has. */
export function noteDifference(actor: Actor, name: string, unique: () => string): Difference {
  const byName = getOrCreate(differences, actor, () => new Map())
  return getOrCreate(byName, name, () => ({ labelId: hash32(unique()) || 1, groups: new Set() }))
}

/** Notes the result of a comparison with the index of a member. */
export function noteComparison(
  actor: Actor,
  name: string,
  group: string,
  isSame: boolean,
  unique: () => string,
): void {
  if (isSame) differenceOf(actor, name)?.groups.delete(group)
  else noteDifference(actor, name, unique).groups.add(group)
}
