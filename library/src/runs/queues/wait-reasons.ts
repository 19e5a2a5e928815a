/** Explains why the steps of a queue wait (QU23). */
import type { QueueWaitReason } from '@synod/cluster/node/admin/saga-messages.ts'
import type { ClusterTime } from '../../data/model/environment.ts'
import type { QueueCounts } from '../../data/replica/run-index.ts'
import { codeOf, codeText } from '../journal/lanes.ts'
import { sum } from './admission.ts'
import { currentLog, limitsOf, type QueueState } from './model/queue-actor.ts'
import { Selection, type SelectionPorts } from './selection.ts'

export function unavailableGroup(group: string, stopsQueue: boolean): QueueWaitReason {
  const effect = stopsQueue ? 'the whole queue waits' : 'its steps wait'
  return {
    cause: 'groupUnavailable',
    message: `group ${group} is unavailable: ${effect}, and the counts omit that group`,
    group,
  }
}

export async function waitReasons(
  state: QueueState,
  counts: readonly QueueCounts[],
  now: ClusterTime,
  ports: SelectionPorts,
): Promise<QueueWaitReason[]> {
  if (sum(counts, 'waiting') === 0) return []
  const { isPaused, throttledUntilMs = 0, unserved = [] } = state
  if (isPaused) return [{ cause: 'paused', message: 'an operator has paused the queue' }]
  if (throttledUntilMs > now.wallMs) {
    const message = `RetryAfter has paused the queue until ${new Date(throttledUntilMs).toISOString()}`
    return [{ cause: 'throttled', message }]
  }
  const lanes = [...new Set(counts.flatMap(({ lanes }) => lanes.map(([lane]) => lane)))]
  const absent = lanes.filter(lane => unserved.includes(lane)).map(missingWorker)
  const limits = limitsReached(state, counts, now)
  if (limits.length > 0) return [...limits, ...absent]
  const perKey = limitsOf(state).perKey?.concurrency ?? null
  // A trial admission finds out whether a step could start if its workers had capacity.
  const trial = new Selection(ports, {
    free: 1,
    freeEntries: 1,
    retryShare: 1,
    demand: new Map(lanes.map(lane => [lane, unserved.includes(lane) ? 0 : 1])),
    perKey,
    cursors: state.cursors,
  })
  await trial.fill(counts)
  if (trial.steps.length > 0)
    return [{ cause: 'workersBusy', message: 'no worker has free capacity' }, ...absent]
  const inProgress = sum(counts, 'admitted') + sum(counts, 'running') + sum(counts, 'paused')
  if (perKey === null || inProgress === 0 || absent.length === lanes.length) return absent
  return [
    { cause: 'perKey', message: `the keys of the waiting steps are at their limit of ${perKey}` },
    ...absent,
  ]
}

function limitsReached(
  state: QueueState,
  counts: readonly QueueCounts[],
  now: ClusterTime,
): QueueWaitReason[] {
  const { concurrency, rate } = limitsOf(state)
  const admitted = sum(counts, 'admitted')
  const started = currentLog(state, admitted, now).reduce((total, [, count]) => total + count, admitted)
  const reasons: QueueWaitReason[] = []
  if (concurrency !== undefined && admitted + sum(counts, 'running') >= concurrency)
    reasons.push({ cause: 'concurrency', message: `the concurrency limit of ${concurrency} is reached` })
  if (rate !== undefined && started >= rate.count)
    reasons.push({
      cause: 'rate',
      message: `the rate limit of ${rate.count} per ${rate.perMs / 1_000} s is reached`,
    })
  return reasons
}

function missingWorker(lane: string): QueueWaitReason {
  const { type, step } = codeOf(lane)
  const message = `no running worker defines ${codeText(lane)} of ${type}`
  return { cause: 'noWorker', message, type, ...(step !== undefined && { step }) }
}
