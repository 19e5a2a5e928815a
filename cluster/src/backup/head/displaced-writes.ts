/** [HD4] Reports the acknowledged writes that a displaced writer could not add to the current timeline, and stores them elsewhere. */
import { errorMessage } from '@synod/runtime/errors'
import { monotonicMs } from '@synod/runtime/host'
import { displacedFolder, keepFile } from '../segments.ts'
import { describeWritesAfter, flushTimeoutMs, type LastPoint, type LastPointPorts } from './last-point.ts'
import type { BackupPrefix } from './prefix.ts'

export interface DisplacedPorts
  extends Pick<LastPointPorts, 'scheduler' | 'lastSlots' | 'hasQuorumKeyspaces'> {
  readonly lastPoint: Pick<LastPoint, 'stored' | 'quorumGap'>
  /** Takes a full backup under a prefix. */
  backUpTo(url: string): Promise<void>
}

type State =
  | { readonly name: 'checking' | 'appending' | 'stored' }
  | { readonly name: 'unstored'; readonly sinceMs: number }

const retryMs = 30_000

export class DisplacedWrites {
  /** Resolves to the description of a loss, if there was one. Never rejects. */
  report: Promise<string | undefined>
  readonly #prefix: BackupPrefix
  readonly #ports: DisplacedPorts
  #state: State = { name: 'checking' }

  constructor(prefix: BackupPrefix, ports: DisplacedPorts) {
    this.#prefix = prefix
    this.#ports = ports
    this.report = this.#store()
  }

  /** Whether the scheduler may write to the displaced timeline. */
  get isAppending(): boolean {
    return this.#state.name === 'appending'
  }

  /** Whether the bucket has every write of this node. */
  get isStored(): boolean {
    return this.#state.name === 'stored'
  }

  /** Repeats a failed attempt, unless it was recent. */
  retry(): void {
    if (this.#state.name !== 'unstored' || monotonicMs() - this.#state.sinceMs < retryMs) return
    this.#state = { name: 'checking' }
    this.report = this.#store()
  }

  async #store(): Promise<string | undefined> {
    const { claim, url, options } = this.#prefix
    const { stored: point, quorumGap } = this.#ports.lastPoint
    const slots = await this.#ports.lastSlots()
    const unstored = describeWritesAfter(point, slots) ?? quorumGap
    if (unstored === undefined) {
      if (point.file !== undefined)
        this.#prefix.record({ inBucket: { slots: point.slots, atMs: point.atMs } })
      this.#onStored()
      return undefined
    }
    const report = `another writer has taken over ${url}, and its timeline may lack ${unstored}`
    options.log('error', report, {})
    try {
      if (this.#prefix.data()?.isLeader === true) {
        const earlier = claim.record.displacedTo
        const location = earlier ?? (await this.#upload())
        if (claim.state === 'stale') this.#prefix.record({ displacedTo: location })
        this.#onStored()
        const saved = `${earlier ? 'an earlier start has stored its displaced writes' : 'the displaced writes are stored'} in ${location}`
        options.log('error', saved, {})
        return `${report}; ${saved}`
      }
    } catch (error) {
      options.log('error', 'the displaced writes are only in the data folder: keep it', {
        why: errorMessage(error),
      })
    }
    this.#state = { name: 'unstored', sinceMs: monotonicMs() }
    return `${report}. Keep this data folder`
  }

  #onStored(): void {
    this.#prefix.record({ wasDisplaced: true })
    this.#state = { name: 'stored' }
  }

  /** Returns where the writes are. */
  async #upload(): Promise<string> {
    const { claim, url, storage } = this.#prefix
    const { timeline } = this.#prefix.data() ?? {}
    const successorTimeline = claim.state === 'stale' ? claim.head.timeline : claim.head.writer?.timeline
    // A copy of the same folder continues this timeline, so a point of this process would enter its backups.
    // If this process never had the claim, an earlier one may have released the timeline as complete, so retention deletes it.
    if (timeline !== undefined && successorTimeline !== timeline && claim.hasHeld) {
      await storage.create(keepFile(url, timeline), Buffer.alloc(0))
      this.#state = { name: 'appending' }
      const needsBackup = this.#ports.hasQuorumKeyspaces()
      const isSaved = await this.#ports
        .scheduler()
        .flush({ timeoutMs: flushTimeoutMs, mayTakeBackup: true, needsBackup })
      this.#state = { name: 'checking' }
      if (isSaved) return `timeline ${timeline} of ${url}`
    }
    const target = displacedFolder(url)
    await this.#ports.backUpTo(target)
    return `the newest backup in ${target}`
  }
}
