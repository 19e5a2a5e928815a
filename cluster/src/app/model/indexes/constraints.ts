/** [UQ2] The recorded state of unique constraints. */
import { entriesOfRecord, type GuardedConstraint } from '@synod/actors'
import type { IndexIdentity } from '../index-identity/identity.ts'

/** A unique index of an actor type, and how far it is guaranteed. */
export interface Constraint {
  /** The type of the actors. */
  readonly type: string
  /** The name of the index. */
  readonly index: string
  /** `enforced`: the stored actors had no duplicates, and every writer must check the constraint. `pending`: the stored actors have not been checked. */
  readonly state: 'pending' | 'enforced'
  /** Also true for a pending constraint while it is being enforced, and after its index has changed. */
  readonly rejectsOtherWriters: boolean
}

/** An entry of the record. */
export interface StoredConstraint extends Constraint, GuardedConstraint {
  /** Of the definition that was declared or checked last. */
  readonly identity: IndexIdentity
  /** Identifies a period in which other writers were rejected without interruption, and the identity did not change. */
  readonly checkId?: string
  /** During a check: whether other writers were rejected before it. Its failure must not admit them then. */
  readonly staysGuarded?: boolean
}

export function constraintsIn(record: unknown): Constraint[] {
  return entriesOfRecord<StoredConstraint>(record).map(({ type, index, state, rejectsOtherWriters }) => ({
    type,
    index,
    state,
    rejectsOtherWriters,
  }))
}
