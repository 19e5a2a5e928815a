/**
 * Schedules consistency checks from an observer's polls: continuously if a page is open, else hourly
 * for the alert.
 */
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import type { Finding } from '../verify/finding.ts'
import { recordComparison, type Send } from '../verify/mismatch.ts'
import type { Download } from '../verify/online.ts'
import type { Cluster } from '../verify/snapshot.ts'
import type { Verification, VerifyOptions } from '../verify/verify.ts'
import type { PolledNode } from './assemble.ts'
import { IdleDetector } from './idle-detector.ts'
import { compareLogs } from './logs-equal.ts'
import { checks as allChecks, type Check, type CheckResult, type ChecksView } from './overview.ts'

export interface Verifier {
  get(url: string, timeoutMs: number): Promise<unknown>
  /** Without it, results are not recorded on the nodes. */
  readonly recording?: { readonly send: Send; warn(message: string): void }
  /** Defaults to `verifyCluster`, which is loaded on first use. */
  readonly verify?: (cluster: Cluster, options: VerifyOptions) => Promise<Verification>
  /** Without it, money and goods are checked only in an idle cluster. */
  readonly download?: Download
  /** Defaults to `verifyOnline`, which is loaded on first use. */
  readonly verifyOnline?: (cluster: Cluster, download?: Download) => Promise<readonly Finding[]>
}

/** A prepared transaction or lock that outlasts this is orphaned (`orphanedAfterMs` of verify/locks.ts). */
const minIdleMs = 6_000
const minIntervalMs = 20_000
/** The fraction of the time that full checks may take. */
const maxTimeShare = 1 / 5
const maxRows = 1_000_000
const responseTimeoutMs = 10_000
/** A check under traffic competes with requests, so it has tighter limits. */
const online = { afterMs: 15_000, intervalMs: 60_000, maxTimeShare: 1 / 20, maxCutRows: 250_000 } as const
/** The polls last longer than `online.afterMs`, so that a busy cluster is checked too. */
const unattended = { intervalMs: 3_600_000, polls: 30, pollMs: 1_000 } as const

export class CheckScheduler {
  readonly #verifier: Verifier
  #view: ChecksView = { checks: checksOf([]) }
  #difference: Required<Pick<ChecksView, 'detail' | 'violatedMs'>> | undefined
  readonly #idle = new IdleDetector()
  /** `#activity` at the start of the last conclusive full check. */
  #checkedActivity = ''
  /** The command count at the start of the last check that passed. */
  #checkedCommands = 0
  #nextAt = 0
  #nextOnlineAt = 0
  /** Since when changes have waited for the full check of an idle cluster. */
  #uncheckedSince: number | undefined
  #isRunning = false
  /** The nodes that had a recorded mismatch when they last responded. */
  #recordedOn: readonly string[] = []

  constructor(verifier: Verifier) {
    this.#verifier = verifier
  }

  get hasFailed(): boolean {
    return (
      this.#recordedOn.length > 0 || this.#difference !== undefined || this.#view.violatedMs !== undefined
    )
  }

  /** `poll` must lead to a call of `look`. */
  async runUnattended(poll: () => Promise<unknown>, onError: (error: Error) => void): Promise<never> {
    const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
    for (;;) {
      await sleep(unattended.intervalMs)
      // Polling continues during a check, because new writes must cancel that of an idle cluster.
      for (let polls = 0; polls < unattended.polls || this.#isRunning; polls++) {
        await poll().catch(onError)
        await sleep(unattended.pollMs)
      }
    }
  }

