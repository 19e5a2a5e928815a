/** The newest requests of all nodes, in a bounded amount of memory. */
import type { FoundRequests } from '@synod/cli'
import type { Requested } from '@synod/cli/edge'
import { RequestFinder, type RequestQuery } from '@synod/cluster/recording'

/** The oldest are forgotten. */
const maxRequests = 40_000

export class NewestRequests {
  #requests: Requested[] = []
  /** None that began since then is missing. */
  #sinceMs = Number.POSITIVE_INFINITY

  add(request: Requested): void {
    this.#requests.push(request)
  }

  /** All that is new was added. `fromMs`: since when the requests were read the first time. */
  settle(fromMs: number): void {
    if (this.#sinceMs === Number.POSITIVE_INFINITY) this.#sinceMs = fromMs
    if (this.#requests.length <= maxRequests) return
    this.#requests.sort((one, other) => one.atMs - other.atMs)
    this.#requests = this.#requests.slice(-maxRequests)
    this.#sinceMs = this.#requests[0]?.atMs ?? this.#sinceMs
  }

  /** Undefined if a request is missing. If only the newest are wanted, those that are forgotten are not counted. */
  find(query: RequestQuery): FoundRequests | undefined {
    const isWhole = query.fromMs >= this.#sinceMs
    if (!isWhole && query.order !== 'newest') return undefined
    const finder = new RequestFinder(query)
    for (const request of this.#requests) finder.see(request)
    const found = finder.result()
    return isWhole || found.requests.length === query.limit ? found : undefined
  }

  /** Those that are remembered of this time. Undefined if all of it is forgotten. */
  between(fromMs: number, toMs: number): readonly Requested[] | undefined {
    if (toMs < this.#sinceMs) return undefined
    return this.#requests.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
  }
}
