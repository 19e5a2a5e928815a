/**
 * The conditions and thresholds that the health status shares with the Prometheus alerts. Each
 * rule has the name of its alert in deploy/prometheus/alerts.yml. Browsers load this file too.
 */

export interface HealthRule {
  /** The condition holds above this value, which has the unit of the alert's expression. */
  readonly threshold: number
  /** How long the condition must hold before the alert fires. */
  readonly forSeconds: number
  /** The range over which the value is computed. */
  readonly windowSeconds?: number
}

export const healthRules = {
  ConsistencyCheckFailed: { threshold: 0, forSeconds: 0 },
  ReplicasDiffer: { threshold: 0, forSeconds: 0 },
  MembersUnlisted: { threshold: 0, forSeconds: 0 },
  NodeDown: { threshold: 0, forSeconds: 30 },
  NodeNotReady: { threshold: 0, forSeconds: 300 },
  NoNodesDiscovered: { threshold: 0, forSeconds: 60 },
  PeerUnreachable: { threshold: 0, forSeconds: 30 },
  GroupWithoutLeader: { threshold: 0, forSeconds: 10 },
  LeadersChangeOften: { threshold: 2, forSeconds: 300, windowSeconds: 60 },
  TransactionInDoubt: { threshold: 1, forSeconds: 5 },
  RequestsFailing: { threshold: 0, forSeconds: 60 },
  Overloaded: { threshold: 0, forSeconds: 60, windowSeconds: 60 },
  NoRoom: { threshold: 0, forSeconds: 0 },
  PausedForDisk: { threshold: 0, forSeconds: 5 },
  PausedForMemory: { threshold: 0, forSeconds: 300 },
  NodeSlow: { threshold: 0.05, forSeconds: 60 },
  ReplicaLagging: { threshold: 2, forSeconds: 60 },
  SlowDisk: { threshold: 0.1, forSeconds: 300, windowSeconds: 60 },
  DiskStalled: { threshold: 5, forSeconds: 15 },
  ActorFailed: { threshold: 0, forSeconds: 0, windowSeconds: 300 },
  ClockOff: { threshold: 1, forSeconds: 60 },
  CertificateExpiring: { threshold: 0, forSeconds: 0 },
  CertificateReloadFailing: { threshold: 0, forSeconds: 60 },
  TokenExpiring: { threshold: 0, forSeconds: 300 },
  TokensDisabled: { threshold: 0, forSeconds: 900 },
  InactiveTokenUsed: { threshold: 0, forSeconds: 60, windowSeconds: 300 },
  AccessDeniedOften: { threshold: 10, forSeconds: 900, windowSeconds: 300 },
  FeedBehind: { threshold: 120, forSeconds: 0 },
  FeedNeedsReload: { threshold: 0, forSeconds: 0 },
  WorkerMissing: { threshold: 0, forSeconds: 30 },
  MessageStuck: { threshold: 60, forSeconds: 30 },
  SagaParked: { threshold: 0, forSeconds: 60 },
  SagaStuck: { threshold: 0, forSeconds: 900 },
  SagaFailed: { threshold: 0, forSeconds: 0 },
  QueueBacklogOld: { threshold: 3_600, forSeconds: 300 },
  ScheduleStalled: { threshold: 60, forSeconds: 60 },
  ConstraintMissing: { threshold: 0, forSeconds: 0 },
  IdempotencyKeysNearLimit: { threshold: 0.8, forSeconds: 300 },
  IdempotencyKeysRejected: { threshold: 0, forSeconds: 0, windowSeconds: 300 },
  BackupFailing: { threshold: 0, forSeconds: 300, windowSeconds: 120 },
  BackupStale: { threshold: 1.5, forSeconds: 900 },
  RestorePointStale: { threshold: 3, forSeconds: 300 },
} as const satisfies Record<string, HealthRule>

export type AlertName = keyof typeof healthRules

/** The delays among a node's figures of a second (recording/NOTES.md). */
export type Delay = 'commitAgeMs' | 'diskMs' | 'loopMs' | 'waitMs'
export type DelayFigures = Readonly<Partial<Record<Delay, number>>>

/** `NodeSlow`: a delay is above its threshold, and at least `slowFactor` times that of the fastest node. */
export const slowAboveMs: Readonly<Record<Delay, number>> = {
  commitAgeMs: healthRules.DiskStalled.threshold * 1_000,
  // At these two, a leader hands over (PX61).
  diskMs: 45,
  loopMs: 810,
  waitMs: healthRules.NodeSlow.threshold * 1_000,
}
export const slowFactor = 3

/** The delays that are above their thresholds, the most specific first. */
export function longDelays(figures: DelayFigures = {}): readonly Delay[] {
  return (Object.keys(slowAboveMs) as Delay[]).filter(delay => (figures[delay] ?? 0) > slowAboveMs[delay])
}

/** `SlowDisk` applies to this quantile of the commit latency. */
export const commitQuantile = 0.99
/** `BackupStale`, `RestorePointStale`: the threshold is a number of intervals, to which this is added. */
export const backupGraceSeconds = 60

/** A rule whose condition holds on a node. */
export interface ActiveAlert {
  /** An `AlertName` of the node's release. */
  readonly name: string
  /** Such as a group, peer, token or saga type. Empty if the condition concerns the node itself. */
  readonly subject: string
  readonly forMs: number
}
