/** Keeps a node's claim on its backup prefix in real time, from before it opens its data until it stops. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import { type Log, monotonicMs } from '@synod/runtime/host'
import { clusterLine } from '../../config/command.ts'
import type { BackupSettings } from '../../config/config.ts'
import { Failure } from '../../process/failure.ts'
import { standingWithoutHead } from '../../upgrade/backup/headless-prefix.ts'
import { Keyring } from '../encryption.ts'
import { BackupReader } from '../reader.ts'
import { Bucket } from '../storage/bucket.ts'
import { formatTimestamp } from '../time-format.ts'
import { Claim, type LocalData } from './claim.ts'
import { waitPollMs } from './claim-timing.ts'
import { isExclusive, type Standing } from './decision.ts'
import { entriesOrNone } from './earlier-restores.ts'
import type { FolderRecord } from './folder-record.ts'
import { HeadLog, NoConditionalWrites } from './head-log.ts'
import type { LogCheck } from './log-check.ts'
import type { Head } from './record.ts'
import { SecretProofs } from './secret-proof.ts'
import { fullBackupHeaders, sharingClusters } from './shared-prefix.ts'

export interface PrefixOptions {
  readonly settings: BackupSettings
  readonly cluster: string
  /** Those that the operator has configured. */
  readonly secrets?: readonly string[]
  readonly record: FolderRecord
  readonly hasYielded?: boolean
  save(record: FolderRecord): void
  readonly log: Log
}

const tickMs = 100
const maxBackoffMs = 4_000
/** A replaced process can stay for hours, and only waits for its replacement to stop. */
const replacedPollMs = 1_250
/** How long a start waits for a writer that keeps running. */
const maxWaitMs = 45_000
/** A writer that hands over first finishes its steps, and may have to upload a full backup. */
const maxHandoverMinutes = 15

export class BackupPrefix {
  readonly claim: Claim
  readonly storage: Bucket = new Bucket()
  readonly options: PrefixOptions
  readonly secrets: SecretProofs
  /** Each phase of the start replaces it. The head is not consulted while it returns undefined. */
  data: () => LocalData | undefined = () => undefined
  /** Set when the node runs. */
  logCheck: LogCheck | undefined
  onStep: () => void = () => undefined
  /** Why the last step failed. */
  error: string | undefined
  /** Since the process started. */
  failures = 0
  readonly #timer: NodeJS.Timeout
  /** [HD31] No retry can end it, so it fails the start. */
  #refusal: Failure | undefined
  #stepping: Promise<void> | undefined
  #steppedMs = Number.NEGATIVE_INFINITY
  #backoffMs = 0
  isClosed = false

  constructor(options: PrefixOptions) {
    const { settings, cluster, log } = options
    this.options = options
    this.secrets = new SecretProofs(options.secrets ?? [])
    const headLog = new HeadLog(this.storage, settings.folder, cluster, message => log('warn', message, {}))
    headLog.needsConditionalWrites = () => this.isExclusive
    this.claim = new Claim({
      ...options,
      secrets: this.secrets,
      id: randomBytes(8).toString('hex'),
      log: headLog,
      data: () => this.data() as LocalData,
      onReclaim() {
        const message =
          'another process had claimed the backups, but stored no restore point; this data continues, and lacks only the writes that the other process has acknowledged, if any'
        log('warn', message, { path: settings.folder })
      },
      verify: head => this.#verify(head),
      sharingClusters: () => fullBackupHeaders(this.storage, this.url, cluster).then(sharingClusters),
      monotonicMs,
      wallMs: () => Date.now(),
    })
    this.#timer = setInterval(() => this.#isDue() && this.step(), tickMs).unref()
  }

  get url(): string {
    return this.options.settings.folder
  }

  /** Whether another process has the claim that this data had. */
  get isDisplaced(): boolean {
    const { claim } = this
    return claim.state === 'stale' || (claim.state === 'wait' && claim.role === 'current')
  }

  /** A side timeline takes backups without a claim. */
  get needsNoClaim(): boolean {
    return this.claim.state === 'side'
  }

