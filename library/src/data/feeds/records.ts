/** [CF2, CF9] Reads and writes the records of feeds. */
import { feedRecordKey, feedShards, type Operation } from '@synod/actors'
import { type Attempt, type Found, untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import { supports, usageError } from '@synod/runtime/protocol'
import type { Group } from '../groups/groups.ts'
import type { QueryResponses } from '../groups/remote/protocol.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { ListPorts } from '../queries/sources.ts'
import type { MarkRange } from '../replica/feed-marks.ts'
import type { Store } from '../store/store.ts'
import type { FeedRecord } from './model/format.ts'

/** Every write of an application compares its type with that of each feed. */
const maxFeeds = 32

export function otherType(name: string, recorded: string, defined: string): string {
  return `feed ${name} is recorded for ${recorded}, but this code defines it for ${defined}: rename it, or run synod app feed drop ${name}`
}

/** Linearizable, and of one log position. */
export function readFeed(
  { members, readPoints }: ListPorts,
  group: Group,
  range: MarkRange,
  caller: Caller,
): Promise<QueryResponses['feed']> {
  return members.ask(
    group,
    { type: 'feed', range, barrier: readPoints.commitBarrier(group), point: 0 },
    caller,
  )
}

/** All shards have the same names. */
export async function feedNames(store: Store, caller: Caller, shard = 0): Promise<string[]> {
  const prefix = feedRecordKey(shard, '')
  return (await store.scan(prefix, undefined, caller)).entries.map(({ key }) => key.slice(prefix.length))
}

/**
 * Replaces the records of all shards in one transaction. `change` receives that of the first shard, and returns undefined to change
 * nothing, or null to delete them. Resolves to the version that each shard's record got, or to none.
 */
export async function updateRecords(
  { store }: ListPorts,
  name: string,
  caller: Caller,
  change: (record: FeedRecord | undefined) => FeedRecord | null | undefined,
): Promise<readonly number[]> {
  const rows = feedShards.map(shard => ({ keyspace, key: feedRecordKey(shard, name) }))
  const committer = store.committer(caller)
  let versions: readonly number[] = []
  const attempt = async (): Promise<Attempt<undefined>> => {
    const [{ value: before, version }] = (await store.readRows(rows.slice(0, 1), caller)) as [Found]
    const value = change(version === 0 ? undefined : Object(before))
    const operations = rows.map((row, at): Operation => {
      const target = at === 0 ? { ...row, version } : row
      return value ? { op: 'put', ...target, value } : { op: 'delete', ...target }
    })
    return { result: undefined, operations: value === undefined ? [] : operations }
  }
  await untilCommitted(attempt, {
    ...committer,
    async commit(operations, hasClaims) {
      const results = await store.commitAlone(operations, caller, hasClaims)
      versions = results.map(result => ('version' in result ? result.version : 0))
      return results
    },
  })
  return versions
}

/** The record with which a load starts. */
export async function loadingRecord({ groups }: ListPorts, caller: Caller): Promise<FeedRecord> {
  const [group] = groups.all
  await group.timeFor(undefined, caller)
  return { loadedAtMs: Math.ceil(group.now().wallMs), loadFrom: '' }
}

/** A feed in the code of this process. */
export interface DeclaredFeed {
  readonly name: string
  readonly type: string
  readonly stateVersion: number
}

/** [CF16] 0.8.0 records no version. */
export function recordedVersion({ stateVersion = 1 }: FeedRecord): number {
  return stateVersion
}

/** [CF14] The record with which a load for this version starts. */
function withVersion(lists: ListPorts, record: FeedRecord, stateVersion: number): FeedRecord {
  const isTentative = !supports(lists.clusterVersion(), 'feedVersions')
  return { ...record, stateVersion, isTentative, loadFrom: '' }
}

/** [CF16, CF17] Starts the load that is due because of workers of 0.8.0, if any. Resolves to the record, if it has this type. */
export async function refreshFeed(
  lists: ListPorts,
  { name, type, stateVersion }: DeclaredFeed,
  caller: Caller,
): Promise<FeedRecord | undefined> {
  let latest: FeedRecord | undefined
  await updateRecords(lists, name, caller, record => {
    latest = record?.type === type ? record : undefined
    if (latest === undefined) return undefined
    const version = latest.stateVersion ?? stateVersion
    const isOutdated = latest.isTentative && supports(lists.clusterVersion(), 'feedVersions')
    if (version === recordedVersion(latest) && !isOutdated) return undefined
    latest = withVersion(lists, latest, version)
    return latest
  })
  return latest
}

/**
 * [CF2, CF14] Records a feed, or the version of its type.
 * `isNewVersion`: this process has not declared that version last. Otherwise a process that has started later keeps the feed.
 */
export async function declareFeed(
  lists: ListPorts,
  { name, type, stateVersion }: DeclaredFeed,
  isNewVersion: boolean,
  caller: Caller,
): Promise<void> {
  const others = (await feedNames(lists.store, caller)).filter(other => other !== name)
  if (others.length >= maxFeeds)
    throw usageError(`a cluster has at most ${maxFeeds} feeds: remove one with synod app feed drop`)
  const loading = await loadingRecord(lists, caller)
  await updateRecords(lists, name, caller, record => {
    if (record?.type === undefined) return { ...loading, type, stateVersion }
    if (record.type !== type) throw usageError(otherType(name, record.type, type))
    const isChanged = isNewVersion && recordedVersion(record) !== stateVersion
    return isChanged ? withVersion(lists, record, stateVersion) : undefined
  })
}
