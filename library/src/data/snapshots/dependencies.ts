/** Finds the queries that a change concerns, without visiting the other queries (../../live/SPEC.md, LQ2). */
import { actorIn } from '../model/actors/keys.ts'
import { trustedPositions } from '../model/indexes/index-values.ts'
import { changedPositions, type Query } from '../queries/query.ts'
import type { RowChange } from '../replica/change-stream.ts'
import { changedTexts } from '../search/model/texts.ts'
import { type IntervalNode, IntervalTree } from './interval-tree.ts'

/** Positions in an index, or keys if `index` is undefined. */
export interface ReadRange extends Pick<Query, 'actor' | 'interval'> {
  readonly index: string | undefined
  /** [SN8] Its entries were counted or skipped unread. It depends on the entries that a write adds or removes. */
  readonly isCounted?: boolean
  /** A range of keys depends only on the fields and filters of this search index. */
  readonly search?: string | undefined
}

/** `rows` includes those that were read in the index ranges, which detects the ones that leave. */
export interface ReadSet {
  readonly rows: readonly string[]
  readonly ranges: readonly ReadRange[]
}

/** The ranges of one index. */
interface RangeIndex<Owner> extends Omit<ReadRange, 'interval'> {
  readonly tree: IntervalTree<Owner>
  readonly nodes: Map<ReadRange, IntervalNode<Owner>>
}

export class Dependencies<Owner> {
  readonly #byRow = new Map<string, Set<Owner>>()
  readonly #byType = new Map<string, Set<RangeIndex<Owner>>>()

  add(owner: Owner, { rows, ranges }: ReadSet): void {
    for (const row of rows) this.#byRow.set(row, (this.#byRow.get(row) ?? new Set()).add(owner))
    for (const range of ranges) {
      const { tree, nodes } = this.#indexOf(range)
      nodes.set(range, tree.add(range.interval, owner))
    }
  }

  delete(owner: Owner, { rows, ranges }: ReadSet): void {
    for (const row of rows) deleteIn(this.#byRow, row, owner)
    for (const range of ranges) {
      const index = this.#indexOf(range)
      const node = index.nodes.get(range)
      if (node !== undefined) index.tree.delete(node)
      index.nodes.delete(range)
      if (index.nodes.size === 0) deleteIn(this.#byType, range.actor.type, index)
    }
  }

  /** An owner may be visited more than once. */
  visit(change: RowChange, visit: (owner: Owner) => void): void {
    for (const owner of this.#byRow.get(change.row) ?? []) visit(owner)
    const { type = '', key = '' } = actorIn(change.row) ?? {}
    for (const { actor, index, isCounted, search, tree, nodes } of this.#byType.get(type) ?? []) {
      if (search !== undefined && changedTexts(actor, search, change) === false) continue
      let positions: readonly string[] | null = [key]
      if (index !== undefined)
        positions = isCounted
          ? changedPositions({ actor, index }, change)
          : trustedPositions(actor, index, change)
      // A row whose index value cannot be computed is reported by every query of that index.
      if (positions === null) for (const { value } of nodes.values()) visit(value)
      else for (const position of positions) tree.visit(position, visit)
    }
  }

  #indexOf({ actor, index, isCounted = false, search }: ReadRange): RangeIndex<Owner> {
    const indexes = this.#byType.get(actor.type) ?? new Set()
    for (const known of indexes)
      if (
        known.actor === actor &&
        known.index === index &&
        known.isCounted === isCounted &&
        known.search === search
      )
        return known
    const added = { actor, index, isCounted, search, tree: new IntervalTree<Owner>(), nodes: new Map() }
    this.#byType.set(actor.type, indexes.add(added))
    return added
  }
}

export function isAffected(reads: ReadSet, changes: Iterable<RowChange>): boolean {
  const dependencies = new Dependencies<true>()
  let isHit = false
  dependencies.add(true, reads)
  for (const change of changes) {
    dependencies.visit(change, () => {
      isHit = true
    })
    if (isHit) break
  }
  return isHit
}

/** An estimate of the heap that a read set takes, with its entries in `Dependencies`. */
export function bytesOf({ rows, ranges }: ReadSet): number {
  return (
    rows.reduce((sum, row) => sum + 220 + row.length, 0) +
    ranges.reduce(
      (sum, { interval }) => sum + 400 + 2 * (interval.from.length + (interval.to?.length ?? 0)),
      0,
    )
  )
}

function deleteIn<Item>(map: Map<string, Set<Item>>, key: string, item: Item): void {
  const items = map.get(key)
  if (items?.delete(item) && items.size === 0) map.delete(key)
}
