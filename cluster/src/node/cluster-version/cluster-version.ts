/**
 * The level of a cluster (SPEC.md), as one of its nodes knows it. All nodes tell each other theirs once a second. It
 * only rises, so they need no agreement: each one takes over the highest that it hears.
 */
import { isOutOfSpace } from '@synod/runtime/disk-space'
import { type Level, levels, newestLevel, oldestLevel, type RunningNode } from '@synod/runtime/host'
import { type NodeId, supports } from '@synod/runtime/protocol'
import { release } from '../../config/release.ts'
import type { Learned } from '../../config/stored-layout.ts'
import { Failure } from '../../process/failure.ts'
import type { LevelNow } from '../status/node-status.ts'

/** What a node tells the others. The first releases tell nothing. */
export interface OwnLevel {
  readonly release: string
  /** The newest level that it knows. */
  readonly knows: number
  readonly stored: number
  readonly written: number
  /** The highest level to which nodes of 0.2.0 must not raise the cluster automatically; 0 if there is none. */
  readonly held: number
  /** It began without data, and has had no other release. */
  readonly isNew: boolean
  /** What it knows of the cluster's id (LV8). */
  readonly identity?: ClusterId
  /** [LV8] Reported by the first member during bootstrap. */
  readonly proposedId?: string
  /** Changes when the node has lost its memory. */
  readonly incarnation?: string
  /** The epoch of the shard map that its disk keeps. */
  readonly map?: number
}

/** `isNamed`: it came to a running cluster, and not with a backup. */
export type ClusterId = Required<Pick<Learned, 'id'>> & Pick<Learned, 'isNamed'>

export interface LevelPorts {
  readonly node: NodeId
  /** All nodes, this one included. They may become more. */
  readonly members: () => readonly NodeId[]
  /** Whether the directory has confirmed these since the process started. */
  readonly areConfirmed: () => boolean
  readonly isNew: boolean
  /** Whether the node was bootstrapping a new cluster before it restarted. */
  readonly wasBootstrapping?: boolean
  readonly held: number
  /** The level that this node wrote before it restarted. */
  readonly written: number
  readonly identity: ClusterId | undefined
  /** The cluster ID that this node proposed before it restarted. */
  readonly proposedId?: string | undefined
  /** The epoch of the shard map on this node's disk. */
  readonly map: () => number
  /** Durable when it returns. */
  keep(
    facts:
      | { readonly held: number }
      | { readonly written: number }
      | { readonly isBootstrapping: boolean }
      | { readonly proposedId: string }
      | ClusterId,
  ): void
  /** Whether the operator has confirmed an upgrade in advance. */
  readonly finalizesUpgrade: boolean
  /** Called daily while an upgrade only awaits the operator's confirmation. */
  remind(): void
  /** Called when a node that started with data reaches the newest level, which disables rollback. */
  onFinalized(): void
  nowMs(): number
}

type Running = Pick<RunningNode, 'identity' | 'storedLevel' | 'raiseStore' | 'writtenLevel' | 'note'>

const dayMs = 24 * 60 * 60 * 1_000
/** Of the last word of a node that still counts. */
const freshMs = 5_000

const first: OwnLevel = {
  release: 'an earlier release',
  knows: oldestLevel,
  stored: oldestLevel,
  written: oldestLevel,
  held: 0,
  isNew: false,
}

export class ClusterLevel {
  readonly #ports: LevelPorts
  readonly #heard = new Map<NodeId, { readonly told: OwnLevel; readonly atMs: number }>()
  #node: Running | undefined
  #held: number
  /** As stored. */
  #resumesBootstrap: boolean
  #identity: ClusterId | undefined
  #proposedId: string | undefined
  #remindedMs = Number.NEGATIVE_INFINITY

  constructor(ports: LevelPorts) {
    this.#ports = ports
    this.#held = ports.held
    this.#resumesBootstrap = ports.wasBootstrapping === true
    this.#identity = ports.identity
    this.#proposedId = ports.proposedId
  }

