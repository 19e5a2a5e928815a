/** [BU26] Each node reports what it knows of scheduled backups. The maximum over all nodes is the cluster's value. */
import { counter, gauge, type Metric } from './metric.ts'

/** Empty without scheduled backups. */
export interface BackupFigures {
  readonly everyMs?: number
  readonly momentsMs?: number
  readonly backupAtMs?: number
  readonly atMs?: number
  readonly problem?: string
  readonly isEncrypted?: boolean
  readonly failures?: number
}

export function backupMetrics(figures: BackupFigures): readonly Metric[] {
  const { everyMs = 0, momentsMs = 0, backupAtMs = 0, atMs = 0, problem, failures = 0 } = figures
  // A time left by a clock that was ahead would suppress the alerts.
  const timestamp = (ms: number): number => (ms > Date.now() + 60_000 ? 0 : ms / 1_000)
  return [
    gauge('synod_backup_interval_seconds', 'Interval of scheduled backups; 0 if disabled', everyMs / 1_000),
    gauge(
      'synod_backup_last_success_timestamp_seconds',
      'Unix time of the newest full backup; 0 if none',
      timestamp(backupAtMs),
    ),
    gauge(
      'synod_backup_restore_point_interval_seconds',
      'Interval of restore points; 0 if disabled',
      momentsMs / 1_000,
    ),
    gauge(
      'synod_backup_restore_point_timestamp_seconds',
      'Unix time of the newest restore point; 0 if none',
      timestamp(atMs),
    ),
    gauge(
      'synod_backup_failing',
      '1 while backups or restore points are failing or stale',
      Number(problem !== undefined),
    ),
    gauge(
      'synod_backup_encrypted',
      '1 if this node encrypts its backups',
      Number(figures.isEncrypted === true),
    ),
    counter('synod_backup_failures_total', 'Failed backups, folder scans and restore point writes', failures),
  ]
}
