/**
 * [OQ16] Compares an index function with that of a member, on stored rows. A query cannot show the actors that the member's
 * function omits from its range, so this finds an edit for which the application has not declared another version.
 */
import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Actor } from '../../model/actors/definition.ts'
import type { Caller, Environment } from '../../model/environment.ts'
import { noteComparison } from '../../model/indexes/differences.ts'
import { missingIn } from '../../model/indexes/entry-changes.ts'
import { positionsIn } from '../../model/indexes/index-values.ts'
import type { NamedIndex } from '../../replica/indexes.ts'
import type { Group } from '../groups.ts'
import type { Received, RemoteClient } from './client.ts'
import { type IndexedRow, indexId, type QueryOf } from './protocol.ts'

/** The rows that a process compares before it uses a member's index, in each group. */
const comparisonLimits = { rows: 1_000 }
/** Every start or reload of a member adds some. */
const maxResults = 1_000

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
    const results = this.#resultsOf(index.actor)
    const key = keyOf(group, index, served)
    const result = results.get(key) ?? this.#compare(group, index, served)
    results.set(key, result)
    const isSame = await result
    if (isSame !== undefined) return this.#note(index, isSame)
    if (results.get(key) === result) results.delete(key)
    if (this.#environment.nowMs() < caller.dueAt) return undefined
    throw new Unavailable(
      `the index ${index.index} of ${index.actor.type} could not be compared with that of ${served.member} in time; no changes were applied`,
    )
  }

  /** For a response that has shown a difference itself. Later ones of that definition are not used either. */
  reject(group: Group, index: NamedIndex, served: Served): void {
    if (served.definitionId === undefined) return
    this.#resultsOf(index.actor).set(keyOf(group, index, served), this.#note(index, false))
  }

  #note({ actor, index }: NamedIndex, isSame: boolean): boolean {
    noteComparison(actor, index, isSame, () => this.#environment.unique())
    return isSame
  }

  #resultsOf(actor: Actor): Map<string, Result> {
    const known = this.#results.get(actor)
    const results = known !== undefined && known.size < maxResults ? known : new Map()
    this.#results.set(actor, results)
    return results
  }

  async #compare(group: Group, index: NamedIndex, served: Served): Promise<boolean | undefined> {
    const query = {
      type: 'indexedRows',
      index: indexId(index.actor, index.index),
      after: undefined,
      limit: comparisonLimits.rows,
      point: 0,
    } as const
    const response = await this.#members.round(group, query, { prefer: served.member })
    if (response === undefined || response.definitionId !== served.definitionId) return undefined
    return !response.items.some(row => differsFrom(index, row))
  }
}

function keyOf(group: Group, { index }: NamedIndex, { definitionId }: Served): string {
  return `${group.name} ${definitionId} ${index}`
}
