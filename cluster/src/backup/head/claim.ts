/**
 * One process's view of a head: it carries out the decisions of `decision.ts`. It has no timers of its own, and all its I/O
 * goes through ports, so a test can drive several of them in virtual time.
 */
import { isDeepStrictEqual } from 'node:util'
import { isOutOfSpace } from '@synod/runtime/disk-space'
import type { BackupSettings } from '../../config/config.ts'
import type { Takeover } from '../../config/history.ts'
import { serialQueue } from '../../process/async.ts'
import { maxSilencePerReadMs, renewalIntervalMs, silenceFactors, writerTimeoutMs } from './claim-timing.ts'
import {
  type Action,
  type Activity,
  backoffAfterFailure,
  backoffAfterHolding,
  type Candidate,
  decide,
  defersHandover,
  isExclusive,
  isOutdated,
  type Standing,
  withClaim,
  withPoint,
  withRelease,
  withSuccessor,
  withSurvivor,
  yieldsToSurvivor,
} from './decision.ts'
import type { FolderRecord } from './folder-record.ts'
import type { HeadLog } from './head-log.ts'
import { type Head, initialMark, type Point, type Writer } from './record.ts'
import type { SecretProofs } from './secret-proof.ts'

/** The data of the process, as far as it is known. */
export interface LocalData {
  readonly isEmpty: boolean
  readonly timeline: string | undefined
  readonly hasPeers: boolean
  /** False for a member until its cluster is ready. */
  readonly mayClaim: boolean
  /** Whether this process renews the claim of its cluster. */
  readonly isLeader: boolean
  readonly requests: readonly string[]
  readonly takeover: Takeover | undefined
  /** Undefined until the node knows them. */
  tokens?(): Head['tokens']
}

export interface ClaimPorts {
  readonly id: string
  readonly log: HeadLog
  readonly settings: Pick<BackupSettings, 'momentsMs' | 'leaseMs' | 'handover'>
  readonly secrets: SecretProofs
  readonly record: FolderRecord
  /** From an earlier claim of this process, whose stale folder it is replacing. */
  readonly hasYielded?: boolean
  /** Durable when it returns. */
  save(record: FolderRecord): void
  data(): LocalData
  /** Undefined if the node cannot tell yet. */
  verify(head: Head): Promise<Standing | undefined>
  /** Called for the first point of the head. */
  sharingClusters(): Promise<Head['sharedBy']>
  /** Existing data has taken the claim from a writer that went silent before its first point. */
  onReclaim(): void
  monotonicMs(): number
  wallMs(): number
}

/** `claim` remains only if the data may claim but this process cannot. `unknown` lasts until the current point is verified. */
export type ClaimState = Exclude<Action, 'verify'> | 'unknown'

export class Claim {
  state: ClaimState = 'unknown'
  /** The record that preceded this process's claim. */
  predecessor: Head | undefined
  /** Whether this process has ever held the claim. */
  hasHeld = false
  /** Whether this process has let a survivor go first (HD29). */
  hasYielded: boolean
  readonly #ports: ClaimPorts
  #record: FolderRecord
  #verified: Candidate['verified']
  #serial = 0
  #observed:
    | {
        readonly renewed: number
        readonly isActive: boolean
        readonly precedesSurvivor: boolean
        silentMs: number
        atMs: number
      }
    | undefined
  /** When the last confirmed record was sent. */
  #renewedAt: { readonly monotonicMs: number; readonly wallMs: number } | undefined
  /** The writer that this process has asked for a handover. It does not repeat a rejected request. */
  #askedWriter: string | undefined
  #heldSinceMs = 0
  /** The current point with a later `idleUntilMs`, for the next renewal. */
  #idlePoint: Point | undefined
  readonly #serially = serialQueue()

  constructor(ports: ClaimPorts) {
    this.#ports = ports
    this.#record = ports.record
    this.hasYielded = ports.hasYielded === true
  }

  get id(): string {
    return this.#ports.id
  }

  get head(): Head {
    return this.#ports.log.head
  }

  get record(): FolderRecord {
    return this.#record
  }

  get role(): Candidate['role'] {
    return this.#candidate().role
  }

