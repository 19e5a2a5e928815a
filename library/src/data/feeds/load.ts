/** [CF3] Marks the existing actors of a feed that is new, or was reloaded. */
import { feedMarkKey, type Operation } from '@synod/actors'
import { isConflict } from '@synod/cluster/client/optimistic-retry.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { ListPorts } from '../queries/sources.ts'
import type { StoredFeed } from '../replica/feed-marks.ts'
import { batchBytes } from '../replica/seek.ts'

/** The records of a group take up to 16 of the 1,000 operations of a transaction. */
const maxPageActors = 900

/** Marks the next page of a group. Resolves to false if there is none. */
export async function loadPage(
  { store, members, readPoints }: ListPorts,
  group: Group,
  name: string,
  records: readonly StoredFeed[],
  caller: Caller,
): Promise<boolean> {
  // They differ only after a restore into another layout.
  const [from] = records.flatMap(({ record }) => record.loadFrom ?? []).sort()
  if (from === undefined) return false
  store.requireCapacity([{ rowKey: '', actor: {}, isLarger: true, isSmaller: false }])
  const range = { from, to: undefined, reverse: false, index: undefined }
  const seek = { ...range, limit: maxPageActors, maxBytes: batchBytes, withCounters: true }
  const of = records[0]?.record.type as string
  const barrier = readPoints.commitBarrier(group)
  const query = { type: 'page', of, after: undefined, limit: seek.limit, seek, barrier, point: 0 } as const
  const { items, more } = await members.ask(group, query, caller)
  const keys = items.map(({ row }) => actorIn(row)?.key as string)
  const next = more && { loadFrom: `${keys.at(-1)}\0` }
  const marks = keys.map(
    (key): Operation => ({ op: 'put', keyspace, key: feedMarkKey(name, key), value: true }),
  )
  const cursors = records.map(({ key, version, record: { loadFrom: _, ...rest } }): Operation => {
    return { op: 'put', keyspace, key, version, value: { ...rest, ...next } }
  })
  // After a concurrent `reload` or `drop`, the caller reads the records again.
  await store.commit([...cursors, ...marks], caller).catch((error: unknown) => {
    if (!isConflict(error)) throw error
  })
  return true
}
