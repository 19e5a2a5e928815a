/**
 * Decides whether the results of separate runs form one snapshot (SPEC.md, LQ19). A position counts the commits that the endpoint
 * has received. Positions order the commits of one group exactly, whereas only read points relate different groups.
 */
import type { Ticket } from '../data/watch/freshness.ts'

interface Source {
  readonly currentAt: Ticket
}

interface Bounds {
  readonly sources: readonly Source[]
  readonly from: number
  readonly readAt: Ticket
  readonly until?: number
  readonly outdatedAt?: Ticket
}

export class Validity {
  readonly sources: readonly Source[]
  /** Results with the same order can be compared by their positions alone. */
  readonly order: object
  /** The result includes no commit after this position. */
  readonly from: number
  /** Its reads had ended by this time. */
  readonly readAt: Ticket
  /** It includes every commit up to this position. */
  until: number
  #outdatedAt: Ticket | undefined

  constructor({ sources, from, readAt, until = Number.POSITIVE_INFINITY, outdatedAt }: Bounds) {
    this.sources = sources
    this.order = sources.length === 1 ? (sources[0] as Source) : this
    this.from = sources.length === 0 ? 0 : from
    this.readAt = sources.length === 0 ? 0 : readAt
    this.until = until
    this.#outdatedAt = outdatedAt
  }

  get isOutdated(): boolean {
    return this.#outdatedAt !== undefined
  }

  /** The result includes every change that was acknowledged before this. */
  get currentAt(): Ticket {
    if (this.#outdatedAt !== undefined) return this.#outdatedAt
    let ticket = Number.POSITIVE_INFINITY
    for (const { currentAt } of this.sources) ticket = Math.min(ticket, currentAt)
    return ticket
  }

  /** Only the first call counts. */
  end(position: number, now: Ticket): void {
    if (this.isOutdated) return
    this.#outdatedAt = Math.min(this.currentAt, now)
    this.until = position
  }
}

export const neverValid = new Validity({ sources: [], from: 0, readAt: 0, until: -1, outdatedAt: 0 })

/** The results that may lack a commit that another one includes. One that is not outdated only needs a read point. */
export function behindOthers<Item extends { readonly validity: Validity }>(items: readonly Item[]): Item[] {
  if (items.length < 2) return []
  const all = items.map(({ validity }) => validity)
  const fromOfOthers = maxOfOthers(all, 'from', validity => validity)
  const readAtOfOthers = maxOfOthers(all, 'readAt', ({ order }) => order)
  return items.filter(
    ({ validity }) =>
      validity.until < fromOfOthers(validity) || validity.currentAt < readAtOfOthers(validity),
  )
}

/** The maximum of a field among the results with another key. Comparing all pairs would take quadratic time. */
function maxOfOthers(
  all: readonly Validity[],
  field: 'from' | 'readAt',
  keyOf: (validity: Validity) => object,
): (own: Validity) => number {
  const first = all.reduce((best, one) => (one[field] > best[field] ? one : best))
  const second = all.reduce((max, one) => (keyOf(one) === keyOf(first) ? max : Math.max(max, one[field])), 0)
  return own => (keyOf(own) === keyOf(first) ? second : first[field])
}
