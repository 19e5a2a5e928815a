/** Registers and reloads the definitions of a process, and compares them with those that the cluster has recorded. */

import { getOrCreate } from '@synod/runtime/lookup'
import { errorMessage } from '@synod/runtime/protocol'
import { checkInitialStates } from '../data/calls/initial-state.ts'
import { loadDefaults } from '../data/calls/version-record.ts'
import type { Groups } from '../data/groups/groups.ts'
import { recordMemberTypes } from '../data/migration/renamed-types.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import { withEarlierDefaults } from '../data/model/actors/earlier-defaults.ts'
import type { Registry } from '../data/model/actors/registry.ts'
import { IncompatibleDefinition } from '../data/model/actors/unreadable.ts'
import type { Caller } from '../data/model/environment.ts'
import { AccessDenied } from '../data/store/access-errors.ts'
import type { ConstraintRecord } from '../data/transactions/constraint-record.ts'
import type { Saga } from '../runs/journal/definition.ts'
import { warnOfConstraints } from './constraint-status.ts'
import type { ApplicationPorts, Upcalls } from './ports.ts'
import { checkDefinitions } from './run-types.ts'
import { checkIndexes, runStartupCheck } from './startup-check.ts'
import type { DataAccess } from './wire-data.ts'

/** Of one attempt to check the initial states. It is short, because it can delay the exit of a process that has left. */
const checkTimeoutMs = 2_000

export interface Definitions extends Pick<Upcalls, 'requireChecked' | 'withRecordedIndexes'> {
  /** [AP91] Adds definitions. Returns whether the latest definition of a type has changed. */
  define(actors: readonly Actor[], runs?: readonly Saga[]): boolean
  /** [SC11] Like `define`, but throws `IncompatibleDefinition` instead of replacing the code that runs. The last call wins. */
  reload(actors: readonly Actor[], runs?: readonly Saga[]): Promise<boolean>
  /** [SC11] Throws only `IncompatibleDefinition`. After any other failure, the calls and the host repeat the check, and report it. */
  requireFit(actors: readonly Actor[]): Promise<void>
  /** [SC11] One attempt to check the registered definitions. */
  checkDefinitions(): Promise<void>
  /** [SC3] A call loads the defaults that it needs, but an index build has no caller, and a read with `maxAgeMs` may have no quorum. */
  preloadDefaults(): void
  /** [AP82] Records the definitions of this process if they fit, and reports the changes that affect unstored actors. */
  checkInitialStates(report: (message: string) => void): Promise<void>
  /** [UQ3] Records the constraints of types that this process has not written yet. */
  declareConstraints(): Promise<void>
  /** [OQ10] Checks the stored entries of index functions before a query needs them. */
  checkIndexes(): Promise<void>
  /** [UQ11] Warns at startup, because the first rejected write may come much later. */
  reportConstraints(): Promise<void>
}

