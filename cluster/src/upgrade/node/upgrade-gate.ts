/**
 * Keeps this release apart from members below the oldest cluster version (../../node/cluster-version/SPEC.md, LV14 to LV18).
 * It sees the terms of every handshake and exchange before the cluster version does.
 */
import { newestClusterVersion, olderClusterVersions, oldestClusterVersion } from '@synod/runtime/host'
import type { AnnouncedVersions, PeerVersion, VersionExchange } from '../../config/agreement.ts'
import { release } from '../../config/release.ts'
import type { Log } from '../../node/logging/log.ts'
import type { VersionStatus } from '../../node/status/node-status.ts'
import { listed } from '../../text/format.ts'
import type { OlderFolder } from './older-folder.ts'
import { lostMemberRemedy } from './running-release.ts'

export interface GatePorts {
  readonly older: OlderFolder | undefined
  /** The other members. */
  peers(): readonly string[]
  readonly version: VersionExchange
  nowMs(): number
  readonly log: Log
}

/** Member discovery contacts each member without a link once a second. */
const freshMs = 5_000
/** Members that are started together need no warning. */
const quietMs = 3_000

export class UpgradeGate implements VersionExchange {
  readonly #ports: GatePorts
  readonly #heard = new Map<string, PeerVersion & { readonly atMs: number }>()
  readonly #createdMs: number
  /** Undefined once the node may open its folder. */
  #older: OlderFolder | undefined
  #logged: string | undefined

  constructor(ports: GatePorts) {
    this.#ports = ports
    this.#older = ports.older
    this.#createdMs = ports.nowMs()
  }

  announced(): AnnouncedVersions | undefined {
    return this.#ports.version.announced()
  }

  onHandshake(peer: PeerVersion, clusterId?: string): string | undefined {
    this.#forgetStale()
    this.#heard.set(peer.node, { ...peer, atMs: this.#ports.nowMs() })
    if (this.announced() === undefined && this.#ports.older === undefined && runsOlderFolder(peer))
      return `${peer.node} is below cluster version ${oldestClusterVersion}: stop all members, and start them with ${release}`
    return this.#ports.version.onHandshake(peer, clusterId)
  }

  /** [LV15, LV16] Why the node must not open its folder yet. Once it may, that is final. */
  whyWait(): string | undefined {
    const { nowMs, log, peers } = this.#ports
    if (this.#older === undefined) return undefined
    this.#forgetStale()
    const isFinalized = peers().some(peer => hasOldestVersion(this.#heard.get(peer)))
    if (isFinalized || this.#missing().length === 0) {
      log('info', 'upgrading the data folder', { from: this.#older.version, to: oldestClusterVersion })
      this.#older = undefined
      return undefined
    }
    const reason = this.#reason(this.#older)
    if (reason !== this.#logged && nowMs() - this.#createdMs >= quietMs) {
      log('warn', reason, {})
      this.#logged = reason
    }
    return reason
  }

  /** [LV18] Why a node with an empty store must not start its actors. */
  whyNotJoin(): string | undefined {
    this.#forgetStale()
    const behind = [...this.#heard.values()].filter(runsOlderFolder).map(({ node }) => node)
    if (behind.length === 0) return undefined
    return (
      `${release} cannot join ${listed(behind.sort())}, whose cluster is below version ${oldestClusterVersion}. ` +
      `Stop all members and start them with ${release}, or start this member with their release and an empty data folder`
    )
  }

  /** Undefined unless the node waits. */
  status(): VersionStatus | undefined {
    if (this.#older === undefined) return undefined
    const { version } = this.#older
    const since = olderClusterVersions.find(info => info.version === version)?.release ?? release
    return { level: version, since, next: { release, missing: [this.#reason(this.#older)] } }
  }

  #reason({ version }: OlderFolder): string {
    return (
      `the data folder has cluster version ${version}, so it stays unchanged until all members run ${release}: ` +
      `${this.#missing().join('; ')}. Start all members with ${release}, or this one with its previous release. ${lostMemberRemedy}`
    )
  }

  #missing(): string[] {
    return this.#ports.peers().flatMap(node => {
      const peer = this.#heard.get(node)
      // Releases before 0.3.0 have no member discovery.
      if (peer === undefined) return [`${node} is unreachable, or runs an earlier release`]
      return peer.knows < newestClusterVersion ? [`${node} runs ${peer.release}`] : []
    })
  }

  #forgetStale(): void {
    for (const [node, { atMs }] of this.#heard)
      if (this.#ports.nowMs() - atMs > freshMs) this.#heard.delete(node)
  }
}

function hasOldestVersion(peer: PeerVersion | undefined): boolean {
  return (peer?.versions?.written ?? 0) >= oldestClusterVersion
}

/** A node of the previous release that announces no version is new, or waits with its own older folder. */
function runsOlderFolder(peer: PeerVersion): boolean {
  return peer.knows < oldestClusterVersion || (peer.versions !== undefined && !hasOldestVersion(peer))
}
