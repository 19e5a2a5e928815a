/** Builds the components that work without a caller. */

import { TenantFeeds } from '../data/feeds/tenants.ts'
import type { SessionNode } from '../data/model/environment.ts'
import { WorkerAnnouncer } from '../runs/worker-directory/announcer.ts'
import { WorkerDirectory } from '../runs/worker-directory/directory.ts'
import { type BackgroundPorts, BackgroundWork } from './background.ts'
import type { ApplicationPorts } from './ports.ts'
import type { DataAccess } from './wire-data.ts'
import type { Runs } from './wire-runs.ts'

export interface Background {
  readonly workers: WorkerDirectory
  readonly erasure: BackgroundPorts['erasure']
  readonly work: BackgroundWork
  readonly announcer: WorkerAnnouncer | undefined
}

export function wireBackground(
  ports: ApplicationPorts,
  parts: DataAccess & Runs,
  application: object,
): Background {
  const { environment, process, worker: isWorker = true, clusterId = () => 'simulation' } = ports
  const { store, groups, registry, journals, log } = parts
  const node = ports.sessionNodes[0] as SessionNode
  const workers = new WorkerDirectory()
  const erasure: Background['erasure'] = {
    activity: parts.budget.erasure,
    store,
    groups,
    settings: parts.retention,
    journals,
    log,
    clusterId,
    feeds: new TenantFeeds({ store, groups, journals }),
    eraseDependents: async tenant => {
      for (const actor of registry.actors.values())
        await actor.eraseDependents?.(application as never, tenant)
    },
  }
  const own = { node, erasure, isWorker, workers: process && workers, onTimerError: ports.onTimerError }
  const work = new BackgroundWork({ ...parts, ...own })
  const lease = { workerId: () => parts.grants.workerId, leaseMs: () => parts.engine.leaseMs }
  const announcer =
    process && new WorkerAnnouncer({ process, node, groups, registry, environment, isWorker, ...lease })
  return { workers, erasure, work, announcer }
}
