/** The metrics of an application's runs, queues and idempotency keys (docs/reference/metrics.md). */

import { unfinishedStates } from '@synod/cluster/node/admin/saga-messages.ts'
import { counter, gauge, type Metric, type Sample } from '@synod/cluster/node/metrics/metric.ts'
import { missingConstraintMetric } from '../../application/constraint-status.ts'
import type { Wiring } from '../../application/wiring.ts'
import { feedMetrics } from '../../data/feeds/metrics.ts'
import type { Group } from '../../data/groups/groups.ts'
import { scanMetric } from '../../data/replica/scan-reports.ts'
import { scheduleDelays } from '../../data/replica/schedule-index.ts'
import { tryRead } from '../../data/replica/try-read.ts'
import { messageAgeMetric } from '../../data/timers/message-ages.ts'
import { type TelemetryPorts, telemetryOf } from '../../live/telemetry.ts'
import { queueIn, queueRow, queueType, stateIn } from '../../runs/queues/model/queue-actor.ts'
import type { RunCounters } from '../../runs/worker/engine.ts'

/** [IK7] How long a failure is reported, unless its run is restarted or deleted. */
const recentFailureMs = 3_600_000

export type WorkerMetricPorts = Pick<Wiring, 'engine' | 'retention' | 'stats'>
export type MetricPorts = WorkerMetricPorts &
  TelemetryPorts &
  Pick<Wiring, 'drops' | 'groups' | 'registry' | 'listPorts' | 'runPause' | 'rewoundAtMs' | 'work'>

export function applicationMetrics(wiring: MetricPorts): Metric[] {
  const { drops, engine, retention, groups, work } = wiring
  const local = groups.all.filter(({ isHere }) => isHere)
  const classes = local.flatMap(({ journals, now }) =>
    journals.classes().map(one => ({ ...one, stuck: journals.stuckCount(one, now().earliestMs) })),
  )
  const byType = Map.groupBy(classes, ({ type }) => type)
  // A type that was removed from the code may still have runs.
  const types = local.every(({ journals }) => journals.isReady)
    ? [...new Set([...engine.counters.keys(), ...byType.keys()])]
    : []
  const count = (
    amount: (one: (typeof classes)[number]) => number,
    labels: Sample['labels'] = {},
  ): Sample[] =>
    types.map(type => ({
      labels: { type, ...labels },
      value: byType.get(type)?.reduce((sum, one) => sum + amount(one), 0) ?? 0,
    }))
  const perGroup = (read: (group: Group) => number): Sample[] =>
    local
      .filter(({ records }) => records.isReady)
      .map(group => ({ labels: { group: group.name }, value: read(group) }))
  const failedTypes = local.flatMap(
    ({ records, now }) => tryRead(() => records.typesFailedSince(now().wallMs - recentFailureMs)) ?? [],
  )
  return [
    gauge(
      'synod_sagas',
      'Unfinished runs',
      unfinishedStates.flatMap(state => count(one => (one.state === state ? one.count : 0), { state })),
    ),
    gauge(
      'synod_sagas_stuck',
      'Runs with a parked step, or without progress for a minute',
      count(({ stuck }) => stuck),
    ),
    gauge(
      'synod_sagas_recently_failed',
      '1 if a run has failed in the last hour',
      Array.from(new Set(failedTypes), type => ({ labels: { type }, value: 1 })),
    ),
    ...workerMetrics(wiring),
    ...telemetryOf(wiring).metrics(),
    ...queueMetrics(local),
    ...scheduleMetrics(local),
    ...feedMetrics(local, wiring.runPause.isActive, wiring.rewoundAtMs?.()),
    messageAgeMetric(local),
    ...(work.unserved === undefined ? [] : [work.unserved.metric]),
    gauge(
      'synod_app_queue_suspended',
      '1 while paused by `operator` or by `retry_after`',
      local.flatMap(group => tryRead(() => suspensions(group)) ?? []),
    ),
    drops.metric,
    missingConstraintMetric(groups, wiring.registry.actors.values()),
    scanMetric(groups.all),
    wiring.listPorts.omissions.metric,
    gauge(
      'synod_app_idempotency_keys',
      'Stored keys of runs and once calls',
      perGroup(group => group.keyCount),
    ),
    gauge(
      'synod_app_idempotency_max_keys',
      'Number of keys at which new ones are rejected',
      perGroup(() => retention.perGroup.maxKeys),
    ),
    gauge(
      'synod_app_idempotency_result_bytes',
      'Size of the stored results over 1 KiB',
      perGroup(group => group.records.bytesIn('results')),
    ),
    counter(
      'synod_app_idempotency_expired_results_total',
      'Large results that expired before their keys',
      retention.counters.expiredEarly.results,
    ),
    gauge(
      'synod_app_failed_run_bytes',
      'Size of the failed runs that count towards the limit',
      perGroup(group => group.records.bytesIn('failures')),
    ),
    counter(
      'synod_app_failed_runs_expired_total',
      'Failed runs that expired early',
      retention.counters.expiredEarly.failures,
    ),
  ]
}

