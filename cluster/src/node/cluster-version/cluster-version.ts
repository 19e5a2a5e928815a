/** One node's view of the cluster version (SPEC.md). It only rises, so each node adopts the highest, without consensus. */
import { isOutOfSpace } from '@synod/runtime/disk-space'
import {
  type ClusterVersionInfo,
  clusterVersions,
  newestClusterVersion,
  oldestClusterVersion,
  type RunningNode,
} from '@synod/runtime/host'
import { type NodeId, supports } from '@synod/runtime/protocol'
import { release } from '../../config/release.ts'
import { Failure } from '../../process/failure.ts'
import type { GossipSubscriber } from '../gossip/gossip.ts'
import type { ClusterId, VersionReport } from '../gossip/messages.ts'
import type { VersionStatus } from '../status/node-status.ts'
import { ClusterIdentity, type IdentityPorts } from './cluster-id.ts'

export interface VersionPorts extends IdentityPorts {
  /** Whether the directory has confirmed the members since the process started. */
  readonly areConfirmed: () => boolean
  readonly isNew: boolean
  /** Whether the node was bootstrapping a new cluster before it restarted. */
  readonly wasBootstrapping?: boolean
  readonly held: number
  /** The version that this node wrote before it restarted. */
  readonly written: number
  /** The epoch of the shard map on this node's disk. */
  readonly map: () => number
  save(
    facts:
      | { readonly held: number }
      | { readonly written: number; readonly upgradedFrom?: number }
      | { readonly isBootstrapping: boolean }
      | { readonly proposedId: string }
      | ClusterId,
  ): void
  /** Whether the operator has confirmed an upgrade in advance. */
  readonly finalizesUpgrade: boolean
  /** Called daily while an upgrade only awaits the operator's confirmation. */
  remind(): void
  /** Called when a node that started with data reaches the newest version, which disables rollback. */
  onFinalized(): void
  nowMs(): number
}

type Running = Pick<RunningNode, 'identity' | 'storedLevel' | 'raiseStore' | 'writtenLevel' | 'note'>

const dayMs = 24 * 60 * 60 * 1_000
/** A peer with an older report counts as unreachable. */
const freshMs = 5_000

const firstReleaseReport: VersionReport = {
  release: 'an earlier release',
  knows: oldestClusterVersion,
  stored: oldestClusterVersion,
  written: oldestClusterVersion,
  held: 0,
  isNew: false,
}

export class ClusterVersion implements GossipSubscriber {
  readonly clusterId: ClusterIdentity
  readonly #ports: VersionPorts
  readonly #reports = new Map<NodeId, { readonly report: VersionReport; readonly atMs: number }>()
  #node: Running | undefined
  #held: number
  /** As stored. */
  #resumesBootstrap: boolean
  #remindedMs = Number.NEGATIVE_INFINITY

  constructor(ports: VersionPorts) {
    this.#ports = ports
    this.#held = ports.held
    this.#resumesBootstrap = ports.wasBootstrapping === true
    this.clusterId = new ClusterIdentity(ports, () => [this.report(), ...this.#peerReports])
  }

  get #peerReports(): readonly VersionReport[] {
    return Array.from(this.#reports.values(), ({ report }) => report)
  }

  get #peers(): readonly NodeId[] {
    const { members, node } = this.#ports
    return members().filter(member => member !== node)
  }

  get #stored(): number {
    return this.#node?.storedLevel() ?? oldestClusterVersion
  }

