/** [UQ4, UQ5] `app.constraints`: lists, enforces and drops unique constraints. */
import { usageError } from '@synod/runtime/protocol'
import { DefiniteError } from '../../client/errors.ts'
import type { Actor, IndexOf } from '../model/actors/definition.ts'
import type { Registry } from '../model/actors/registry.ts'
import { type Constraint, constraintsIn } from '../model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { type ConstraintRecord, entryIn, isRecorded, withEntry } from './constraint-record.ts'
import { findDuplicates, type ScanPorts, UncheckedActor } from './duplicate-scan.ts'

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
    list: async () => constraintsIn(await call(caller => record.read(caller))),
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

async function enforce(ports: ConstraintPorts, actor: Actor, index: string): Promise<Enforcement> {
  const { record, call, lists } = ports
  const { type } = actor
  const names = uniqueIndexesOf(actor)
  if (!names.includes(index))
    throw usageError(`${type} has no unique index ${index} (unique indexes: ${names.join(', ') || 'none'})`)
  const resultOf = (duplicates: Enforcement['duplicates']): Enforcement => ({
    type,
    index,
    ...stateFor(duplicates.length === 0, staysGuarded),
    duplicates,
  })
  const guarded = await call(caller =>
    record.update(caller, entries => {
      const entry = entryIn(entries, actor, index)
      // Concurrent and repeated calls share one period, so that they do not invalidate each other.
      if (isRecorded(entry, actor) && entry.checkId !== undefined) return entries
      const checkId = lists.store.environment.unique()
      const staysGuarded = entry?.staysGuarded ?? entry?.rejectsOtherWriters === true
      return withEntry(entries, actor, index, {
        state: 'pending',
        rejectsOtherWriters: true,
        checkId,
        staysGuarded,
      })
    }),
  )
  const { checkId, staysGuarded = false } = entryIn(guarded, actor, index) ?? {}
  const conclude = async (isUnique: boolean): Promise<boolean> => {
    const concluded = await call(caller =>
      record.update(caller, entries =>
        entryIn(entries, actor, index)?.checkId === checkId
          ? withEntry(entries, actor, index, stateFor(isUnique, staysGuarded))
          : entries,
      ),
    )
    await call(caller => record.awaitCopies(caller))
    const entry = entryIn(concluded, actor, index)
    return isRecorded(entry, actor) && entry.state === 'enforced'
  }
  // A group can still prepare another writer's change until it has applied the commit. The scan waits for those it has.
  await call(caller => record.awaitCopies(caller))
  const duplicates = await findDuplicates(ports, actor, index).catch(async (error: unknown) => {
    if (!(error instanceof UncheckedActor)) throw error
    await conclude(false)
    throw new DefiniteError(`the constraint ${index} of ${type} stays pending, because ${error.message}`)
  })
  if (await conclude(duplicates.length === 0)) return resultOf([])
  if (duplicates.length > 0) return resultOf(duplicates)
  throw new DefiniteError(
    `the constraint ${index} of ${type} was dropped or redefined during its check, and is not enforced: repeat the call`,
  )
}

function stateFor(
  isUnique: boolean,
  staysGuarded: boolean,
): Pick<Constraint, 'state' | 'rejectsOtherWriters'> {
  return { state: isUnique ? 'enforced' : 'pending', rejectsOtherWriters: isUnique || staysGuarded }
}