  /** [HD23] Whether this process may serve only as the current timeline. */
  get isExclusive(): boolean {
    // The fence asks for each request, so the settings are checked before the more expensive data.
    const data = this.wouldBeExclusive(false) ? this.data() : undefined
    return data?.mayClaim === true && !data.hasPeers
  }

  wouldBeExclusive(hasPeers: boolean): boolean {
    const { leaseMs, handover = false } = this.options.settings
    return isExclusive({ hasPeers, hasLease: leaseMs !== undefined, allowsHandover: handover })
  }

  /** Without these facts, a later start only reports or stores more. So a full disk must not stop a start or a shutdown. */
  record(
    facts: Pick<FolderRecord, 'stored' | 'inBucket' | 'shutdownReport' | 'displacedTo' | 'wasDisplaced'>,
  ): void {
    try {
      if (!this.isClosed) this.claim.save(facts)
    } catch (error) {
      this.options.log('warn', 'cannot record the state of the backups', { why: errorMessage(error) })
    }
  }

  /** Never rejects: a failure is logged, and sets `error`. */
  step(): Promise<void> {
    if (this.isClosed || this.data() === undefined) return Promise.resolve()
    this.#stepping ??= this.#step().finally(() => {
      this.#stepping = undefined
    })
    return this.#stepping
  }

  /** Steps while another writer holds the claim and `shouldWait` is true. Throws `Failure` if that writer keeps running, or for HD31. */
  async waitForWriter(shouldWait: () => boolean): Promise<void> {
    const { claim } = this
    const startedMs = monotonicMs()
    let hasWarned = false
    let hasDeferred = false
    for (let polls = 0; claim.state === 'wait' && !this.#refusal && shouldWait(); polls++) {
      if (polls === 0)
        this.options.log('info', 'waiting until the previous writer of the backups has stopped', {
          path: this.url,
        })
      const { renewed } = claim.head
      await sleep(waitPollMs)
      if (this.isClosed) throw new Failure('the start was abandoned')
      await this.step()
      if (claim.state === 'wait' && claim.activity === 'active' && claim.lacksSecret)
        throw this.#secretError()
      if (claim.state === 'wait' && claim.defersHandover && !hasDeferred) {
        hasDeferred = true
        const message =
          'an earlier takeover has failed, so this start lets the running process serve for up to five minutes'
        this.options.log('warn', message, { path: this.url })
      }
      if (monotonicMs() - startedMs < maxWaitMs) continue
      if (this.error !== undefined) throw new Failure(this.error)
      if (claim.state !== 'wait' || claim.head.renewed === renewed) continue
      if (!claim.awaitsHandover && !claim.defersHandover && !claim.awaitsOtherTakeover)
        throw this.activeWriterError()
      const delay = `the process that writes ${this.url} has not completed the handover`
      if (!hasWarned)
        this.options.log('warn', `${delay} yet; this start waits up to ${maxHandoverMinutes} minutes`, {})
      hasWarned = true
      if (monotonicMs() - startedMs < maxHandoverMinutes * 60_000) continue
      // The writer would otherwise pass its claim to a process that has ended.
      await claim.cancelHandover()
      if (claim.head.writer?.id !== claim.id)
        throw new Failure(
          `${delay} within ${maxHandoverMinutes} minutes; nothing was changed. Check its log and its drainMs, or stop it first`,
        )
    }
    if (this.#refusal !== undefined) throw this.#refusal
  }

  #secretError(): Failure {
    return new Failure(
      `the process that writes ${this.url} has another secret, so it does not hand over to this one; nothing was changed. ` +
        'Give each environment its own backup.folder. To change the secret, deploy the new one with the old one as acceptedSecret',
    )
  }

  activeWriterError(): Failure {
    return new Failure(
      `another process still writes backups to ${this.url}, and a restore would lose its later writes: ` +
        'stop it first, or give this process another backup.folder. A single process can also use backup.handover',
    )
  }

  /** The command that makes a timeline current. */
  promoteCommand(timeline: string | undefined): string {
    return clusterLine(
      'backup',
      'promote',
      `${this.options.cluster}/${timeline ?? 'TIMELINE'}`,
      '--to',
      this.url,
    )
  }

  staleMessage(): string {
    const { point } = this.claim.head
    const until = point === undefined ? '' : `, up to ${formatTimestamp(point.atMs)}`
    return (
      `this data is not current: ${this.url} has a history that it lacks${until}. ` +
      `To continue with that history, move every data folder aside, and restore from ${this.url}. ` +
      `To continue with this data instead, run: ${this.promoteCommand(this.data()?.timeline)}`
    )
  }

  sideMessage(): string {
    return (
      `${this.url} has another current timeline, so an automatic restore will not return the writes of this cluster. ` +
      `To continue with the data in the bucket, move every data folder aside, and restore from ${this.url}. ` +
      `To keep both, use another backup.folder. To replace it, run: ${this.promoteCommand(this.data()?.timeline)}`
    )
  }

  /** Releases the claim, so that the next start need not wait for its timeout. Never rejects. */
  async release(isComplete: boolean): Promise<void> {
    clearInterval(this.#timer)
    if (this.data() === undefined || this.error !== undefined) return
    await this.claim.release(isComplete).catch((error: unknown) => {
      this.options.log('warn', 'cannot release the backup prefix, so the next restore will wait', {
        why: errorMessage(error),
      })
    })
  }

  /** After a failed start, which has acknowledged no write. Never rejects. */
  async abandon(): Promise<void> {
    const { claim } = this
    clearInterval(this.#timer)
    // The writer would otherwise stop serving, and pass its claim to a process that has ended.
    if (claim.awaitsHandover)
      await claim.cancelHandover().catch((error: unknown) => {
        this.options.log('warn', 'cannot withdraw the request for a handover', { why: errorMessage(error) })
      })
    if (claim.head.writer?.id === claim.id) await this.release((claim.predecessor ?? claim.head).isComplete)
    this.close()
  }

  close(): void {
    this.isClosed = true
    clearInterval(this.#timer)
    this.storage.close()
  }

  #isDue(): boolean {
    const { state, ageMs, renewalMs } = this.claim
    const data = this.data()
    const sinceMs = monotonicMs() - this.#steppedMs
    if (data === undefined || sinceMs < this.#backoffMs) return false
    if (this.error !== undefined) return true
    if (state === 'hold' && data.isLeader)
      return ageMs >= renewalMs && sinceMs >= Math.min(waitPollMs, renewalMs / 2)
    const isReplaced = state === 'stale' || (state === 'wait' && this.claim.hasHeld)
    if (isReplaced && !data.hasPeers) return sinceMs >= replacedPollMs
    const isUndecided = state === 'wait' || state === 'unknown' || (state === 'claim' && data.mayClaim)
    return sinceMs >= (isUndecided ? waitPollMs : renewalMs)
  }

  async #step(): Promise<void> {
    try {
      await this.claim.step()
      this.error = undefined
      this.#backoffMs = 0
    } catch (error) {
      const why = errorMessage(error)
      if (error instanceof NoConditionalWrites) this.#refusal = error
      if (why !== this.error && !this.isClosed)
        this.options.log('error', 'cannot use the backup bucket, so new writes are only on local disks', {
          why,
        })
      this.error = why
      this.failures++
      this.#backoffMs = Math.min(maxBackoffMs, 2 * this.#backoffMs || waitPollMs)
    }
    this.#steppedMs = monotonicMs()
    if (!this.isClosed) this.onStep()
  }

  async #verify({ point, mark }: Head): Promise<Standing | undefined> {
    if (point === undefined) {
      const timeline = this.data()?.timeline
      const reader = new BackupReader(this.storage, await Keyring.open(undefined))
      return standingWithoutHead(await entriesOrNone(reader, this.url), this.options.cluster, timeline)
    }
    const isContained = await this.logCheck?.contains(point, mark)
    if (isContained === undefined) return undefined
    return isContained ? 'current' : 'stale'
  }
}
