/** The names that the dashboard uses in its folder. Other entries of that folder can belong to the user. */
export const dashboardFiles = {
  settings: 'dashboard.json',
  secret: 'dashboard.secret',
  log: 'dashboard.log',
  auditLog: 'audit.log',
  traces: 'traces.db',
  incidents: 'incidents.json',
  collectorProgress: 'collected.json',
} as const

const names: readonly string[] = [
  ...Object.values(dashboardFiles),
  `${dashboardFiles.traces}-wal`,
  `${dashboardFiles.traces}-shm`,
  `${dashboardFiles.incidents}.damaged`,
]

/** Rotated logs, temporary files and unusable trace stores are numbered, as in `audit.log.1`. */
export function isDashboardFile(name: string): boolean {
  return names.includes(name.replace(/\.(aside-)?\d+$/, ''))
}

/** The same files, as glob patterns. */
export const dashboardGlobs: readonly string[] = [
  ...names,
  ...Object.values(dashboardFiles).map(name => `${name}.[0-9]*`),
  `${dashboardFiles.traces}.aside-*`,
]
