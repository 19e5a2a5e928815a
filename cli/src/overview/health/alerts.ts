/** The problems that follow from the health rules of the nodes. */
import type { MonitoredAlert } from '@synod/cluster/node/status/health-monitor.ts'
import { type ActiveAlert, backupGraceSeconds, healthRules } from '@synod/cluster/node/status/health-rules.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { are, capitalized, listed } from '@synod/cluster/text/format.ts'
import { inPlace } from '../majority.ts'
import type { AlertView, BackupView, HealthInput, HealthStatus } from '../overview.ts'

const backupProblems = {
  BackupFailing: 'a backup or a restore point has failed recently',
  BackupStale: 'no recent full backup exists; check that every node has the backup settings',
  RestorePointStale: 'no recent restore point exists',
} as const

type Warning = Exclude<MonitoredAlert, keyof typeof backupProblems>
type Describe = (
  nodes: string,
  subjects: string,
) => readonly [headline: string, reason: string, remedy: string]

const {
  ActorFailed,
  BackupStale,
  ClockOff,
  IdempotencyKeysNearLimit,
  IdempotencyKeysRejected,
  LeadersChangeOften,
  NodeDown,
  QueueBacklogOld,
  SagaStuck,
  SlowDisk,
} = healthRules

/** The most severe first. */
const warnings: Readonly<Record<Warning, Describe>> = {
  IdempotencyKeysRejected: nodes => [
    'New idempotency keys are rejected.',
    `${nodes} rejected new runs or once calls in the last ${IdempotencyKeysRejected.windowSeconds / 60} minutes.`,
    'Raise idempotency.maxKeys.',
  ],
  InactiveTokenUsed: (nodes, reasons) => [
    'Clients use inactive tokens.',
    `${nodes} rejected ${reasons} tokens in the last ${healthRules.InactiveTokenUsed.windowSeconds / 60} minutes.`,
    'List the tokens (synod token list), then replace or enable them.',
  ],
  PausedForDisk: nodes => [
    'Background work is paused.',
    `There is not enough disk space for it on ${nodes}.`,
    'Free some space or delete data; the work resumes automatically. synod status lists it.',
  ],
  PausedForMemory: nodes => [
    'Background work is waiting for memory.',
    `The memory budget of ${nodes} has been exhausted for over ${healthRules.PausedForMemory.forSeconds / 60} minutes.`,
    'Raise --max-old-space-size, or add workers. synod status lists the work.',
  ],
  Overloaded: nodes => [
    'The cluster is overloaded.',
    `${nodes} repeatedly rejected requests.`,
    'Reduce the load, or add capacity.',
  ],
  ActorFailed: nodes => [
    'An actor has failed.',
    `An actor on ${nodes} threw an error in the last ${ActorFailed.windowSeconds / 60} minutes.`,
    "The node's log has the details.",
  ],
  CertificateExpiring: nodes => [
    'A TLS certificate needs renewal.',
    `The certificate of ${nodes}, or its CA, expires soon or has expired.`,
    'Replace the files; no restart is needed. After the expiry, new connections fail.',
  ],
  CertificateReloadFailing: nodes => [
    'New TLS files are rejected.',
    `The previous certificates remain in use on ${nodes}.`,
    'Correct the files before the next restart; synod status shows the cause.',
  ],
  TokenExpiring: (_, tokens) => [
    'Tokens need replacement.',
    `These tokens expire soon or have expired: ${tokens}.`,
    'Create and deploy new tokens, then revoke the old ones.',
  ],
  TokensDisabled: () => [
    'Restored tokens are disabled.',
    'Clients that use them are rejected.',
    'Revoke those that you no longer trust, and enable the others (synod token enable --all).',
  ],
  FeedBehind: (_, feeds) => [
    'Feeds are behind.',
    `The backlog of ${feeds} has not been delivered for over ${healthRules.FeedBehind.threshold / 60} minutes.`,
    'See the error (synod app feed list), and fix the destination or the actor that it names. Without an error, start a worker that defines the feed, or make its run faster. If its code is gone: synod app feed drop.',
  ],
  FeedNeedsReload: (_, feeds) => [
    'Feeds need a reload.',
    `The cluster was restored, so the destinations of ${feeds} may have changes that it lacks.`,
    'Deliver all actors again: synod app feed reload.',
  ],
  WorkerMissing: (_, types) => [
    'Due work has no worker.',
    `No running process can do the work of type ${types}.`,
    `Start a worker that defines ${types}; the work then continues. To see when each worker was last seen: synod queue workers.`,
  ],
  MessageStuck: (_, types) => [
    'Messages are not delivered.',
    `Actors of type ${types} have messages that have waited for over a minute.`,
    'The log and the Functions page name each message and its error. Fix the receiver, or discard the message: synod app drop-message.',
  ],
  SagaParked: (_, types) => [
    'Runs are parked.',
    `Runs of type ${types} are waiting for an operator.`,
    'List them (synod saga list), fix the cause, and retry them.',
  ],
  SagaStuck: (_, types) => [
    'Runs make no progress.',
    `Runs of type ${types} have made no progress for over ${SagaStuck.forSeconds / 60} minutes.`,
    'List them (synod saga list), and check the services that they call.',
  ],
  ConstraintMissing: (_, types) => [
    'Writes are rejected.',
    `Members cannot write ${types}, because their code lacks a recorded unique constraint.`,
    'List the constraints (synod app constraints). Deploy code with that index, or drop it (synod app drop-constraint).',
  ],
  ScheduleStalled: (_, types) => [
    'Schedules start no runs.',
    `Schedules of type ${types} are blocked by a failing run, or no process can start their runs.`,
    'Fix or cancel that run (synod saga list), or start a worker that defines the type.',
  ],
  QueueBacklogOld: (_, queues) => [
    'Queues have an old backlog.',
    `Steps in ${queues} have waited for over ${QueueBacklogOld.threshold / 60} minutes.`,
    'Inspect the queues (synod queue list), then add workers or raise the limits.',
  ],
  SagaFailed: (_, types) => [
    'Runs have failed.',
    `Runs of type ${types} have failed in the last hour.`,
    'List them (synod saga list --state failed), fix the cause, and restart them (synod saga restart).',
  ],
  LeadersChangeOften: (_, groups) => [
    'Leaders change often.',
    `The leader of ${groups} keeps changing more than ${LeadersChangeOften.threshold} times in ${LeadersChangeOften.windowSeconds} s.`,
    'The event history has the causes (synod events).',
  ],
  SlowDisk: nodes => [
    'Disk commits are slow.',
    `The p99 commit latency on ${nodes} is above ${SlowDisk.threshold * 1_000} ms.`,
    'Check whether the disk is shared or failing.',
  ],
  IdempotencyKeysNearLimit: (_, groups) => [
    'Idempotency keys are near their limit.',
    `Over ${IdempotencyKeysNearLimit.threshold * 100}% of the limit is used in ${groups}.`,
    'Raise idempotency.maxKeys.',
  ],
  AccessDeniedOften: (nodes, reasons) => [
    'Access is often denied.',
    `${nodes} repeatedly responded with 401 or 403 (${reasons}).`,
    'The audit log identifies the clients.',
  ],
  ClockOff: nodes => [
    'Clocks differ.',
    `The clocks of ${nodes} are not all within ${ClockOff.threshold} s of each other.`,
    'Enable NTP on every host.',
  ],
}
const warningNames = Object.keys(warnings) as readonly Warning[]

