/** [MG21] What deploying a definition would do: which indexes the members build, and whether a rollback is possible. */

import { collectionsOf } from '../collections/model/fields.ts'
import type { DefinitionSummary } from '../groups/remote/protocol.ts'
import type { Actor } from '../model/actors/definition.ts'
import { unbound } from '../model/actors/earlier-defaults.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import type { TypeRecord } from '../model/actors/row-check.ts'
import { shapeIn } from '../model/actors/shapes.ts'
import { lacksField, pathOf } from '../model/indexes/field-values.ts'
import { declaredIndex, uniqueIndexesOf } from '../model/indexes/markers.ts'
import { recordedFields } from '../model/indexes/recorded-indexes.ts'
import { indexDefinitionOf } from '../replica/index-definitions.ts'
import type { MemberDefinitions } from './members.ts'

/** The effects of deploying the definition of one actor type. */
export interface DeploymentEffects {
  /** The name of the type. */
  readonly type: string
  /**
   * The indexes that members must build from all actors of the type. Queries wait for them meanwhile. `unknown` means that a
   * member has not reported its indexes, because it is down.
   */
  readonly indexes: readonly { readonly name: string; readonly change: 'built' | 'rebuilt' | 'unknown' }[]
  /** Why the running code could not read or write the actors after this code has run. Empty if it can. */
  readonly rollbackObstacles: readonly string[]
}

export class DeploymentCheck {
  readonly #actor: Actor
  /** The number of stored actors that lack each field of the field indexes. */
  readonly #lacking: Map<string, number>

  constructor(actor: Actor) {
    const fields = Object.keys(actor.definition.index ?? {}).flatMap(
      name => declaredIndex(actor, name).fields ?? [],
    )
    this.#actor = actor
    this.#lacking = new Map(fields.map(field => [field, 0]))
  }

  visit(row: Row): void {
    if (!isRow(row)) return
    for (const [field, count] of this.#lacking)
      if (lacksField(row, pathOf(field))) this.#lacking.set(field, count + 1)
  }

  effects(members: MemberDefinitions, history: TypeRecord): DeploymentEffects {
    const { type, definition } = this.#actor
    const running = [...members.values()].flatMap(all => all?.filter(one => one.type === type) ?? [])
    const isKnown = ![...members.values()].includes(undefined)
    const indexes = Object.keys(definition.index ?? {}).flatMap(name => {
      const change = this.#changeOf(name, running, isKnown)
      return change === undefined ? [] : [{ name, change }]
    })
    return {
      type,
      indexes,
      rollbackObstacles: rollbackObstacles(this.#actor, running, history),
    }
  }

  /** It applies the test with which a replica decides whether to keep a stored index. */
  #changeOf(
    name: string,
    running: readonly DefinitionSummary[],
    isKnown: boolean,
  ): DeploymentEffects['indexes'][number]['change'] | undefined {
    // A member that starts compares its stored indexes before it has loaded the kept defaults.
    const own = indexDefinitionOf(unbound(this.#actor), name)
    const { fields = [] } = declaredIndex(this.#actor, name)
    const count = (at: string): number => this.#lacking.get(fields[Number(at)] ?? '') ?? 0
    const reported = running.map(({ indexes }) => indexes)
    const keeps = ({ storedName, fingerprint }: { storedName: string; fingerprint: string }): boolean =>
      storedName === own.name &&
      (fingerprint === own.fingerprint || own.accepts?.(fingerprint, count) === true)
    if (reported.length > 0 && reported.every(indexes => indexes.some(keeps))) return undefined
    if (reported.length === 0 && !isKnown) return 'unknown'
    return reported.flat().some(other => other.name === name || other.storedName === own.name)
      ? 'rebuilt'
      : 'built'
  }
}

/** If no member defines the type, the last start that was recorded stands for the running code. */
function rollbackObstacles(
  actor: Actor,
  running: readonly DefinitionSummary[],
  { versions, constraints }: TypeRecord,
): string[] {
  const { version = 1 } = actor.definition
  const oldest = Math.min(...(running.length > 0 ? running : versions.slice(-1)).map(one => one.version))
  const arrays = collectionsOf(actor).filter(name => shapeIn(versions.at(-1)?.shapes, name) === 'array')
  const isNew = (name: string): boolean =>
    running.length > 0
      ? running.some(({ uniqueIndexes }) => !uniqueIndexes.includes(name))
      : versions.length > 0 && !constraints.some(({ index }) => index === name)
  // [UQ9, UQ11] Other code can check only a list of stored fields.
  const computed = uniqueIndexesOf(actor).filter(name => isNew(name) && !recordedFields(actor, name))
  return [
    ...(oldest < version
      ? [
          `code of version ${oldest} cannot read an actor once this code has written it with version ${version}`,
        ]
      : []),
    ...arrays.map(
      name =>
        `code that defines ${name} as an array cannot read an actor once this code has made it a collection`,
    ),
    ...computed.map(
      name =>
        `code without the unique index ${name} cannot write once that constraint is enforced, until you run synod app drop-constraint ${actor.type} ${name}`,
    ),
  ]
}
