/** What the claim means for a running node: when it serves, hands over, resumes and ends. `writer-phase.ts` has the decisions. */
import { basename } from 'node:path/posix'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import { monotonicMs } from '@synod/runtime/host'
import { assert } from '@synod/runtime/protocol'
import { Failure } from '../../process/failure.ts'
import type { HeadPorts } from '../scheduled/scheduler.ts'
import { within } from '../storage/storage.ts'
import { type DisplacedPorts, DisplacedWrites } from './displaced-writes.ts'
import { LastPoint, type LastPointPorts } from './last-point.ts'
import type { BackupPrefix } from './prefix.ts'
import type { Point } from './record.ts'
import { isTransition, nextPhase } from './writer-phase.ts'

export interface WriterPorts extends LastPointPorts, Pick<DisplacedPorts, 'backUpTo'> {
  /** Finishes the running steps of an application, and starts no more until the result is called. */
  drain(): Promise<() => void>
  /** Whether the next start on this folder restores the current data. */
  readonly restoresAtStart: boolean
  /** Asks the process to exit. */
  end(error: Replaced): void
}

/** [HD22] The process has outdated data, and no other process serves. Unlike other failures, a restart solves it. */
export class Replaced extends Failure {}

type Phase =
  | { readonly name: 'serving' }
  | { readonly name: 'draining'; readonly ended: Promise<void> }
  | { readonly name: 'offering' | 'flushing'; readonly ended: Promise<void>; resume(): void }
  | { readonly name: 'handedOver'; resume(): void }
  | { readonly name: 'displaced'; readonly writes: DisplacedWrites }
  | { readonly name: 'ending'; readonly reason: string; readonly writes: DisplacedWrites | undefined }
  | { readonly name: 'stopping'; writes: DisplacedWrites | undefined }
  /** The released claim resembles a displacement, so it keeps the reason that the fence had before. */
  | { readonly name: 'stopped'; readonly reason: string | undefined }

/** Platforms kill a process a few seconds after SIGTERM, so a slow shutdown must say early what is at risk. */
const slowFlushMs = 3_000
const releaseTimeoutMs = 5_000
const offerPollMs = 250
const firstPointPollMs = 20
/** Less than the timeout of a client's handshake. */
const firstPointWaitMs = 3_000
const handedOverReason = 'this process has handed its data over to its replacement'

export class ActiveWriter implements HeadPorts {
  readonly #prefix: BackupPrefix
  readonly #ports: WriterPorts
  readonly #lastPoint: LastPoint
  readonly #shutdown = new AbortController()
  #phase: Phase = { name: 'serving' }
  #reportedProblem: string | undefined
  #staleMessage = ''

  constructor(prefix: BackupPrefix, ports: WriterPorts) {
    this.#prefix = prefix
    this.#ports = ports
    this.#lastPoint = new LastPoint(prefix, ports)
    prefix.onStep = () => this.#react()
  }

  /** Call it when the node is ready. */
  async start(): Promise<void> {
    this.#prefix.record({ stored: await this.#lastPoint.start(), shutdownReport: undefined })
    this.#react()
  }

  #enter(next: Phase): void {
    const { name } = this.#phase
    assert(isTransition(name, next.name), `a backup writer cannot go from ${name} to ${next.name}`)
    if (next.name === 'serving' && 'resume' in this.#phase) this.#phase.resume()
    this.#phase = next
  }

  get handoverReason(): string | undefined {
    const phase = this.#phase
    if (phase.name === 'flushing' || phase.name === 'handedOver') return handedOverReason
    return phase.name === 'stopped' && phase.reason === handedOverReason ? handedOverReason : undefined
  }

  /** Why the process must be restarted. */
  get endReason(): string | undefined {
    return this.#phase.name === 'ending' ? this.#phase.reason : undefined
  }

