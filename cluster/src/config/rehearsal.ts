/** Redirects the backups of a cluster under the launcher. Otherwise a test with production options would take over its bucket. */
import type { BackupSettings } from './config.ts'

/** Holds the launcher's backup folder. Unlike the launcher's channel, it also reaches workers and child processes. */
export const rehearsalVariable = 'SYNOD_REHEARSAL_BACKUPS'

/** The same schedule and encryption in a local folder, which has no leases or handovers. */
export function redirected(backup: BackupSettings, folder: string): BackupSettings {
  const { leaseMs: _leaseMs, handover: _handover, ...schedule } = backup
  return { ...schedule, folder }
}

export function redirectionNotice(configured: string, folder: string): string {
  return `backups go to ${folder} instead of ${configured}, unless synod start has --real-backups`
}
