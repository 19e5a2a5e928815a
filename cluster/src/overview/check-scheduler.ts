/**
 * Schedules the consistency checks (SPEC.md, OV14–OV16). They are driven by the polls of an observer: continuously while a
 * page is open, and otherwise once an hour.
 */

import type { NodeNow } from '../node/status/node-status.ts'
import type { Finding } from '../verify/finding.ts'
import { recordComparison, type Send } from '../verify/mismatch.ts'
import type { Download } from '../verify/online.ts'
import type { Cluster } from '../verify/snapshot.ts'
import type { Verification, VerifyOptions } from '../verify/verify.ts'
import type { NodeTold } from './assemble.ts'
import { Rest } from './idle-detector.ts'
import { compareLogs } from './logs-equal.ts'
import { checks as allChecks, type Check, type CheckResult, type ProofView } from './overview.ts'

export interface Verifier {
  get(url: string, timeoutMs: number): Promise<unknown>
  /** [VF13] Without it, results are not recorded on the nodes. */
  readonly recording?: { readonly send: Send; warn(message: string): void }
  /** `verifyCluster`. It is loaded with the first proof. */
  readonly verify?: (cluster: Cluster, options: VerifyOptions) => Promise<Verification>
  /** Without it, money and goods are checked only in an idle cluster. */
  readonly download?: Download
  /** Defaults to `verifyOnline`, which is loaded on first use. */
  readonly verifyOnline?: (cluster: Cluster, download?: Download) => Promise<readonly Finding[]>
}

/** Whatever is still prepared or locked after this time is orphaned (`orphanedAfterMs` of verify/locks.ts). */
const restMs = 6_000
const leastMs = 20_000
/** A proof takes at most this part of the time. */
const share = 1 / 5
const mostRows = 1_000_000
const answerWithinMs = 10_000
/** [OV31] A check under traffic competes with requests, so it has tighter limits. */
const online = { afterMs: 15_000, intervalMs: 60_000, share: 1 / 20, maxCutRows: 250_000 } as const
/** [OV32] The polls last longer than `online.afterMs`, so that a busy cluster is checked too. */
const unattended = { intervalMs: 3_600_000, polls: 30, pollMs: 1_000 } as const

export class Proof {
  readonly #verifier: Verifier
  #view: ProofView = { checks: checksOf([]) }
  #difference: Required<Pick<ProofView, 'detail' | 'violatedMs'>> | undefined
  readonly #rest = new Rest()
  /** What had happened before the last proof. */
  #proved = ''
  /** How many commands there were when everything was last proved. */
  #provedCommands = 0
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

  /** [OV32] `poll` must lead to a call of `look`. */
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