/** The counters of this process's own work. They need no replica, so a client has them too. */
export function workerMetrics({ engine, retention, stats }: WorkerMetricPorts): Metric[] {
  const events = (name: keyof RunCounters): Sample[] =>
    Array.from(engine.counters, ([type, counters]) => ({ labels: { type }, value: counters[name] }))
  return [
    counter('synod_sagas_completed_total', 'Runs that completed', events('completed')),
    counter('synod_sagas_failed_total', 'Runs that failed or were cancelled', events('failed')),
    counter('synod_sagas_parked_total', 'Times that a run was parked', events('parked')),
    counter(
      'synod_sagas_failed_attempts_total',
      'Failed attempts of steps and compensations',
      events('failedAttempt'),
    ),
    counter(
      'synod_app_idempotency_rejections_total',
      'New keys rejected at capacity',
      retention.counters.rejectedKeys,
    ),
    ...(stats?.metrics() ?? []),
  ]
}

/** The group that stores the state of a queue reports it, even if the queue is empty. */
function suspensions({ changeStream, now }: Group): Sample[] {
  return [...changeStream.rows(queueType)].flatMap(({ row, kept }) => {
    const [queue, state] = [queueIn(row), stateIn(kept)]
    if (queue === undefined || !state || (state.movedAt !== undefined && row === queueRow(queue))) return []
    const { isPaused, throttledUntilMs = 0 } = state
    return [
      { labels: { queue, cause: 'operator' }, value: Number(isPaused === true) },
      { labels: { queue, cause: 'retry_after' }, value: Number(throttledUntilMs > now().wallMs) },
    ]
  })
}

/** [JB41] A group has samples only for the types of which it stores a schedule. */
function scheduleMetrics(groups: readonly Group[]): Metric[] {
  const delays = groups.flatMap(({ name: group, changeStream, now }) =>
    scheduleDelays(changeStream).map(({ type, cause, count, sinceMs }) => {
      const delayMs = now().wallMs - sinceMs
      return { labels: { cause, group, type }, count, seconds: delayMs > 0 ? Math.round(delayMs) / 1_000 : 0 }
    }),
  )
  return [
    gauge(
      'synod_app_schedules_blocked',
      'Schedules that skip or hold dates because of a `failing_run` or another `unfinished_run`',
      delays.flatMap(({ labels, count }) => (labels.cause === 'not_started' ? [] : { labels, value: count })),
    ),
    gauge(
      'synod_app_schedule_delay_seconds',
      'Longest time since a date that started no run; the cause can also be `not_started`',
      delays.map(({ labels, seconds }) => ({ labels, value: seconds })),
    ),
  ]
}

/** [QU7] A group has samples only for the queues in which it has steps. */
function queueMetrics(groups: readonly Group[]): Metric[] {
  const queues = groups.flatMap(({ name: group, changeStream: { runs }, now }) => {
    return (
      runs?.queues().map(queue => {
        const counts = runs.counts(queue, true)
        const ageMs = counts.oldestMs === null ? 0 : Math.max(0, now().wallMs - counts.oldestMs)
        return { ...counts, ageSeconds: Math.round(ageMs) / 1_000, labels: { group, queue } }
      }) ?? []
    )
  })
  const samples = (field: 'waiting' | 'admitted' | 'running' | 'paused' | 'ageSeconds'): Sample[] =>
    queues.map(queue => ({ labels: queue.labels, value: queue[field] }))
  return [
    gauge('synod_app_queue_depth', 'Steps that wait for a slot', samples('waiting')),
    gauge('synod_app_queue_ready', 'Steps that have a slot and wait for a worker', samples('admitted')),
    gauge('synod_app_queue_running', 'Attempts in progress', samples('running')),
    gauge('synod_app_queue_paused', 'Steps that wait for a retry or are parked', samples('paused')),
    gauge(
      'synod_app_queue_oldest_age_seconds',
      'Time for which the oldest step has waited for a slot',
      samples('ageSeconds'),
    ),
  ]
}
