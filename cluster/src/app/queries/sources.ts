/** Chooses where a query reads: the local replica, the members of the groups, or the leaders. */
import type { AgeBound } from '../../client/read-options.ts'
import type { Points } from '../groups/catch-up.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { actorIn, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import { needsOfList } from '../replica/indexes.ts'
import { isSkipPending, rowRangeOf } from '../replica/seek.ts'
import type { Store } from '../store/store.ts'
import { type AgedTarget, readTargets } from './read-targets.ts'
import { type PageRequest, scanRows, selectRemotely } from './remote-selection.ts'
import { longestList, Selection } from './selection.ts'

export interface ListPorts {
  readonly store: Store
  readonly groups: Groups
  /** Also where every process has all actors. */
  readonly members: RemoteClient
  /** For the group of a row prefix, or for all groups with `''`. */
  catchUp(prefix: string): Promise<Points>
}

interface Request extends PageRequest {
  readonly bound: AgeBound | undefined
}

export interface Selected {
  /** [OQ19] The rows of a group are in one selection, and of one point in its log. */
  readonly selections: readonly Selection[]
  readonly ageMs: number
}

export async function select(ports: ListPorts, request: Request): Promise<Selected> {
  const { store, groups, members, catchUp } = ports
  const { query, limit, bound, caller } = request
  const { actor, index } = query
  const [group] = groups.all
  const hasAllRows = groups.remoteClient === undefined
  // A process without replicas does not know the size of the store.
  const rows = groups.all.reduce((sum, { feed }) => sum + feed.size, 0)
  const isSmall =
    query.prefix === '' && rows > 0 && rows <= scanRows && (limit > longestList || bound !== undefined)
  // Only an index can skip rows.
  const triesStore =
    index === undefined &&
    request.skip === undefined &&
    (isSmall || rowRangeOf(actor.type, query.interval) !== undefined)
  const direct = triesStore ? await scanStore(store, request, 1) : undefined
  if (direct !== undefined) return direct

  if (bound !== undefined && hasAllRows) {
    const { contents } = group.feed
    const ageMs = await store.localAge(bound, caller)
    // A restart or a snapshot may have replaced the state meanwhile.
    if (ageMs !== undefined && contents !== undefined && group.feed.contents === contents)
      return { selections: [await selectLocally(group, request)], ageMs }
  }
  const prefix = rowPrefixOf(request)
  // It fails if the local replica lags, or if the caller may only read. `readTargets` reports any other cause.
  const points =
    bound !== undefined && triesStore && prefix !== ''
      ? undefined
      : await catchUp(prefix).catch(() => undefined)
  if (points !== undefined && hasAllRows)
    return { selections: [await selectLocally(group, request)], ageMs: 0 }
  const small = hasAllRows && rows <= scanRows && !triesStore ? await scanStore(store, request, 1) : undefined
  if (small !== undefined) {
    group.scans.count(actor.type, members.scans.report(actor, index, 'replica_lagging'))
    return small
  }
  const targets: readonly AgedTarget[] | undefined = points
    ? Array.from(points, ([group, point]) => ({ group, point, ageMs: 0 }))
    : await readTargets(ports, prefix, bound, caller)
  if (targets === undefined) {
    members.scans.report(actor, index, 'old_release')
    return (await scanStore(store, request, Number.POSITIVE_INFINITY)) as Selected
  }
  const selections = await Promise.all(targets.map(target => selectRemotely(members, target, request)))
  return { selections, ageMs: Math.max(...targets.map(({ ageMs }) => ageMs)) }
}

function rowPrefixOf({ query: { actor, prefix } }: Request): string {
  return prefix === '' ? '' : rowKey(actor.type, prefix)
}

export function selectLocally(
  { indexes }: Group,
  { query, limit, skip, caller }: PageRequest,
): Selection | Promise<Selection> {
  const { actor, index, interval } = query
  return indexes.whenReady(
    index === undefined ? needsOfList(interval) : { actor, index },
    caller.dueAt,
    () => {
      const selection = new Selection(query, limit, 0, skip)
      do {
        const seek = selection.nextSeek()
        selection.addPage(
          index === undefined ? indexes.seekKeys(actor.type, seek) : indexes.seek(actor, index, seek),
        )
      } while (!selection.isSufficient)
      return selection
    },
    isSkipPending,
  )
}

/**
 * Reads the store in row order, which needs neither an index nor a write. Only a single request is a snapshot. Undefined
 * if the page takes more than `maxRequests`.
 */
async function scanStore(store: Store, request: Request, maxRequests: number): Promise<Selected | undefined> {
  const { query, limit, bound, caller } = request
  const { type } = query.actor
  const ordered = query.index === undefined ? rowRangeOf(type, query.interval) : undefined
  const selection = new Selection(query, limit)
  let after = ordered?.after
  let ageMs = 0
  for (let requests = 0; requests < maxRequests; requests++) {
    const count = ordered ? Math.min(selection.nextSeek().limit, scanRows) : scanRows
    const page = await store.scan(rowPrefixOf(request), after, caller, count, bound)
    const entries = page.entries
      .filter(({ key }) => actorIn(key)?.type === type)
      .map(({ key, value }) => ({ row: key, kept: value as unknown as Row, position: keyOf(key) }))
    if (ordered) selection.addPage({ entries, unknown: [], more: page.more })
    else selection.apply(entries)
    ageMs = Math.max(ageMs, page.ageMs ?? 0)
    if (ordered ? selection.isSufficient : !page.more) return { selections: [selection], ageMs }
    after = page.entries.at(-1)?.key
  }
  return undefined
}
