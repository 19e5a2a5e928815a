/** Builds an application from the bottom up, connects its layers, and starts it (../../README.md). */

import { type Definitions, manageDefinitions } from './definitions.ts'
import { shutDown, startUp } from './lifecycle.ts'
import type { ApplicationPorts, Upcalls } from './ports.ts'
import { type Background, wireBackground } from './wire-background.ts'
import { type DataAccess, wireData } from './wire-data.ts'
import { type Runs, wireRuns } from './wire-runs.ts'

export interface Wiring extends DataAccess, Definitions, Runs, Background, Pick<Upcalls, 'hasEnded'> {
  readonly rewoundAtMs: ApplicationPorts['rewoundAtMs']
  /** Ends the subscriptions and rejects later calls. Resolves when the open ones have ended. */
  end(): Promise<void>
}

export function wire(ports: ApplicationPorts, application: object): Wiring {
  let hasEnded = false
  // Only these functions refer to parts that do not exist yet.
  const upcalls: Upcalls = {
    lists: () => data.listPorts,
    begin: waitedMs => data.begin(waitedMs),
    requireChecked: (actor, caller) => definitions.requireChecked(actor, caller),
    withRecordedIndexes: actor => definitions.withRecordedIndexes(actor),
    transact: (body, options) => runs.transact(body, options),
    expireResult: row => runs.expireResult(row),
    renew: renewals => runs.renew(renewals),
    renewLeasesIfBlocked: () => runs.engine.overdueLeases.renewIfBlocked(),
    plannerPorts: () => runs.plannerPorts,
    onWorkerWanted: (group, type) => background.work.onWorkerWanted(group, type),
    onWorkQuery: query => background.workers.record(query, ports.environment.nowMs()),
    announceIfDue: () => background.announcer?.announceIfDue(),
    isInStep: () => runs.stepTransactions.stepEnd() !== undefined && !runs.engine.shutdown.hasStopped,
    stepEnd: () => runs.stepTransactions.stepEnd(),
    hasEnded: () => hasEnded,
  }
  const data = wireData(ports, upcalls)
  const definitions = manageDefinitions(ports, data, upcalls.hasEnded)
  const runs = wireRuns(ports, data, upcalls)
  const background = wireBackground(ports, { ...data, ...runs }, application)
  const parts = { ...data, ...definitions, ...runs, ...background, hasEnded: upcalls.hasEnded }
  startUp(ports, parts)
  const end = (): Promise<void> => {
    hasEnded = true
    return shutDown(parts)
  }
  return { ...parts, rewoundAtMs: ports.rewoundAtMs, end }
}