function firing({ alerts = [] }: NodeStatusReport, rule: MonitoredAlert): readonly ActiveAlert[] {
  // A parked saga is never transient.
  const minMs = rule === 'SagaParked' ? 0 : healthRules[rule].forSeconds * 1_000
  return alerts.filter(({ name, forMs }) => name === rule && forMs >= minMs)
}

export function alertsOf(answers: readonly NodeStatusReport[]): Pick<HealthInput, 'alerts'> {
  const entries = warningNames.flatMap((name): [string, AlertView][] => {
    const nodes = answers.filter(now => firing(now, name).length > 0).map(({ node }) => node)
    const subjects = new Set(
      answers.flatMap(now => firing(now, name).flatMap(({ subject }) => subject || [])),
    )
    return nodes.length === 0 ? [] : [[name, { nodes, subjects: [...subjects].sort() }]]
  })
  return entries.length === 0 ? {} : { alerts: Object.fromEntries(entries) }
}

/** [BU7, BU26] The newest backup counts, on whichever node it is. */
export function backupOf(
  answers: readonly NodeStatusReport[],
  nowMs: number,
): { readonly backup?: BackupView } {
  const own = answers.flatMap(({ node, backup }) => (backup === undefined ? [] : [{ node, ...backup }]))
  const [last] = own.toSorted((a, b) => (b.atMs ?? 0) - (a.atMs ?? 0))
  if (last === undefined) return {}
  const { node, atMs, file, everyMs } = last
  // No scheduler reports this if the leader lacks the backup settings.
  const ageMs = nowMs - Math.max(...own.map(one => one.backupAtMs ?? one.atMs ?? 0))
  const isStale = atMs !== undefined && ageMs > BackupStale.threshold * everyMs + backupGraceSeconds * 1_000
  const alert = isStale ? 'BackupStale' : backupAlert(answers.filter(({ backup }) => backup !== undefined))
  const problem = own.flatMap(one => one.problem ?? [])[0] ?? (alert && backupProblems[alert])
  const found = atMs === undefined || file === undefined ? {} : { atMs, node, file }
  return { backup: { ...found, ...(problem !== undefined && { problem }) } }
}