  /** Processes a poll, starts a check if one is due, and returns the latest results. */
  look(nodes: readonly PolledNode[]): ChecksView {
    const responses = nodes.flatMap(({ now }) => (now === undefined ? [] : [now]))
    this.#compare(nodes, responses)
    this.#followRecords(nodes)
    this.#idle.observe(responses)
    if (responses.length > 0) this.#startIfDue(nodes)
    const unchecked = this.#view.atMs === undefined ? 0 : this.#idle.commands - this.#checkedCommands
    const view = { ...this.#view, ...(unchecked > 0 && { unchecked }) }
    if (this.#difference === undefined) return view
    return {
      ...view,
      checks: { ...view.checks, 'replicas equal': 'violated' },
      ...this.#difference,
    }
  }

  #startIfDue(nodes: readonly PolledNode[]): void {
    const now = performance.now()
    if (this.#isRunning) return
    if (this.#checkedActivity === this.#activity) {
      this.#uncheckedSince = undefined
      // A replica can rebuild its file without a command or a restart.
      if (this.#recordedOn.length > 0 && now >= Math.max(this.#nextAt, this.#nextOnlineAt))
        void this.#checkOnline(nodes)
      return
    }
    this.#uncheckedSince ??= now
    if (this.#idle.forMs >= minIdleMs) {
      if (now >= this.#nextAt) void this.#checkIdle(nodes)
    } else if (now - this.#uncheckedSince >= online.afterMs && now >= this.#nextOnlineAt)
      void this.#checkOnline(nodes)
  }

  async #checkOnline(nodes: readonly PolledNode[]): Promise<void> {
    const [beganAt, beganMs, { commands }] = [performance.now(), Date.now(), this.#idle]
    this.#isRunning = true
    try {
      const verify = this.#verifier.verifyOnline ?? (await import('../verify/online.ts')).verifyOnline
      const download = rowsIn(nodes) <= online.maxCutRows ? this.#verifier.download : undefined
      const findings = await verify(this.#cluster(nodes), download)
      await this.#record(nodes, findings)
      this.#applyFindings(findings, true, commands, beganMs)
    } catch (error) {
      this.#applyFindings([{ check: 'replicas', verdict: 'unknown', detail: String(error) }], true, commands)
    }
    this.#nextOnlineAt =
      beganAt + Math.max(online.intervalMs, (performance.now() - beganAt) / online.maxTimeShare)
    this.#isRunning = false
  }

  /** `nodes`: their responses before the check started. */
  async #record(nodes: readonly PolledNode[], findings: readonly Finding[]): Promise<void> {
    const { recording } = this.#verifier
    if (recording === undefined) return
    const checked = nodes.flatMap(({ id, url, now }) =>
      now ? [{ id, url, mismatchId: now.mismatch?.id }] : [],
    )
    for (const warning of await recordComparison(checked, findings, recording.send)) recording.warn(warning)
  }

  /** When another check has cleared the record, this one's results are obsolete. */
  #followRecords(nodes: readonly PolledNode[]): void {
    const before = this.#recordedOn
    this.#recordedOn = nodes
      .filter(({ id, now }) => (now ? now.mismatch : before.includes(id)))
      .map(({ id }) => id)
    if (before.length === 0 || this.#recordedOn.length > 0) return
    this.#checkedActivity = ''
    const failed = allChecks.filter(check => this.#view.checks[check] === 'violated')
    if (failed.length === 1 && failed[0] === 'replicas equal') this.#view = { checks: checksOf([]) }
  }

  #compare(nodes: readonly PolledNode[], responses: readonly NodeStatusReport[]): void {
    const { difference, equal } = compareLogs(responses)
    if (difference !== undefined && this.#difference === undefined) {
      this.#difference = { detail: difference, violatedMs: Date.now() }
      void this.#record(nodes, [{ check: 'replicas', verdict: 'violated', detail: difference }])
    } else if (equal === 'all') this.#difference = undefined
    if (equal !== 'none') this.#view = { ...this.#view, comparedMs: Date.now() }
  }

  get #activity(): string {
    return `${this.#idle.changes} moves, ${this.#idle.reconnects} returns`
  }

  async #checkIdle(nodes: readonly PolledNode[]): Promise<void> {
    const [beganAt, activity] = [performance.now(), this.#activity]
    const { changes, ledForMs, commands } = this.#idle
    this.#isRunning = true
    try {
      const rows = rowsIn(nodes) <= maxRows
      const options = { patienceMs: 0, rows, stillForMs: ledForMs }
      const verify = this.#verifier.verify ?? (await import('../verify/verify.ts')).verifyCluster
      const found = await verify(this.#cluster(nodes, changes), options)
      await this.#record(nodes, found.findings)
      if (found.verdict !== 'unknown' || this.#idle.changes === changes)
        this.#applyFindings(found.findings, rows, commands)
      if (found.verdict !== 'unknown') this.#checkedActivity = activity
    } catch {
      // No node responds, which the health status already reports.
    }
    const now = performance.now()
    this.#uncheckedSince = undefined
    this.#nextAt = Math.max(beganAt + minIntervalMs, now + (now - beganAt) / maxTimeShare)
    this.#isRunning = false
  }

  /** With `changes`, requests fail once the cluster is no longer idle. Unresponsive nodes are not queried. */
  #cluster(nodes: readonly PolledNode[], changes?: number): Cluster {
    return {
      nodes,
      get: (url, timeoutMs = responseTimeoutMs) => {
        if (changes !== undefined && this.#idle.changes !== changes)
          return Promise.reject(new Error('the cluster is not idle'))
        const silent = nodes.find(node => node.now === undefined && url.startsWith(`${node.url}/`))
        if (silent !== undefined) return Promise.reject(new Error(silent.problem ?? 'it is down'))
        return this.#verifier.get(url, timeoutMs)
      },
    }
  }

  /** A check under traffic is partial, and must not clear a violation that it has not examined. */
  #notRechecked(found: ChecksView['checks']): Finding | undefined {
    const check = allChecks.find(name => this.#view.checks[name] === 'violated' && found[name] === 'unknown')
    return check && { check, verdict: 'unknown', detail: 'not checked under traffic' }
  }

  /** `commands`: their count at the start of the check. `onlineMs`: its start time, if it ran under traffic. */
  #applyFindings(findings: readonly Finding[], rows: boolean, commands: number, onlineMs?: number): void {
    const found = checksOf(findings)
    const open =
      findings.find(is('violated')) ??
      findings.find(is('unknown')) ??
      (onlineMs === undefined ? undefined : this.#notRechecked(found))
    const { atMs, comparedMs, violatedMs = Date.now() } = this.#view
    const passedMs = open === undefined ? (onlineMs ?? Date.now()) : atMs
    if (open === undefined) this.#checkedCommands = commands
    // An inconclusive check keeps its previous result, and the commands count as unchecked.
    const known = Object.entries(found).filter(([, result]) => result !== 'unknown')
    const checks = open === undefined ? found : { ...this.#view.checks, ...Object.fromEntries(known) }
    const isViolated = Object.values(checks).includes('violated')
    const unread = rows ? undefined : `more than ${maxRows} rows: run synod verify to check them`
    const detail = isViolated && open?.verdict === 'unknown' ? this.#view.detail : (open?.detail ?? unread)
    this.#view = {
      checks,
      ...(passedMs !== undefined && { atMs: passedMs }),
      ...(comparedMs !== undefined && { comparedMs }),
      ...(isViolated && { violatedMs }),
      ...(detail !== undefined && { detail }),
    }
  }
}

const is = (wanted: Finding['verdict']) => (finding: Finding) => finding.verdict === wanted

/** The findings behind each check. */
function checksOf(findings: readonly Finding[]): Record<Check, CheckResult> {
  const of = (name: string) => findings.find(({ check }) => check === name)
  const reads = [of('rows')?.verdict, of('reads')?.verdict]
  return {
    'replicas equal': of('replicas')?.verdict ?? 'unknown',
    money: of('conservation')?.measures?.money ?? 'unknown',
    goods: of('conservation')?.measures?.goods ?? 'unknown',
    locks: of('locks')?.verdict ?? 'unknown',
    reads: reads.includes('violated') ? 'violated' : reads.every(one => one === 'ok') ? 'ok' : 'unknown',
  }
}

function rowsIn(nodes: readonly PolledNode[]): number {
  const rows: Record<string, number> = {}
  for (const { group, member } of nodes.flatMap(({ now }) => now?.groups ?? []))
    rows[group] = Math.max(rows[group] ?? 0, member?.keys ?? 0)
  return Object.values(rows).reduce((sum, count) => sum + count, 0)
}
