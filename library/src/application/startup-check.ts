/** Runs the comparison of a process's definitions with the stored data (AP82, SC11, OQ10). */
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Warn } from '@synod/cluster/config/warnings.ts'
import { isStorageFull } from '../data/budget/storage-pause.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import { IncompatibleDefinition } from '../data/model/actors/unreadable.ts'
import type { Environment } from '../data/model/environment.ts'
import { fieldIndexOf } from '../data/model/indexes/field-index.ts'
import { declaredId } from '../data/model/indexes/identity.ts'
import { declaredIndex } from '../data/model/indexes/markers.ts'
import type { ListPorts } from '../data/queries/sources.ts'
import type { IndexFinding } from '../data/replica/index-validation.ts'
import type { NamedIndex } from '../data/replica/indexes.ts'
import type { ConstraintRecord } from '../data/transactions/constraint-record.ts'
import { messageOf } from '../runs/journal/errors.ts'

const firstRetryMs = 500
const attemptTimeoutMs = 10_000
/** The next attempt continues where this one has ended, but only after a pause. */
const indexCheckTimeoutMs = 300_000

/**
 * Retries until the cluster is available and has space. Any other failure becomes a warning. The host must release the timers of
 * `environment` when it ends, so that a pending retry does not keep the process alive.
 */
export async function runStartupCheck(
  check: () => Promise<void>,
  warn: Warn,
  hasEnded: () => boolean,
  environment: Pick<Environment, 'sleep' | 'random'>,
  purpose = 'check the initial states',
  maxRetryMs = 30_000,
): Promise<void> {
  for (let retryMs = firstRetryMs; !hasEnded(); retryMs = Math.min(2 * retryMs, maxRetryMs)) {
    try {
      return await check()
    } catch (error) {
      if (hasEnded()) return
      if (error instanceof IncompatibleDefinition) return warn(error.code, error.message)
      if (!(error instanceof Unavailable || error instanceof IndefiniteError || isStorageFull(error))) {
        return warn('SYNOD_INITIAL_STATE_UNCHECKED', `cannot ${purpose}: ${messageOf(error)}`)
      }
      await environment.sleep(retryMs * (1 - environment.random() / 2))
    }
  }
}

/**
 * [OQ10] Checks the indexes for which a query would have to wait. `actors` is live, so a reload during the check does not bring
 * back an earlier definition.
 */
export async function checkIndexes(lists: ListPorts, actors: ReadonlyMap<string, Actor>): Promise<void> {
  const { environment } = lists.store
  for (const actor of actors.values()) {
    const names = Object.keys(actor.definition.index ?? {}).filter(
      name => declaredId(actor, name) === undefined && fieldIndexOf(actor, name)?.isComputed !== false,
    )
    for (const { group, barrier } of names.length === 0 ? [] : lists.readPoints.barriers({ prefix: '' })) {
      if (!group.isHere) continue
      // A new function may rely on writes that this replica has yet to apply, so older rows would show a false difference.
      if ((await lists.barriers.pass(group, barrier, environment.nowMs() + attemptTimeoutMs)) === undefined)
        throw new Unavailable(`the replica of ${group.name} has not caught up`)
      for (const index of names)
        if (actors.get(actor.type) === actor)
          await group.indexes.check({ actor, index }, environment.nowMs() + indexCheckTimeoutMs)
    }
  }
}

export interface FindingPorts {
  readonly constraints: ConstraintRecord
  readonly environment: Environment
  readonly warn: Warn
  hasEnded(): boolean
}

/** [OQ10, UQ15, UQ16] The replica corrects its entries itself. */
export function onIndexFinding(
  { constraints, environment, warn, hasEnded }: FindingPorts,
  { actor, index }: NamedIndex,
  finding: IndexFinding,
): void {
  const { isUnique } = declaredIndex(actor, index)
  const other =
    finding === 'difference'
      ? 'its stored entries, which this process corrects'
      : 'in a process that has written it'
  const report = (): void =>
    warn(
      'SYNOD_INDEX_CHANGED',
      `the index ${index} of ${actor.type} gives other values than ${other}. ` +
        `When its results change, raise indexVersions.${index}, so that processes with the old and the new code can tell` +
        (isUnique
          ? `. Its constraint is pending: run synod app enforce ${actor.type} ${index} --module FILE`
          : ''),
    )
  // A constraint that has never been enforced may have duplicates without any edit.
  if (finding !== 'duplicate') report()
  if (!isUnique) return
  const suspend = async (): Promise<void> => {
    const caller = { dueAt: environment.nowMs() + attemptTimeoutMs }
    if (await constraints.suspend(actor, index, finding === 'write', caller)) report()
  }
  void runStartupCheck(
    suspend,
    warn,
    hasEnded,
    environment,
    `return the constraint ${index} of ${actor.type} to pending`,
  )
}
