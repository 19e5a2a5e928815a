/** The startup of an application, the start of each call, and the shutdown. */

import { AccessDenied } from '../data/store/access-errors.ts'
import type { ApplicationPorts } from './ports.ts'
import type { Wiring } from './wiring.ts'

export function startUp(
  { access, started, checksDefinitions, worker: isWorker = true, mayLead = true }: ApplicationPorts,
  parts: Pick<Wiring, 'groups' | 'work' | 'announcer' | 'feeds' | 'preloadDefaults' | 'hasEnded'>,
): void {
  const startTimers = (): void => {
    if (!parts.hasEnded() && (access === undefined || isWorker)) parts.announcer?.start()
    for (const group of parts.groups.all) {
      if (access === undefined) parts.work.schedule(group, mayLead)
      else if (isWorker) parts.work.poll(group)
    }
  }
  if (started === undefined) startTimers()
  else void started.then(startTimers)
  parts.preloadDefaults()
  if (!checksDefinitions) parts.feeds.declare()
}

/** The result waits until the cluster's time is known, and returns the deadline of a call that starts now. */
export function callStart(
  ports: Pick<ApplicationPorts, 'environment' | 'access' | 'waits'>,
  parts: Pick<Wiring, 'fence' | 'groups' | 'subscriptions' | 'deadlineMs'>,
): Wiring['begin'] {
  const { fence, groups, subscriptions, deadlineMs } = parts
  return async (waitedMs = 0) => {
    const dueAt = ports.environment.nowMs() + deadlineMs - waitedMs
    if (fence.isRenewing) await fence.whenRenewed(deadlineMs - waitedMs)
    fence.requireOpen()
    const access = ports.access?.()
    if (subscriptions.starting.size > 0) await subscriptions.whenStarted(dueAt)
    const isReady = groups.remoteClient && (() => access?.aborted || ports.waits?.() === undefined)
    const clock = groups.all[0].clock.known(dueAt, isReady, fence)
    if (clock !== undefined) await clock
    if (access?.aborted) throw new AccessDenied(access.reason.message)
    return dueAt
  }
}

export async function shutDown(
  parts: Pick<Wiring, 'engine' | 'work' | 'groups' | 'calls' | 'grants' | 'searches' | 'stats' | 'drops'>,
): Promise<void> {
  const drained = parts.engine.shutdown.drain()
  if (drained !== undefined) await drained
  const recorded = parts.work.leave()
  for (const { changeStream } of parts.groups.all) changeStream.end()
  const ended = parts.calls.end()
  await Promise.all([parts.grants.leave(), parts.engine.shutdown.leave(), recorded])
  await ended
  // Steps may have made further calls, without waiting for them.
  await parts.calls.end()
  await parts.engine.shutdown.awaitDeclines()
  parts.searches.end()
  parts.stats?.flush()
  await parts.drops.end()
}
