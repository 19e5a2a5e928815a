/**
 * [OQ16] Compares an index function with that of a member, on stored rows. A query cannot show the actors that the member's
 * function omits from its range, so this finds an edit for which the application has not declared another version.
 */
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { getOrCreate } from '@synod/runtime/protocol'
import type { Actor } from '../../model/actors/definition.ts'
import type { Caller, Environment } from '../../model/environment.ts'
import { noteComparison } from '../../model/indexes/differences.ts'
import { missingIn } from '../../model/indexes/entry-changes.ts'
import { positionsIn } from '../../model/indexes/index-values.ts'
import type { NamedIndex } from '../../replica/indexes.ts'
import type { Group } from '../groups.ts'
import type { Received, RemoteClient } from './client.ts'
import { comparisonLimits, noteAgreement, textHashOf } from './compared-rows.ts'
import { type IndexedRow, indexId, type QueryOf } from './protocol.ts'

/** A response that an index has served. */
export interface Served extends Pick<Received<QueryOf<'page'>>, 'member'> {
  readonly definitionId?: string | undefined
}

type Result = boolean | Promise<boolean | undefined>

/** A row without a value is no evidence, because one process may lack a migration step. */
export function differsFrom({ actor, index }: NamedIndex, row: IndexedRow): boolean {
  const [own, other] = [positionsIn(actor, index, row), row.positions]
  return own !== null && other !== null && (own.length !== other.length || missingIn(own, other).length > 0)
}

export class IndexComparisons {
  readonly #members: RemoteClient
  readonly #environment: Environment
  /** By group, index, and the member's definition: whether that has the same values. */
  readonly #results = new WeakMap<Actor, Map<string, Result>>()

  constructor(members: RemoteClient, environment: Environment) {
    this.#members = members
    this.#environment = environment
  }

  /**
   * Whether the caller may use the response. It compares each definition of a member once. Undefined if that definition has not
   * responded again, so that the caller must repeat its request.
   */
  async accepts(
    group: Group,
    index: NamedIndex,
    served: Served,
    caller: Caller,
  ): Promise<boolean | undefined> {
    if (served.definitionId === undefined) return true
    const result = this.#resultOf(group, index, served)
    const isSame = typeof result === 'boolean' ? result : await this.#awaitResult(result, caller)
    if (isSame !== undefined) return this.#note(group, index, isSame)
    if (this.#environment.nowMs() < caller.dueAt) return undefined
    throw new Unavailable(
      `the index ${index.index} of ${index.actor.type} is being compared with that of ${served.member} (an entry in indexIds avoids this wait); no changes were applied: retry later`,
    )
  }

  /** The comparison outlasts the deadline of a caller, because a large type needs longer. */
  #awaitResult(result: Promise<boolean | undefined>, { dueAt }: Caller): Promise<boolean | undefined> {
    if (!Number.isFinite(dueAt)) return result
    const { promise, resolve } = Promise.withResolvers<undefined>()
    const cancel = this.#environment.schedule(Math.max(0, dueAt - this.#environment.nowMs()), () =>
      resolve(undefined),
    )
    return Promise.race([result, promise]).finally(cancel)
  }

  /** For a response that has shown a difference itself. Later ones of that definition are not used either. */
  reject(group: Group, index: NamedIndex, served: Served): void {
    if (served.definitionId === undefined) return
    this.#resultsOf(index.actor).set(keyOf(group, index, served), this.#note(group, index, false))
  }

  #resultOf(group: Group, index: NamedIndex, served: Served): Result {
    const results = this.#resultsOf(index.actor)
    const key = keyOf(group, index, served)
    return getOrCreate(results, key, () => {
      const settle = (isSame?: boolean): void => {
        if (results.get(key) !== result) return
        if (isSame === undefined) results.delete(key)
        else results.set(key, isSame)
      }
      const result = this.#compare(group, index, served)
      // The callers that still wait receive an error through `result`.
      result.then(settle, () => settle())
      return result
    })
  }

  #note(group: Group, { actor, index }: NamedIndex, isSame: boolean): boolean {
    noteComparison(actor, index, group.name, isSame, () => this.#environment.unique())
    return isSame
  }

  #resultsOf(actor: Actor): Map<string, Result> {
    const known = this.#results.get(actor)
    const results = known !== undefined && known.size < comparisonLimits.remembered ? known : new Map()
    this.#results.set(actor, results)
    return results
  }

  /** [OQ64] The first page is always compared, because equal texts can call different helpers. */
  async #compare(group: Group, index: NamedIndex, served: Served): Promise<boolean | undefined> {
    const textHash = textHashOf(index)
    const query = {
      type: 'indexedRows',
      index: indexId(index.actor, index.index),
      limit: comparisonLimits.rows,
      agreed: { textHash, definitionId: served.definitionId },
      point: 0,
    } as const
    for (let after: string | undefined; ; ) {
      const response = await this.#members.round(group, { ...query, after }, { prefer: served.member })
      if (response === undefined || response.definitionId !== served.definitionId) return undefined
      const { items, more, textHash: other = textHash } = response
      if (items.some(row => differsFrom(index, row))) return false
      if (!more || other === textHash) return true
      after = noteAgreement(group, index, other, (items.at(-1) as IndexedRow).row)
    }
  }
}

function keyOf(group: Group, { index }: NamedIndex, { definitionId }: Served): string {
  return `${group.name} ${definitionId} ${index}`
}
