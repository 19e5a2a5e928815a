/** What the claim means for a running node: when it serves, and what happens to its last writes when it stops. */
import { basename } from 'node:path/posix'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import { Failure } from '../../process/failure.ts'
import type { BackupScheduler, HeadPorts } from '../scheduled/scheduler.ts'
import { displacedFolder, keepFile } from '../segments.ts'
import { within } from '../storage/storage.ts'
import { formatTimestamp } from '../time-format.ts'
import { isBehind } from './decision.ts'
import type { FolderRecord } from './folder-record.ts'
import type { BackupPrefix } from './prefix.ts'
import type { Point } from './record.ts'

export interface WriterPorts {
  scheduler(): BackupScheduler
  /** By group: the last slot that this node or a connected peer has applied. */
  lastSlots(): Promise<Point['slots']>
  /** Finishes the running steps of an application, and starts no more until the result is called. */
  drain(): Promise<() => void>
  /** Ends this node's part in replication. Returns false instead if it has no peers, or if a restore point needs them. */
  disconnect(before?: () => void): Promise<boolean>
  hasQuorumKeyspaces(): boolean
  /** Takes a full backup under a prefix. */
  backUpTo(url: string): Promise<void>
}

const flushTimeoutMs = 10_000
/** Platforms kill a process a few seconds after SIGTERM, so a slow shutdown must say early what is at risk. */
const slowFlushMs = 3_000
const releaseTimeoutMs = 5_000
const lastReadTimeoutMs = 5_000

export class ActiveWriter implements HeadPorts {
  readonly #prefix: BackupPrefix
  readonly #ports: WriterPorts
  /** The last point that this process stored, or its state at the start. */
  #stored: Pick<Point, 'slots' | 'atMs'> = { slots: {}, atMs: Date.now() }
  /** Set from the request of a successor until this process serves again. */
  #handover: Promise<void> | undefined
  /** Set when a handover has drained the application. */
  #resume: (() => void) | undefined
  #hasHandedOver = false
  /** Set while another writer has displaced this one. Resolves to the report of a loss, if there was one. */
  #displacement: Promise<string | undefined> | undefined
  #hasHeldClaim = false
  #isSavingTail = false
  #reportedProblem: string | undefined
  #staleMessage = ''
  #isStopping = false
  #isDisconnected = false
  /** A shutdown is giving up its own claim. The claim's state then resembles a displacement, but is no cause for an error. */
  #isReleasing = false

  constructor(prefix: BackupPrefix, ports: WriterPorts) {
    this.#prefix = prefix
    this.#ports = ports
    prefix.onStep = () => this.#react()
  }