  get activity(): Activity {
    const { writer, renewed } = this.head
    if (this.#ports.data().takeover?.silentSince === renewed) return 'silent'
    if (writer === undefined || this.#observed?.renewed !== renewed) return 'unknown'
    const isFormerWriter = this.predecessor !== undefined && this.state !== 'stale'
    const turn = this.#yields ? 'afterSurvivor' : 'claim'
    if (this.#isSilentFor(isFormerWriter ? 'reclaim' : turn)) return 'silent'
    return this.#observed.isActive ? 'active' : 'unknown'
  }

  #isSilentFor(purpose: keyof typeof silenceFactors): boolean {
    const { writer, renewed } = this.head
    if (writer === undefined || this.#observed?.renewed !== renewed) return false
    return this.#observed.silentMs >= silenceFactors[purpose] * writer.timeoutMs
  }

  get #yields(): boolean {
    return !this.hasHeld && yieldsToSurvivor(this.head, this.#observed?.precedesSurvivor === true)
  }

  /** [HD30] Whether this process will ask for a handover when the backoff has ended. */
  get defersHandover(): boolean {
    const { settings, data } = this.#ports
    return settings.handover === true && data().isEmpty && defersHandover(this.head, this.hasYielded)
  }

  /** [HD30] Whether this process can ask for a handover only when the takeover by another has ended. */
  get awaitsOtherTakeover(): boolean {
    const { settings, data } = this.#ports
    const { writer, successor } = this.head
    if (settings.handover !== true || !data().isEmpty || !writer?.allowsHandover) return false
    // A writer has no timeline while it restores.
    return successor === undefined ? writer.timeline === undefined : !this.awaitsHandover
  }

  get renewalMs(): number {
    return renewalIntervalMs(this.#ports.settings)
  }

  /** [HD24] Whether the process that asks for the claim may have it. */
  get acceptsSuccessor(): boolean {
    const { successor } = this.head
    return successor !== undefined && this.#ports.secrets.accepts(successor)
  }

  /** [HD24] Whether this process would ask for a handover, but lacks the secret of the writer. */
  get lacksSecret(): boolean {
    const { secrets, settings, data } = this.#ports
    const { writer } = this.head
    return (
      settings.handover === true && data().isEmpty && writer !== undefined && secrets.lacksSecretOf(writer)
    )
  }

  /** [BU105] Returns whether the next renewal will record that no write has followed this point. */
  confirmIdle(point: Point, idleUntilMs: number): boolean {
    const current = this.head.point
    if (this.state !== 'hold' || !isSamePoint(current, point)) return false
    this.#idlePoint = { ...point, idleUntilMs }
    return true
  }

  /** The monotonic clock stops while a machine is suspended, and the wall clock can go back, so the larger age counts. */
  get ageMs(): number {
    const { monotonicMs, wallMs } = this.#ports
    const at = this.#renewedAt
    return at ? Math.max(monotonicMs() - at.monotonicMs, wallMs() - at.wallMs) : Number.POSITIVE_INFINITY
  }

  get awaitsHandover(): boolean {
    return this.head.successor?.id === this.#ports.id
  }

  /** Whether the head names an earlier start of this folder, or of the folder from which it was copied. */
  get followsOwnFolder(): boolean {
    return this.#record.formerWriters.some(id => id !== this.id && id === this.head.writer?.id)
  }

  /** Reads the head without a decision. */
  read(): Promise<void> {
    return this.#serially(() => this.#read())
  }

  /** Reads or renews the head, and claims it if that is allowed. */
  step(): Promise<void> {
    return this.#serially(async () => {
      const { log, data } = this.#ports
      // A renewal finds any newer record by itself.
      if (this.state !== 'hold' || !data().isLeader) await this.#read()
      for (let next = await this.#nextRecord(); next !== undefined; next = await this.#nextRecord()) {
        const before = log.head
        const isReclaim =
          this.activity === 'silent' &&
          this.state === 'claim' &&
          this.#record.role === 'current' &&
          !this.followsOwnFolder
        if (!(await this.#append(next))) continue
        if (isReclaim) this.#ports.onReclaim()
        if (next.writer?.id === this.#ports.id) this.predecessor ??= before
        else if (this.awaitsHandover) this.#askedWriter = next.writer?.id
        await this.#decide()
        return
      }
    })
  }

  /** Makes a stored point the current one. Returns false if this process does not hold the claim. */
  publish(point: Point): Promise<boolean> {
    return this.#serially(async () => {
      const mark = { writer: this.#ports.id, serial: ++this.#serial }
      while ((await this.#decide()) === 'hold') {
        const { head } = this
        const writer = this.#writer()
        if (head.timeline === writer.timeline && head.point && isOutdated(point, head.point)) return true
        // The outcome of the append may stay unknown, so the folder must cover both marks.
        const marks = [head.mark, mark].filter(({ writer: id }) => id !== initialMark.writer)
        this.save({ marks, ...(head.timeline === writer.timeline && head.point && { stored: head.point }) })
        const { legacyTimelines } = this.#ports.data().takeover ?? {}
        const sharedBy = head.timeline === undefined ? await this.#ports.sharingClusters() : head.sharedBy
        const next = withPoint({ ...head, sharedBy }, writer, mark, point, legacyTimelines)
        if (await this.#append(next)) return true
      }
      // A successor may have claimed just after the append.
      return isDeepStrictEqual(this.head.mark, mark)
    })
  }

  /**
   * Call it only after the process has stopped serving. Members keep their claim, because their peers may continue. `onStart`
   * runs when `state` no longer shows the old claim.
   */
  release(isComplete: boolean, onStart?: () => void): Promise<void> {
    return this.#serially(async () => {
      const { id, log, data } = this.#ports
      if (data().hasPeers) return
      this.#renewedAt = undefined
      // If the outcome stays unknown, the process must not serve until it has read the head again.
      if (this.state === 'hold') this.state = 'wait'
      onStart?.()
      while (log.head.writer?.id === id) {
        const successor = this.acceptsSuccessor ? log.head.successor : undefined
        await log.append(withRelease({ ...log.head, successor }, isComplete))
      }
    })
  }

  /** [HD28] Asks the successor to show that it is still running. */
  offerHandover(): Promise<void> {
    return this.#serially(async () => {
      const { id, log } = this.#ports
      // An acceptance from an earlier attempt does not count.
      while (
        log.head.writer?.id === id &&
        log.head.successor?.handover &&
        log.head.successor.handover !== 'offered'
      )
        await log.append(withSuccessor(log.head, { ...log.head.successor, handover: 'offered' }))
    })
  }

  /** The writer rejects the request for a handover, or the successor withdraws it. */
  cancelHandover(): Promise<void> {
    return this.#serially(async () => {
      const { id, log } = this.#ports
      while (this.awaitsHandover || (log.head.writer?.id === id && log.head.successor))
        await log.append(withSuccessor(log.head, undefined))
    })
  }

