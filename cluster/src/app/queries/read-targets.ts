/** [OQ20] Finds a replica of each group that is recent enough for a query, without writing to the log. */
import type { AgeBound } from '../../client/read-options.ts'
import { mark, nowhereIn } from '../groups/catch-up.ts'
import type { Group, Groups } from '../groups/groups.ts'
import { positionRequest, type ReadTarget } from '../groups/pages.ts'
import type { Received, RemoteClient } from '../groups/remote/client.ts'
import type { Barrier, QueryOf } from '../groups/remote/protocol.ts'
import type { Caller } from '../model/environment.ts'
import { AccessDenied } from '../store/access-errors.ts'
import type { Store } from '../store/store.ts'

export interface TargetPorts {
  readonly store: Store
  readonly groups: Groups
  readonly members: RemoteClient
}

export interface AgedTarget extends ReadTarget {
  readonly ageMs: number
}

/** `prefix`: of rows. Undefined if the caller may only read, the members run 0.3.0, and one of them is down. */
export async function readTargets(
  ports: TargetPorts,
  prefix: string,
  bound: AgeBound | undefined,
  caller: Caller,
): Promise<readonly AgedTarget[] | undefined> {
  const { store, groups, members } = ports
  const needed = prefix === '' ? groups.all : [groups.of(prefix)]
  // [AP71] A scan waits for the transactions that are acknowledged, but still prepared in some group.
  if (needed.length > 1) await store.scan('', '\uffff', caller, 1)
  const targets = await Promise.all(
    needed.map(group => {
      const barrier =
        needed.length > 1
          ? { prefix: nowhereIn(group, groups).key, maxAgeMs: 0 }
          : { prefix, maxAgeMs: 0, ...bound }
      return members.until(group, caller, () => targetIn(ports, group, barrier, caller))
    }),
  )
  return targets.every(target => target !== null) ? targets : undefined
}

/** Undefined if it should be tried again. */
async function targetIn(
  { store, groups, members }: TargetPorts,
  group: Group,
  barrier: Barrier,
  caller: Caller,
): Promise<AgedTarget | null | undefined> {
  const { dueAt } = caller
  const { node } = group.replica
  // Without `replicas`, the local replica has already failed to catch up.
  const prefer = groups.remoteClient ? undefined : group.replica.members.find(member => member !== node)
  const response = await members.round(
    group,
    { ...positionRequest, barrier },
    { dueAt, prefer, isGood: ({ ageMs }) => ageMs !== undefined },
  )
  if (response?.ageMs !== undefined)
    return { group, point: response.point, member: response.member, ageMs: response.ageMs }
  await store.scan(barrier.prefix, `${barrier.prefix}\uffff`, caller, 1)
  try {
    return { group, point: await mark(store, groups, group, caller), ageMs: 0 }
  } catch (error) {
    if (!(error instanceof AccessDenied)) throw error
  }
  // One of the members has served that scan as the leader.
  const points: number[] = []
  const askNext = ({ point }: Received<QueryOf<'snapshot'>>): false => {
    points.push(point)
    return false
  }
  await members.round(group, positionRequest, { dueAt, isGood: askNext })
  if (points.length === group.replica.members.length) return { group, point: Math.max(...points), ageMs: 0 }
  return response && null
}
