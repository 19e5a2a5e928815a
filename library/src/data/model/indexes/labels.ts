/** [TQ3] The labels by which a write states which index entries it changes, and the bounds with which they are compared. */

import {
  constraintId,
  entriesIn,
  hash32,
  type IndexLabels,
  readsRecordLabel,
  transactionLimits,
} from '@synod/actors'
import type { Actor } from '../actors/definition.ts'
import { DefaultsCache } from '../actors/earlier-defaults.ts'
import { holdsActor, type Row } from '../actors/row.ts'
import { stateVersionOf } from '../actors/row-encoding.ts'
import { differenceOf } from './differences.ts'
import { afterElements } from './encoding.ts'
import { missingIn, type RowWrite, rowWrite } from './entry-changes.ts'
import { fieldIndexOf, needsStep, type ResolvedFieldIndex, usesDefaults } from './field-index.ts'
import { identityOf } from './identity.ts'
import { uniqueIndexesOf } from './markers.ts'

/** The keys of a type count as one more index, for `list`. */
export const keyIndex = 0

const labelOverhead = 8
const idsByActor = new DefaultsCache<ReadonlyMap<string, number>>()

/** By name. Code with another identity of an index has another ID, so its labels are never mistaken for these. */
export function indexIds(actor: Actor): ReadonlyMap<string, number> {
  const known = idsByActor.get(actor)
  if (known !== undefined) return known
  const names = Object.keys(actor.definition.index ?? {})
  const ids = new Map(
    names.map(name => {
      // [FI6] A writer without a default stores no value for the field, which other code would read as its own default.
      const own = fieldIndexOf(actor, name)?.defaultHashes.map(hash => hash !== 0) ?? name
      return [name, hash32(`${actor.type} ${own} ${identityOf(actor, name).key}`) || 1]
    }),
  )
  idsByActor.set(actor, ids)
  return ids
}

/** [OQ16] The ID in the labels and ranges of this process. */
export function labelId(actor: Actor, name: string): number {
  return differenceOf(actor, name)?.labelId ?? (indexIds(actor).get(name) as number)
}

/** [FI6] The label of a write whose removed entries came from these defaults. It sorts after all entries. */
function defaultsLabel({ defaultHashes }: ResolvedFieldIndex): string {
  return `${afterElements}${hash32(defaultHashes.join())}`
}

/** The bounds that contain the `defaultsLabel` of every writer with other defaults. */
export function otherDefaults(actor: Actor, name: string): ReturnType<typeof labelBounds>[] {
  const own = defaultsLabel(fieldIndexOf(actor, name) as ResolvedFieldIndex)
  return [{ from: afterElements, to: own }, { from: `${own}\0` }]
}

/** [TX80] They state that a write has checked a definition of a unique index. Unlike the index's own label, they are never omitted. */
export interface CheckLabels {
  /** For a row that has all fields, whose value is then the same under any defaults. */
  readonly general: number
  /** The same label, unless the index is a list of stored fields. */
  readonly withDefaults: number
}

const checkLabelsByActor = new DefaultsCache<ReadonlyMap<string, CheckLabels>>()

/** The index must be unique. */
export function checkLabels(actor: Actor, name: string): CheckLabels {
  let byName = checkLabelsByActor.get(actor)
  if (byName === undefined) {
    byName = new Map(uniqueIndexesOf(actor).map(index => [index, checkLabelsOf(actor, index)]))
    checkLabelsByActor.set(actor, byName)
  }
  return byName.get(name) as CheckLabels
}

function checkLabelsOf(actor: Actor, name: string): CheckLabels {
  const general = hash32(`checks ${indexIds(actor).get(name)}`) || 1
  const fields = fieldIndexOf(actor, name)
  if (fields?.isComputed !== false) return { general, withDefaults: general }
  return { general, withDefaults: hash32(`${general} ${fields.defaultHashes}`) || 1 }
}

/** For the write of a draft's row. An index is omitted if its entries are unknown or too many, which only adds conflicts. */
export function labelsOf(write: RowWrite): IndexLabels {
  const { actor, key, row, storedRow, obligations } = write
  const labels: (number | string)[] = [keyIndex]
  if (holdsActor(row) !== holdsActor(storedRow)) labels.push(truncated(key))
  const recorded = obligations?.actor && rowWrite(obligations.actor, key, storedRow, row)
  // [TX70] The group rejects a write without these, so they come first.
  if (obligations !== undefined || uniqueIndexesOf(actor).length > 0)
    addConstraintLabels(labels, write, recorded)
  addEntryLabels(labels, write)
  if (recorded !== undefined) addEntryLabels(labels, recorded)
  return labels
}

function addConstraintLabels(
  labels: (number | string)[],
  { actor, row, obligations }: RowWrite,
  recorded: RowWrite | undefined,
): void {
  const start = labels.length
  const add = (label: number): unknown => labels.includes(label, start) || labels.push(label)
  const addChecked = (owner: Actor, name: string): void => {
    if (isUnconverted(owner, name, row) || differenceOf(owner, name)?.groups.size) return
    const { general, withDefaults } = checkLabels(owner, name)
    const fields = fieldIndexOf(owner, name)
    add(withDefaults)
    if (fields !== undefined && !(holdsActor(row) && usesDefaults(fields, row as Row))) add(general)
  }
  add(readsRecordLabel)
  obligations?.labels.forEach(add)
  for (const name of uniqueIndexesOf(actor)) {
    add(constraintId(actor.type, name))
    addChecked(actor, name)
  }
  if (recorded === undefined) return
  for (const { index, isKnown } of recorded.entryChanges) if (isKnown) addChecked(recorded.actor, index)
}

/** [UQ13] Only an import writes an older row. Without labels, it returns the constraint to pending. */
function isUnconverted(actor: Actor, index: string, row: Row | undefined): boolean {
  return holdsActor(row) && needsStep(actor, index, stateVersionOf(row as Row))
}

function addEntryLabels(
  labels: (number | string)[],
  { actor, row, storedRow, entryChanges }: RowWrite,
): void {
  let length = lengthOf(labels)
  for (const { index, added, removed, isKnown } of entryChanges) {
    const id = labelId(actor, index)
    // Two names can have the same fields.
    if (!isKnown || labels.includes(id) || isUnconverted(actor, index, row)) continue
    const start = labels.push(id) - 1
    for (const entry of added) labels.push(truncated(entry))
    for (const entry of removed) labels.push(truncated(entry))
    const fields = holdsActor(storedRow) ? fieldIndexOf(actor, index) : undefined
    if (fields !== undefined && usesDefaults(fields, storedRow as Row)) labels.push(defaultsLabel(fields))
    const own = lengthOf(labels, start)
    if (length + own > transactionLimits.labelsLength) labels.length = start
    else length += own
  }
}

/** [UQ16] Whether a writer has listed its entries of this index, and lacks one of these. */
export function lacksEntries(
  labels: IndexLabels,
  actor: Actor,
  name: string,
  entries: readonly string[],
): boolean {
  const listed = entriesIn(labels, indexIds(actor).get(name) as number)
  return listed !== undefined && missingIn(listed, entries.map(truncated)).length > 0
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

function lengthOf(labels: IndexLabels, start = 0): number {
  let length = 0
  for (let at = start; at < labels.length; at++) {
    const label = labels[at]
    length += labelOverhead + (typeof label === 'string' ? label.length : 0)
  }
  return length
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
