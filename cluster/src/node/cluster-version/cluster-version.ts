/** One node's view of the cluster version (SPEC.md). It only rises, so each node adopts the highest, without consensus. */
import { isOutOfSpace } from '@synod/runtime/disk-space'
import {
  type ClusterVersionInfo,
  clusterVersions,
  newestClusterVersion,
  oldestClusterVersion,
  type RunningNode,
} from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import type { AnnouncedVersions, PeerVersion, VersionExchange } from '../../config/agreement.ts'
import { release } from '../../config/release.ts'
import { Failure } from '../../process/failure.ts'
import type { GossipSubscriber } from '../gossip/gossip.ts'
import { type ClusterId, type GossipReport, hasVersion, type VersionReport } from '../gossip/messages.ts'
import type { VersionStatus } from '../status/node-status.ts'
import { ClusterIdentity, type IdentityPorts } from './cluster-id.ts'

export interface VersionPorts extends IdentityPorts {
  /** Whether the directory has confirmed the members since the process started. */
  readonly areConfirmed: () => boolean
  /** The version that this node wrote before it restarted. Undefined if the node is new (LV6). */
  readonly written: number | undefined
  /** The epoch of the shard map on this node's disk. */
  readonly map: () => number
  save(facts: { readonly written: number } | { readonly proposedId: string } | ClusterId): void
  /** [LV16] The status of a node that waits with an older folder. */
  olderStatus(): VersionStatus | undefined
  /** Whether the operator has confirmed an upgrade in advance. */
  readonly finalizesUpgrade: boolean
  /** Called daily while an upgrade only awaits the operator's confirmation. */
  remind(): void
  /** Called when a node that was not new reaches the newest version, which disables rollback. */
  onFinalized(): void
  nowMs(): number
}

type Running = Pick<RunningNode, 'identity' | 'storedVersion' | 'raiseStore' | 'writtenVersion' | 'note'>

const dayMs = 24 * 60 * 60 * 1_000
/** A peer with an older report counts as unreachable, and a client with an older request as closed. */
const freshMs = 5_000

export class ClusterVersion implements GossipSubscriber, VersionExchange {
  readonly clusterId: ClusterIdentity
  readonly #ports: VersionPorts
  readonly #reports = new Map<NodeId, { readonly report: VersionReport; readonly atMs: number }>()
  #node: Running | undefined
  /** As stored. */
  #written: number | undefined
  #remindedMs = Number.NEGATIVE_INFINITY
  #olderClientMs = Number.NEGATIVE_INFINITY

  constructor(ports: VersionPorts) {
    this.#ports = ports
    this.#written = ports.written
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
    return this.#node?.storedVersion() ?? oldestClusterVersion
  }

