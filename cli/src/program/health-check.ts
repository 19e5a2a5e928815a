/** [BU26] The exit codes of `status --check`. */
import type { Overview, Trouble } from '../overview/overview.ts'

/** 2 remains the code of a usage error. */
export const checkCode = { healthy: 0, unreachable: 1, unavailable: 3, degraded: 4, backups: 5 } as const
export type Health = keyof typeof checkCode

/** These come and go with the load, or can last for days. Neither may hide that there are no backups. */
const belowBackups: readonly Trouble[] = ['refusing', 'backups', 'electing', 'slow', 'alert', 'none']

/** The worst condition that applies. `responding`: the number of nodes that responded. */
export function healthOf(
  { verdict, backup }: Pick<Overview, 'verdict' | 'backup'>,
  responding: number,
): Health {
  if (responding === 0) return 'unreachable'
  if (verdict.level === 'bad') return 'unavailable'
  const lacksBackups = backup !== undefined && (backup.problem !== undefined || backup.atMs === undefined)
  if (lacksBackups && belowBackups.includes(verdict.trouble)) return 'backups'
  return verdict.level === 'warn' ? 'degraded' : 'healthy'
}
