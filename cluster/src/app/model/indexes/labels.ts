/** [TQ3] The labels by which a write states which index entries it changes, and the bounds with which they are compared. */
import { constraintId, entriesIn, hash32, type IndexLabels, transactionLimits } from '@synod/actors'
import type { Actor } from '../actors/definition.ts'
import { holdsActor } from '../actors/row.ts'
import { identityOf } from '../index-identity/identity.ts'
import { missingIn, type RowWrite } from './entry-changes.ts'
import { uniqueIndexesOf } from './markers.ts'

/** The keys of a type count as one more index, for `list`. */
export const keyIndex = 0

const labelOverhead = 8
const idsByActor = new WeakMap<Actor, ReadonlyMap<string, number>>()

/** By name. Code with another definition of an index has another ID, so its labels are never mistaken for these. */
export function indexIds(actor: Actor): ReadonlyMap<string, number> {
  const known = idsByActor.get(actor)
  if (known !== undefined) return known
  const names = Object.keys(actor.definition.index ?? {})
  const ids = new Map(
    names.map(name => [name, hash32(`${actor.type} ${name} ${identityOf(actor, name).key}`) || 1]),
  )
  idsByActor.set(actor, ids)
  return ids
}

/** For the write of a draft's row. An index is omitted if its entries are unknown or too many, which only adds conflicts. */
export function labelsOf({ actor, key, row, storedRow, entryChanges }: RowWrite): IndexLabels {
  const labels: (number | string)[] = [keyIndex]
  if (holdsActor(row) !== holdsActor(storedRow)) labels.push(truncated(key))
  // [TX70] The group rejects a write without these, so they are never omitted.
  for (const name of uniqueIndexesOf(actor)) labels.push(constraintId(actor.type, name))
  let length = lengthOf(labels)
  for (const { index, added, removed, isKnown } of entryChanges) {
    if (!isKnown) continue
    const own = [indexIds(actor).get(index) as number, ...added.map(truncated), ...removed.map(truncated)]
    if (length + lengthOf(own) > transactionLimits.labelsLength) continue
    length += lengthOf(own)
    labels.push(...own)
  }
  return labels
}

/**
 * For one write that replaces two consecutive writes of a row. An entry that both have changed is as it was before, unless its
 * label may be truncated, and so may stand for two entries.
 */
export function mergedLabels(first: IndexLabels, second: IndexLabels): IndexLabels {
  const labels: (number | string)[] = []
  for (const id of second.filter(label => typeof label === 'number')) {
    const [earlier, later] = [entriesIn(first, id), entriesIn(second, id)]
    if (earlier === undefined || later === undefined) continue
    const long = later.filter(entry => entry.length >= transactionLimits.labelLength)
    const own = [id, ...new Set([...missingIn(later, earlier), ...missingIn(earlier, later), ...long])]
    if (lengthOf(labels) + lengthOf(own) <= transactionLimits.labelsLength) labels.push(...own)
  }
  return labels
}

function lengthOf(labels: IndexLabels): number {
  return labels.reduce<number>(
    (sum, label) => sum + labelOverhead + (typeof label === 'string' ? label.length : 0),
    0,
  )
}

/** It preserves the order, except that different entries can become equal. A surrogate pair is not left incomplete. */
function truncated(entry: string): string {
  if (entry.length <= transactionLimits.labelLength) return entry
  const start = entry.slice(0, transactionLimits.labelLength)
  return start.isWellFormed() ? start : `${start}\udc00`
}

/** Bounds that contain the label of every entry between `from` and `to`. */
export function labelBounds(
  from: string,
  to: string | undefined,
): { readonly from: string; readonly to?: string } {
  if (to === undefined) return { from: truncated(from) }
  return { from: truncated(from), to: to.length > transactionLimits.labelLength ? `${truncated(to)}\0` : to }
}