  async #nextRecord(): Promise<Head | undefined> {
    const action = await this.#decide()
    const { id, data, settings } = this.#ports
    const { mayClaim, isLeader, isEmpty } = data()
    const { head } = this
    if (action === 'hold') return isLeader ? this.#renewal() : undefined
    if (!mayClaim) return undefined
    if (action === 'wait' && this.awaitsHandover && head.successor?.handover === 'offered')
      return withSuccessor(head, { ...head.successor, handover: 'accepted' })
    const isSurvivor = this.hasHeld && isExclusive(this.#writer())
    const isReplaced = action === 'wait' || action === 'stale'
    if (isSurvivor && isReplaced && head.survivor === undefined && this.#isSilentFor('announce'))
      return withSurvivor(head, action === 'wait' ? 'resumes' : 'restarts')
    const isFirstRequest = this.#askedWriter !== head.writer?.id && head.successor === undefined
    const mayAsk = isEmpty && settings.handover && isFirstRequest && !this.lacksSecret && !this.defersHandover
    const asks =
      action === 'wait' && mayAsk && head.writer?.allowsHandover && head.writer.timeline !== undefined
    if (action !== 'claim' && !asks) return undefined
    const formerWriters = this.#record.formerWriters.filter(former => former === head.writer?.id)
    this.save({ formerWriters: [...formerWriters, id] })
    const writer = this.#writer()
    if (asks) return withSuccessor(head, { ...writer, handover: 'requested' })
    const hasFailed = isSurvivor || head.survivor !== undefined
    return withClaim(hasFailed ? { ...head, backoff: backoffAfterFailure(head) } : head, writer)
  }

  #renewal(): Head {
    const { head } = this
    const writer = this.#writer()
    if (head.timeline !== writer.timeline || head.point === undefined) return withClaim(head, writer)
    // A start after a crash can then tell that the bucket has all writes of this folder (HD27).
    this.#trySave({ inBucket: { slots: head.point.slots, atMs: head.point.atMs } })
    return withClaim(
      isSamePoint(this.#idlePoint, head.point) ? { ...head, point: this.#idlePoint } : head,
      writer,
    )
  }

  /** A full disk must not cost the process its lease. The next renewal repeats the write, and the node reports its disk. */
  #trySave(changes: Partial<FolderRecord>): void {
    try {
      this.save(changes)
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
    }
  }

