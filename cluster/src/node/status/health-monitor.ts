/**
 * Evaluates the health rules that need a history, on the same metrics that Prometheus scrapes.
 * It runs in the node, so a single `synod status` learns for how long a condition has held.
 */
import { counter, gauge, type Metric, type Sample } from '../metrics/metric.ts'
import {
  type ActiveAlert,
  type AlertName,
  backupGraceSeconds,
  commitQuantile,
  type HealthRule,
  healthRules,
} from './health-rules.ts'
import type { NodeStatusReport } from './node-status.ts'

/** By subject; see `ActiveAlert`. */
type Values = ReadonlyMap<string, number>

interface Query {
  /** The samples of a metric that have the labels in `where`, by the label `by`. */
  read(metric: string, by?: string, where?: Sample['labels']): Values
  /** Records the values, and returns all that were recorded within the rule's window, oldest first. */
  range(values: Values): readonly Values[]
  readonly wallMs: number
}

const inactiveTokenReasons: readonly string[] = ['expired', 'disabled']

/** Each returns the values to compare with the rule's threshold. */
const expressions = {
  LeadersChangeOften: ({ read, range }) => increase(range(read('synod_group_leader_changes_total', 'group'))),
  Overloaded: ({ read, range }) => increase(range(read('synod_admission_refused_total'))),
  PausedForDisk: ({ read }) => read('synod_background_paused', undefined, { resource: 'disk' }),
  PausedForMemory: ({ read }) => read('synod_background_paused', undefined, { resource: 'heap' }),
  SlowDisk: ({ read, range }) => quantileBound(increase(range(read('synod_commit_duration_seconds', 'le')))),
  ActorFailed: ({ read, range }) => increase(range(read('synod_actor_failures_total'))),
  ClockOff: ({ read }) => mapped(read('synod_link_clock_offset_seconds', 'peer'), Math.abs),
  CertificateExpiring: ({ read }) => read('synod_tls_certificate_expiring'),
  CertificateReloadFailing: ({ read }) => read('synod_tls_reload_failing'),
  TokenExpiring: ({ read }) => read('synod_token_expiring', 'token'),
  TokensDisabled: ({ read }) => read('synod_tokens_disabled'),
  InactiveTokenUsed: query => rejections(query, reason => inactiveTokenReasons.includes(reason)),
  AccessDeniedOften: query => rejections(query, reason => !inactiveTokenReasons.includes(reason)),
  WorkerMissing: ({ read }) => read('synod_app_unserved_work', 'type'),
  MessageStuck: query => maxByGroup(query, 'synod_app_message_age_seconds', 'type'),
  SagaParked: ({ read }) => read('synod_sagas', 'type', { state: 'parked' }),
  SagaStuck: ({ read }) => {
    const parked = read('synod_sagas', 'type', { state: 'parked' })
    return mapped(read('synod_sagas_stuck', 'type'), (stuck, type) => stuck - (parked.get(type) ?? 0))
  },
  SagaFailed: ({ read }) => read('synod_sagas_recently_failed', 'type'),
  QueueBacklogOld: query => maxByGroup(query, 'synod_app_queue_oldest_age_seconds', 'queue'),
  ScheduleStalled: ({ read }) => {
    const delay = 'synod_app_schedule_delay_seconds'
    // A schedule may well skip dates while a healthy run takes long.
    const causes = ['failing_run', 'not_started']
    return mapped(read(delay, 'type'), (_, type) =>
      Math.max(...causes.flatMap(cause => [...read(delay, 'group', { type, cause }).values()])),
    )
  },
  FeedBehind: query => maxByGroup(query, 'synod_app_feed_lag_seconds', 'feed'),
  FeedNeedsReload: query => maxByGroup(query, 'synod_app_feed_needs_reload', 'feed'),
  ConstraintMissing: ({ read }) => read('synod_app_constraints_missing', 'type'),
  IdempotencyKeysNearLimit: ({ read }) => {
    const limits = read('synod_app_idempotency_max_keys', 'group')
    return mapped(
      read('synod_app_idempotency_keys', 'group'),
      (keys, group) => keys / (limits.get(group) ?? Number.NaN),
    )
  },
  IdempotencyKeysRejected: ({ read, range }) =>
    increase(range(read('synod_app_idempotency_rejections_total'))),
  BackupFailing: ({ read, range }) =>
    scalar(Math.max(...range(read('synod_backup_failing')).map(values => values.get('') ?? 0))),
  BackupStale: query =>
    ageInIntervals(query, 'synod_backup_last_success_timestamp_seconds', 'synod_backup_interval_seconds'),
  RestorePointStale: query =>
    ageInIntervals(
      query,
      'synod_backup_restore_point_timestamp_seconds',
      'synod_backup_restore_point_interval_seconds',
    ),
} satisfies Partial<Record<AlertName, (query: Query) => Values>>

