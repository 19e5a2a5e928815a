/** [OQ20] Selects a page: it gets a read point of each group, and reads a replica that has reached it. */

import type { AgeBound } from '@synod/cluster/client/read-options.ts'
import { loadDefaults, loadNewerVersions } from '../calls/version-record.ts'
import type { Barriers } from '../groups/barriers.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { BarrierTarget, ReadTarget } from '../groups/pages.ts'
import type { ReadPoints, Scope } from '../groups/read-points.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { rowKey } from '../model/actors/keys.ts'
import { pagesOf } from '../replica/earlier-pages.ts'
import { needsOfList } from '../replica/indexes.ts'
import { isSkipPending } from '../replica/seek.ts'
import type { Store } from '../store/store.ts'
import type { Omissions } from './omissions.ts'
import type { PageMemory } from './page-memory.ts'
import { type PageRequest, selectRemotely } from './remote-selection.ts'
import { Selection } from './selection.ts'

export interface ListPorts {
  readonly store: Store
  readonly groups: Groups
  /** Also where every process has all actors. */
  readonly members: RemoteClient
  readonly barriers: Barriers
  readonly readPoints: ReadPoints
  readonly omissions: Omissions
  readonly pages: PageMemory
  clusterVersion(): number
}

interface Request extends PageRequest {
  readonly bound?: AgeBound | undefined
  readonly isHeld?: boolean | undefined
}

export interface Selected {
  /** [OQ19] The rows of a group are in one selection, and of one point in its log. */
  readonly selections: readonly Selection[]
  /** For each group, a position whose changes its selection includes. */
  readonly points: readonly number[]
  readonly ageMs: number
}

export async function select(ports: ListPorts, request: Request): Promise<Selected> {
  const selected = await selectInGroups(ports, request)
  const loading = loadVersions(ports, request, selected.selections)
  if (loading !== undefined) await loading
  return selected
}

/** [FI7] Loads the record of the newer versions that the selections have seen. */
export function loadVersions(
  { store }: ListPorts,
  { query, caller, bound }: Request,
  selections: readonly Selection[],
): Promise<unknown> | undefined {
  const versions = selections.flatMap(selection => [...selection.versions])
  return loadNewerVersions(store, query.actor, versions, caller, bound !== undefined)
}

async function selectInGroups(ports: ListPorts, request: Request): Promise<Selected> {
  const { store, groups, members, barriers, readPoints, pages } = ports
  const { query, caller } = request
  const loading = loadDefaults(store, query.actor, caller)
  if (loading !== undefined) await loading
  const scope = scopeOf(request)
  let targets: readonly (ReadTarget & { readonly ageMs: number })[] = readPoints.barriers(scope)
  if (groups.remoteClient === undefined) {
    // This process has all actors, so it reads them without the checks that a member's response needs.
    const { group, barrier } = targets[0] as BarrierTarget
    const ageMs = await barriers.pass(group, barrier, caller.dueAt)
    const points = [group.changeStream.point]
    if (ageMs !== undefined)
      return { selections: await pages.select(request, [page => selectLocally(group, page)]), points, ageMs }
    // The local replica has just failed to catch up.
    const { node, members: nodes } = groups.all[0].replica
    targets = await readPoints.targets(
      scope,
      caller,
      nodes.find(member => member !== node),
    )
  }
  const selections = await pages.select(
    request,
    targets.map(target => page => selectRemotely(members, target, page)),
  )
  const points = targets.map(target => ('barrier' in target ? (target.passedAt as number) : target.point))
  return { selections, points, ageMs: Math.max(...targets.map(({ ageMs }) => ageMs)) }
}

export function scopeOf({ query, bound, isHeld }: Pick<Request, 'query'> & Partial<Request>): Scope {
  return { prefix: query.prefix && rowKey(query.actor.type, query.prefix), bound, isHeld }
}

export function selectLocally(
  group: Group,
  { query, limit, skip, caller, onBatch }: PageRequest,
  mayPause = true,
  asOf?: number,
): Selection | Promise<Selection> {
  const { actor, index, interval } = query
  return group.indexes.whenReady(
    index === undefined ? needsOfList(interval) : { actor, index },
    caller.dueAt,
    () => {
      const selection = new Selection(query, limit, 0, skip)
      const pages = pagesOf(group, index === undefined ? actor.type : { actor, index }, asOf, mayPause)
      selection.asOf = pages.asOf
      do {
        selection.addPage(pages.read(selection.nextSeek()))
        onBatch?.(selection)
      } while (!selection.isSufficient)
      return selection
    },
    isSkipPending,
    mayPause,
  )
}