  async #decide(): Promise<Action> {
    const { head } = this
    const { isEmpty, hasPeers, timeline } = this.#ports.data()
    // Such a member may yet discard its backup, and receive the data of its peers.
    if (!isEmpty && hasPeers && timeline === undefined) {
      this.state = 'unknown'
      return 'verify'
    }
    let action = decide(head, this.#candidate(), this.activity)
    if (action === 'verify') {
      const standing = await this.#ports.verify(head)
      // The next point of the same writer needs its own check, because that writer may run in a copy of this cluster.
      if (standing === 'current' && head.point !== undefined)
        this.save({ marks: [head.mark], stored: head.point })
      else this.#verified = standing && { writer: head.mark.writer, standing }
      action = decide(head, this.#candidate(), this.activity)
    }
    if (action === 'verify') {
      if (this.state === 'hold') this.state = 'unknown'
      return action
    }
    if (action === 'hold' && this.state !== 'hold') this.#heldSinceMs = this.#ports.monotonicMs()
    this.state = action
    if (action !== 'hold') this.#renewedAt = undefined
    if (isEmpty) return action
    this.hasHeld ||= action === 'hold'
    if (action === 'stale') this.save({ isStale: true })
    else if (this.#record.isStale) this.save({ isStale: undefined, displacedTo: undefined })
    if (action === 'hold')
      this.save({ role: 'current', ...(this.#record.wasDisplaced && { wasDisplaced: undefined }) })
    if (action === 'side') this.save({ role: 'side' })
    return action
  }

  async #read(): Promise<void> {
    const { log, monotonicMs } = this.#ports
    const before = this.#observed
    this.#observed = undefined
    const { renewed, survivor } = await log.read()
    const atMs = monotonicMs()
    this.#observed =
      before?.renewed === renewed
        ? { ...before, atMs, silentMs: before.silentMs + Math.min(maxSilencePerReadMs, atMs - before.atMs) }
        : {
            renewed,
            atMs,
            silentMs: 0,
            isActive: before !== undefined,
            precedesSurvivor: survivor === undefined,
          }
    this.hasYielded ||= this.#yields
  }

  async #append(next: Head): Promise<boolean> {
    const { log, id, monotonicMs, wallMs } = this.#ports
    const sentAt = { monotonicMs: monotonicMs(), wallMs: wallMs() }
    const isAppended = await log.append(this.#withWriterState(next))
    if (isAppended && next.writer?.id === id) this.#renewedAt = sentAt
    return isAppended
  }

  /** Each record of the writer brings its backoff and its tokens up to date. */
  #withWriterState(next: Head): Head {
    const { id, data, settings, monotonicMs } = this.#ports
    const { timeline, hasPeers, tokens } = data()
    if (next.writer?.id !== id) return next
    const heldMs = this.state === 'hold' ? monotonicMs() - this.#heldSinceMs : 0
    const record = { ...next, backoff: backoffAfterHolding(next, next.writer, heldMs) }
    if (timeline === undefined || next.timeline !== timeline) return record
    // [TK16] Only a single process with a lease is certain to record each revocation before it acknowledges it.
    return {
      ...record,
      tokens: hasPeers || settings.leaseMs === undefined ? undefined : (tokens?.() ?? next.tokens),
    }
  }

  #candidate(): Candidate {
    const { isEmpty, takeover } = this.#ports.data()
    const { marks, formerWriters, role } = this.#record
    return {
      writer: this.#writer(),
      isEmpty,
      marks: takeover?.mark ? [...marks, takeover.mark] : marks,
      formerWriters,
      role: role ?? (takeover && (takeover.mark ? 'current' : 'side')),
      verified: this.#verified,
    }
  }

  #writer(): Writer {
    const { id, data, settings, secrets } = this.#ports
    const { timeline, hasPeers, requests } = data()
    const allowsHandover = settings.handover === true && !hasPeers
    return {
      id,
      timeline,
      hasPeers,
      timeoutMs: writerTimeoutMs(settings, hasPeers),
      hasLease: settings.leaseMs !== undefined,
      allowsHandover,
      proofs: allowsHandover ? secrets.of(id) : [],
      requests,
    }
  }

  /** Durably changes the record in the data folder. */
  save(changes: Partial<FolderRecord>): void {
    const record = { ...this.#record, ...changes }
    if (!isDeepStrictEqual(record, this.#record)) this.#ports.save(record)
    this.#record = record
  }
}

function isSamePoint(one: Point | undefined, other: Point): boolean {
  return one?.file === other.file && one.segments === other.segments
}
