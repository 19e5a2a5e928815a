/** The shipped Prometheus alerts and the health status agree. A new alert or a new kind of problem needs a case here. */
import { readFileSync } from 'node:fs'
import { backupMetrics } from '@synod/cluster/node/metrics/backup-metrics.ts'
import { Histogram, shortBounds } from '@synod/cluster/node/metrics/histogram.ts'
import { gauge, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import { HealthMonitor, type MonitoredAlert } from '@synod/cluster/node/status/health-monitor.ts'
import {
  type AlertName,
  backupGraceSeconds,
  commitQuantile,
  type HealthRule,
  healthRules,
  slowAboveMs,
  slowFactor,
} from '@synod/cluster/node/status/health-rules.ts'
import { nodeId } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { overviewOf } from '../assemble.ts'
import { nodeNow, pollOf } from '../node-status.fixture.ts'
import {
  down,
  leaderless,
  node,
  nowMs,
  overviewWith,
  proved,
  replicaSet,
  silent,
} from '../overview.fixture.ts'
import { type HealthInput, troubles } from '../overview.ts'
import { healthStatusOf } from './status.ts'

beforeEach(() => void vi.useFakeTimers({ now: 1_800_000_000_000 }))
afterEach(() => void vi.useRealTimers())

type Alert = { alert: AlertName; expr: string; for?: string; labels: Record<string, string> }
const file = new URL('../../../../deploy/prometheus/alerts.yml', import.meta.url)
const shipped: Alert[] = parse(readFileSync(file, 'utf8')).groups.flatMap(({ rules }: { rules: Alert[] }) =>
  rules.filter(rule => 'alert' in rule),
)

const cluster = 'cluster, namespace, job, cluster_id'
const withId = '* on (cluster, namespace, job, instance) group_left (cluster_id) synod:target:info'
const nodeJobs = 'job=~"synod.*", job!~".*dashboard.*"'
/** Aggregates over the nodes of each cluster. */
const across = (value: string, by?: string, operator = 'max') =>
  `${operator} by (${cluster}${by === undefined ? '' : `, ${by}`}) ( ${value} ${withId} )`
const stale = (time: string, interval: string) =>
  `time() - ${across(time)} > $T * ${across(`(${interval} > 0)`)} + ${backupGraceSeconds}`
const longDelay = `(synod_delay_seconds{cause="disk"} > ${slowAboveMs.diskMs / 1_000} or synod_delay_seconds{cause="event loop"} > ${slowAboveMs.loopMs / 1_000})`
/** What each health rule computes, in PromQL. `$T` is its threshold, and `$W` its window. */
const expressions: Record<AlertName, string> = {
  ConsistencyCheckFailed: 'synod_consistency_check_failed > $T',
  ReplicasDiffer: `${across('synod_replica_mismatch')} > $T`,
  MembersUnlisted: `${across('synod_unlisted_members')} > $T`,
  NodeDown: `up{${nodeJobs}} == $T`,
  NodeNotReady: 'synod_starting > $T',
  NoNodesDiscovered: [
    `group by (cluster, namespace, job) (last_over_time(up{${nodeJobs}, cluster!=""}[1d])) unless on (cluster, namespace, job) up`,
    `or group by (namespace, job) (last_over_time(up{${nodeJobs}, cluster=""}[1d])) unless on (namespace, job) up`,
    `or on () absent(up{${nodeJobs}})`,
  ].join(' '),
  PeerUnreachable: `(synod_link_up == $T) ${withId} and on (${cluster}, peer) label_replace( (up{${nodeJobs}} == 1) ${withId}, "peer", "$1", "node", "(.*)" )`,
  GroupWithoutLeader: `${across('synod_group_leader', 'group')} == $T`,
  LeadersChangeOften: `${across('(synod_group_leader_changes_total - synod_group_leader_changes_total offset $W)', 'group')} > $T`,
  TransactionInDoubt: 'synod_transactions_longest_doubt_seconds > $T',
  RequestsFailing: 'synod_requests_failing > $T',
  Overloaded: 'rate(synod_admission_refused_total[$W]) > $T',
  NoRoom: 'synod_full > $T',
  PausedForDisk: 'synod_background_paused{resource="disk"} > $T',
  PausedForMemory: 'synod_background_paused{resource="heap"} > $T',
  NodeSlow: [
    `(synod_queue_delay_seconds > $T) ${withId} >= on (${cluster}) group_left ()`,
    `${slowFactor} * ${across('synod_queue_delay_seconds', undefined, 'min')}`,
    `or ${longDelay} ${withId} >= on (${cluster}, cause) group_left ()`,
    `${slowFactor} * ${across('synod_delay_seconds', 'cause', 'min')}`,
  ].join(' '),
  DiskStalled: 'synod_commit_age_seconds > $T',
  ReplicaLagging: 'synod_group_lag_seconds > $T',
  SlowDisk: `histogram_quantile(${commitQuantile}, rate(synod_commit_duration_seconds_bucket[$W])) > $T`,
  ActorFailed: 'increase(synod_actor_failures_total[$W]) > $T',
  ClockOff: 'abs(synod_link_clock_offset_seconds) > $T',
  CertificateExpiring: 'synod_tls_certificate_expiring > $T',
  CertificateReloadFailing: 'synod_tls_reload_failing > $T',
  TokenExpiring: `${across('synod_token_expiring', 'token')} > $T`,
  TokensDisabled: `${across('synod_tokens_disabled')} > $T`,
  InactiveTokenUsed: 'increase(synod_auth_rejections_total{reason=~"expired|disabled"}[$W]) > $T',
  AccessDeniedOften: 'increase(synod_auth_rejections_total{reason!~"expired|disabled"}[$W]) > $T',
  FeedBehind: `${across('synod_app_feed_lag_seconds', 'feed')} > $T`,
  FeedNeedsReload: `${across('synod_app_feed_needs_reload', 'feed')} > $T`,
  WorkerMissing: `${across('synod_app_unserved_work', 'type')} > $T`,
  MessageStuck: `${across('synod_app_message_age_seconds', 'type')} > $T`,
  SagaParked: `${across('synod_sagas{state="parked"}', 'type')} > $T`,
  SagaStuck: `${across('(synod_sagas_stuck - ignoring (state) synod_sagas{state="parked"})', 'type')} > $T`,
  SagaFailed: `${across('synod_sagas_recently_failed', 'type')} > $T`,
  QueueBacklogOld: `${across('synod_app_queue_oldest_age_seconds', 'queue')} > $T`,
  ConstraintMissing: `${across('synod_app_constraints_missing', 'type')} > $T`,
  ScheduleStalled: `${across('synod_app_schedule_delay_seconds{cause!="unfinished_run"}', 'type')} > $T`,
  IdempotencyKeysNearLimit: `${across('synod_app_idempotency_keys / synod_app_idempotency_max_keys', 'group')} > $T`,
  IdempotencyKeysRejected: 'increase(synod_app_idempotency_rejections_total[$W]) > $T',
  BackupFailing: `${across('max_over_time(synod_backup_failing[$W])')} > $T`,
  BackupStale: stale('synod_backup_last_success_timestamp_seconds', 'synod_backup_interval_seconds'),
  RestorePointStale: stale(
    'synod_backup_restore_point_timestamp_seconds',
    'synod_backup_restore_point_interval_seconds',
  ),
}

test('alerts and health rules have the same names, expressions, thresholds and durations', () => {
  const inSeconds = (text: string) => text.replace(/\b(\d+)m\b/g, (_, minutes) => `${minutes * 60}s`)
  const alerts = shipped.map(one => [
    one.alert,
    inSeconds(one.expr).trim().replace(/\s+/g, ' '),
    inSeconds(one.for ?? '0s'),
  ])
  const rules = Object.entries<HealthRule>(healthRules).map(([name, rule]) => [
    name,
    expressions[name as AlertName].replace('$T', `${rule.threshold}`).replace('$W', `${rule.windowSeconds}s`),
    `${rule.forSeconds}s`,
  ])
  expect(alerts.sort()).toEqual(rules.sort())
})

test('every alert has a severity and a cluster label', () => {
  for (const { alert, labels } of shipped)
    expect(labels, alert).toEqual({
      severity: expect.stringMatching(/^(critical|warning)$/),
      cluster: expect.stringContaining('$labels.cluster'),
    })
})

type Changes = NonNullable<Parameters<typeof nodeNow>[1]>
const withN1 = (changes: Changes) =>
  overviewOf(pollOf({ n1: nodeNow('n1', changes), n2: nodeNow('n2'), n3: nodeNow('n3') }))
const metric = (name: string, value: number, labels = {}) => gauge(name, '', [{ labels, value }])
const parked = (count: number) => metric('synod_sagas', count, { type: 'orders', state: 'parked' })
const agedMs = (intervals: number) => Date.now() - intervals * 10_000 - backupGraceSeconds * 1_000
const stepSeconds = 5

/** The metrics of a node after `seconds` in which the alert's expression has had this value. */
const monitored: Record<MonitoredAlert, (value: number, seconds: number) => readonly Metric[]> = {
  LeadersChangeOften: (value, seconds) => [
    metric('synod_group_leader_changes_total', Math.ceil(value) * Math.floor(seconds / 55), {
      group: 'kv.0',
    }),
  ],
  Overloaded: (value, seconds) => [metric('synod_admission_refused_total', value * seconds)],
  PausedForDisk: value => [metric('synod_background_paused', value, { resource: 'disk' })],
  PausedForMemory: value => [metric('synod_background_paused', value, { resource: 'heap' })],
  SlowDisk: (value, seconds) => {
    const commits = new Histogram(shortBounds)
    for (let count = 0; count < 10 * seconds; count++) commits.record(count % 50 === 0 ? value * 1_000 : 1)
    return [gauge('synod_commit_duration_seconds', '', commits.samples())]
  },
  ActorFailed: (value, seconds) => [metric('synod_actor_failures_total', value * seconds)],
  ClockOff: value => [metric('synod_link_clock_offset_seconds', -value, { peer: 'n2' })],
  CertificateExpiring: value => [metric('synod_tls_certificate_expiring', value)],
  CertificateReloadFailing: value => [metric('synod_tls_reload_failing', value)],
  TokenExpiring: value => [metric('synod_token_expiring', value, { token: 'web' })],
  TokensDisabled: value => [metric('synod_tokens_disabled', value)],
  InactiveTokenUsed: (value, seconds) => [
    metric('synod_auth_rejections_total', value * seconds, { reason: 'expired' }),
  ],
  AccessDeniedOften: (value, seconds) => [
    metric('synod_auth_rejections_total', Math.ceil(value) * Math.floor(seconds / 295), {
      reason: 'invalid',
    }),
  ],
  FeedBehind: value => [metric('synod_app_feed_lag_seconds', value, { group: 'app.0', feed: 'search' })],
  FeedNeedsReload: value => [
    metric('synod_app_feed_needs_reload', value, { group: 'app.0', feed: 'search' }),
  ],
  WorkerMissing: value => [metric('synod_app_unserved_work', value, { group: 'app.0', type: 'mail' })],
  MessageStuck: value => [
    metric('synod_app_message_age_seconds', value, { group: 'app.0', type: 'tickets' }),
  ],
  SagaParked: value => [parked(value), metric('synod_sagas', 9, { type: 'orders', state: 'running' })],
  SagaStuck: value => [parked(0), metric('synod_sagas_stuck', value, { type: 'orders' })],
  SagaFailed: value => [metric('synod_sagas_recently_failed', value, { type: 'mails' })],
  QueueBacklogOld: value => [
    gauge('synod_app_queue_oldest_age_seconds', '', [
      { labels: { group: 'app.0', queue: 'mail' }, value },
      { labels: { group: 'app.1', queue: 'mail' }, value: 0 },
    ]),
  ],
  ConstraintMissing: value => [
    gauge('synod_app_constraints_missing', '', [{ labels: { type: 'users' }, value }]),
  ],
  ScheduleStalled: value => [
    gauge('synod_app_schedule_delay_seconds', '', [
      { labels: { cause: 'failing_run', group: 'app.0', type: 'reports' }, value },
      { labels: { cause: 'failing_run', group: 'app.1', type: 'reports' }, value: 0 },
      { labels: { cause: 'unfinished_run', group: 'app.1', type: 'reports' }, value: 9_000 },
    ]),
  ],
  IdempotencyKeysNearLimit: value => [
    metric('synod_app_idempotency_keys', value * 1_000, { group: 'app.0' }),
    metric('synod_app_idempotency_max_keys', 1_000, { group: 'app.0' }),
  ],
  IdempotencyKeysRejected: (value, seconds) => [
    metric('synod_app_idempotency_rejections_total', value * seconds),
  ],
  BackupFailing: value => [metric('synod_backup_failing', value)],
  BackupStale: value => backupMetrics({ everyMs: 10_000, backupAtMs: agedMs(value) }),
  RestorePointStale: value => backupMetrics({ momentsMs: 10_000, atMs: agedMs(value) }),
}

function monitoring(name: MonitoredAlert) {
  let [metrics, elapsed] = [[] as readonly Metric[], 0]
  const monitor = new HealthMonitor(() => metrics)
  return (value: number, seconds: number) => {
    for (const end = elapsed + seconds; elapsed < end; elapsed += stepSeconds) {
      vi.advanceTimersByTime(stepSeconds * 1_000)
      metrics = monitored[name](value, elapsed)
      monitor.tick(nodeNow('n1'))
    }
    return withN1({ now: { alerts: monitor.active(), backup: { everyMs: 10_000 } } }).verdict
  }
}

test.for(Object.keys(monitored) as MonitoredAlert[])('the status follows %s', name => {
  const { threshold, forSeconds, windowSeconds = 0 }: HealthRule = healthRules[name]
  const settleSeconds = windowSeconds + 2 * stepSeconds
  expect(monitoring(name)(threshold, forSeconds + settleSeconds).level).toBe('fine')
  const run = monitoring(name)
  expect(run(threshold + 0.01, forSeconds).level).toBe(name === 'SagaParked' ? 'warn' : 'fine')
  expect(run(threshold + 0.01, settleSeconds).level).toBe('warn')
  expect(run(0, settleSeconds).level).toBe('fine')
})

/** The state of a node on which the alert's metric has this value. */
const measured = {
  TransactionInDoubt: value => ({ member: { inDoubt: 1, oldestDoubtMs: value * 1_000 } }),
  NodeSlow: value => ({ now: { slowForMs: 60_000, second: { node: { waitMs: value * 1_000 } } } }),
  DiskStalled: value => ({ now: { slowForMs: 60_000, second: { node: { commitAgeMs: value * 1_000 } } } }),
  ReplicaLagging: value => ({ member: { behindForMs: value * 1_000 } }),
  RequestsFailing: value => ({ now: { second: { requests: { 'PUT /kv': { unknown: Math.ceil(value) } } } } }),
  ReplicasDiffer: value => ({ now: value > 0 ? { mismatch: { id: 'a', detail: 'kv.0', sinceMs: 0 } } : {} }),
  MembersUnlisted: value => ({
    now: value > 0 ? { unlisted: { founder: 'n1', members: ['n2'], remedy: '' } } : {},
  }),
  NodeNotReady: value => ({ now: { ready: value === 0 } }),
  NoRoom: value => ({ now: value > 0 ? { full: 'the disk is full' } : {} }),
} satisfies Partial<Record<AlertName, (value: number) => Changes>>
const measuredNames = Object.keys(measured) as (keyof typeof measured)[]

test.for(measuredNames)('the status changes at the threshold of %s', name => {
  const { threshold } = healthRules[name]
  expect(withN1(measured[name](threshold)).verdict.level).toBe('fine')
  expect(withN1(measured[name](threshold + 0.001)).verdict.level).not.toBe('fine')
})

test.for(['NodeSlow', 'ReplicaLagging', 'RequestsFailing', 'NodeNotReady'] as const)(
  'the metric of %s has the value that the status uses',
  name => {
    for (const value of [0, 1]) {
      const metrics = new HealthMonitor(() => []).metrics(nodeNow('n1', measured[name](value)))
      expect(metrics.find(one => one.name === /\w+/.exec(expressions[name])?.[0])?.samples).toMatchObject([
        { value },
      ])
    }
  },
)

test('the metric of the delays has the values that the status uses', () => {
  const now = nodeNow('n1', { now: { second: { node: { diskMs: 200, loopMs: 900 } } } })
  const metrics = new HealthMonitor(() => []).metrics(now)
  expect(metrics.find(({ name }) => name === 'synod_delay_seconds')?.samples).toEqual([
    { labels: { cause: 'disk' }, value: 0.2 },
    { labels: { cause: 'event loop' }, value: 0.9 },
  ])
})

const checks = { 'replicas equal': 'violated', money: 'ok', goods: 'ok', locks: 'ok', reads: 'ok' } as const
/** Clusters in which the remaining alerts fire. */
const observed: Record<Exclude<AlertName, MonitoredAlert | keyof typeof measured>, HealthInput[]> = {
  ConsistencyCheckFailed: [overviewWith(3, proved({ checks }))],
  NodeDown: [
    overviewWith(3, down('n1')),
    overviewWith(3, down('n1'), down('n2')),
    overviewWith(3, down('n1'), replicaSet('presence.0', { read: 1, write: 3 })),
    overviewWith(
      3,
      node('n1', { state: 'silent', sinceMs: nowMs - healthRules.NodeDown.forSeconds * 1_000 }),
    ),
  ],
  NoNodesDiscovered: [overviewWith(1, down('n1', 'silent'))],
  PeerUnreachable: [overviewWith(3, silent('n1', 'n2'))],
  GroupWithoutLeader: [nowMs, 0].map(sinceMs => overviewWith(3, leaderless('kv.0', sinceMs))),
}

const fenced: Changes = {
  now: { ready: false, waits: { why: 'its lease has expired', hasLostData: false, isFenced: true } },
}

test('[ND73] the status names the reason of a fence', () => {
  expect(withN1(fenced).verdict).toMatchObject({
    level: 'bad',
    headline: 'n1 has stopped serving requests.',
    reason: 'Cause: its lease has expired.',
  })
})

test('every alert leads to a problem in the status, and every kind of problem has an alert', () => {
  expect(Object.keys({ ...monitored, ...measured, ...observed }).sort()).toEqual(
    shipped.map(({ alert }) => alert).sort(),
  )
  const verdicts = [
    ...Object.values(observed).flat().map(healthStatusOf),
    ...measuredNames.map(name => withN1(measured[name](9)).verdict),
    monitoring('BackupFailing')(1, 600),
    // `NodeNotReady` covers it.
    withN1(fenced).verdict,
  ]
  expect(new Set(verdicts.map(({ trouble }) => trouble))).toEqual(
    new Set(troubles.filter(name => name !== 'none')),
  )
})

test('a queueing delay of 13 ms is healthy', () => {
  expect(withN1(measured.NodeSlow(0.013)).verdict.headline).toBe('Healthy.')
})

test('backups are not stale while another node writes them, and unknown alerts are ignored', () => {
  const backup = { everyMs: 10_000 }
  const alerts = ['BackupStale', 'RestorePointStale', 'OfALaterRelease'].map(name => ({
    name,
    subject: '',
    forMs: 1e9,
  }))
  const nodes = { n1: nodeNow('n1', { now: { backup, alerts } }), n2: nodeNow('n2', { now: { backup } }) }
  expect(overviewOf(pollOf(nodes)).verdict.level).toBe('fine')
})

test('a leader change counts once, with or without a gap', () => {
  const monitor = new HealthMonitor(() => [])
  for (const id of ['', 'n1', 'n1', '', 'n2', 'n3'])
    monitor.tick(nodeNow('n1', { member: { leader: id === '' ? null : nodeId(id) } }))
  expect(monitor.metrics(nodeNow('n1')).at(-1)?.samples).toEqual([{ labels: { group: 'kv.0' }, value: 2 }])
})
