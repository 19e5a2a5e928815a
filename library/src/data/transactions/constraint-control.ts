/** [UQ4, UQ5, UQ8] `app.constraints`: lists, enforces and drops unique constraints. */

import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { usageError } from '@synod/runtime/protocol'
import { loadDefaults } from '../calls/version-record.ts'
import type { Actor, IndexOf } from '../model/actors/definition.ts'
import type { Registry } from '../model/actors/registry.ts'
import {
  type Constraint,
  constraintsIn,
  isMarked,
  type StoredConstraint,
} from '../model/indexes/constraints.ts'
import { checkLabels } from '../model/indexes/labels.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { entryIn, isRecorded, isWatched, withEntry } from './constraint-entries.ts'
import type { ConstraintRecord } from './constraint-record.ts'
import { findDuplicates, type ScanPorts, UncheckedActor, UsesDefaults } from './duplicate-scan.ts'

/** The result of `constraints.enforce`. */
export interface Enforcement extends Constraint {
  /** For each value that several actors have, their keys: at most 100 values, with 10 keys each. */
  readonly duplicates: readonly (readonly string[])[]
}

/** The type of `app.constraints`. Later releases may add members, so do not implement it. */
export interface ConstraintControl {
  /** The constraints that any process has declared, and that were not dropped. */
  list(): Promise<Constraint[]>
  /**
   * Rejects writers that lack the constraint, and then checks all actors. If it finds duplicates, the result lists them, and the
   * constraint is pending again. After an interruption, other writers may still be rejected: repeat the call, or drop it.
   */
  enforce<Type extends Actor>(actor: Type, index: IndexOf<Type>): Promise<Enforcement>
  /** Lets other writers change the type again, and resolves to whether the constraint existed. Code with `unique` still checks it. */
  drop(actor: { readonly type: string }, index: string): Promise<boolean>
}

export const constraintMethods = ['list', 'enforce', 'drop'] as const satisfies (keyof ConstraintControl)[]

export interface ConstraintPorts extends ScanPorts {
  readonly record: ConstraintRecord
  readonly registry: Registry
}

export function constraintControl(ports: ConstraintPorts): ConstraintControl {
  const { record, registry, call } = ports
  return {
    list: () =>
      call(async caller => constraintsIn(await record.read(caller), await record.readMarks(caller))),
    enforce: async (actor, index) => enforce(ports, registry.require(actor), index),
    async drop(actor, index) {
      if (typeof actor?.type !== 'string' || typeof index !== 'string')
        throw usageError("constraints.drop needs an actor and an index, like drop(User, 'email')")
      let hasExisted = false
      await call(caller =>
        record.update(caller, entries => {
          const entry = entryIn(entries, actor, index)
          hasExisted = entry !== undefined
          return hasExisted ? entries.filter(one => one !== entry) : entries
        }),
      )
      // Until a group has applied the commit, it would still reject other writers.
      await call(caller => record.awaitCopies(caller))
      return hasExisted
    },
  }
}

async function enforce(
  ports: ConstraintPorts,
  actor: Actor,
  index: string,
  label?: number,
): Promise<Enforcement> {
  const { record, call } = ports
  const { type } = actor
  const names = uniqueIndexesOf(actor)
  if (!names.includes(index))
    throw usageError(`${type} has no unique index ${index} (unique indexes: ${names.join(', ') || 'none'})`)
  // [SC9, SC11] The labels depend on the kept defaults, and code that does not fit must not change the record.
  await call(async caller => loadDefaults(ports.lists.store, actor, caller))
  const started = await startCheck(ports, actor, index, label)
  const { checkId, staysGuarded = false, watch } = started
  const conclude = async (isUnique: boolean): Promise<boolean> => {
    const state = { ...stateFor(isUnique, staysGuarded), label: started.label }
    const concluded = await call(caller =>
      record.update(caller, entries =>
        entryIn(entries, actor, index)?.checkId === checkId
          ? withEntry(entries, actor, index, state, watch?.period ?? record.newPeriod())
          : entries,
      ),
    )
    await call(caller => record.awaitCopies(caller))
    const entry = entryIn(concluded, actor, index)
    return isRecorded(entry, actor) && entry.state === 'enforced'
  }
  const fail = async (reason: string): Promise<never> => {
    await conclude(false)
    throw new DefiniteError(`the constraint ${index} of ${type} stays pending, because ${reason}`)
  }
  // A group can still prepare another writer's change until it has applied the commit. The scan waits for those it has.
  await call(caller => record.awaitCopies(caller))
  const { withDefaults } = checkLabels(actor, index)
  let duplicates: string[][]
  try {
    duplicates = await findDuplicates(ports, actor, index, (started.label ?? withDefaults) === withDefaults)
  } catch (error) {
    if (error instanceof UsesDefaults) return enforce(ports, actor, index, withDefaults)
    if (error instanceof UncheckedActor) return fail(error.message)
    throw error
  }
  if (duplicates.length === 0 && isMarked(started, await call(caller => record.readMarks(caller))))
    return fail(
      'code with another definition of the index has written during its check: deploy the same code everywhere, and repeat the call',
    )
  const isEnforced = await conclude(duplicates.length === 0)
  if (isEnforced || duplicates.length > 0)
    return { type, index, ...stateFor(isEnforced, staysGuarded), duplicates: isEnforced ? [] : duplicates }
  throw new DefiniteError(
    `the constraint ${index} of ${type} was dropped, redefined or bypassed during its check, and is not enforced: deploy the same code everywhere, and repeat the call`,
  )
}

/** Rejects other writers, and resolves to the entry. */
async function startCheck(
  { record, call, lists }: ConstraintPorts,
  actor: Actor,
  index: string,
  label: number | undefined,
): Promise<StoredConstraint> {
  const guarded = await call(caller =>
    record.update(caller, async entries => {
      const entry = entryIn(entries, actor, index)
      // Concurrent and repeated calls share one period, so that they do not invalidate each other.
      const canShare =
        isRecorded(entry, actor) &&
        entry.checkId !== undefined &&
        entry.label === (label ?? entry.label) &&
        isWatched(entry, actor)
      if (canShare && !isMarked(entry, await record.readMarks(caller))) return entries
      const checkId = lists.store.environment.unique()
      const staysGuarded = entry?.staysGuarded ?? entry?.rejectsOtherWriters === true
      const state = { state: 'pending', rejectsOtherWriters: true, checkId, staysGuarded, label } as const
      return withEntry(entries, actor, index, state, record.newPeriod())
    }),
  )
  return entryIn(guarded, actor, index) as StoredConstraint
}

function stateFor(
  isUnique: boolean,
  staysGuarded: boolean,
): Pick<Constraint, 'state' | 'rejectsOtherWriters'> {
  return { state: isUnique ? 'enforced' : 'pending', rejectsOtherWriters: isUnique || staysGuarded }
}
