/**
 * [OQ16] Compares an index function with that of a member, on all stored rows. A query cannot show the actors that the member's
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
import { type IndexedRow, indexId, type QueryOf } from './protocol.ts'

/** A response that an index has served. */
export interface Served extends Pick<Received<QueryOf<'page'>>, 'member'> {
  readonly definitionId?: string | undefined
}

/** The rows of a page, and the comparisons that a process remembers for each of its definitions. */
export const comparisonLimits = { rows: 1_000, remembered: 1_000 }

interface Comparison {
  /** The rows up to this one have agreed. */
  after?: string
  /** Whether the values are the same. Undefined while no attempt is running or has finished. */
  result?: boolean | Promise<boolean | undefined> | undefined
}

/** A row without a value is no evidence, because one process may lack a migration step. */
export function differsFrom({ actor, index }: NamedIndex, row: IndexedRow): boolean {
  const [own, other] = [positionsIn(actor, index, row), row.positions]
  return own !== null && other !== null && (own.length !== other.length || missingIn(own, other).length > 0)
}

export class IndexComparisons {
  readonly #members: RemoteClient
  readonly #environment: Environment
  /** By group, index, and the member's definition. */
  readonly #comparisons = new WeakMap<Actor, Map<string, Comparison>>()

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
    const comparison = this.#comparisonOf(group, index, served)
    comparison.result ??= this.#compare(group, index, served, comparison)
    const { result } = comparison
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
    this.#comparisonOf(group, index, served).result = this.#note(group, index, false)
  }

  #note(group: Group, { actor, index }: NamedIndex, isSame: boolean): boolean {
    noteComparison(actor, index, group.name, isSame, () => this.#environment.unique())
    return isSame
  }

  #comparisonOf(group: Group, { actor, index }: NamedIndex, { definitionId }: Served): Comparison {
    const all = getOrCreate(this.#comparisons, actor, () => new Map<string, Comparison>())
    if (all.size > comparisonLimits.remembered) all.clear()
    return getOrCreate(all, `${group.name} ${definitionId} ${index}`, () => ({}))
  }

  /** [OQ64] If it fails, the next caller continues it. */
  async #compare(
    group: Group,
    index: NamedIndex,
    { member, definitionId }: Served,
    comparison: Comparison,
  ): Promise<boolean | undefined> {
    const id = indexId(index.actor, index.index)
    const query = { type: 'indexedRows', index: id, limit: comparisonLimits.rows, point: 0 } as const
    let isSame: boolean | undefined
    try {
      while (isSame === undefined) {
        const page = await this.#members.round(
          group,
          { ...query, after: comparison.after },
          { prefer: member },
        )
        if (page === undefined || page.definitionId !== definitionId) break
        if (comparison.result === false || page.items.some(row => differsFrom(index, row))) isSame = false
        else if (page.more) comparison.after = (page.items.at(-1) as IndexedRow).row
        else isSame = true
      }
      return isSame
    } finally {
      // `reject` may have recorded a difference meanwhile.
      comparison.result &&= isSame
    }
  }
}