/** One node writes the backups, so they are stale only if they are stale on every node. */
function backupAlert(answers: readonly NodeStatusReport[]): keyof typeof backupProblems | undefined {
  const fires = (rule: MonitoredAlert): boolean => answers.some(now => firing(now, rule).length > 0)
  if (fires('BackupFailing')) return 'BackupFailing'
  return (['BackupStale', 'RestorePointStale'] as const).find(
    rule => fires(rule) && answers.every(({ alerts = [] }) => alerts.some(({ name }) => name === rule)),
  )
}

export function failingBackups({ backup }: HealthInput): HealthStatus | undefined {
  if (backup?.problem === undefined) return undefined
  const remedy = 'All requests are served. Backups resume automatically once the cause is fixed.'
  return { ...warning('Backups are failing.', capitalized(`${backup.problem}.`), remedy), trouble: 'backups' }
}

/** The most severe first. */
export function alertStatuses({ alerts = {} }: HealthInput): readonly HealthStatus[] {
  return warningNames.flatMap(name => {
    const alert = alerts[name]
    return alert === undefined
      ? []
      : [warning(...warnings[name](listed(alert.nodes), listed(alert.subjects)))]
  })
}

/** `NodeDown` also fires for a node that responds only to its peers. */
export function unreachableNodes({ nodes, atMs }: HealthInput): HealthStatus | undefined {
  const silent = inPlace(nodes).flatMap(([id, { state, sinceMs = atMs }]) =>
    state === 'silent' && atMs - sinceMs >= NodeDown.forSeconds * 1_000 ? [id] : [],
  )
  if (silent.length === 0) return undefined
  return warning(
    `${listed(silent)} ${are(silent.length)} unreachable from here.`,
    `There has been no response for over ${NodeDown.forSeconds} s, although the nodes reach each other.`,
    'Check the network between this machine and the nodes.',
  )
}

function warning(headline: string, reason: string, requests: string): HealthStatus {
  return { trouble: 'alert', level: 'warn', headline, reason, requests, wayOut: [] }
}
