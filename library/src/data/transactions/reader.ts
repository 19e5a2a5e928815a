/** [TQ1] The reads of `tx`. Ranges tell which actors match, and the states come from rows whose versions the commit checks. */

import { type Operation, transactionLimits } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { rangeError } from '@synod/runtime/protocol'
import { maxSnapshotBytes } from '../groups/range.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import type { CallUsage } from '../model/environment.ts'
import type { Aggregation } from '../queries/aggregate.ts'
import type { PositionedPage } from '../queries/filter.ts'
import type { Query } from '../queries/query.ts'
import { listed } from '../queries/readable.ts'
import { readBytesOf } from '../replica/seek.ts'
import type { Reader } from '../snapshots/database.ts'
import type { OwnWrites } from './own-writes.ts'
import type { RangeReader } from './range-reader.ts'

export interface TransactionReaderPorts {
  readonly ranges: RangeReader
  readonly own: OwnWrites
  /** The result may be stale. */
  read(row: string): Promise<Found>
  /** Throws once the body has returned. */
  requireOpen(): void
}

/** [TQ6] The other operations of a commit are left for its ranges and its writes. */
export const maxQueriedRows = transactionLimits.operations - 100

export class TransactionReader implements Reader {
  readonly startedAtMs = Date.now()
  expiresAtMs = Number.POSITIVE_INFINITY
  /** A read has timed out. The attempt must not commit, even if its body has caught the error. */
  failure: Unavailable | undefined
  readonly #ports: TransactionReaderPorts
  readonly #loads = new Map<string, Promise<Found>>()
  readonly #found = new Map<string, Found>()
  #bytes = 0

  constructor(ports: TransactionReaderPorts) {
    this.#ports = ports
  }

  /** The stored row as an earlier query has read it, so that a draft of it needs no further request. */
  known(row: string): Found | undefined {
    return this.#found.get(row)
  }

  get remainingRows(): number {
    return maxQueriedRows - this.#loads.size
  }

  get rowChecks(): (Operation & { readonly version: number })[] {
    return Array.from(this.#found, ([key, { version }]) => ({ op: 'check', keyspace, key, version }))
  }

  rows(keys: readonly OnKey[]): Promise<readonly Found[]> {
    const { own, requireOpen } = this.#ports
    requireOpen()
    return this.#recordFailure(Promise.all(keys.map(({ key }) => own.row(key, () => this.#load(key)))))
  }

  async page(query: Query, limit: number, offset: number): Promise<PositionedPage> {
    const { ranges, own, requireOpen } = this.#ports
    requireOpen()
    const changes = own.within(query)
    // One row beyond the limit is enough to report it.
    const size = Math.min(limit, maxQueriedRows + changes.length + 1)
    const { listing, items } = await this.#recordFailure(ranges.page(query, size, offset, changes))
    if (size < limit && listing.next !== undefined) throw tooManyRows()
    const found = await this.rows(items.map(({ row }) => ({ keyspace, key: row })))
    // A row that is gone by now has left the range, so this attempt cannot commit.
    const states = items.flatMap(({ row }, at) => {
      const { value, version } = found[at] as Found
      return version === 0 ? [] : [listed<object>(query.actor, { row, kept: value as unknown as Row })]
    })
    return Object.defineProperties(states, {
      unreadable: { value: [] },
      next: { value: listing.next },
      end: { value: items.at(-1)?.position },
      positions: { value: items.flatMap(({ position }, at) => (found[at]?.version === 0 ? [] : [position])) },
    }) as never
  }

  count(query: Query, _usage?: CallUsage, aggregation?: Aggregation): Promise<number> {
    const { ranges, own, requireOpen } = this.#ports
    requireOpen()
    return this.#recordFailure(ranges.count(query, own.within(query), aggregation))
  }

  #load(row: string): Promise<Found> {
    const known = this.#loads.get(row)
    if (known !== undefined) return known
    if (this.#loads.size >= maxQueriedRows) throw tooManyRows()
    const load = this.#ports.read(row).then(found => {
      this.#bytes += readBytesOf(found.value)
      if (this.#bytes > maxSnapshotBytes())
        throw rangeError(
          `the queries of a transaction read more than ${maxSnapshotBytes() >> 20} MiB: use smaller pages, or raise the heap limit`,
        )
      this.#found.set(row, found)
      return found
    })
    this.#loads.set(row, load)
    return load
  }

  async #recordFailure<Result>(read: Promise<Result>): Promise<Result> {
    try {
      return await read
    } catch (error) {
      if (error instanceof Unavailable) this.failure ??= error
      throw error
    }
  }
}

function tooManyRows(): RangeError {
  return rangeError(
    `the queries of a transaction can return ${maxQueriedRows} actors, counters and collection entries, including those that a filter rejects: use the option limit and several transactions, or count, or app.query`,
  )
}
