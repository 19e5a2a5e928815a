/** Chooses where the pages of a query come from: the local replica, the members of the groups, or the leaders. */
import type { AgeBound } from '../../client/read-options.ts'
import { actorIn, rowKey } from '../actors/keys.ts'
import type { Row } from '../actors/row.ts'
import type { Caller } from '../environment.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { RemoteClient } from '../remote/client.ts'
import { type Answers, indexId, indexName, type Of } from '../remote/protocol.ts'
import type { Store } from '../transactions/store.ts'
import type { Change } from '../watch/change-feed.ts'
import { catchUp as catchUpUntilDeadline, type Points } from './catch-up.ts'
import { pagesIn } from './pages.ts'
import { positionOf, type Query } from './query.ts'
import { contains, type Entry, firstRows, maxUnknown, mergePages, type Seek, type SeekPage } from './seek.ts'

export interface ListPorts {
  readonly store: Store
  readonly groups: Groups
  /** For the group of a row prefix, or for all groups with `''`. */
  catchUp(prefix: string): Promise<Points>
}

export interface Source {
  /** Synchronous for a local index that is ready, so that consecutive pages are of one moment. */
  seek(seek: Seek): SeekPage | Promise<SeekPage>
  /** Of the oldest page so far. */
  readonly ageMs: number
}

/** The rows of one request of a scan. */
const scanRows = 1_000
/** [OQ6] A scan of a larger store would only add load to a cluster that is already lagging. */
const maxFallbackRows = 100_000

export async function sourceFor(
  { store, groups, catchUp }: ListPorts,
  query: Query,
  { bound, hasLimit }: { readonly bound: AgeBound | undefined; readonly hasLimit: boolean },
  caller: Caller,
): Promise<Source> {
  const { actor, prefix, index } = query
  const { all, asking } = groups
  const scan = new StoreScan(store, query, bound, caller)
  // A process without replicas does not know the size of the store.
  const rows = all.reduce((sum, group) => sum + group.feed.size, 0)
  const isSmall = index === undefined && prefix === '' && rows > 0 && rows <= scanRows
  if (scan.isOrdered || (isSmall && (!hasLimit || bound !== undefined))) return scan

  const [{ feed, indexes }] = all
  const local: Source['seek'] = seek =>
    index === undefined
      ? indexes.whenReady(undefined, caller.dueAt, () => indexes.seekKeys(actor.type, seek))
      : indexes.whenReady({ actor, index }, caller.dueAt, () => indexes.seek(actor, index, seek))
  if (bound !== undefined && asking === undefined) {
    const { contents } = feed
    const ageMs = await store.localAge(bound, caller)
    // A restart or a snapshot may have replaced the state meanwhile.
    if (ageMs !== undefined && contents !== undefined && feed.contents === contents)
      return { seek: local, ageMs }
  }
  // A lagging replica is of no use. If the leaders are unavailable too, the scan reports that.
  const points =
    prefix === '' && rows > maxFallbackRows
      ? await catchUpUntilDeadline(store, groups, caller)
      : await catchUp(scan.prefix).catch(() => undefined)
  if (points === undefined) return scan
  if (asking === undefined) return { seek: local, ageMs: 0 }
  const remote = async (seek: Seek): Promise<SeekPage> => {
    const pages = Array.from(points, target => seekInGroup(asking, target, query, seek, caller))
    return mergePages(await Promise.all(pages), seek)
  }
  return { seek: remote, ageMs: 0 }
}

