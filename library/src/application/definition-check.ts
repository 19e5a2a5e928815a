/** [SC11] Keeps every call away from a definition until it has been tried on the stored actors of its type. It writes nothing. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { printable } from '@synod/cluster/text/printable.ts'
import { renamedTypes } from '../data/migration/renamed-types.ts'
import { type StartupPorts, scanAtStartup } from '../data/migration/startup-scan.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import { initialStateOf } from '../data/model/actors/initial-state.ts'
import { loadVersions } from '../data/model/actors/recorded-defaults.ts'
import type { StepSample } from '../data/model/actors/step-samples.ts'
import { IncompatibleDefinition } from '../data/model/actors/unreadable.ts'
import type { Caller } from '../data/model/environment.ts'

interface CheckPorts extends StartupPorts {
  readonly registered: ReadonlyMap<string, Actor>
  warn(code: string, message: string): void
}

const maxReportedReasons = 10

export class DefinitionCheck {
  readonly #ports: CheckPorts
  readonly #passed = Promise.withResolvers<void>()
  /** The accepted definitions, with the samples of their steps. */
  readonly #accepted = new WeakMap<Actor, readonly StepSample[]>()
  /** A scan can take seconds, so the host and the first calls of a process share one. */
  readonly #running = new WeakMap<Actor, Promise<void>>()

  constructor(ports: CheckPorts) {
    this.#ports = ports
  }

  /** Resolves when the registered definitions have been accepted for the first time. */
  get passed(): Promise<void> {
    return this.#passed.promise
  }

  readonly samplesOf = (actor: Actor): readonly StepSample[] | undefined => this.#accepted.get(actor)

  /** For a call. It waits for all registered types, so that a release that is refused writes none of them. */
  async require(actor: Actor, { dueAt }: Caller): Promise<void> {
    await this.checkRegistered({ dueAt })
    await this.#check([actor], this.#ports.role === 'reader' ? 'reader' : 'client', { dueAt })
  }

  async checkRegistered(caller: Caller): Promise<void> {
    await this.checkAll([...this.#ports.registered.values()], caller)
    this.#passed.resolve()
  }

  /** Accepts all of them, or throws. A type whose initial state is invalid is left to its own calls, which then fail. */
  checkAll(actors: readonly Actor[], caller: Caller): Promise<void> {
    const valid = actors.filter(actor => !this.#accepted.has(actor) && hasValidInitialState(actor))
    return this.#check(valid, this.#ports.role, caller)
  }

  async #check(actors: readonly Actor[], role: CheckPorts['role'], caller: Caller): Promise<void> {
    const pending = actors.filter(actor => !this.#accepted.has(actor))
    if (pending.length === 0) return
    const shared = pending.map(actor => this.#running.get(actor)).find(check => check !== undefined)
    if (shared !== undefined) {
      await shared.catch((error: unknown) => {
        // The caller that started the check may have had an earlier deadline.
        if (!(error instanceof Unavailable) || this.#ports.lists.store.environment.nowMs() >= caller.dueAt)
          throw error
      })
      return this.#check(pending, role, caller)
    }
    const check = this.#accept(pending, role, caller).finally(() => {
      for (const actor of pending) this.#running.delete(actor)
    })
    for (const actor of pending) this.#running.set(actor, check)
    return check
  }

  async #accept(actors: readonly Actor[], role: CheckPorts['role'], caller: Caller): Promise<void> {
    const { lists, registered, warn } = this.#ports
    const [outcomes, renamed] = await Promise.all([
      scanAtStartup({ ...this.#ports, role }, actors, caller),
      role === 'member' ? renamedTypes(lists, actors, registered, caller) : undefined,
    ])
    const reasons = outcomes.flatMap(({ actor, check, refusals }) =>
      refusals.concat((check.isNew && renamed?.get(actor.type)) || []),
    )
    if (reasons.length > 0)
      throw new IncompatibleDefinition(
        [
          'this code cannot start, because it would misread stored actors or admit duplicates; no changes were applied.',
          ...reasons.slice(0, maxReportedReasons).map(reason => `- ${printable(reason)}.`),
          'If the stored actors are only local test data, you can discard them: stop the members, and delete their data folders.',
        ].join('\n'),
      )
    for (const { actor, check, warnings } of outcomes) {
      this.#accepted.set(actor, check.samples)
      loadVersions(actor, check.versions)
      for (const { code, message } of warnings) warn(code, message)
    }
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
