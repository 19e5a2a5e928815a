/** Finds a read point in a cluster with members of earlier releases, which cannot always serve a barrier. */
import type { Caller } from '../../model/environment.ts'
import { AccessDenied } from '../../store/access-errors.ts'
import type { Store } from '../../store/store.ts'
import { type Group, type Groups, nowhereIn } from '../groups.ts'
import { positionRequest } from '../pages.ts'
import type { RemoteClient } from '../remote/client.ts'

interface Ports {
  readonly store: Store
  readonly groups: Groups
  readonly members: RemoteClient
}

export interface LegacyPoint {
  readonly point: number
  /** False if it is the highest position of only some members, which may not include the leader. */
  readonly isCertain: boolean
}

/** A scan of the leaders waits for the transactions that are acknowledged, but still prepared on rows with this prefix. */
export async function awaitPrepared(store: Store, prefix: string, caller: Caller): Promise<void> {
  await store.scan(prefix, `${prefix}\uffff`, caller, 1)
}

/** Commits an empty command. A client that may only read polls the members instead. Undefined if none responds. */
export async function legacyPoint(
  { store, groups, members }: Ports,
  group: Group,
  prefix: string,
  caller: Caller,
): Promise<LegacyPoint | undefined> {
  // During an outage, this fails with a definite error. Otherwise one of the members has served it as the leader.
  await awaitPrepared(store, prefix, caller)
  const commit = async (): Promise<number> => {
    const [result] = await store.commit([{ op: 'delete', ...nowhereIn(group, groups), version: 0 }], caller)
    return result !== undefined && 'version' in result ? result.version : 0
  }
  try {
    const point = await commit()
    // Followers learn of a commit with the next one, or with the next heartbeat.
    if (group.feed.point < point) await commit()
    return { point, isCertain: true }
  } catch (error) {
    if (!(error instanceof AccessDenied)) throw error
  }
  const points: number[] = []
  const askNext = ({ point }: { readonly point: number }): false => {
    points.push(point)
    return false
  }
  await members.round(group, positionRequest, { dueAt: caller.dueAt, isGood: askNext })
  if (points.length === 0) return undefined
  return { point: Math.max(...points), isCertain: points.length === group.replica.members.length }
}
