/** The names that the dashboard uses in its folder. Other entries of that folder can belong to the user. */
export const dashboardFiles = {
  settings: 'dashboard.json',
  secret: 'dashboard.secret',
  log: 'dashboard.log',
  auditLog: 'audit.log',
  traces: 'traces.db',
  incidents: 'incidents.json',
  collectorProgress: 'collected.json',
  originals: 'dashboard.originals',
} as const

const names: readonly string[] = Object.values(dashboardFiles)

/** Rotated, damaged and temporary files have a suffix, as in `audit.log.1` and `traces.db-wal`. */
export function isDashboardFile(name: string): boolean {
  return names.some(own => name === own || name.startsWith(`${own}.`) || name.startsWith(`${own}-`))
}

/** The same files, as glob patterns. */
export const dashboardGlobs: readonly string[] = names.flatMap(name => [name, `${name}[.-]*`])