export function manageDefinitions(
  { environment, checksDefinitions, access }: ApplicationPorts,
  data: DataAccess,
  hasEnded: () => boolean,
): Definitions {
  const { registry, definitions, constraints, store, warn } = data
  const recordings = new WeakMap<Actor, Promise<void>>()
  let lastReload: Promise<unknown> = Promise.resolve()
  const attempt = (timeoutMs = checkTimeoutMs): Caller => ({ dueAt: environment.nowMs() + timeoutMs })

  function record(actors: Actor[], isClient: boolean, report: (message: string) => void): Promise<void> {
    const { samplesOf } = definitions
    return checkInitialStates(store, { actors, isClient, samplesOf, report }, attempt())
  }

  /** [SC2] A transaction can write such a type. A read must not depend on the record, so after a while it continues in the background. */
  function recordUnregistered(actor: Actor): Promise<void> {
    const step = (): Promise<void> =>
      record([actor], true, message => warn('SYNOD_INITIAL_STATE_CHANGED', message)).catch(error => {
        // A client that cannot write stores no actor either.
        if (!(error instanceof AccessDenied)) throw error
      })
    const recorded = runStartupCheck(step, warn, hasEnded, environment)
    return Promise.race([recorded, environment.sleep(checkTimeoutMs)])
  }

  const control: Definitions = {
    define(actors, runs) {
      const isChanged = register(data, actors, runs)
      if (isChanged) control.preloadDefaults()
      return isChanged
    },
    reload(actors, runs) {
      const reload = async (): Promise<boolean> => {
        checkDefinitions(actors, runs)
        await control.requireFit(actors)
        return control.define(actors, runs)
      }
      const result = lastReload.then(reload, reload)
      lastReload = result
      return result
    },
    async requireFit(actors) {
      const caller = attempt(Math.min(checkTimeoutMs, data.deadlineMs))
      try {
        await definitions.checkAll(actors.map(registry.bind), caller)
      } catch (error) {
        if (error instanceof IncompatibleDefinition) throw error
      }
    },
    checkDefinitions: () => definitions.checkRegistered(attempt()),
    async requireChecked(actor, caller) {
      await definitions.require(actor, caller)
      if (!registry.actors.has(actor.type))
        await getOrCreate(recordings, actor, () => recordUnregistered(actor))
    },
    preloadDefaults() {
      for (const actor of registry.actors.values()) {
        // A host that checks its definitions loads their defaults that way.
        if (actor.earlierDefaults?.isLoaded !== false || checksDefinitions) continue
        void runStartupCheck(
          async () => loadDefaults(store, actor, attempt()),
          warn,
          () => hasEnded() || registry.actors.get(actor.type) !== actor,
          environment,
          `read the defaults of earlier versions of ${actor.type}`,
          // A member is not ready until its indexes are built.
          1_000,
        )
      }
    },
    async checkInitialStates(report) {
      // A reload during the check must not be recorded unchecked.
      const actors = [...registry.actors.values()]
      await definitions.checkRegistered(attempt())
      await record(actors, access !== undefined, report)
      // That check takes any row for existing data, so the other records follow it.
      if (access === undefined) await recordMemberTypes(store, actors, attempt())
      data.feeds.declare()
    },
    declareConstraints: () => constraints.declareAll([...registry.actors.values()], checkTimeoutMs),
    checkIndexes: () => checkIndexes(data.listPorts, registry.actors),
    async reportConstraints() {
      const entries = await constraints.read(attempt())
      for (const actor of registry.actors.values()) warnOfConstraints(entries, actor, warn)
    },
    // [UQ9] The sender of the query may know a later record, and scans until this process does.
    withRecordedIndexes(actor) {
      constraints
        .refresh(attempt(), checkTimeoutMs)
        ?.catch(error => data.log('debug', `cannot read the unique constraints: ${errorMessage(error)}`))
      return constraints.known.obligationsOf(actor)?.actor
    },
  }
  return control
}

export function bindActor<Type extends Actor>(
  actor: Type,
  { replicas, checksDefinitions }: ApplicationPorts,
  requireChecked: Upcalls['requireChecked'],
): Type {
  const bound = withEarlierDefaults(actor, replicas, checksDefinitions)
  if (checksDefinitions && bound.earlierDefaults !== undefined)
    bound.earlierDefaults.check ??= caller => requireChecked(bound, caller)
  return bound
}

export function register(
  { registry, feeds }: Pick<DataAccess, 'registry' | 'feeds'>,
  actors: readonly Actor[],
  runs: readonly Saga[] = [],
): boolean {
  const bound = runs.map(run => feeds.withDelivery(run))
  return registry.register([...actors, ...bound], checkDefinitions(actors, runs))
}

/** [UQ9] Builds the indexes of recorded constraints, which writers check even if their code lacks them. */
export function defineRecordedIndexes(registry: Registry, { known }: ConstraintRecord, groups: Groups): void {
  for (const actor of registry.actors.values()) {
    const recorded = known.obligationsOf(actor)?.actor
    for (const { changeStream } of groups.all) {
      if (recorded === undefined) changeStream.definitions.dropRecorded(actor.type)
      else changeStream.definitions.define(recorded)
    }
  }
}