  /** [LV6] An empty folder does not show the version of its cluster, so a new node adopts that of a peer. */
  get #isNew(): boolean {
    return this.#written === undefined && this.#stored === oldestClusterVersion
  }

  /** [LV9] A node that has lost its data may know only itself until the directory has confirmed the members. */
  get #mayMissPeers(): boolean {
    return this.#node?.identity?.amnesiac === true && !this.#ports.areConfirmed()
  }

  /** [LV8] A node that lost its disk may have made another proposal before. */
  get #isBootstrapping(): boolean {
    return this.#isNew && this.#node?.identity?.amnesiac !== true
  }

  get #areAllNew(): boolean {
    return this.#isNew && !this.#peerReports.some(hasVersion)
  }

  /** Call it as soon as the node has its store. */
  start(node: Running): void {
    this.#node = node
    node.writtenVersion = Math.min(this.#written ?? oldestClusterVersion, node.storedVersion())
    if (this.#isBootstrapping) this.clusterId.propose()
  }

  announced(): AnnouncedVersions | undefined {
    const node = this.#node
    return node === undefined || this.#isNew
      ? undefined
      : { stored: this.#stored, written: node.writtenVersion }
  }

  report(): VersionReport {
    const { current: identity, proposedId } = this.clusterId
    return {
      release,
      knows: newestClusterVersion,
      stored: this.#stored,
      written: this.#node?.writtenVersion ?? oldestClusterVersion,
      isNew: this.#isNew,
      map: this.#ports.map(),
      ...(identity && { identity }),
      ...(this.#isBootstrapping && proposedId !== undefined && { proposedId }),
      ...(this.#node?.identity && { incarnation: this.#node.identity.incarnation }),
      ...(this.#ports.nowMs() - this.#olderClientMs <= freshMs && { hasOlderClient: true }),
    }
  }

  /** [LV19] Call it for each request of a `connect` client, with the newest version that it supports. Returns why it is rejected. */
  onClientRequest(knows: number): string | undefined {
    if (knows >= newestClusterVersion) return undefined
    if (knows < this.#stored)
      return `the cluster has version ${this.#stored}, whose data this client's release cannot read: upgrade its synod package to ${this.status().since}, and restart it`
    this.#olderClientMs = this.#ports.nowMs()
    return undefined
  }

  /** The node has restored a backup, and stored this version. All nodes that restore it store the same one. */
  restored(id: string, version: number): void {
    this.clusterId.adoptRestored(id)
    this.#written = version
    if (this.#node !== undefined) this.#node.writtenVersion = version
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

  onReport(member: NodeId, { level: report }: Pick<GossipReport, 'level'>): void {
    this.#reports.set(member, { report, atMs: this.#ports.nowMs() })
  }

  /** [LV3, LV8] Adopts the versions from a peer's handshake and, during bootstrap, its cluster ID. */
  onHandshake({ versions }: Pick<PeerVersion, 'versions'>, clusterId?: string): undefined {
    const node = this.#node
    if (node === undefined || versions === undefined) return
    unlessDiskFull(() => {
      // A node that has not settled may have a wrong address in its configuration.
      if (this.#isBootstrapping && node.identity !== undefined) this.clusterId.ensure(() => clusterId)
      this.#follow(node, versions.stored)
      this.#write(node, versions.written)
    })
  }

  tick(): void {
    const node = this.#node
    if (node !== undefined) unlessDiskFull(() => this.#advance(node))
  }

  #advance(node: Running): void {
    for (const one of this.#reports.keys()) if (!this.#peers.includes(one)) this.#reports.delete(one)
    const all = this.#peerReports
    this.#follow(node, Math.max(...all.map(({ stored }) => stored)))
    this.#finalizeWhenDue(node)
    if (this.#areAllNew) return
    const everywhere = Math.min(
      ...this.#peers.map(one => this.#reports.get(one)?.report.stored ?? oldestClusterVersion),
    )
    this.#write(node, Math.max(oldestClusterVersion, everywhere, ...all.map(one => one.written)))
    this.clusterId.adoptOrCreate(all, this.#mayMissPeers)
  }

  /** [LV1] A node never writes a newer version than it has stored, and never returns to an older one. */
  #write(node: Running, wanted: number): void {
    const written = Math.min(wanted, node.storedVersion())
    if (written < node.writtenVersion) return
    if (written !== this.#written) this.#ports.save({ written })
    this.#written = written
    node.writtenVersion = written
  }

  /** What blocks finalization. Empty if nothing does, or if the cluster has the newest version. */
  missing(): readonly string[] {
    const next = this.#next()
    if (next === undefined) return []
    if (this.#mayMissPeers) return [`${this.#ports.node} has lost its durable state: wait until it is ready`]
    const members = this.#peers.flatMap(member => {
      const known = this.#reports.get(member)
      if (known === undefined || this.#ports.nowMs() - known.atMs > freshMs) {
        return [`${member} is unreachable: start it with ${next.release} first`]
      }
      const { knows, release: theirs } = known.report
      return knows < next.version ? [`${member} runs ${theirs}: restart it with ${next.release} first`] : []
    })
    const clients = [...this.#fresh(({ hasOlderClient }) => hasOlderClient).keys()].map(
      member =>
        `${member} has a connect client of an earlier release: restart that with ${next.release} first`,
    )
    return this.#areAllNew ? members : [...members, ...clients]
  }

  /** [LV6] The nodes that a new cluster still has to meet. */
  absentFounders(): readonly NodeId[] {
    const present = this.#fresh(() => true)
    return this.#areAllNew ? this.#peers.filter(member => !present.has(member)) : []
  }

  /** Finalizes the upgrade. Throws `Failure` if a node is not ready for it. */
  confirm(): void {
    const [missing] = this.#ports.olderStatus()?.next?.missing ?? this.missing()
    if (missing !== undefined) throw new Failure(missing)
    const next = this.#next()
    if (this.#node !== undefined && next !== undefined) this.#finalize(this.#node, next)
  }

  status(): VersionStatus {
    const older = this.#ports.olderStatus()
    if (older !== undefined) return older
    const { stored } = this.report()
    const next = this.#next()
    const since = clusterVersions.find(({ version }) => version === stored)?.release ?? release
    if (next === undefined || this.#isNew) return { level: stored, since }
    const missing = this.missing()
    return { level: stored, since, next: { release: next.release, missing } }
  }

  #next(): ClusterVersionInfo | undefined {
    return this.report().stored < newestClusterVersion ? clusterVersions.at(-1) : undefined
  }

  /** [LV3] A node that was down, or has lost its disk, adopts the version of its peers. */
  #follow(node: Running, highest: number): void {
    const version = Math.min(highest, newestClusterVersion)
    if (version > node.storedVersion()) this.#store(node, version)
  }

  #store(node: Running, version: number): void {
    const wasNew = this.#isNew
    node.raiseStore(version)
    // A failed write stops the node without throwing.
    if (node.storedVersion() === newestClusterVersion && !wasNew) this.#ports.onFinalized()
  }

  /** [LV2, LV6] A new cluster needs no rollback window, so it does not wait for an operator. */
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

  #finalize(node: Running, { version, release: since }: ClusterVersionInfo): void {
    const isNewCluster = this.#areAllNew
    if (isNewCluster) this.clusterId.adoptProposal()
    this.#store(node, version)
    if (isNewCluster) this.#write(node, version)
    else node.note('confirmed', { release: since })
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