  get #others(): readonly NodeId[] {
    const { members, node } = this.#ports
    return members().filter(member => member !== node)
  }

  get #stored(): number {
    return this.#node?.storedLevel() ?? oldestLevel
  }

  get #isNew(): boolean {
    return this.#ports.isNew || this.#resumesBootstrap
  }

  /** [LV9] */
  get #mayMissOthers(): boolean {
    return this.#node?.identity?.amnesiac === true && !this.#ports.areConfirmed()
  }

  /** [LV6] An empty disk is not enough: the node may have lost its data, or joined a cluster of an earlier release. */
  get #isBootstrapping(): boolean {
    return this.#isNew && this.#node?.identity?.amnesiac !== true && this.#stored === oldestLevel
  }

  get #areAllNew(): boolean {
    return this.#isBootstrapping && [...this.#heard.values()].every(({ told }) => told.isNew)
  }

  /** Call it as soon as the node has its store. */
  begin(node: Running): void {
    this.#node = node
    node.writtenLevel = Math.min(this.#ports.written, node.storedLevel())
    this.#proposeId()
  }

  told(): OwnLevel {
    const written = this.#node?.writtenLevel ?? oldestLevel
    return {
      release,
      knows: newestLevel,
      stored: this.#stored,
      written,
      held: this.#held,
      isNew: this.#isNew,
      map: this.#ports.map(),
      ...(this.#identity && { identity: this.#identity }),
      ...(this.#isBootstrapping && this.#proposedId !== undefined && { proposedId: this.#proposedId }),
      ...(this.#node?.identity && { incarnation: this.#node.identity.incarnation }),
    }
  }

  /** [BU30] Takes the id of a restored cluster, which the caller has stored. */
  adopt(id: string): void {
    this.#identity = { id }
  }

  /** The running node has restored a backup, whose rows may be of the newest level. */
  restored(id: string): void {
    this.adopt(id)
    if (this.#node !== undefined) this.#write(this.#node, newestLevel)
  }

  /** Whether nodes of 0.1.0 may be members, now or after a rollback. */
  mayRunFirstRelease(): boolean {
    return this.told().stored === oldestLevel && !this.#isBootstrapping
  }

  /** Whether releases below this level are ruled out. Undefined until an emptied or joining node has heard a peer. */
  hasReached(level: number): boolean | undefined {
    const own = this.told().stored
    if (own >= level) return true
    const peers = [...this.#heard.values()].map(({ told }) => told)
    if (this.#isBootstrapping) return peers.every(({ knows }) => knows >= level)
    if (this.#ports.isNew && own === oldestLevel && peers.length === 0) return undefined
    return peers.some(({ stored }) => stored >= level)
  }

  /** The id that the cluster has given itself (LV8). */
  named(): string | undefined {
    return this.#identity?.isNamed ? this.#identity.id : undefined
  }

  /** Of this node, and of those that have just been heard. */
  incarnations(): ReadonlyMap<NodeId, string> {
    return this.#fresh(({ incarnation }) => incarnation)
  }

  /** The epochs of the shard maps on their disks. */
  mapsKept(): ReadonlyMap<NodeId, number> {
    return this.#fresh(({ map }) => map)
  }

  #fresh<Value>(read: (told: OwnLevel) => Value | undefined): ReadonlyMap<NodeId, Value> {
    const { node, nowMs } = this.#ports
    const fresh = [...this.#heard].filter(([, { atMs }]) => nowMs() - atMs <= freshMs)
    const all = [[node, this.told()] as const, ...fresh.map(([other, { told }]) => [other, told] as const)]
    return new Map(
      all.flatMap(([one, told]) => {
        const value = read(told)
        return value === undefined ? [] : [[one, value] as const]
      }),
    )
  }

  /** What another node has just told. Undefined if its release tells nothing. */
  heard(member: NodeId, told: OwnLevel = first): void {
    this.#heard.set(member, { told, atMs: this.#ports.nowMs() })
  }

  /** [LV3, LV8] Adopts the levels from a peer's handshake and, during bootstrap, its cluster ID. */
  met({ stored, written }: Pick<OwnLevel, 'stored' | 'written'>, clusterId?: string): void {
    const node = this.#node
    if (node === undefined) return
    unlessDiskFull(() => {
      if (this.#resumesBootstrap && this.#isBootstrapping) this.#storeId(() => clusterId)
      this.#follow(node, stored)
      this.#write(node, Math.min(written, node.storedLevel()))
    })
  }

  /** Once a second. */
  look(): void {
    const node = this.#node
    if (node !== undefined) unlessDiskFull(() => this.#look(node))
  }

  #look(node: Running): void {
    for (const one of this.#heard.keys()) if (!this.#others.includes(one)) this.#heard.delete(one)
    const all = [...this.#heard.values()].map(({ told }) => told)
    this.#hold(Math.max(0, ...all.map(({ held }) => held)))
    this.#follow(node, Math.max(...all.map(({ stored }) => stored)))
    this.#riseWhenDue(node)
    this.#recordBootstrap(this.#areAllNew)
    const everywhere = Math.min(...this.#others.map(one => this.#heard.get(one)?.told.stored ?? oldestLevel))
    const written = Math.max(everywhere, ...all.map(one => one.written))
    this.#write(node, Math.min(written, node.storedLevel()))
    if (supports(node.writtenLevel, 'clusterId')) this.#name(all)
  }

  /** [LV6] */
  #recordBootstrap(isBootstrapping: boolean): void {
    if (isBootstrapping === this.#resumesBootstrap) return
    this.#ports.keep({ isBootstrapping })
    this.#resumesBootstrap = isBootstrapping
  }

  /** [LV1] */
  #write(node: Running, level: number): void {
    if (level <= node.writtenLevel) return
    this.#ports.keep({ written: level })
    node.writtenLevel = level
  }

  /** [LV8] */
  #proposeId(): void {
    const { node, members, keep } = this.#ports
    if (!this.#isBootstrapping || node !== members()[0] || this.#proposedId !== undefined) return
    const proposedId = crypto.randomUUID()
    keep({ proposedId })
    this.#proposedId = proposedId
  }

  /** [LV8] */
  #name(others: readonly OwnLevel[]): void {
    const { node, members } = this.#ports
    const settled = others.filter(({ isNew, stored }) => !isNew || stored > oldestLevel)
    const createsId = node === members()[0] && !this.#mayMissOthers && settled.length === this.#others.length
    this.#storeId(() => (createsId ? crypto.randomUUID() : undefined))
  }

  /** An ID that this node or a peer already has takes precedence over `newId`. */
  #storeId(newId: (reports: readonly OwnLevel[]) => string | undefined): void {
    if (this.#identity !== undefined) return
    const reports = [this.told(), ...[...this.#heard.values()].map(({ told }) => told)]
    const known = reports.find(({ identity }) => identity !== undefined)?.identity
    const id = known?.id ?? newId(reports)
    if (id === undefined) return
    const identity = known ?? { id, isNamed: true }
    this.#ports.keep(identity)
    this.#identity = identity
  }

  /** What keeps the cluster from the next level. Empty if it may rise, or has the newest one. */
  missing(): readonly string[] {
    const next = this.#next()
    if (next === undefined) return []
    if (this.#mayMissOthers) return [`${this.#ports.node} has lost its durable state: wait until it is ready`]
    return this.#others.flatMap(member => {
      const known = this.#heard.get(member)
      if (known === undefined || this.#ports.nowMs() - known.atMs > freshMs) {
        return [`${member} is unreachable: start it with ${next.release} first`]
      }
      const { knows, release: theirs } = known.told
      return knows < next.level ? [`${member} runs ${theirs}: restart it with ${next.release} first`] : []
    })
  }

  /** [LV6] The nodes that a new cluster still has to meet. */
  absentFounders(): readonly NodeId[] {
    const present = this.#fresh(() => true)
    return this.#areAllNew ? this.#others.filter(member => !present.has(member)) : []
  }

  /** Ends the way back. Throws `Failure` if a node is not ready for it. */
  confirm(): void {
    const [missing] = this.missing()
    if (missing !== undefined) throw new Failure(missing)
    const next = this.#next()
    if (this.#node !== undefined && next !== undefined) this.#rise(this.#node, next)
  }

  /** Keeps nodes of 0.2.0 from finalizing their own upgrade after a day. */
  hold(): void {
    this.#hold(this.#next()?.level ?? 0)
  }

  now(): LevelNow {
    const { stored } = this.told()
    const next = this.#next()
    const since = levels.find(({ level }) => level === stored)?.release ?? release
    if (next === undefined || this.#isBootstrapping) return { level: stored, since }
    const missing = this.missing()
    return { level: stored, since, next: { release: next.release, missing, held: true } }
  }

  /** [LV2] An upgrade goes directly to the newest level. */
  #next(): Level | undefined {
    return this.told().stored < newestLevel ? levels.at(-1) : undefined
  }

  #hold(level: number): void {
    if (level <= this.#held) return
    this.#ports.keep({ held: level })
    this.#held = level
  }

  /** [LV3] */
  #follow(node: Running, highest: number): void {
    const level = Math.min(highest, newestLevel)
    if (level > node.storedLevel()) this.#store(node, level)
  }

  #store(node: Running, level: number): void {
    node.raiseStore(level)
    // A failed write stops the node without throwing.
    if (node.storedLevel() === newestLevel && !this.#isNew) this.#ports.onFinalized()
  }

  /** [LV2, LV6] */
  #riseWhenDue(node: Running): void {
    const { nowMs, remind, finalizesUpgrade } = this.#ports
    const next = this.#next()
    if (next === undefined || this.missing().length > 0) return
    if (this.#areAllNew || finalizesUpgrade) this.#rise(node, next)
    else if (nowMs() - this.#remindedMs >= dayMs) {
      this.#remindedMs = nowMs()
      remind()
    }
  }

  #rise(node: Running, { level, release: since }: Level): void {
    const isUpgrade = !this.#isBootstrapping
    const isNewCluster = this.#areAllNew
    if (isNewCluster) this.#storeId(reports => reports.find(({ proposedId }) => proposedId)?.proposedId)
    this.#store(node, level)
    if (isNewCluster) this.#write(node, level)
    if (isUpgrade) node.note('confirmed', { release: since })
  }
}

/** [FU32] Each fact is stored before it is used, so the next `look` repeats the work. The node reports its full disk. */
function unlessDiskFull(work: () => void): void {
  try {
    work()
  } catch (error) {
    if (!isOutOfSpace(error)) throw error
  }
}