  /** Call it when the node is ready. */
  async start(): Promise<void> {
    const { claim } = this.#prefix
    const initial = this.#stored
    const { slots, atMs } = claim.record.stored ?? { ...initial, slots: await this.#ports.lastSlots() }
    if (this.#stored === initial) this.#stored = { slots, atMs }
    this.#record({ stored: { slots, atMs }, shutdownReport: undefined })
    this.#react()
  }

  /** These facts only improve reports, so a full disk must not stop a start or a shutdown. */
  #record(facts: Pick<FolderRecord, 'stored' | 'shutdownReport' | 'displacedTo'>): void {
    try {
      if (!this.#prefix.isClosed) this.#prefix.claim.save(facts)
    } catch (error) {
      this.#prefix.options.log('warn', 'cannot record the state of the backups', { why: errorMessage(error) })
    }
  }

  /** Its replica may still consider itself the leader, although the peers have elected another. */
  get isDisconnected(): boolean {
    return this.#isDisconnected
  }

  get handoverReason(): string | undefined {
    return this.#resume && 'this process has handed its data over to its replacement'
  }

  /** Why the node must not serve, other than a handover. */
  get fenceReason(): string | undefined {
    const { claim, url, options } = this.#prefix
    if (this.#isReleasing) return undefined
    if (claim.state === 'stale') {
      this.#staleMessage ||= this.#prefix.staleMessage()
      return this.#staleMessage
    }
    if (claim.state === 'unknown' && claim.record.isStale)
      return `this data was not current when it was last compared with ${url}, and a new check has not succeeded yet`
    if (this.#isDisplaced) return `another process has claimed ${url}`
    const { leaseMs } = options.settings
    if (leaseMs === undefined || claim.ageMs < leaseMs) return undefined
    const data = this.#prefix.data()
    if (!data?.mayClaim || data.hasPeers || claim.role === 'side') return undefined
    return `the claim on ${url} was not confirmed within backup.leaseMs; check the connection to the bucket`
  }

  get #isDisplaced(): boolean {
    const { claim } = this.#prefix
    return claim.state === 'stale' || (claim.state === 'wait' && claim.role === 'current')
  }

  /** A side timeline and a cluster below version 5 take backups without a claim. */
  get #needsNoClaim(): boolean {
    const { state } = this.#prefix.claim
    return state === 'side' || (state === 'claim' && this.#prefix.data()?.mayClaim === false)
  }

  mayWrite(): boolean {
    return this.mayDelete() || this.#isSavingTail
  }

  mayDelete(): boolean {
    return this.#prefix.claim.state === 'hold' || this.#needsNoClaim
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
      this.#needsNoClaim || (await this.#prefix.claim.publish({ ...point, file: basename(point.file) }))
    if (isStored && !isBehind(point.slots, this.#stored.slots)) this.#stored = point
    this.#react()
    return isStored
  }

  /**
   * Stores the last writes, and releases the claim. The node must have stopped serving. Throws `Failure` if another writer
   * has displaced some, or if the settings declare that the disk is disposable and some are only there.
   */
  async stop(beforeDisconnect?: () => void): Promise<void> {
    const { claim, options } = this.#prefix
    const { log, settings } = options
    this.#isStopping = true
    await this.#handover
    if (this.#hasHandedOver) return
    this.#record({ shutdownReport: 'the node was killed before it had stored its last writes in the bucket' })
    const slow = setTimeout(() => {
      log(
        'warn',
        'the shutdown waits for the bucket; until it ends, the last writes are only on local disks',
        {},
      )
    }, slowFlushMs)
    const isDisposable = settings.leaseMs !== undefined || settings.handover === true
    const isStored = await this.#flushAndDisconnect(isDisposable, beforeDisconnect).finally(() =>
      clearTimeout(slow),
    )
    this.#react()
    const displaced = await this.#displacement
    const why = this.#ports.scheduler().status().problem
    const unstored = isStored || this.#displacement ? undefined : await this.#describeShutdownGap()
    if (this.#quorumGap && this.#prefix.data()?.hasPeers)
      log('warn', `the bucket lacks ${this.#quorumGap}`, {})
    const isComplete = isStored && displaced === undefined
    if (claim.state === 'side') log('error', this.#prefix.sideMessage(), {})
    const report =
      unstored && `the last writes are not in the bucket: keep the data folder. The bucket lacks ${unstored}`
    if (report !== undefined) {
      const reason =
        settings.momentsMs === 0 ? 'backup.momentsMs is 0' : 'no restore point was stored in time'
      log('error', report, { why: why ?? reason })
    }
    this.#record({ stored: this.#storedPoint, shutdownReport: displaced ?? report })
    this.#isReleasing = this.fenceReason === undefined
    await Promise.race([this.#prefix.release(isComplete), sleep(releaseTimeoutMs, undefined, { ref: false })])
    const failure = displaced ?? (isDisposable ? report : undefined)
    if (failure !== undefined) throw new Failure(failure)
  }

  /**
   * [BU138] During the first flush, this member still commits the writes of its peers. Followers learn of a commit only with
   * the next message, so it can be the only member that is able to store the last one. It cannot disconnect earlier, because
   * the first flush may need the peers for a full backup.
   */
  async #flushAndDisconnect(mayTakeBackup: boolean, beforeDisconnect?: () => void): Promise<boolean> {
    if (!(await this.#flush(mayTakeBackup))) return false
    if (!(await this.#ports.disconnect(beforeDisconnect))) return true
    this.#isDisconnected = true
    const slots = await this.#ports.lastSlots()
    return !isBehind(this.#storedPoint.slots, slots) || this.#flush(false)
  }

  /** Returns whether every write so far is stored. */
  async #flush(mayTakeBackup: boolean): Promise<boolean> {
    const prefix = this.#prefix
    const target = await this.#ports.lastSlots()
    const isStored = (): boolean =>
      !isBehind(this.#storedPoint.slots, target) && this.#storedPoint.file !== undefined
    const hasPeers = prefix.data()?.hasPeers !== false
    const needsBackup = !hasPeers && this.#ports.hasQuorumKeyspaces()
    const isWritten = await this.#ports.scheduler().flush({
      timeoutMs: flushTimeoutMs,
      needsBackup,
      mayTakeBackup,
      // A single process always adds a point, because changes of its tokens are in no data log.
      isDone: () => this.#isDisplaced || (hasPeers && isStored()),
      refresh: () => this.#refresh(),
    })
    // A peer may have stored the writes while this member was busy with its own attempt.
    if (hasPeers && !isStored() && prefix.error === undefined)
      await Promise.race([this.#refresh(), sleep(lastReadTimeoutMs, undefined, { ref: false })])
    return isStored() && (isWritten || hasPeers)
  }

  /** Learns what the peers have stored. Never rejects. */
  async #refresh(): Promise<void> {
    await this.#prefix.step()
    if (!this.#isDisconnected || !this.#needsNoClaim) return
    // No head names the points of this cluster, and a disconnected member cannot add its own after a later one.
    const point = await this.#ports.scheduler().readLastPoint()
    if (point !== undefined && !isBehind(point.slots, this.#stored.slots)) this.#stored = point
  }

  /** Quorum keyspaces have no log, so no restore point has their writes. */
  get #quorumGap(): string | undefined {
    return this.#ports.hasQuorumKeyspaces()
      ? 'any writes to quorum keyspaces since the last full backup'
      : undefined
  }

  /** In a cluster, any member may have stored it. */
  get #storedPoint(): Pick<Point, 'slots' | 'atMs'> & Partial<Point> {
    const { head, state } = this.#prefix.claim
    return (state === 'hold' && head.timeline === this.#prefix.data()?.timeline && head.point) || this.#stored
  }

  async #describeShutdownGap(): Promise<string | undefined> {
    const unstored = await this.#describeUnstored()
    if (unstored === undefined) return this.#quorumGap
    // A member cannot know what its peers have stored since its last successful read of the bucket.
    return this.#prefix.data()?.hasPeers
      ? `${unstored}, unless another member has stored them since this member last read the bucket`
      : unstored
  }

  async #describeUnstored(): Promise<string | undefined> {
    const { slots, atMs } = this.#storedPoint
    const count = Object.entries(await this.#ports.lastSlots()).reduce(
      (sum, [group, slot]) => sum + Math.max(0, slot - (slots[group] ?? 0)),
      0,
    )
    if (count === 0) return undefined
    return `the writes since ${formatTimestamp(atMs)} (up to ${count} ${count === 1 ? 'commit' : 'commits'})`
  }

  #react(): void {
    const { claim, options } = this.#prefix
    const data = this.#prefix.data()
    if (data?.timeline === undefined) return
    this.#stored = this.#storedPoint
    // The fence and the step report their own problems.
    const problem =
      this.#prefix.error === undefined && this.fenceReason === undefined ? this.problem() : undefined
    if (problem !== undefined && problem !== this.#reportedProblem) options.log('error', problem, {})
    this.#reportedProblem = problem
    const awaitsOwnLease = claim.state === 'wait' && claim.followsOwnFolder
    if (this.#isDisplaced && !this.#hasHandedOver && !awaitsOwnLease)
      this.#displacement ??= this.#reportDisplacement()
    if (claim.state !== 'hold' || this.#isStopping) return
    this.#hasHeldClaim = true
    this.#displacement = undefined
    this.#staleMessage = ''
    if (this.#hasHandedOver) this.#endHandover()
    if (claim.head.successor !== undefined && !data.hasPeers) this.#handover ??= this.#handOver()
  }

  async #handOver(): Promise<void> {
    const { claim, options } = this.#prefix
    try {
      this.#resume = await this.#ports.drain()
      if (await this.#flush(true)) {
        await claim.release(true, () => {
          this.#hasHandedOver = true
        })
        return
      }
      options.log('error', 'the handover was rejected, because the last writes could not be stored', {})
      await claim.cancelHandover()
    } catch (error) {
      options.log('error', 'the handover has failed', { why: errorMessage(error) })
    } finally {
      if (!this.#hasHandedOver) this.#endHandover()
    }
  }

  #endHandover(): void {
    this.#resume?.()
    this.#resume = undefined
    this.#handover = undefined
    this.#hasHandedOver = false
  }

  async #reportDisplacement(): Promise<string | undefined> {
    const { claim, url, options } = this.#prefix
    const unstored = await this.#describeUnstored()
    if (unstored === undefined) return undefined
    const report = `another writer has taken over ${url}, and its timeline may lack ${unstored}. Keep this data folder`
    options.log('error', report, {})
    if (this.#prefix.data()?.isLeader !== true) return report
    try {
      const earlier = claim.record.displacedTo
      const displacedTo = earlier ?? (await this.#saveTail())
      if (claim.state === 'stale') this.#record({ displacedTo })
      const saved = `${earlier ? 'an earlier start has stored its displaced writes' : 'the displaced writes are stored'} in ${displacedTo}`
      options.log('error', saved, {})
      return `${report}; ${saved}`
    } catch (error) {
      options.log('error', 'the displaced writes are only in the data folder', { why: errorMessage(error) })
      return report
    }
  }

  /** Returns where the writes are. */
  async #saveTail(): Promise<string> {
    const { claim, url, storage } = this.#prefix
    const { timeline } = this.#prefix.data() ?? {}
    const successorTimeline = claim.state === 'stale' ? claim.head.timeline : claim.head.writer?.timeline
    // A copy of the same folder continues this timeline, so a point of this process would enter its backups.
    // If this process never had the claim, an earlier one may have released the timeline as complete, so retention deletes it.
    if (timeline !== undefined && successorTimeline !== timeline && this.#hasHeldClaim) {
      await storage.create(keepFile(url, timeline), Buffer.alloc(0))
      this.#isSavingTail = true
      const isSaved = await this.#ports.scheduler().flush({ timeoutMs: flushTimeoutMs, mayTakeBackup: true })
      this.#isSavingTail = false
      if (isSaved) return `timeline ${timeline} of ${url}`
    }
    const target = displacedFolder(url)
    await this.#ports.backUpTo(target)
    return `the newest backup in ${target}`
  }
}
