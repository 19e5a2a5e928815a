/** [UQ2, UQ8, UQ9] Compares the entries of the record with a definition, and creates them. */

import { wasComputed } from '../../upgrade/index-identities.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { identityOf, isSameIndex } from '../model/indexes/identity.ts'
import { checkLabels } from '../model/indexes/labels.ts'
import { acknowledgementOf, hasLabel, recordedFields } from '../model/indexes/recorded-indexes.ts'

export type Entries = readonly StoredConstraint[]

export type EntryState = Pick<
  StoredConstraint,
  'state' | 'rejectsOtherWriters' | 'checkId' | 'staysGuarded' | 'label'
>

/** Every writer of a type pays for its recorded lists of fields. Further ones are treated like functions. */
export const maxRecordedIndexes = 16
/** Of a watch. One function can have several labels, for example with and without `indexIds`, or in two releases of Synod. */
const maxLabels = 8

export function entryIn(
  entries: Entries,
  { type }: { readonly type: string },
  index: string,
): StoredConstraint | undefined {
  return entries.find(one => one.type === type && one.index === index)
}

/** Whether the entry describes the index of this definition. Another default changes the value of a row that lacks the field. */
export function isRecorded(entry: StoredConstraint | undefined, actor: Actor): entry is StoredConstraint {
  if (entry === undefined) return false
  if (!isSameIndex(entry.identity, identityOf(actor, entry.index).identity))
    return isCarriedOver(entry, actor)
  return entry.label === undefined || hasLabel(actor, entry)
}

/** [UQ14] Such an entry keeps the form of a function until the next `enforce`, because its earlier writers cannot check the fields. */
export function isCarriedOver({ identity, index }: StoredConstraint, actor: Actor): boolean {
  return wasComputed(identity, identityOf(actor, index).identity, actor)
}

/** Adds the label of this definition to the watch of an entry that describes its index. The entry keeps its state. */
export function withOwnLabel(
  entries: Entries,
  entry: StoredConstraint,
  actor: Actor,
  period: string,
): Entries {
  const labels = [checkLabels(actor, entry.index).general, ...(entry.watch?.labels ?? [])].slice(0, maxLabels)
  const { declared = entry.identity.declared } = identityOf(actor, entry.index).identity
  const labelled = { ...entry, identity: { ...entry.identity, declared }, watch: { period, labels } }
  return entries.map(one => (one === entry ? labelled : one))
}

/** Whether the groups accept the writes of this definition without a mark. */
export function isWatched({ watch, index, label }: StoredConstraint, actor: Actor): boolean {
  return watch?.labels.includes(label ?? checkLabels(actor, index).general) === true
}

/** Adds or replaces an entry. */
export function withEntry(
  entries: Entries,
  actor: Actor,
  index: string,
  { state, rejectsOtherWriters, checkId, staysGuarded, label: given }: EntryState,
  period: string,
): Entries {
  const { type } = actor
  const replaced = entryIn(entries, actor, index)
  const others = entries.filter(one => one !== replaced && one.type === type && one.recorded !== undefined)
  const fields = recordedFields(actor, index)
  const recorded = others.length < maxRecordedIndexes ? fields : undefined
  const { general } = checkLabels(actor, index)
  const label = fields && (given ?? general)
  const same = isRecorded(replaced, actor) ? replaced : undefined
  // [UQ14] The writers that have the recorded labels may still run.
  const ofFunction = [...new Set([general, ...(same?.watch?.labels ?? [])])]
  const labels = label === undefined ? ofFunction.slice(0, maxLabels) : [label]
  const watch = { period, labels, acknowledgement: recorded && acknowledgementOf(label) }
  const { identity } = identityOf(actor, index)
  // A definition without an ID must not erase the one that other definitions of the function are compared with.
  const declared = identity.declared ?? (identity.source === '' ? same?.identity.declared : undefined)
  const entry = {
    type,
    index,
    identity: { ...identity, declared },
    state,
    rejectsOtherWriters,
    checkId,
    staysGuarded,
    label,
    recorded,
    watch,
  }
  return replaced === undefined ? [...entries, entry] : entries.map(one => (one === replaced ? entry : one))
}
