/** Finds the point in a group's history up to which a replica has every change that was confirmed before. */
import { Unavailable } from '../../client/errors.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import type { Group, Groups } from './groups.ts'

export type Points = ReadonlyMap<Group, number>

/** The pause before this process looks whether it has caught up. */
export const catchUpMs = 10

/** A key of the group that never has a value. No actor has such a type. */
export function nowhereIn({ replica }: Group, { all }: Groups) {
  const place = all.length === 1 ? '' : `${replica.shards[0]?.from.toString(16).padStart(8, '0')}~`
  return { keyspace, key: `${place}/~` }
}

/** Changes nothing, and returns its place in the history of the group. */
export async function mark(store: Store, groups: Groups, group: Group, caller: Caller): Promise<number> {
  const [written] = await store.commit([{ op: 'delete', ...nowhereIn(group, groups), version: 0 }], caller)
  return written !== undefined && 'version' in written ? written.version : 0
}

/** If each process has all actors, the replica in this process is there, too. Otherwise the member that is asked waits. */
export async function catchUp(store: Store, groups: Groups, caller: Caller, prefix = ''): Promise<Points> {
  // [AP71] A confirmed transaction may still be prepared in some of its groups. A scan waits until they have finished it.
  if (groups.all.length > 1) await store.scan(prefix, `${prefix}\uffff`, caller, 1)
  const pointOf = async (group: Group) => [group, await catchUpGroup(store, groups, group, caller)] as const
  const needed = prefix === '' ? groups.all : [groups.of(prefix)]
  return new Map(await Promise.all(needed.map(pointOf)))
}

/** Like `catchUp` for one group, but it does not wait for transactions that are still prepared there. */
export async function catchUpGroup(
  store: Store,
  groups: Groups,
  group: Group,
  caller: Caller,
): Promise<number> {
  const point = await mark(store, groups, group, caller)
  // A replica learns of a command with the next one, or a tenth of a second later.
  if (group.feed.point < point) await mark(store, groups, group, caller)
  while (groups.remoteClient === undefined && group.feed.point < point) {
    if (store.environment.nowMs() > caller.dueAt) {
      throw new Unavailable('the replica in this process is lagging: retry later, or on another process')
    }
    await store.environment.sleep(catchUpMs)
  }
  return point
}