export type MonitoredAlert = keyof typeof expressions

/** Counting many sagas takes time, so the next evaluation waits for this multiple of the last one's duration. */
const pauseFactor = 200
const maxPauseMs = 15_000
/** Just below the shortest duration of a rule, so that every fifth tick evaluates. */
const minPauseMs = 4_500

export class HealthMonitor {
  readonly #collect: () => readonly Metric[]
  readonly #history = new Map<AlertName, { readonly atMs: number; readonly values: Values }[]>()
  /** By rule and subject: when the condition began to hold. */
  readonly #since = new Map<AlertName, Values>()
  #leaders = new Map<string, { readonly leader: string | undefined; readonly changes: number }>()
  #nextMs = 0

  /** `collect` returns the node's other metrics. */
  constructor(collect: () => readonly Metric[]) {
    this.#collect = collect
  }

  /** Call once a second. */
  tick(now: NodeStatusReport): void {
    this.#countLeaderChanges(now)
    const atMs = performance.now()
    if (atMs < this.#nextMs) return
    const metrics = [...this.#collect(), ...this.metrics(now)]
    for (const name of Object.keys(expressions) as MonitoredAlert[]) {
      const values = expressions[name]({
        read: (metric, by, where) => select(metrics, metric, by, where),
        range: latest => this.#range(name, latest, atMs),
        wallMs: Date.now(),
      })
      const before = this.#since.get(name)
      const above = [...values].filter(([, value]) => value > healthRules[name].threshold)
      this.#since.set(name, new Map(above.map(([subject]) => [subject, before?.get(subject) ?? atMs])))
    }
    const pauseMs = Math.max(minPauseMs, (performance.now() - atMs) * pauseFactor)
    this.#nextMs = atMs + Math.min(maxPauseMs, pauseMs)
  }

  active(): readonly ActiveAlert[] {
    const nowMs = performance.now()
    return [...this.#since].flatMap(([name, subjects]) =>
      Array.from(subjects, ([subject, sinceMs]) => ({ name, subject, forMs: Math.round(nowMs - sinceMs) })),
    )
  }

  /** The inputs of the health status that no other metric has. */
  metrics({ node, ready, groups, second }: NodeStatusReport): readonly Metric[] {
    const own = groups.filter(({ members, isReadReplica }) => isReadReplica || members.includes(node))
    const figures = (second.node ?? {}) as Readonly<Record<string, number>>
    const { waitMs = 0, diskMs = 0, loopMs = 0, overloaded = 0, late = 0 } = figures
    const requests = Object.values(second.requests ?? {}) as readonly Readonly<Record<string, number>>[]
    const failed = requests.reduce((sum, { unavailable = 0, unknown = 0 }) => sum + unavailable + unknown, 0)
    return [
      gauge(
        'synod_starting',
        '1 while the node has replicas and is not ready, else 0',
        Number(!ready && own.length > 0),
      ),
      gauge(
        'synod_queue_delay_seconds',
        'Mean queueing delay of messages in the last second',
        waitMs / 1_000,
      ),
      gauge('synod_delay_seconds', 'Typical commit duration, or recent pauses of the event loop', [
        { labels: { cause: 'disk' }, value: diskMs / 1_000 },
        { labels: { cause: 'event loop' }, value: loopMs / 1_000 },
      ]),
      gauge(
        'synod_requests_failing',
        'Requests rejected, timed out or delayed in the last second',
        failed + overloaded + late,
      ),
      gauge(
        'synod_read_replica',
        '1 on a read replica, else 0',
        Number(own.some(group => group.isReadReplica)),
      ),
      gauge(
        'synod_group_lag_seconds',
        'Time for which this member has lacked a chosen slot',
        own.map(({ group, member }) => ({ labels: { group }, value: (member?.behindForMs ?? 0) / 1_000 })),
      ),
      counter(
        'synod_group_leader_changes_total',
        'Leader changes that this member has observed',
        own.map(({ group }) => ({ labels: { group }, value: this.#leaders.get(group)?.changes ?? 0 })),
      ),
    ]
  }

  #countLeaderChanges({ groups }: NodeStatusReport): void {
    const entries = groups.map(({ group, member }) => {
      const { leader: before, changes = 0 } = this.#leaders.get(group) ?? {}
      // With the ballot, the re-election of the same node counts too.
      const leader = member?.leader ? `${member.leader} ${member.ballot}` : before
      return [
        group,
        { leader, changes: changes + Number(before !== undefined && leader !== before) },
      ] as const
    })
    this.#leaders = new Map(entries)
  }

  #range(name: AlertName, values: Values, atMs: number): readonly Values[] {
    const { windowSeconds = 0 }: HealthRule = healthRules[name]
    const recent = (this.#history.get(name) ?? []).filter(point => atMs - point.atMs < windowSeconds * 1_000)
    recent.push({ atMs, values })
    this.#history.set(name, recent)
    return recent.map(point => point.values)
  }
}

function select(
  metrics: readonly Metric[],
  metric: string,
  by?: string,
  where: Sample['labels'] = {},
): Values {
  const values = new Map<string, number>()
  for (const { labels = {}, value } of metrics.find(({ name }) => name === metric)?.samples ?? []) {
    const subject = by === undefined ? '' : labels[by]
    const matches = Object.entries(where).every(([label, wanted]) => labels[label] === wanted)
    if (subject !== undefined && matches) values.set(subject, value)
  }
  return values
}

function scalar(value: number): Values {
  return new Map([['', value]])
}

function mapped(values: Values, change: (value: number, subject: string) => number): Values {
  return new Map(Array.from(values, ([subject, value]) => [subject, change(value, subject)]))
}

function maxByGroup({ read }: Query, metric: string, by: string): Values {
  return mapped(read(metric, by), (_, subject) =>
    Math.max(...read(metric, 'group', { [by]: subject }).values()),
  )
}

function increase(range: readonly Values[]): Values {
  return mapped(range.at(-1) ?? new Map(), (value, subject) => value - (range[0]?.get(subject) ?? 0))
}

/** The 401 and 403 responses within the rule's window, by reason. */
function rejections({ read, range }: Query, includes: (reason: string) => boolean): Values {
  const counts = [...read('synod_auth_rejections_total', 'reason')].filter(([reason]) => includes(reason))
  return increase(range(new Map(counts)))
}

/** The upper bound of the quantile's bucket. That is exact enough, because the threshold is a bucket bound. */
function quantileBound(buckets: Values): Values {
  const rank = commitQuantile * (buckets.get('+Inf') ?? 0)
  const [bound = '0'] = [...buckets].find(([, count]) => count >= rank) ?? []
  return scalar(bound === '+Inf' ? Number.POSITIVE_INFINITY : Number(bound))
}

function ageInIntervals({ read, wallMs }: Query, timestamp: string, interval: string): Values {
  const ageSeconds = wallMs / 1_000 - (read(timestamp).get('') ?? 0) - backupGraceSeconds
  return mapped(read(interval), seconds => (seconds > 0 ? ageSeconds / seconds : 0))
}
