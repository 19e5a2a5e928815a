/** How far the log of a group has advanced, for a client that may lack write permission. */
import type { Caller } from '../model/environment.ts'
import { AccessDenied } from '../store/access-errors.ts'
import type { Store } from '../store/store.ts'
import { mark, nowhereIn } from './catch-up.ts'
import type { Group, Groups } from './groups.ts'
import type { RemoteClient } from './remote/client.ts'

const emptySnapshot = { type: 'snapshot', range: { type: '~', keys: '~' }, point: 0 } as const

/** [CN5] `mark` commits. A read-only client waits for a leader instead, and takes the highest position of the replicas. */
export async function markAsClient(
  store: Store,
  groups: Groups,
  group: Group,
  caller: Caller,
): Promise<number> {
  try {
    return await mark(store, groups, group, caller)
  } catch (error) {
    if (!(error instanceof AccessDenied)) throw error
  }
  await store.readRows([nowhereIn(group, groups)], caller)
  const remote = groups.remoteClient as RemoteClient
  let highest = 0
  const askNext = ({ point }: { readonly point: number }): false => {
    highest = Math.max(highest, point)
    return false
  }
  await remote.until(group, caller, () => remote.round(group, emptySnapshot, { isGood: askNext }))
  return highest
}
