/** [UQ2, UQ8 to UQ11] The record of unique constraints, and what it demands of a definition. */
import { entriesOfRecord, type GuardedConstraint } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Actor } from '../actors/definition.ts'
import type { IndexIdentity } from './identity.ts'
import { uniqueIndexesOf } from './markers.ts'

/** A unique index of an actor type, and how far it is guaranteed. */
export interface Constraint {
  /** The type of the actors. */
  readonly type: string
  /** The name of the index. */
  readonly index: string
  /** `enforced`: no two actors have the same value. `pending`: the stored actors have not been checked, or other code has written one since. */
  readonly state: 'pending' | 'enforced'
  /** Also true for a pending constraint while it is being enforced, and after its index has changed. */
  readonly rejectsOtherWriters: boolean
}

/** [UQ9] All that a writer needs to check a unique list of fields that its own code lacks. */
export interface RecordedFields {
  readonly fields: readonly string[]
  readonly isMultiEntry: boolean
  /** For each field, with tags. */
  readonly defaults: Json
}

/** An entry of the record. */
export interface StoredConstraint extends Constraint, GuardedConstraint {
  /** Of the definition that was declared or checked last. */
  readonly identity: IndexIdentity
  /** One of the `checkLabels` of a list of fields. It covers the defaults only if rows have lacked a field. */
  readonly label?: number | undefined
  /** Absent for a function. */
  readonly recorded?: RecordedFields | undefined
  /** Identifies a period in which other writers were rejected without interruption, and the identity did not change. */
  readonly checkId?: string | undefined
  /** During a check: whether other writers were rejected before it. Its failure must not admit them then. */
  readonly staysGuarded?: boolean | undefined
}

/** [UQ8] `marks` has the values of the rows of marks. */
export function isMarked({ watch }: StoredConstraint, marks: readonly unknown[]): boolean {
  return (
    watch !== undefined && marks.some(periods => Array.isArray(periods) && periods.includes(watch.period))
  )
}

export function constraintsIn(record: unknown, marks: readonly unknown[]): Constraint[] {
  return entriesOfRecord<StoredConstraint>(record).map(entry => ({
    type: entry.type,
    index: entry.index,
    state: isMarked(entry, marks) ? 'pending' : entry.state,
    rejectsOtherWriters: entry.rejectsOtherWriters,
  }))
}

/** [UQ11] The constraints for which the groups reject every write of this definition. */
export function missingConstraints(entries: readonly StoredConstraint[], actor: Actor): StoredConstraint[] {
  return entries.filter(
    ({ type, index, rejectsOtherWriters, recorded }) =>
      type === actor.type && rejectsOtherWriters && !recorded && !uniqueIndexesOf(actor).includes(index),
  )
}

export function describeMissing({ type, index }: StoredConstraint): string {
  return (
    `this code cannot write ${type}, because it lacks the unique index ${index}, whose constraint the cluster has recorded. ` +
    `Declare that index, or drop the constraint: synod app drop-constraint ${type} ${index}`
  )
}

/** A group's rejection for a missing constraint. Other code, or the same after `drop`, can make the write. */
export class MissingConstraint extends Refused {}
