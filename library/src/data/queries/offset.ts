/** [OQ24] Finds the rows that follow the first `offset` of a query: by entry counts if possible, or else by reading them. */
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { addRowsRead, type CallUsage, type Environment } from '../model/environment.ts'
import { beyond, type Skip } from '../replica/seek.ts'
import type { Query } from './query.ts'
import { type Item, leadingItems, type Merged, merge, type Selection } from './selection.ts'

/** The rows that one read passes over, if it cannot skip them by their counts. */
export const offsetLimits = { pageRows: 1_000 } as const

export interface OffsetRequest {
  readonly query: Query
  readonly limit: number
  readonly offset: number
  /** Counts do not tell how the rows of several groups interleave, so this must be false for those. */
  readonly canSkip: boolean
  readonly dueAt: number
  /** Counts the rows that are read and passed over. */
  readonly usage?: CallUsage | undefined
}

export interface OffsetPorts {
  readonly environment: Environment
  /** Returns a selection of each group. */
  read(query: Query, limit: number, skip: Skip | undefined): Promise<readonly Selection[]>
  /** Receives each row that was read and passed over. */
  onSkipped?(item: Item): void
}

export async function selectAtOffset(ports: OffsetPorts, request: OffsetRequest): Promise<Merged> {
  const { limit, dueAt } = request
  let { query, offset, canSkip } = request
  for (;;) {
    // The last rows are read together with the page, so that a small offset takes one read and sees one snapshot.
    const includesPage = offset <= offsetLimits.pageRows
    const size = includesPage ? offset + limit : offsetLimits.pageRows
    const selections = await ports.read(
      query,
      size,
      canSkip && offset > 0 ? { entries: offset, limit } : undefined,
    )
    const skipped = selections[0]?.skipped
    const { items, unknown } = merge(selections, query.interval)
    if (offset === 0 || typeof skipped === 'number') return { items, unknown }
    if (skipped !== 'pending') {
      const { count, end } = leadingItems(items, size)
      const passed = items.slice(0, Math.min(count, offset))
      addRowsRead(request.usage, passed.length)
      for (const item of passed) ports.onSkipped?.(item)
      if (end === 'range' || (end === 'limit' && includesPage)) return { items: items.slice(offset), unknown }
      query = { ...query, interval: beyond(query.interval, (passed.at(-1) as Item).position) }
      offset -= passed.length
      canSkip = false
    }
    if (ports.environment.nowMs() >= dueAt) {
      throw new Unavailable(
        `${request.offset} ${query.actor.type} could not be skipped in time: retry, or paginate with the option after`,
      )
    }
    // A local read needs no I/O, so this loop would otherwise block the event loop.
    await ports.environment.sleep(0)
  }
}
