/** [CF8, CF9] `app.feeds`: lists, reloads and drops feeds. */
import { feedMarkPrefix, feedRecordKey, feedShards, type Operation } from '@synod/actors'
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { isConflict } from '@synod/cluster/client/optimistic-retry.ts'
import { latestError } from '../../runs/journal/phase.ts'
import { type DeletionPorts, deleteRuns } from '../../runs/worker/deletion.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { ListPorts } from '../queries/sources.ts'
import { maxFeedBatch } from '../replica/feed-marks.ts'
import { failuresIn, maxNamedActors } from './failure-report.ts'
import { checkFeedName } from './model/definition.ts'
import { feedJobKey, feedJobType, type RejectedChange } from './model/format.ts'
import { feedNames, loadingRecord, readFeed, updateRecords } from './records.ts'

/** A feed that the cluster has recorded. */
export interface FeedStatus {
  /** The name of the feed. */
  readonly name: string
  /** The type of its actors. Missing if a `drop` was interrupted, and must be repeated. */
  readonly type?: string
  /** Whether existing actors have yet to join the backlog, because the feed is new or was reloaded. */
  readonly isLoading: boolean
  /** The number of actors whose latest change has not been delivered. */
  readonly backlog: number
  /** Why the delivery fails. It names the actor, if `run` fails for that one alone. */
  readonly error?: string
  /** Up to 10 of the actors that have failed alone, and are retried while the others continue. Missing if none is known. */
  readonly rejected?: readonly RejectedChange[]
}

/** The type of `app.feeds`. Later releases may add members, so do not implement it. */
export interface FeedControl {
  /** The feeds that any worker has defined, and that were not dropped. */
  list(): Promise<FeedStatus[]>
  /**
   * Delivers all existing actors again, each with a higher version than the one to which this resolves. Once the feed is not
   * loading and has no backlog, the destination can delete what has a lower version, and must ignore it from then on.
   * Throws `DefiniteError` for an unknown feed.
   */
  reload(name: string): Promise<{ readonly version: number }>
  /**
   * Ends a feed and deletes its backlog. Resolves to whether it existed. After an error, call it again. Remove it from the code
   * first, because a worker that starts with it creates it again.
   */
  drop(name: string): Promise<boolean>
}

export const feedMethods = ['list', 'reload', 'drop'] as const satisfies (keyof FeedControl)[]

export interface FeedControlPorts {
  readonly lists: ListPorts
  readonly runs: DeletionPorts
  /** Runs one step as a call with its own timeout. */
  call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result>
}

export function feedControl(ports: FeedControlPorts): FeedControl {
  const { lists, call } = ports
  return {
    list: () =>
      call(async caller => {
        const names = await feedNames(lists.store, caller)
        return Promise.all(names.map(name => statusOf(ports, name, caller)))
      }),
    async reload(name) {
      checkFeedName(name)
      const versions = await call(async caller => {
        const loading = await loadingRecord(lists, caller)
        return updateRecords(lists, name, caller, record => {
          if (record?.type !== undefined) return { ...record, ...loading }
          throw new DefiniteError(`there is no feed ${name}: start a worker that defines it`)
        })
      })
      return { version: Math.min(...versions) }
    },
    async drop(name) {
      checkFeedName(name)
      const ended = await call(caller =>
        updateRecords(lists, name, caller, record => record && { loadedAtMs: record.loadedAtMs }),
      )
      for (const shard of ended.length > 0 ? feedShards : []) {
        let after: string | undefined = ''
        while (after !== undefined) {
          const page: MarkPage = { name, shard, after }
          after = await call(caller => deleteMarks(lists, page, caller))
        }
      }
      // A job that is running ends when it finds no record.
      await deleteRuns(ports.runs, { names: jobsOf(name), selects: () => true, call })
      await call(caller =>
        updateRecords(lists, name, caller, record =>
          record && record.type === undefined ? null : undefined,
        ),
      )
      return ended.length > 0
    },
  }
}

/** After a restore into another layout, any shard can have one. */
function jobsOf(name: string): { type: string; key: string }[] {
  return feedShards.map(shard => ({ type: feedJobType(name), key: feedJobKey(shard) }))
}

async function statusOf(
  { lists, runs }: FeedControlPorts,
  name: string,
  caller: Caller,
): Promise<FeedStatus> {
  const range = { name, of: '', counters: [], after: undefined, limit: 0 }
  const groups = await Promise.all(lists.groups.all.map(group => readFeed(lists, group, range, caller)))
  const records = groups.flatMap(group => group.records.map(({ record }) => record))
  const journals = await Promise.all(jobsOf(name).map(job => runs.journals.read(job)))
  const type = records[0]?.type
  const backlog = groups.reduce((sum, group) => sum + group.backlog, 0)
  // A report is outdated until its job ends.
  const reports = backlog === 0 ? [] : journals.map(failuresIn)
  const rejected = reports.flatMap(report => report.rejected ?? []).slice(0, maxNamedActors)
  const [error] = [
    ...journals.flatMap(journal => (journal && latestError(journal)) ?? []),
    ...reports.flatMap(report => report.error ?? []),
    ...rejected.map(one => `cannot deliver ${type} ${JSON.stringify(one.key)}: ${one.error}`),
  ]
  return {
    name,
    ...(type !== undefined && { type }),
    isLoading: records.some(({ loadFrom }) => loadFrom !== undefined),
    backlog,
    ...(error !== undefined && { error }),
    ...(rejected.length > 0 && { rejected }),
  }
}

interface MarkPage {
  readonly name: string
  readonly shard: number
  readonly after: string
}

/** Deletes a page, unless a worker has created the feed again. Resolves to the next `after`, if marks may remain. */
async function deleteMarks(
  { store }: ListPorts,
  { name, shard, after }: MarkPage,
  caller: Caller,
): Promise<string | undefined> {
  const row = { keyspace, key: feedRecordKey(shard, name) }
  const [found] = await store.readRows([row], caller)
  if (found === undefined || Object(found.value).type !== undefined) return undefined
  const { entries } = await store.scan(feedMarkPrefix(shard, name), after || undefined, caller, maxFeedBatch)
  if (entries.length === 0) return undefined
  const deletions = entries.map(({ key }): Operation => ({ op: 'delete', keyspace, key }))
  try {
    await store.commit([{ op: 'check', ...row, version: found.version }, ...deletions], caller)
    return entries.at(-1)?.key
  } catch (error) {
    if (isConflict(error)) return ''
    throw error
  }
}