  /** Why the node must not serve, other than a handover. */
  get fenceReason(): string | undefined {
    const { claim, url } = this.#prefix
    if ('reason' in this.#phase) return this.#phase.reason
    if (claim.state === 'stale') {
      this.#staleMessage ||= this.#prefix.staleMessage()
      return this.#staleMessage
    }
    if (claim.state === 'unknown' && claim.record.isStale)
      return `this data was not current when it was last compared with ${url}, and a new check has not succeeded yet`
    if (this.#prefix.isDisplaced) return `another process has claimed ${url}`
    return this.#unconfirmedReason
  }

  /** [HD14, HD23] A process with a lease or a handover serves only as the current timeline. */
  get #unconfirmedReason(): string | undefined {
    const { claim, url, options } = this.#prefix
    const { leaseMs } = options.settings
    const isExpired = leaseMs !== undefined && claim.ageMs >= leaseMs
    if ((!isExpired && claim.record.role === 'current') || !this.#prefix.isExclusive) return undefined
    if (claim.state === 'side') return this.#prefix.sideMessage()
    if (isExpired)
      return `the claim on ${url} was not confirmed within backup.leaseMs; check the connection to the bucket`
    return claim.role === 'current' ? undefined : `the claim on ${url} was not confirmed yet`
  }

  /** [HD25] Whether the next step will probably let the node serve, as after a suspension of its machine. */
  get isRenewing(): boolean {
    const { claim, error } = this.#prefix
    const isServing = ['serving', 'draining', 'offering'].includes(this.#phase.name)
    const mayHold = claim.state === 'hold' || claim.state === 'claim'
    return isServing && mayHold && error === undefined && this.#unconfirmedReason !== undefined
  }

  /** Whether the process that this one has replaced could still resume. */
  get #isReversible(): boolean {
    const { takeover, timeline } = this.#prefix.data() ?? {}
    const { head, state } = this.#prefix.claim
    return takeover?.isSeamless === true && state === 'hold' && head.timeline !== timeline
  }

  get reversibleReason(): string | undefined {
    return this.#isReversible ? 'this process has not stored its first restore point yet' : undefined
  }

  /** [CN34] The scheduler would take two ticks to store the first point. */
  async whenCurrent(): Promise<void> {
    const untilMs = monotonicMs() + firstPointWaitMs
    while (this.#isReversible && monotonicMs() < untilMs) {
      void this.#ports.scheduler().tick()
      await sleep(firstPointPollMs)
    }
  }

  /** [TK16] Resolves to whether the head lists no token that has been revoked. */
  async recordRevocations(timeoutMs: number): Promise<boolean> {
    const prefix = this.#prefix
    if (!prefix.isExclusive || prefix.options.settings.leaseMs === undefined) return true
    const timeout = sleep(timeoutMs, false, { ref: false })
    // A step that was already running may have stored the earlier tokens.
    while (await Promise.race([prefix.step().then(() => true), timeout])) {
      const { head, state } = prefix.claim
      if (state !== 'hold' || prefix.isClosed) return false
      const { timeline, tokens } = prefix.data() ?? {}
      const isOutdated =
        head.timeline === timeline ? head.tokens?.version !== tokens?.()?.version : this.#isReversible
      if (prefix.error === undefined && !isOutdated) return true
      if (!(await Promise.race([sleep(offerPollMs, true), timeout]))) break
    }
    return false
  }

  mayWrite(): boolean {
    return this.mayDelete() || ('writes' in this.#phase && this.#phase.writes?.isAppending === true)
  }

  mayDelete(): boolean {
    return this.#prefix.claim.state === 'hold' || this.#prefix.needsNoClaim
  }

  currentBackup(): ReturnType<HeadPorts['currentBackup']> {
    const { claim, url } = this.#prefix
    const { point } = claim.head
    return point && { file: within(url, point.file), segments: point.segments, isOwn: claim.state === 'hold' }
  }

  problem(): string | undefined {
    const { claim, error } = this.#prefix
    if (error !== undefined) return `cannot use the backup bucket: ${error}`
    if (claim.state === 'unknown' && this.#prefix.logCheck?.isInconclusive) {
      return (
        'backups have stopped, because no running member has a record of the last restore point in the bucket, so the cluster may lack ' +
        `writes that are there. Start all members. If this persists, and the disks are not copies or older snapshots, run: ${this.#prefix.promoteCommand(this.#prefix.data()?.timeline)}`
      )
    }
    return claim.state === 'side' ? this.#prefix.sideMessage() : this.fenceReason
  }

  async publish(point: Point): Promise<boolean> {
    const isStored =
      this.#prefix.needsNoClaim ||
      (await this.#prefix.claim.publish({ ...point, file: basename(point.file) }))
    if (isStored) this.#lastPoint.add(point)
    this.#react()
    return isStored
  }

  confirmIdle(point: Point, untilMs: number): boolean {
    return this.#prefix.claim.confirmIdle({ ...point, file: basename(point.file) }, untilMs)
  }

  #react(): void {
    const { claim, options } = this.#prefix
    const data = this.#prefix.data()
    if (data?.timeline === undefined) return
    this.#lastPoint.observeHead()
    // The fence and the step report their own problems.
    const problem =
      this.#prefix.error === undefined && this.fenceReason === undefined ? this.problem() : undefined
    if (problem !== undefined && problem !== this.#reportedProblem) options.log('error', problem, {})
    this.#reportedProblem = problem
    if (claim.state === 'hold') this.#staleMessage = ''
    const phase = this.#phase
    const writes = phase.name === 'displaced' ? phase.writes : undefined
    const isRestartable = this.#isRestartable
    if (isRestartable) writes?.retry()
    const next = nextPhase(phase.name, {
      claim: claim.state,
      isDisplaced: this.#isDisplacedByOther,
      hasSuccessor: claim.head.successor !== undefined && !data.hasPeers,
      hasLiveWriter: claim.head.writer !== undefined && claim.activity !== 'silent',
      mayEnd: isRestartable && writes?.isStored !== false,
    })
    if (next === phase.name) return
    if (next === 'serving') this.#resume()
    else if (next === 'draining') void this.#handOver()
    else if (next === 'displaced') this.#enter({ name: next, writes: this.#storeDisplacedWrites() })
    else void this.#end(writes)
  }

  get #isRestartable(): boolean {
    const prefix = this.#prefix
    return prefix.data()?.hasPeers === false && (this.#ports.restoresAtStart || prefix.isExclusive)
  }

  /** A restart waits for the lease of its own earlier process, which displaces nothing. */
  get #isDisplacedByOther(): boolean {
    const { claim, isDisplaced } = this.#prefix
    return isDisplaced && !(claim.state === 'wait' && claim.followsOwnFolder)
  }

  #storeDisplacedWrites(): DisplacedWrites {
    return new DisplacedWrites(this.#prefix, {
      ...this.#ports,
      lastPoint: this.#lastPoint,
    })
  }

  #resume(): void {
    this.#enter({ name: 'serving' })
    this.#prefix.options.log('warn', 'this process has the claim on its backups again, and resumes', {})
  }

