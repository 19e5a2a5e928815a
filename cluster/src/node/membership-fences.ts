/** Connects the checks of a node's membership to its data folder and its fence (members/SPEC.md, ME20 to ME24). */
import type { ShardMap } from '@synod/actors'
import { isOutOfSpace } from '@synod/runtime/disk-space'
import { nodeId } from '@synod/runtime/protocol'
import type { NodeConfig } from '../config/config.ts'
import { readLayout, type StoredFacts, storeFacts } from '../config/stored-layout.ts'
import type { ClusterIdentity } from './cluster-version/cluster-id.ts'
import type { Fence } from './fence.ts'
import type { Log } from './logging/log.ts'
import type { MapCache } from './members/map-cache.ts'
import { ReplacedDisk } from './members/replaced-disk.ts'
import { SecondCluster } from './members/second-cluster.ts'

export interface MembershipFencePorts {
  readonly isNew: boolean
  readonly begin: boolean
  readonly hasLauncher: boolean
  readonly present: MapCache
  readonly identity: ClusterIdentity
  restoredPoint(): string | undefined
  readonly fence: Fence
  readonly log: Log
}

export class MembershipFences {
  readonly secondCluster: SecondCluster
  readonly replacedDisk: ReplacedDisk
  readonly #folder: string
  readonly #log: Log
  readonly #map: () => ShardMap
  #unsaved: StoredFacts | undefined

  constructor({ node, members, data }: NodeConfig, ports: MembershipFencePorts) {
    const { isNew, begin, hasLauncher, present, identity, fence } = ports
    this.#folder = data
    this.#log = ports.log
    this.#map = () => present.now
    const founders = members.map(({ id }) => nodeId(id))
    const stored = readLayout(data)
    this.secondCluster = new SecondCluster({
      node,
      founders,
      begin,
      stored: stored?.origin,
      // An empty store beside a `map.json` with an ID still belongs to that cluster.
      mayBootstrap: isNew && !hasLauncher && stored?.id === undefined,
      hasCreatedCluster: () =>
        identity.proposedId !== undefined && identity.proposedId === identity.generated(),
      restoredPoint: ports.restoredPoint,
      map: this.#map,
      save: origin => this.#save({ origin }),
    })
    this.replacedDisk = new ReplacedDisk({
      node: nodeId(node),
      founders,
      isNew,
      isReplaced: stored?.isReplaced === true,
      map: present.now,
      save: facts => this.#save(facts),
    })
    present.onAdvance = (map, wasConfirmed) => this.replacedDisk.onMap(map, wasConfirmed)
    fence.addCondition(() => this.secondCluster.reason ?? this.replacedDisk.reason)
  }

  /** Call it about once a second. It repeats a write that failed on a full disk. */
  tick(): void {
    if (this.#unsaved !== undefined) this.#save(this.#unsaved.present ? { present: this.#map() } : {})
  }

  #save(facts: StoredFacts): void {
    const isRetry = this.#unsaved !== undefined
    this.#unsaved = { ...this.#unsaved, ...facts }
    try {
      storeFacts(this.#folder, this.#unsaved)
      this.#unsaved = undefined
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
      if (!isRetry) this.#log('warn', 'the disk is full: map.json is written once there is space', {})
    }
  }
}
