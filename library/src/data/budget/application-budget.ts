/** The library's activities in the budget of its process. */

import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { Budget, heapShares } from '@synod/runtime/protocol'
import type { CapacityCheck } from '../model/environment.ts'
import { HeapAllowance } from './heap-allowance.ts'
import { SharedActivity } from './shared-activity.ts'
import { StoragePause } from './storage-pause.ts'

export interface ApplicationBudget {
  readonly timers: HeapAllowance
  readonly runs: HeapAllowance
  readonly storage: StoragePause
  readonly cleanup: SharedActivity
  readonly erasure: SharedActivity
}

/** A client has no node, and so has a budget of its own. */
export function applicationBudget(nodeBudget?: Budget, capacityError?: CapacityCheck): ApplicationBudget {
  const { backgroundBytes } = heapShares(oldLimitBytes())
  const activities = (nodeBudget ?? new Budget({ heapBytes: () => backgroundBytes })).of('')
  return {
    timers: new HeapAllowance('timers of large actors', activities, backgroundBytes / 4),
    runs: new HeapAllowance('steps of large sagas', activities, (3 * backgroundBytes) / 4),
    storage: new StoragePause(activities, capacityError),
    cleanup: new SharedActivity('collection cleanup', activities),
    erasure: new SharedActivity('erasure', activities),
  }
}