  /** Takes what the nodes have just told, and returns what is known by now. */
  look(nodes: readonly NodeTold[]): ProofView {
    const answers = nodes.flatMap(({ now }) => (now === undefined ? [] : [now]))
    this.#compare(nodes, answers)
    this.#followRecords(nodes)
    this.#rest.look(answers)
    if (answers.length > 0) this.#startIfDue(nodes)
    const unchecked = this.#view.atMs === undefined ? 0 : this.#rest.commands - this.#provedCommands
    const view = { ...this.#view, ...(unchecked > 0 && { unchecked }) }
    if (this.#difference === undefined) return view
    return {
      ...view,
      checks: { ...view.checks, 'replicas equal': 'violated' },
      ...this.#difference,
    }
  }

  #startIfDue(nodes: readonly NodeTold[]): void {
    const now = performance.now()
    if (this.#isRunning) return
    if (this.#proved === this.#happened) {
      this.#uncheckedSince = undefined
      // A replica can rebuild its file without a command or a restart.
      if (this.#recordedOn.length > 0 && now >= Math.max(this.#nextAt, this.#nextOnlineAt))
        void this.#checkOnline(nodes)
      return
    }
    this.#uncheckedSince ??= now
    if (this.#rest.forMs >= restMs) {
      if (now >= this.#nextAt) void this.#prove(nodes)
    } else if (now - this.#uncheckedSince >= online.afterMs && now >= this.#nextOnlineAt)
      void this.#checkOnline(nodes)
  }

  async #checkOnline(nodes: readonly NodeTold[]): Promise<void> {
    const [beganAt, beganMs, { commands }] = [performance.now(), Date.now(), this.#rest]
    this.#isRunning = true
    try {
      const verify = this.#verifier.verifyOnline ?? (await import('../verify/online.ts')).verifyOnline
      const download = rowsIn(nodes) <= online.maxCutRows ? this.#verifier.download : undefined
      const findings = await verify(this.#cluster(nodes), download)
      await this.#record(nodes, findings)
      this.#take(findings, true, commands, beganMs)
    } catch (error) {
      this.#take([{ check: 'replicas', verdict: 'unknown', detail: String(error) }], true, commands)
    }
    this.#nextOnlineAt = beganAt + Math.max(online.intervalMs, (performance.now() - beganAt) / online.share)
    this.#isRunning = false
  }

  /** [VF13] `nodes`: their responses before the check started. */
  async #record(nodes: readonly NodeTold[], findings: readonly Finding[]): Promise<void> {
    const { recording } = this.#verifier
    if (recording === undefined) return
    const checked = nodes.flatMap(({ id, url, now }) =>
      now ? [{ id, url, mismatchId: now.mismatch?.id }] : [],
    )
    for (const warning of await recordComparison(checked, findings, recording.send)) recording.warn(warning)
  }

  /** [VF13] When another check has cleared the record, this one's results are obsolete. */
  #followRecords(nodes: readonly NodeTold[]): void {
    const before = this.#recordedOn
    this.#recordedOn = nodes
      .filter(({ id, now }) => (now ? now.mismatch : before.includes(id)))
      .map(({ id }) => id)
    if (before.length === 0 || this.#recordedOn.length > 0) return
    this.#proved = ''
    const failed = allChecks.filter(check => this.#view.checks[check] === 'violated')
    if (failed.length === 1 && failed[0] === 'replicas equal') this.#view = { checks: checksOf([]) }
  }

  #compare(nodes: readonly NodeTold[], answers: readonly NodeNow[]): void {
    const { difference, equal } = compareLogs(answers)
    if (difference !== undefined && this.#difference === undefined) {
      this.#difference = { detail: difference, violatedMs: Date.now() }
      void this.#record(nodes, [{ check: 'replicas', verdict: 'violated', detail: difference }])
    } else if (equal === 'all') this.#difference = undefined
    if (equal !== 'none') this.#view = { ...this.#view, comparedMs: Date.now() }
  }

  get #happened(): string {
    return `${this.#rest.moves} moves, ${this.#rest.returns} returns`
  }

  async #prove(nodes: readonly NodeTold[]): Promise<void> {
    const [beganAt, happened, { moves, ledForMs, commands }] = [performance.now(), this.#happened, this.#rest]
    this.#isRunning = true
    try {
      const rows = rowsIn(nodes) <= mostRows
      const options = { patienceMs: 0, rows, stillForMs: ledForMs }
      const verify = this.#verifier.verify ?? (await import('../verify/verify.ts')).verifyCluster
      const found = await verify(this.#cluster(nodes, moves), options)
      await this.#record(nodes, found.findings)
      if (found.verdict !== 'unknown' || this.#rest.moves === moves)
        this.#take(found.findings, rows, commands)
      if (found.verdict !== 'unknown') this.#proved = happened
    } catch {
      // No node answers: the verdict says so already.
    }
    const now = performance.now()
    this.#uncheckedSince = undefined
    this.#nextAt = Math.max(beganAt + leastMs, now + (now - beganAt) / share)
    this.#isRunning = false
  }

  /** With `moves`, only while the cluster stays idle. Nodes that do not answer us are not asked. */
  #cluster(nodes: readonly NodeTold[], moves?: number): Cluster {
    return {
      nodes,
      get: (url, withinMs = answerWithinMs) => {
        if (moves !== undefined && this.#rest.moves !== moves)
          return Promise.reject(new Error('the cluster is not idle'))
        const silent = nodes.find(node => node.now === undefined && url.startsWith(`${node.url}/`))
        if (silent !== undefined) return Promise.reject(new Error(silent.problem ?? 'it is down'))
        return this.#verifier.get(url, withinMs)
      },
    }
  }

  /** [OV16] A check under traffic is partial, and must not clear a violation that it has not examined. */
  #notRechecked(found: ProofView['checks']): Finding | undefined {
    const check = allChecks.find(name => this.#view.checks[name] === 'violated' && found[name] === 'unknown')
    return check && { check, verdict: 'unknown', detail: 'not checked under traffic' }
  }

  /** `commands`: how many there were when the proof began. `onlineMs`: when it began, if it ran under traffic. */
  #take(findings: readonly Finding[], rows: boolean, commands: number, onlineMs?: number): void {
    const found = checksOf(findings)
    const open =
      findings.find(is('violated')) ??
      findings.find(is('unknown')) ??
      (onlineMs === undefined ? undefined : this.#notRechecked(found))
    const { atMs, comparedMs, violatedMs = Date.now() } = this.#view
    const provedMs = open === undefined ? (onlineMs ?? Date.now()) : atMs
    if (open === undefined) this.#provedCommands = commands
    // What could not be judged now is as it was, and counts as unchecked.
    const known = Object.entries(found).filter(([, result]) => result !== 'unknown')
    const checks = open === undefined ? found : { ...this.#view.checks, ...Object.fromEntries(known) }
    const isViolated = Object.values(checks).includes('violated')
    const unread = rows ? undefined : `more than ${mostRows} rows: run synod verify to check them`
    const detail = isViolated && open?.verdict === 'unknown' ? this.#view.detail : (open?.detail ?? unread)
    this.#view = {
      checks,
      ...(provedMs !== undefined && { atMs: provedMs }),
      ...(comparedMs !== undefined && { comparedMs }),
      ...(isViolated && { violatedMs }),
      ...(detail !== undefined && { detail }),
    }
  }
}

const is = (wanted: Finding['verdict']) => (finding: Finding) => finding.verdict === wanted

/** The findings behind each check (verify/SPEC.md). */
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

function rowsIn(nodes: readonly NodeTold[]): number {
  const rows: Record<string, number> = {}
  for (const { group, member } of nodes.flatMap(({ now }) => now?.groups ?? []))
    rows[group] = Math.max(rows[group] ?? 0, member?.keys ?? 0)
  return Object.values(rows).reduce((sum, count) => sum + count, 0)
}
