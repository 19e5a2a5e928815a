/** [SC11] Keeps every call away from a definition until it is known to fit the stored actors of its type. It writes nothing. */
import { constraintKeys, entriesOfRecord } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { sampleDelayMs } from '../data/calls/initial-state.ts'
import { historyOf, recordRows, withDefinition } from '../data/calls/version-record.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import { initialStateOf } from '../data/model/actors/initial-state.ts'
import { keyspace } from '../data/model/actors/keys.ts'
import { type History, IncompatibleDefinition, type Misfit, misfitsOf } from '../data/model/actors/misfits.ts'
import { loadVersions } from '../data/model/actors/recorded-defaults.ts'
import { type Declared, declaredBy } from '../data/model/actors/shapes.ts'
import type { Caller } from '../data/model/environment.ts'
import type { StoredConstraint } from '../data/model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../data/model/indexes/markers.ts'
import type { ListPorts } from '../data/queries/sources.ts'
import { hasRows } from '../data/queries/stored-rows.ts'

interface Verdict {
  readonly actor: Actor
  readonly declared: Declared
  readonly history: History
  readonly misfits: readonly Misfit[]
  /** It would not fit if its type had rows. */
  readonly needsEmptyType: boolean
}

const maxReportedMisfits = 10

export class DefinitionCheck {
  readonly #lists: ListPorts
  readonly #registered: ReadonlyMap<string, Actor>
  readonly #passed = Promise.withResolvers<void>()
  /** The accepted definitions, with `needsEmptyType`. */
  readonly #accepted = new WeakMap<Actor, boolean>()
  /** The check that the first calls of a process share. */
  #shared: Promise<void> | undefined

  constructor(lists: ListPorts, registered: ReadonlyMap<string, Actor>) {
    this.#lists = lists
    this.#registered = registered
  }

  /** Resolves when the registered definitions have been accepted for the first time. */
  get passed(): Promise<void> {
    return this.#passed.promise
  }

  readonly needsEmptyType = (actor: Actor): boolean => this.#accepted.get(actor) === true

  /** For a call. It waits for all registered types, so that a release that is refused writes none of them. */
  async require(actor: Actor, { dueAt }: Caller): Promise<void> {
    const isOwn = this.#shared === undefined
    this.#shared ??= this.checkRegistered({ dueAt }).finally(() => {
      this.#shared = undefined
    })
    try {
      await this.#shared
    } catch (error) {
      // The call that started the check may have had an earlier deadline.
      if (isOwn || !(error instanceof Unavailable) || this.#lists.store.environment.nowMs() >= dueAt)
        throw error
      return this.require(actor, { dueAt })
    }
    await this.#check([actor], { dueAt })
  }

  async checkRegistered(caller: Caller): Promise<void> {
    await this.checkAll([...this.#registered.values()], caller)
    this.#passed.resolve()
  }

  /** Accepts all of them, or throws. A type whose initial state is invalid is left to its own calls, which then fail. */
  checkAll(actors: readonly Actor[], caller: Caller): Promise<void> {
    return this.#check(
      actors.filter(actor => !this.#accepted.has(actor) && hasValidInitialState(actor)),
      caller,
    )
  }

  async #check(actors: readonly Actor[], caller: Caller): Promise<void> {
    const pending = actors.filter(actor => !this.#accepted.has(actor))
    const verdicts = await Promise.all(pending.map(actor => this.#judge(actor, caller)))
    const reasons = verdicts.flatMap(({ actor, misfits }) =>
      misfits.map(({ message }) => `- ${actor.type}: ${message}.`),
    )
    if (reasons.length > 0)
      throw new IncompatibleDefinition(
        [
          'this code cannot start, because it would misread stored actors or admit duplicates; no changes were applied.',
          ...reasons.slice(0, maxReportedMisfits),
          'If the stored actors are only local test data, you can discard them: stop the members, and delete their data folders.',
        ].join('\n'),
      )
    for (const { actor, declared, history, needsEmptyType } of verdicts) {
      if (this.#accepted.has(actor)) continue
      this.#accepted.set(actor, needsEmptyType)
      loadVersions(actor, withDefinition(history.versions, actor, declared, needsEmptyType))
    }
  }

  async #judge(actor: Actor, caller: Caller): Promise<Verdict> {
    const { store } = this.#lists
    const sample = initialStateOf(actor)
    const [records, [constraints]] = await Promise.all([
      store.readRows(recordRows(actor.type), caller),
      uniqueIndexesOf(actor).length === 0
        ? []
        : store.readRows([{ keyspace, key: constraintKeys[0] as string }], caller),
      store.environment.sleep(sampleDelayMs),
    ])
    const history = historyOf(actor, records, entriesOfRecord<StoredConstraint>(constraints?.value))
    const declared = declaredBy(actor, sample)
    const withRows = misfitsOf(actor, declared, history, true)
    const needsEmptyType = withRows.length > 0 && !(await hasRows(this.#lists, actor.type, caller))
    const misfits = needsEmptyType ? misfitsOf(actor, declared, history, false) : withRows
    return { actor, declared, history, misfits, needsEmptyType }
  }
}

function hasValidInitialState(actor: Actor): boolean {
  try {
    initialStateOf(actor)
    return true
  } catch {
    return false
  }
}