  get #isNew(): boolean {
    return this.#ports.isNew || this.#resumesBootstrap
  }

  /** [LV9] */
  get #mayMissPeers(): boolean {
    return this.#node?.identity?.amnesiac === true && !this.#ports.areConfirmed()
  }

  /** [LV6] An empty disk is not enough: the node may have lost its data, or joined a cluster of an earlier release. */
  get #isBootstrapping(): boolean {
    return this.#isNew && this.#node?.identity?.amnesiac !== true && this.#stored === oldestClusterVersion
  }

  get #areAllNew(): boolean {
    return this.#isBootstrapping && this.#peerReports.every(({ isNew }) => isNew)
  }

  /** Call it as soon as the node has its store. */
  start(node: Running): void {
    this.#node = node
    node.writtenLevel = Math.min(this.#ports.written, node.storedLevel())
    if (this.#isBootstrapping) this.clusterId.propose()
  }

  report(): VersionReport {
    const { current: identity, proposedId } = this.clusterId
    return {
      release,
      knows: newestClusterVersion,
      stored: this.#stored,
      written: this.#node?.writtenLevel ?? oldestClusterVersion,
      held: this.#held,
      isNew: this.#isNew,
      map: this.#ports.map(),
      ...(identity && { identity }),
      ...(this.#isBootstrapping && proposedId !== undefined && { proposedId }),
      ...(this.#node?.identity && { incarnation: this.#node.identity.incarnation }),
    }
  }

  /** The running node has restored a backup. All nodes that restore it store the same version. */
  restored(id: string, version: number = newestClusterVersion): void {
    this.clusterId.adoptRestored(id)
    if (this.#node !== undefined) this.#write(this.#node, version)
  }

  /** Whether nodes of 0.1.0 may be members, now or after a rollback. */
  mayRunFirstRelease(): boolean {
    return this.report().stored === oldestClusterVersion && !this.#isBootstrapping
  }

  /** Whether releases below this version are ruled out. Undefined until an emptied or joining node has a report. */
  hasReached(version: number): boolean | undefined {
    const own = this.report().stored
    if (own >= version) return true
    const peers = this.#peerReports
    if (this.#isBootstrapping) return peers.every(({ knows }) => knows >= version)
    if (this.#ports.isNew && own === oldestClusterVersion && peers.length === 0) return undefined
    return peers.some(({ stored }) => stored >= version)
  }

  /** Of this node and its reachable peers. */
  incarnations(): ReadonlyMap<NodeId, string> {
    return this.#fresh(({ incarnation }) => incarnation)
  }

  storedMapEpochs(): ReadonlyMap<NodeId, number> {
    return this.#fresh(({ map }) => map)
  }

  #fresh<Value>(read: (report: VersionReport) => Value | undefined): ReadonlyMap<NodeId, Value> {
    const { node, nowMs } = this.#ports
    const fresh = [...this.#reports].filter(([, { atMs }]) => nowMs() - atMs <= freshMs)
    const all = [
      [node, this.report()] as const,
      ...fresh.map(([other, { report }]) => [other, report] as const),
    ]
    return new Map(
      all.flatMap(([one, report]) => {
        const value = read(report)
        return value === undefined ? [] : [[one, value] as const]
      }),
    )
  }

  onReport(
    member: NodeId,
    { level: report = firstReleaseReport }: { readonly level?: VersionReport | undefined },
  ): void {
    this.#reports.set(member, { report, atMs: this.#ports.nowMs() })
  }

  /** [LV3, LV8] Adopts the versions from a peer's handshake and, during bootstrap, its cluster ID. */
  onHandshake({ stored, written }: Pick<VersionReport, 'stored' | 'written'>, clusterId?: string): void {
    const node = this.#node
    if (node === undefined) return
    unlessDiskFull(() => {
      if (this.#resumesBootstrap && this.#isBootstrapping) this.clusterId.ensure(() => clusterId)
      this.#follow(node, stored)
      this.#write(node, Math.min(written, node.storedLevel()))
    })
  }

  tick(): void {
    const node = this.#node
    if (node !== undefined) unlessDiskFull(() => this.#advance(node))
  }

  #advance(node: Running): void {
    for (const one of this.#reports.keys()) if (!this.#peers.includes(one)) this.#reports.delete(one)
    const all = this.#peerReports
    this.#hold(Math.max(0, ...all.map(({ held }) => held)))
    this.#follow(node, Math.max(...all.map(({ stored }) => stored)))
    this.#finalizeWhenDue(node)
    this.#recordBootstrap(this.#areAllNew)
    const everywhere = Math.min(
      ...this.#peers.map(one => this.#reports.get(one)?.report.stored ?? oldestClusterVersion),
    )
    const written = Math.max(everywhere, ...all.map(one => one.written))
    this.#write(node, Math.min(written, node.storedLevel()))
    if (supports(node.writtenLevel, 'clusterId')) this.clusterId.adoptOrCreate(all, this.#mayMissPeers)
  }

  /** [LV6] */
  #recordBootstrap(isBootstrapping: boolean): void {
    if (isBootstrapping === this.#resumesBootstrap) return
    this.#ports.save({ isBootstrapping })
    this.#resumesBootstrap = isBootstrapping
  }

  /** [LV1] */
  #write(node: Running, version: number): void {
    if (version <= node.writtenLevel) return
    // A new node also starts at the oldest version, so a rise from there is not recorded as an upgrade.
    const upgradedFrom = node.writtenLevel
    this.#ports.save({ written: version, ...(upgradedFrom > oldestClusterVersion && { upgradedFrom }) })
    node.writtenLevel = version
  }

  /** What blocks finalization. Empty if nothing does, or if the cluster has the newest version. */
  missing(): readonly string[] {
    const next = this.#next()
    if (next === undefined) return []
    if (this.#mayMissPeers) return [`${this.#ports.node} has lost its durable state: wait until it is ready`]
    return this.#peers.flatMap(member => {
      const known = this.#reports.get(member)
      if (known === undefined || this.#ports.nowMs() - known.atMs > freshMs) {
        return [`${member} is unreachable: start it with ${next.release} first`]
      }
      const { knows, release: theirs } = known.report
      return knows < next.level ? [`${member} runs ${theirs}: restart it with ${next.release} first`] : []
    })
  }

  /** [LV6] The nodes that a new cluster still has to meet. */
  absentFounders(): readonly NodeId[] {
    const present = this.#fresh(() => true)
    return this.#areAllNew ? this.#peers.filter(member => !present.has(member)) : []
  }

  /** Finalizes the upgrade. Throws `Failure` if a node is not ready for it. */
  confirm(): void {
    const [missing] = this.missing()
    if (missing !== undefined) throw new Failure(missing)
    const next = this.#next()
    if (this.#node !== undefined && next !== undefined) this.#finalize(this.#node, next)
  }

  /** Keeps nodes of 0.2.0 from finalizing their own upgrade after a day. */
  hold(): void {
    this.#hold(this.#next()?.level ?? 0)
  }

  status(): VersionStatus {
    const { stored } = this.report()
    const next = this.#next()
    const since = clusterVersions.find(({ level }) => level === stored)?.release ?? release
    if (next === undefined || this.#isBootstrapping) return { level: stored, since }
    const missing = this.missing()
    return { level: stored, since, next: { release: next.release, missing, held: true } }
  }

  /** [LV2] An upgrade goes directly to the newest version. */
  #next(): ClusterVersionInfo | undefined {
    return this.report().stored < newestClusterVersion ? clusterVersions.at(-1) : undefined
  }

  #hold(version: number): void {
    if (version <= this.#held) return
    this.#ports.save({ held: version })
    this.#held = version
  }

  /** [LV3] */
  #follow(node: Running, highest: number): void {
    const version = Math.min(highest, newestClusterVersion)
    if (version > node.storedLevel()) this.#store(node, version)
  }

  #store(node: Running, version: number): void {
    node.raiseStore(version)
    // A failed write stops the node without throwing.
    if (node.storedLevel() === newestClusterVersion && !this.#isNew) this.#ports.onFinalized()
  }

  /** [LV2, LV6] */
  #finalizeWhenDue(node: Running): void {
    const { nowMs, remind, finalizesUpgrade } = this.#ports
    const next = this.#next()
    if (next === undefined || this.missing().length > 0) return
    if (this.#areAllNew || finalizesUpgrade) this.#finalize(node, next)
    else if (nowMs() - this.#remindedMs >= dayMs) {
      this.#remindedMs = nowMs()
      remind()
    }
  }

  #finalize(node: Running, { level: version, release: since }: ClusterVersionInfo): void {
    const isUpgrade = !this.#isBootstrapping
    const isNewCluster = this.#areAllNew
    if (isNewCluster) this.clusterId.adoptProposal()
    this.#store(node, version)
    if (isNewCluster) this.#write(node, version)
    if (isUpgrade) node.note('confirmed', { release: since })
  }
}

/** [FU32] Each fact is stored before it is used, so the next `tick` repeats the work. The node reports its full disk. */
function unlessDiskFull(work: () => void): void {
  try {
    work()
  } catch (error) {
    if (!isOutOfSpace(error)) throw error
  }
}