async function seekInGroup(
  asking: RemoteClient,
  [group, point]: readonly [Group, number],
  query: Query,
  seek: Seek,
  caller: Caller,
): Promise<SeekPage> {
  const { actor, index, value } = query
  const rows = { of: actor.type, index: undefined, after: undefined }
  const id = index === undefined ? undefined : indexId(actor, index)
  // A member of 0.2.0 ignores `seek`, and sends no rows because of the limit.
  const request: Of<'page'> = { type: 'page', ...rows, limit: 0, point, seek: { ...seek, index: id } }
  const isGood = ({ isOrdered }: Answers['page']): boolean => isOrdered === true
  const page = await asking.until(group, caller, () => asking.round(group, request, { ...caller, isGood }))
  const { items, more } = page
  if (isGood(page) && items.every(item => positionOf(query, item) === (item.position ?? null))) {
    return {
      entries: items.filter((item): item is Entry => item.position !== undefined),
      unknown: items.filter(item => item.position === undefined),
      more,
    }
  }
  // Members of 0.2.0 can at least filter by a single value.
  const canFilter = !isGood(page) && index !== undefined && value !== undefined && typeof value !== 'object'
  const all = { ...rows, index: canFilter ? indexName(actor, index, value) : undefined, limit: scanRows }
  return select(pagesIn(asking, new Map([[group, point]]), all, caller), query, seek)
}

/** [OQ6] Selects a page from unordered rows. It holds only that page and one batch. */
async function select(
  batches: AsyncIterable<readonly Change[]>,
  query: Query,
  seek: Seek,
): Promise<SeekPage> {
  let page: SeekPage = { entries: [], unknown: [], more: false }
  for await (const batch of batches) {
    const merged = mergePages([page, locate(batch, query, seek)], seek)
    page = { ...merged, unknown: firstRows(merged.unknown, maxUnknown).entries }
  }
  return page
}

function locate(rows: readonly Change[], query: Query, seek: Seek): SeekPage {
  const entries: Entry[] = []
  const unknown: Change[] = []
  for (const change of rows) {
    const position = positionOf(query, change)
    if (position === null) unknown.push(change)
    else if (position !== undefined && contains(seek, position)) entries.push({ ...change, position })
  }
  return { entries, unknown, more: false }
}

/** Reads the store in row order, which needs neither an index nor a local replica. */
class StoreScan implements Source {
  ageMs = 0
  /** Of the rows. */
  readonly prefix: string
  /** Within a prefix, row order is key order. */
  readonly isOrdered: boolean
  readonly #query: Query
  readonly #scan: (after: string | undefined, limit: number) => ReturnType<Store['scan']>

  constructor(store: Store, query: Query, bound: AgeBound | undefined, caller: Caller) {
    this.prefix = query.prefix === '' ? '' : rowKey(query.actor.type, query.prefix)
    this.isOrdered = this.prefix !== '' && !query.interval.reverse
    this.#query = query
    this.#scan = (after, limit) => store.scan(this.prefix, after, caller, limit, bound)
  }

  async seek(seek: Seek): Promise<SeekPage> {
    if (!this.isOrdered) return select(this.#batches(), this.#query, seek)
    if (!contains(seek, seek.from)) return { entries: [], unknown: [], more: false }
    const { actor, prefix } = this.#query
    // A list starts at its prefix, or at a key followed by U+0000.
    const after = seek.from === prefix ? undefined : rowKey(actor.type, seek.from.slice(0, -1))
    const { rows, next } = await this.#batch(after, Math.min(seek.limit, scanRows))
    return { ...locate(rows, this.#query, seek), more: next !== undefined }
  }

  async *#batches(): AsyncGenerator<readonly Change[], void, undefined> {
    let after: string | undefined
    do {
      const { rows, next } = await this.#batch(after, scanRows)
      yield rows
      after = next
    } while (after !== undefined)
  }

  async #batch(
    after: string | undefined,
    limit: number,
  ): Promise<{ rows: Change[]; next: string | undefined }> {
    const { entries, more, ageMs = 0 } = await this.#scan(after, limit)
    this.ageMs = Math.max(this.ageMs, ageMs)
    const rows = entries
      .filter(({ key }) => actorIn(key)?.type === this.#query.actor.type)
      .map(({ key, value }) => ({ row: key, kept: value as unknown as Row }))
    return { rows, next: more ? entries.at(-1)?.key : undefined }
  }
}
