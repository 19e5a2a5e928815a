/**
 * [OQ64] How far an index function is known to agree with one that has another text. Both sides of a comparison keep this, so
 * neither a new client nor a restart of a member repeats it.
 */
import { hash32, transactionLimits } from '@synod/actors'
import { getOrCreate } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import { declaredIndex } from '../../model/indexes/markers.ts'
import type { NamedIndex } from '../../replica/indexes.ts'
import type { Group } from '../groups.ts'

/** The rows of a page, and the comparisons that a process remembers for each definition. */
export const comparisonLimits = { rows: 1_000, remembered: 1_000 }

/** The last row that has agreed, by group, index and the other text. The least recently used entry is first. */
const lastRows = new WeakMap<Actor, Map<string, string>>()

export function textHashOf({ actor, index }: NamedIndex): number {
  const { fields, target } = declaredIndex(actor, index)
  return hash32(String(fields ?? target))
}

/** Notes that the rows up to `row` agree with the function that has this text. Returns the row behind which to continue. */
export function noteAgreement(
  group: Group,
  { actor, index }: NamedIndex,
  textHash: number,
  row: string,
): string {
  const rows = getOrCreate(lastRows, actor, () => new Map<string, string>())
  // The arguments may come from a client, and must not make an entry large.
  const key = `${group.name} ${textHash >>> 0} ${index}`
  const known = rows.get(key) ?? ''
  const last = row > known ? row : known
  rows.delete(key)
  if (last.length <= transactionLimits.keyLength) rows.set(key, last)
  if (rows.size > comparisonLimits.remembered) rows.delete(rows.keys().next().value as string)
  return last
}