  /** [HD15] Never rejects. */
  async #handOver(): Promise<void> {
    const { claim, options } = this.#prefix
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    this.#enter({ name: 'draining', ended })
    try {
      const rejection = claim.acceptsSuccessor ? await this.#transferClaim(ended) : untrustedSuccessor
      if (rejection !== undefined) {
        options.log('error', `the handover was rejected, because ${rejection}`, {})
        await claim.cancelHandover()
      }
    } catch (error) {
      options.log('error', 'the handover has failed', { why: errorMessage(error) })
    } finally {
      if ('ended' in this.#phase) this.#enter({ name: 'serving' })
      resolve()
    }
  }

  /** Resolves to the reason if the request must be rejected. */
  async #transferClaim(ended: Promise<void>): Promise<string | undefined> {
    const { claim, options } = this.#prefix
    // The segments of a day take dozens of requests to list, so the node still serves meanwhile.
    await this.#ports.scheduler().checkChain()
    const resume = await this.#ports.drain()
    this.#enter({ name: 'offering', ended, resume })
    if (!(await this.#isAccepted())) return 'the other process has stopped responding'
    if (claim.head.successor === undefined) return undefined
    this.#enter({ name: 'flushing', ended, resume })
    if (!(await this.#lastPoint.flush({ mayTakeBackup: true, isChainChecked: true })))
      return 'the last writes could not be stored'
    const { slots, atMs } = this.#lastPoint.stored
    await claim.release(true, () => this.#enter({ name: 'handedOver', resume }))
    this.#prefix.record({ inBucket: { slots, atMs } })
    const next = 'If the replacement stops, this process resumes, or exits so that it can be restarted'
    options.log('warn', `${handedOverReason}, and rejects calls. ${next}`, {})
    return undefined
  }

  /** [HD28] A deployment can be cancelled while the steps drain. Resolves to false if the successor has not responded in time. */
  async #isAccepted(): Promise<boolean> {
    const { claim } = this.#prefix
    await claim.offerHandover()
    const untilMs = monotonicMs() + (claim.head.successor?.timeoutMs ?? 0)
    // A node that is shutting down has stopped serving anyway, and must store its last writes soon.
    while (claim.head.successor?.handover === 'offered' && !this.#shutdown.signal.aborted) {
      if (monotonicMs() > untilMs) return false
      await sleep(offerPollMs)
      await claim.read()
    }
    return true
  }

  /** The commits since the node stopped serving were never acknowledged, so the next start must not report them as lost. */
  async #recordHandover(): Promise<void> {
    const { slots, atMs } = this.#lastPoint.stored
    this.#prefix.record({ inBucket: { slots: { ...slots, ...(await this.#ports.lastSlots()) }, atMs } })
  }

  async #end(writes: DisplacedWrites | undefined): Promise<void> {
    const { url, options } = this.#prefix
    const remedy = this.#ports.restoresAtStart
      ? 'restart this process'
      : 'restart this process with the option restore'
    const reason = `another process has replaced this one, and has since stopped. To continue with its data in ${url}, ${remedy}`
    this.#enter({ name: 'ending', reason, writes })
    if (writes === undefined) await this.#recordHandover()
    options.log('error', reason, {})
    if (this.#phase.name === 'ending') this.#ports.end(new Replaced(reason))
  }

  /**
   * Stores the last writes, and releases the claim. The node must have stopped serving. Throws `Failure` if another writer
   * has displaced some, or if the settings declare that the disk is disposable and some are only there.
   */
  async stop(beforeDisconnect?: () => void): Promise<void> {
    this.#shutdown.abort()
    while ('ended' in this.#phase) await this.#phase.ended
    const phase = this.#phase
    let failure: string | undefined
    if (phase.name === 'handedOver') {
      this.#enter({ name: 'stopped', reason: handedOverReason })
      await this.#recordHandover()
    } else if (phase.name === 'ending') {
      this.#enter({ name: 'stopped', reason: phase.reason })
      failure = await phase.writes?.report
    } else
      failure = await this.#shutDown(phase.name === 'displaced' ? phase.writes : undefined, beforeDisconnect)
    if (failure !== undefined) throw new Failure(failure)
  }

  /** Resolves to the message of a failure. */
  async #shutDown(
    writes: DisplacedWrites | undefined,
    beforeDisconnect?: () => void,
  ): Promise<string | undefined> {
    const prefix = this.#prefix
    const lastPoint = this.#lastPoint
    const { log, settings } = prefix.options
    const phase: Phase = { name: 'stopping', writes }
    this.#enter(phase)
    prefix.record({
      shutdownReport: 'the node was killed before it had stored its last writes in the bucket',
    })
    const warning =
      'the shutdown waits for the bucket; until it ends, the last writes are only on local disks'
    const slow = setTimeout(() => log('warn', warning, {}), slowFlushMs)
    const isDisposable = settings.leaseMs !== undefined || settings.handover === true
    const isStored = await lastPoint
      .flushAndDisconnect(isDisposable, beforeDisconnect)
      .finally(() => clearTimeout(slow))
    if (this.#isDisplacedByOther) phase.writes ??= this.#storeDisplacedWrites()
    const displaced = await phase.writes?.report
    const why = this.#ports.scheduler().status().problem
    const unstored = isStored || phase.writes ? undefined : await lastPoint.describeShutdownGap()
    if (lastPoint.quorumGap && prefix.data()?.hasPeers)
      log('warn', `the bucket lacks ${lastPoint.quorumGap}`, {})
    if (prefix.claim.state === 'side') log('error', prefix.sideMessage(), {})
    const report =
      unstored && `the last writes are not in the bucket: keep the data folder. The bucket lacks ${unstored}`
    if (report !== undefined) {
      const reason =
        settings.momentsMs === 0 ? 'backup.momentsMs is 0' : 'no restore point was stored in time'
      log('error', report, { why: why ?? reason })
    }
    const { stored } = lastPoint
    const inBucket = isStored &&
      phase.writes === undefined && { inBucket: { slots: stored.slots, atMs: stored.atMs } }
    prefix.record({ stored, shutdownReport: displaced ?? report, ...inBucket })
    this.#enter({ name: 'stopped', reason: this.fenceReason })
    const released = prefix.release(isStored && displaced === undefined)
    await Promise.race([released, sleep(releaseTimeoutMs, undefined, { ref: false })])
    return displaced ?? (isDisposable ? report : undefined)
  }
}

const untrustedSuccessor =
  'the other process has not shown the secret of this one, or runs a release that cannot read its data'
