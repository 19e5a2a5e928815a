/** [UQ4] Searches a unique index for duplicates, one page at a time, while writers that check the constraint continue. */

import { untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Caller } from '../model/environment.ts'
import { hasNull } from '../model/indexes/encoding.ts'
import { needsStep } from '../model/indexes/field-index.ts'
import { range } from '../model/indexes/range.ts'
import { findQuery, type Query, valueQuery } from '../queries/query.ts'
import type { ListPorts } from '../queries/sources.ts'
import { beyond } from '../replica/seek.ts'
import { type Page, RangeReader } from './range-reader.ts'

export interface ScanPorts {
  readonly lists: ListPorts
  /** Runs one step with a deadline of its own. */
  call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result>
}

/** The scan cannot tell whether an actor is a duplicate. */
export class UncheckedActor extends Error {}

/** [UQ12] Some actors lack a field of the index, so the result would hold only for the defaults of this code. */
export class UsesDefaults extends Error {}

export const scanLimits = { pageEntries: 1_000, values: 100, keysPerValue: 10 } as const

/** For each value that several actors have, their keys. */
export async function findDuplicates(
  ports: ScanPorts,
  actor: Actor,
  index: string,
  mayUseDefaults: boolean,
): Promise<string[][]> {
  const duplicates: string[][] = []
  let previous: string | undefined
  let confirmed: string | undefined
  for await (const value of valuesIn(ports, findQuery(actor, index, range({}), {}), mayUseDefaults)) {
    if (value === previous && value !== confirmed && !hasNull(value)) {
      confirmed = value
      const keys = await holdersOf(ports, valueQuery(actor, index, value))
      if (keys.length > 1) duplicates.push(keys)
      if (duplicates.length === scanLimits.values) break
    }
    previous = value
  }
  return duplicates
}

/** The encoded value of each entry, in order. */
async function* valuesIn(
  { lists, call }: ScanPorts,
  whole: Query,
  mayUseDefaults: boolean,
): AsyncGenerator<string> {
  let limit: number = scanLimits.pageEntries
  for (let query = whole; ; ) {
    let page: Page
    try {
      page = await call(async caller => {
        const ranges = new RangeReader({ lists, caller, mayBeStale: false })
        const found = await ranges.page(query, limit, 0, [], true)
        requireNoStep(query, ranges.versions)
        if (ranges.usesDefaults && !mayUseDefaults) throw new UsesDefaults()
        return found
      })
    } catch (error) {
      // The states exceed the size limit of a page.
      if (!(error instanceof RangeError) || limit === 1) throw error
      limit = Math.ceil(limit / 4)
      continue
    }
    const [unreadable] = page.listing.unreadable
    if (unreadable !== undefined)
      throw new UncheckedActor(
        unreadable.key === ''
          ? unreadable.reason
          : `${whole.actor.type} ${unreadable.key} cannot be checked: ${unreadable.reason}`,
      )
    for (const { position, result } of page.items) yield position.slice(0, -result.key.length)
    const last = page.items.at(-1)
    if (page.listing.next === undefined || last === undefined) return
    query = { ...whole, interval: beyond(whole.interval, last.position) }
  }
}

/** [UQ13] An edit of the step could turn such an actor into a duplicate, even if it has no entry now. */
function requireNoStep({ actor, index }: Query, versions: Iterable<number>): void {
  for (const version of versions)
    if (needsStep(actor, index as string, version))
      throw new UncheckedActor(
        `a migration step has yet to convert the ${actor.type} of version ${version}: run synod app migrate`,
      )
}

/** The scan is no snapshot, so it can see a value twice that has only passed from one actor to another. */
function holdersOf({ lists, call }: ScanPorts, query: Query): Promise<string[]> {
  return call(caller =>
    untilCommitted(async () => {
      const ranges = new RangeReader({ lists, caller, mayBeStale: false })
      const { listing } = await ranges.page(query, scanLimits.keysPerValue, 0, [])
      return { result: listing.map(({ key }) => key), operations: ranges.checks }
    }, lists.store.committer(caller)),
  )
}
