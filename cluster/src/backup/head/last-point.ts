/** [BU88] Stores the last restore point of a node that has stopped serving, and describes the writes that the bucket lacks. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { BackupScheduler, FlushOptions } from '../scheduled/scheduler.ts'
import { formatTimestamp } from '../time-format.ts'
import { isBehind } from './decision.ts'
import type { BackupPrefix } from './prefix.ts'
import type { Point } from './record.ts'

export interface LastPointPorts {
  scheduler(): BackupScheduler
  /** By group: the last slot that this node or a connected peer has applied. */
  lastSlots(): Promise<Point['slots']>
  /** Ends this node's part in replication. Returns false instead if it has no peers, or if a restore point needs them. */
  disconnect(before?: () => void): Promise<boolean>
  isDisconnected(): boolean
  hasQuorumKeyspaces(): boolean
}

/** It has a `file` only if it is known to be in the bucket. */
type StoredPoint = Pick<Point, 'slots' | 'atMs'> & Partial<Point>

export const flushTimeoutMs = 10_000
const lastReadTimeoutMs = 5_000

export class LastPoint {
  readonly #prefix: BackupPrefix
  readonly #ports: LastPointPorts
  /** The last point that is known to be stored, or the state at the start of the process. */
  #known: StoredPoint = { slots: {}, atMs: Date.now() }

  constructor(prefix: BackupPrefix, ports: LastPointPorts) {
    this.#prefix = prefix
    this.#ports = ports
  }

  /** In a cluster, any member may have stored it. */
  get stored(): StoredPoint {
    const { head, state } = this.#prefix.claim
    return (state === 'hold' && head.timeline === this.#prefix.data()?.timeline && head.point) || this.#known
  }

  /** Call it when the node is ready. Resolves to the position from which unstored writes are counted. */
  async start(): Promise<Pick<Point, 'slots' | 'atMs'>> {
    const initial = this.#known
    const { slots, atMs } = this.#prefix.claim.record.stored ?? {
      ...initial,
      slots: await this.#ports.lastSlots(),
    }
    if (this.#known === initial) this.#known = { slots, atMs }
    return { slots, atMs }
  }

  /** Call it after each step, because the head no longer names this timeline's point once another has replaced it. */
  observeHead(): void {
    this.#known = this.stored
  }

  add(point: StoredPoint): void {
    if (!isBehind(point.slots, this.#known.slots)) this.#known = point
  }

  /**
   * [BU138] During the first flush, this member still commits the writes of its peers. Followers learn of a commit only with
   * the next message, so it can be the only member that is able to store the last one. It cannot disconnect earlier, because
   * the first flush may need the peers for a full backup.
   */
  async flushAndDisconnect(mayTakeBackup: boolean, beforeDisconnect?: () => void): Promise<boolean> {
    if (!(await this.flush({ mayTakeBackup }))) return false
    if (!(await this.#ports.disconnect(beforeDisconnect))) return true
    const slots = await this.#ports.lastSlots()
    return !isBehind(this.stored.slots, slots) || this.flush({ mayTakeBackup: false })
  }

  /** Returns whether every write so far is stored. */
  async flush(options: Pick<FlushOptions, 'mayTakeBackup' | 'isChainChecked'>): Promise<boolean> {
    const prefix = this.#prefix
    const target = await this.#ports.lastSlots()
    const isStored = (): boolean => !isBehind(this.stored.slots, target) && this.stored.file !== undefined
    const hasPeers = prefix.data()?.hasPeers !== false
    const isWritten = await this.#ports.scheduler().flush({
      ...options,
      timeoutMs: flushTimeoutMs,
      needsBackup: !hasPeers && this.#ports.hasQuorumKeyspaces(),
      // A single process always adds a point, because changes of its tokens are in no data log.
      isDone: () => prefix.isDisplaced || (hasPeers && isStored()),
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
    if (!this.#ports.isDisconnected() || !this.#prefix.needsNoClaim) return
    // No head names the points of this cluster, and a disconnected member cannot add its own after a later one.
    const point = await this.#ports.scheduler().readLastPoint()
    if (point !== undefined) this.add(point)
  }

  /** Quorum keyspaces have no log, so no restore point has their writes. */
  get quorumGap(): string | undefined {
    return this.#ports.hasQuorumKeyspaces()
      ? 'any writes to quorum keyspaces since the last full backup'
      : undefined
  }

  async describeShutdownGap(): Promise<string | undefined> {
    const unstored = describeWritesAfter(this.stored, await this.#ports.lastSlots())
    if (unstored === undefined) return this.quorumGap
    // A member cannot know what its peers have stored since its last successful read of the bucket.
    return this.#prefix.data()?.hasPeers
      ? `${unstored}, unless another member has stored them since this member last read the bucket`
      : unstored
  }
}

/** Undefined if the point has all of these slots. */
export function describeWritesAfter(point: StoredPoint, lastSlots: Point['slots']): string | undefined {
  const count = Object.entries(lastSlots).reduce(
    (sum, [group, slot]) => sum + Math.max(0, slot - (point.slots[group] ?? 0)),
    0,
  )
  if (count === 0) return undefined
  const time = formatTimestamp(point.idleUntilMs ?? point.atMs)
  return `the writes since ${time} (up to ${count} ${count === 1 ? 'commit' : 'commits'})`
}
