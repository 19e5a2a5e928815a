/** [UQ9, UQ10] The recorded lists of fields, as this process has last read them. A group rejects a writer that lacks one. */
import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Actor } from '../model/actors/definition.ts'
import { DefaultsCache } from '../model/actors/earlier-defaults.ts'
import type { Caller } from '../model/environment.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import type { Obligations } from '../model/indexes/entry-changes.ts'
import { hasLabel, obligationsOf } from '../model/indexes/recorded-indexes.ts'

/** An attempt has followed a record that is outdated, and must run again. */
export class ConstraintsChanged extends Unavailable {}

export interface KnownConstraintPorts {
  /** Reads the record, and passes it to `learn`. */
  reload(caller: Caller): Promise<unknown>
  onChange(): void
}

export class KnownConstraints {
  readonly #ports: KnownConstraintPorts
  #byType: ReadonlyMap<string, readonly StoredConstraint[]> = new Map()
  #byActor = new DefaultsCache<Obligations | null>()
  /** Equal for two records that demand the same of every writer. */
  #signature = '[]'

  constructor(ports: KnownConstraintPorts) {
    this.#ports = ports
  }

  learn(record: readonly StoredConstraint[]): void {
    const entries = record.filter(entry => entry.rejectsOtherWriters && entry.recorded !== undefined)
    const signature = JSON.stringify(entries.map(({ type, index, label }) => [type, index, label]))
    if (signature === this.#signature) return
    this.#signature = signature
    this.#byType = Map.groupBy(entries, ({ type }) => type)
    this.#byActor = new DefaultsCache()
    this.#ports.onChange()
  }

  /** Undefined if the definition declares all of them. */
  readonly obligationsOf = (actor: Actor): Obligations | undefined => {
    const entries = this.#byType.get(actor.type)
    if (entries === undefined) return undefined
    if (this.#byActor.get(actor) === undefined) {
      const others = entries.filter(entry => !hasLabel(actor, entry))
      this.#byActor.set(actor, others.length === 0 ? null : obligationsOf(actor, others, this.#confirmer()))
    }
    return this.#byActor.get(actor) ?? undefined
  }

  #confirmer(): (caller: Caller) => Promise<void> {
    const signature = this.#signature
    return async caller => {
      await this.#ports.reload(caller)
      if (this.#signature !== signature)
        throw new ConstraintsChanged('the unique constraints have changed; no changes were applied')
    }
  }
}
